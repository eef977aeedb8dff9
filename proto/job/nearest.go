package job

import (
	"reflect"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/text"
)

// hintUnknown says what the unknown field name of a struct may have been meant
// to be: a sibling, or the same name elsewhere in the job.
func hintUnknown(name string, known []member) string {
	var siblings []string
	for _, m := range known {
		siblings = append(siblings, m.name)
	}
	longer := slices.DeleteFunc(slices.Clone(siblings), func(s string) bool { return !strings.HasPrefix(s, name) })
	if len(name) == 3 && len(longer) == 1 { // an abbreviation is near to any other short name
		return "did you mean " + longer[0] + "?"
	}
	if near := text.Nearest(name, siblings); near != "" {
		return "did you mean " + near + "?"
	}
	elsewhere := ""
	walkTypes(reflect.TypeFor[Job](), "", func(path string, _ reflect.Type) {
		nearer := elsewhere == "" || strings.Count(path, ".") < strings.Count(elsewhere, ".")
		if nearer && path[strings.LastIndexByte(path, '.')+1:] == name {
			elsewhere = path
		}
	})
	if elsewhere != "" {
		return "did you mean " + elsewhere + "?"
	}
	return "the fields here are " + strings.Join(siblings, ", ")
}

// notModels says how to get the networks that are known by a name, but are no value of spec.model.name.
var notModels = map[string]string{
	"din": attends, "dien": attends, "bst": attends, "sim": attends, "sasrec": attends,
	"esmm": "give the later task a given (docs/tasks.md)",
	"dssm": "give the job a task of type retrieval, which trains two_tower (docs/retrieval.md)",
}

const attends = "any model attends to a user's history with spec.model.history (docs/histories.md)"
