package cli

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
)

const referenceIntro = `# Command-line reference

This page lists every command and flag of fathom. ` + "`fathom COMMAND --help`" + ` also explains each command.
If you are new to fathom, start with the [tutorial](tutorial.md). The settings of a training are in the
[job reference](job.md), and the exit codes are in [operations](operations.md#exit-codes).
`

// docs/cli.md is what the commands say about themselves; go test ./cmd/cli -run Reference -update rewrites it.
func TestReferenceOfTheCommandsIsCurrent(t *testing.T) {
	t.Parallel()
	root, _ := newRoot(new(app.App))
	var page strings.Builder
	page.WriteString(referenceIntro)
	var commands []*cobra.Command
	for _, c := range root.Commands() {
		if c.GroupID == "" {
			t.Errorf("fathom %s belongs to no group, so the list of commands lacks it", c.Name())
		}
		commands = append(commands, withSubcommands(c)...)
	}
	page.WriteString("\n| Purpose | Commands |\n|---|---|\n")
	for _, group := range root.Groups() {
		var links []string
		for _, c := range commands {
			if c.GroupID == group.ID {
				links = append(links, fmt.Sprintf("[`%s`](#fathom-%[1]s)", c.Name()))
			}
		}
		fmt.Fprintf(&page, "| %s | %s |\n", strings.TrimSuffix(group.Title, ":"), strings.Join(links, ", "))
	}
	uses := map[flagRow]int{}
	for _, c := range commands {
		for _, row := range flagRows(c) {
			uses[row]++
		}
	}
	// Of the flags that have one name but differ in meaning, the most widely used one is the shared one.
	shared := map[string]flagRow{}
	for _, c := range commands {
		for _, row := range flagRows(c) {
			if uses[row] > max(1, uses[shared[row.name]]) {
				shared[row.name] = row
			}
		}
	}
	for _, c := range commands {
		describeCommand(&page, c, shared)
	}
	page.WriteString("\n## Shared flags\n" + flagHeader)
	for _, name := range slices.Sorted(maps.Keys(shared)) {
		page.WriteString(shared[name].text)
	}
	const file = "../../docs/cli.md"
	if *update {
		if err := os.WriteFile(file, []byte(page.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if have, err := os.ReadFile(file); err != nil || string(have) != page.String() {
		t.Errorf("docs/cli.md differs from the commands (%v); run go test ./cmd/cli -run Reference -update", err)
	}
}

// withSubcommands returns a command and all below it, without the hidden ones.
func withSubcommands(c *cobra.Command) []*cobra.Command {
	if c.Hidden {
		return nil
	}
	all := []*cobra.Command{c}
	for _, sub := range c.Commands() {
		all = append(all, withSubcommands(sub)...)
	}
	return all
}

func describeCommand(page *strings.Builder, c *cobra.Command, shared map[string]flagRow) {
	level := "##" + strings.Repeat("#", strings.Count(c.CommandPath(), " ")-1)
	fmt.Fprintf(page, "\n%s %s\n\n%s.\n\n```text\n%s\n```\n", level, c.CommandPath(), cell(c.Short), strings.TrimSpace(c.UseLine()+"\n\n"+c.Example))
	var names []string
	header := flagHeader
	for _, row := range flagRows(c) {
		if shared[row.name] == row {
			names = append(names, "`--"+row.name+"`")
		} else {
			page.WriteString(header + row.text)
			header = ""
		}
	}
	if len(names) > 0 {
		fmt.Fprintf(page, "\n[Shared flags](#shared-flags): %s.\n", strings.Join(names, ", "))
	}
}

const flagHeader = "\n| Flag | Description |\n|---|---|\n"

type flagRow struct{ name, text string }

func flagRows(c *cobra.Command) (rows []flagRow) {
	row := func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		kind, usage := pflag.UnquoteUsage(f)
		name, value := strings.TrimSpace("--"+f.Name+" "+kind), " (default `"+f.DefValue+"`)"
		if f.Shorthand != "" {
			name = "-" + f.Shorthand + ", " + name
		}
		switch f.DefValue {
		case "", "false", "0", "0s", "[]":
			value = ""
		}
		rows = append(rows, flagRow{f.Name, fmt.Sprintf("| `%s` | %s%s |\n", name, cell(usage), value)})
	}
	c.LocalFlags().VisitAll(row)
	c.InheritedFlags().VisitAll(row)
	return rows
}

// cell escapes what Markdown would interpret in a table.
var cell = strings.NewReplacer("|", `\|`, "<", "&lt;", "*", `\*`, "$", `\$`, "\n", " ").Replace
