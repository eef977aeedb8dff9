package app

import (
	"errors"
	"fmt"

	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/proto/text"
)

// LabelsModel describes the flag that publishes a model under a label.
const LabelsModel = "publish the model under this label, such as canary, and leave the current model in place until fathom store promote"

// NotPublished is the error of a run in dir whose model is not in its store. It says how to go on.
func NotPublished(err error, p *train.Publication, dir string) error {
	again := fmt.Sprintf("fathom store publish %s %s", text.Shell(p.Store), text.Shell(dir))
	if p.Label != "" {
		again += " --label " + p.Label
	}
	if reasons, held := errors.AsType[follower.HeldBack](err); held {
		return fmt.Errorf("%w\nthe model is not published; to publish it anyway: %s --force-publish", GateFailure(reasons), again)
	}
	return fmt.Errorf("the model is trained, but not published: %w\nto try again: %s", err, again)
}
