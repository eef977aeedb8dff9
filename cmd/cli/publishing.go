package cli

import (
	"context"

	"github.com/fathom-train/fathom/coordinator"
	"github.com/fathom-train/fathom/coordinator/follow"
	"github.com/fathom-train/fathom/coordinator/report"
	"github.com/fathom-train/fathom/proto"
)

// Publishing returns how fathom follows files and publishes models, for the configurations of a coordinator and of its nodes
// in a program that starts these itself, as the simulation does.
func Publishing() (_ coordinator.Surroundings, _ coordinator.Publisher, errands func(context.Context, *proto.Errand) error) {
	course := func(_ *proto.JobStatus, r *report.Result) *report.Run { return &report.Run{Result: r} }
	return follow.Surroundings{}, follow.Publisher{Course: course}, follow.Errands("")
}
