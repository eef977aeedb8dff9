package report

import (
	"slices"

	"github.com/fathom-train/fathom/worker/dataset"
)

// WarningsOf returns the warnings of a run or of all its seeds, their notices about the data, and what the publishing gate
// could not compare. If a model was delivered although it has failed the gate, the gate's reasons are among them.
func WarningsOf(o Outcome) (all []string) {
	add := func(warnings ...string) {
		for _, warning := range warnings {
			if !slices.Contains(all, warning) {
				all = append(all, warning)
			}
		}
	}
	switch o := o.(type) {
	case *Result:
		add(o.Warnings...)
		for _, n := range dataset.Noteworthy(o.Notices) {
			add(n.String())
		}
		if o.Artifact != nil && o.Gate.Failed() {
			add(o.Gate.Reasons()...)
		}
		if o.Gate != nil {
			add(slices.DeleteFunc(slices.Clone(o.Gate.Notes), Routine)...)
		}
	case *Sweep:
		for _, seed := range o.Seeds {
			add(WarningsOf(seed.Result)...)
		}
	}
	return all
}
