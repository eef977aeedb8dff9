package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
)

// TestNoFlagMakesAFolderOfAURL: the commands that cannot write to a bucket say so.
func TestNoFlagMakesAFolderOfAURL(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, line := range []string{
		"run job.yaml --workdir", "run job.yaml --tensorboard", "run job.yaml --profile", "chaos job.yaml --workdir",
		"init --example quickstart --out", "embed --model m --field f --out", "diagnose --model m --average",
		"certs create --cluster c --ca", "certs issue admin a --out", "serve --model m --log-requests",
		"coordinator --name c --embedded-etcd",
	} {
		code, _, errs := command(t, &fakeControl{}, append(strings.Fields(line), "s3://bucket/x?region=r")...)
		want(t, code, app.ExitInput, errs, "needs a path of this machine here, not a URL")
	}
	if made, err := os.ReadDir("."); err != nil || len(made) > 0 {
		t.Errorf("made %v, %v", made, err)
	}
}
