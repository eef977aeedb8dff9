package cli

import (
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
)

func TestHelpListsEveryFlagOnceAndTheCommonOnesFirst(t *testing.T) {
	root, _ := newRoot(new(app.App))
	known := map[string]bool{}
	for _, cmd := range root.Commands() {
		help := cmd.UsageString()
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			known[f.Name] = true
			lines := regexp.MustCompile(`(?m)^  (-., |    )--`+f.Name+`(\[=true\|false\])? `).FindAllString(help, -1)
			if !f.Hidden && len(lines) != 1 {
				t.Errorf("the help of %s lists --%s %d times", cmd.Name(), f.Name, len(lines))
			}
		})
		if cmd.Name() == "run" && !strings.Contains(help, "Common Flags:\n      --budget") {
			t.Errorf("the flags of run do not begin with --budget:\n%s", help)
		}
	}
	for _, group := range flagGroups {
		for name := range strings.FieldsSeq(group.names) {
			if !known[name] {
				t.Errorf("no command has --%s of the group %s", name, group.title)
			}
		}
	}
}
