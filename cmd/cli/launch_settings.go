package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/deploy/manifest"
	"github.com/fathom-train/fathom/proto/fault"
)

// readWithFlags reads a job file, and sets the flags that it gives and the command line does not.
func (a *app) readWithFlags(cmd *cobra.Command, path string, f *jobFlags, site *siteFlags) ([]byte, error) {
	s, err := a.source(path, f.sets, f.follow || f.from != "")
	text, sets := s.text, s.sets
	f.sets = sets
	printEscaped(a.err, s.guesses)
	if on := cmd.Flag("on"); err != nil || on != nil && on.Value.String() == onLocal {
		return text, err
	}
	r, err := job.ParseResource(path, text, sets)
	if err != nil {
		return nil, err
	}
	if own, flag := r.Metadata.Namespace, cmd.Flag("namespace"); own != "" {
		if flag.Changed && flag.Value.String() != own {
			return nil, fault.Input(fmt.Errorf("%s: metadata.namespace is %q, but --namespace is %q: leave one of them out", path, own, flag.Value))
		}
		if err := flag.Value.Set(own); err != nil {
			return nil, err
		}
	}
	if s.completed && r.Spec.Launch.Follow {
		return nil, fault.Input(errShortDaily)
	}
	others, err := setLaunchFlags(cmd, r.Spec.Launch, site)
	for _, name := range others {
		fmt.Fprintf(a.err, "spec.launch.%s is ignored: only the operator obeys it\n", name)
	}
	return text, err
}

// setLaunchFlags gives each flag that is not set yet the value of its setting. It returns the settings that have no flag.
func setLaunchFlags(cmd *cobra.Command, l job.Launch, site *siteFlags) (others []string, err error) {
	var documents []string
	for _, patch := range l.Patch {
		text, err := json.Marshal(patch)
		if err != nil {
			return nil, fault.Input(fmt.Errorf("spec.launch.patch: %w", err))
		}
		documents = append(documents, string(text))
	}
	if site.inline, err = manifest.ParsePatches([]byte(strings.Join(documents, "\n---\n"))); err != nil {
		return nil, fault.Input(fmt.Errorf("spec.launch: %w", err))
	}
	l.Patch = nil
	for field, value := range reflect.ValueOf(l).Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		switch flag := cmd.Flag(strings.ReplaceAll(name, "_", "-")); {
		case value.IsZero():
		case flag == nil:
			others = append(others, name)
		case !flag.Changed:
			for _, argument := range flagArguments(value.Interface()) {
				err = cmp.Or(err, cmd.Flags().Set(flag.Name, argument))
			}
		}
	}
	if err = cmp.Or(err, cmd.ValidateFlagGroups()); err != nil {
		return nil, fault.Input(fmt.Errorf("spec.launch: %w", err))
	}
	return others, nil
}

// flagArguments spells a value as the arguments of a repeated flag.
func flagArguments(value any) (all []string) {
	switch value := value.(type) {
	case []string:
		return value
	case map[string]string:
		for _, key := range slices.Sorted(maps.Keys(value)) {
			// The flag reads an argument as CSV only if it has several equals signs, and otherwise trims quotes.
			pair := `"` + strings.ReplaceAll(key+"="+value[key], `"`, `""`) + `"`
			all = append(all, pair+","+pair)
		}
		return all
	}
	return []string{fmt.Sprint(value)}
}
