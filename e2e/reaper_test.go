//go:build linux

package e2e

import (
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/process"
)

func TestADyingTestLeavesNoProcess(t *testing.T) {
	t.Parallel()
	const inner = "FATHOM_TEST_DIES"
	if os.Getenv(inner) != "" {
		orphan := exec.Command("sh", "-c", "sleep 3600 & kill -STOP $!")
		orphan.Stdout = os.Stdout
		if err := orphan.Run(); err != nil {
			t.Fatal(err)
		}
		os.Exit(7) // without cleanups, as after a timeout
	}
	cmd := exec.Command(process.Binary(t), "-test.run=^"+t.Name()+"$")
	cmd.Env, cmd.WaitDelay = append(cmd.Environ(), inner+"=1"), 2*time.Minute
	// Waiting ends only when the orphan, too, has closed the output.
	if code := process.Start(t, cmd).Wait(time.Minute); code != 7 {
		t.Errorf("exit code %d, want 7", code)
	}
}
