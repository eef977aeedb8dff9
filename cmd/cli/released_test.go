package cli

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/fathom-train/fathom/proto/job"
)

const releasedList = "testdata/released.txt"

var releasing = flag.Bool("release", false, "add today's commands, flags and job settings to "+releasedList)

// Each line of the list is something that scripts and job files may use. It may be hidden from the help, but never removed.
func TestReleasedFlagsAndSettingsAreStillThere(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(releasedList)
	if err != nil {
		t.Fatal(err)
	}
	var schema any
	if err := json.Unmarshal(job.JSONSchema(), &schema); err != nil {
		t.Fatal(err)
	}
	root, _ := new(app).newRoot()
	now := offered{}
	now.addCommand("fathom", root)
	now.addSettings("job", schema)
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); !now[line] {
			t.Errorf("released, but now missing: %s", line)
		}
	}
	if *releasing && !t.Failed() {
		if err := os.WriteFile(releasedList, []byte(strings.Join(slices.Sorted(maps.Keys(now)), "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// offered is a set of lines of that list.
type offered map[string]bool

func (o offered) addCommand(path string, c *cobra.Command) {
	o[path] = true
	c.InitDefaultVersionFlag()
	for _, flags := range []*pflag.FlagSet{c.LocalFlags(), c.InheritedFlags()} {
		flags.VisitAll(func(f *pflag.Flag) {
			if o[path+" --"+f.Name] = true; f.Shorthand != "" {
				o[path+" --"+f.Name+" -"+f.Shorthand] = true
			}
		})
	}
	for _, sub := range c.Commands() {
		for _, name := range append([]string{sub.Name()}, sub.Aliases...) {
			o.addCommand(path+" "+name, sub)
		}
	}
}

// addSettings walks a JSON Schema, or a list of alternatives or of allowed values.
func (o offered) addSettings(path string, schema any) {
	switch s := schema.(type) {
	case nil:
	case map[string]any:
		o[path] = true
		properties, _ := s["properties"].(map[string]any)
		for name, property := range properties {
			o.addSettings(path+"."+name, property)
		}
		o.addSettings(path+"[]", s["items"])
		o.addSettings(path, []any{s["oneOf"], s["anyOf"], s["enum"]})
	case []any:
		for _, one := range s {
			o.addSettings(path, one)
		}
	default:
		o[fmt.Sprintf("%s = %q", path, fmt.Sprint(s))] = true
	}
}
