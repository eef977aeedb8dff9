package cli

import (
	"fmt"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/worker/finish"
)

// heldBackError is the GateFailure of a local run. It says where the model is, and how to accept it.
func heldBackError(m *finish.Model) error {
	reasons := m.Result.Gate.Reasons()
	if m.Result.Artifact == nil {
		return fmt.Errorf("the model is held back; to accept it, run again with --fail-on-gate=false\n%w", app.GateFailure(reasons))
	}
	return heldBackIn(m.Artifact, m.Destination, reasons)
}

// heldBackIn is the GateFailure of a model that lies in the directory candidate instead of destination.
func heldBackIn(candidate, destination string, reasons []string) error {
	return fmt.Errorf("the model is held back in %s; to accept it, move it to %s\n%w",
		text.Line(shownPath(candidate)), text.Line(shownPath(destination)), app.GateFailure(reasons))
}
