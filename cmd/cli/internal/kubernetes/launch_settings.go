package kubernetes

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
)

// readWithFlags completes the request of the flags with a job file, whose settings stand for the flags that are not given.
func readWithFlags(a *app.App, cmd *cobra.Command, path string, f *manifestFlags) error {
	if err := f.job.CheckForPods(cmd); err != nil {
		return err
	}
	l := &f.Launch
	l.Publish, l.Follow, l.NewOnly, l.ForcePublish = f.job.Publish, f.job.Follow, f.job.NewOnly, f.job.Force
	l.KeepModels = int(min(f.job.Keep, math.MaxInt32))
	s, err := a.SourceFor(path, f.job.Settings(), &f.job)
	a.TellGuesses(s.Guesses)
	if err != nil {
		return err
	}
	f.source = s
	f.File, f.Text, f.Sets = path, s.Text, s.Sets
	if on := cmd.Flag("on"); on != nil && on.Value.String() == app.OnLocal {
		return nil
	}
	r, err := job.ParseResource(path, s.Text, s.Sets)
	if err != nil {
		return err
	}
	if own, flag := r.Metadata.Namespace, cmd.Flag("namespace"); own != "" {
		if flag.Changed && flag.Value.String() != own {
			return fault.Input(fmt.Errorf("%s: metadata.namespace is %q, but --namespace is %q: leave one of them out", path, own, flag.Value))
		}
		if err := flag.Value.Set(own); err != nil {
			return err
		}
	}
	if s.Proposal != nil && (l.Follow || r.Spec.Launch.Follow) && (!f.job.Follow || f.job.Publish == "") {
		return fault.Input(errors.New("a follower keeps the guesses for a short job in its model store: give --follow and --publish as flags, or write a whole job with fathom init"))
	}
	for _, name := range takeSettings(cmd, l, r.Spec.Launch) {
		a.Warnf("spec.launch.%s is ignored: only the operator obeys it", name)
	}
	f.Labels = r.Metadata.Labels
	f.Patches, err = f.site.patches()
	return err
}

// takeSettings copies the settings of a job file whose flags are not given. It returns those that have no flag.
func takeSettings(cmd *cobra.Command, into *job.Launch, file job.Launch) (others []string) {
	for field, value := range reflect.ValueOf(file).Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		switch flag := cmd.Flag(strings.ReplaceAll(name, "_", "-")); {
		case value.IsZero():
		case flag == nil:
			others = append(others, name)
		case !flag.Changed || name == "patch": // the files of --patch are applied after these
			reflect.ValueOf(into).Elem().FieldByIndex(field.Index).Set(value)
		}
	}
	return others
}
