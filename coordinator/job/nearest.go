package job

import (
	"reflect"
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
	if near := text.Nearest(name, siblings); near != "" {
		return "did you mean " + near + "?"
	}
	elsewhere := ""
	walkTypes(reflect.TypeFor[Job](), "", func(path string, _ reflect.Type) {
		if elsewhere == "" && path[strings.LastIndexByte(path, '.')+1:] == name {
			elsewhere = path
		}
	})
	if elsewhere != "" {
		return "did you mean " + elsewhere + "?"
	}
	return "the fields here are " + strings.Join(siblings, ", ")
}
