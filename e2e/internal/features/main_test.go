//go:build linux

package features

import (
	"os"
	"testing"

	"github.com/fathom-train/fathom/e2e/process"
)

const (
	limit    = process.Limit
	smallJob = process.SmallJob + "  cluster: {workers: 2, ps: 3, shards: 2}\n" // with replicas and two workers, as processes are killed
)

var (
	cli         = process.CLI
	start       = process.StartRun
	startIn     = process.StartRunIn
	undisturbed = process.Undisturbed
	writeFile   = process.WriteFile
)

func TestMain(m *testing.M) { os.Exit(process.Main(m)) }
