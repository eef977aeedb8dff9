package process

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/fathom-train/fathom/cmd/cli"
	"github.com/fathom-train/fathom/e2e/internal/hold"
	"github.com/fathom-train/fathom/e2e/internal/tier"
)

// parallelMax bounds the tests that run at once, because each may start a cluster of processes.
const parallelMax = 4

// Main runs the tests of a package. Started with a command instead of the flags of go test,
// the test binary is fathom itself: go test then knows what a result depends on, and
// nothing is built or linked twice.
func Main(m *testing.M) int {
	if len(os.Args) > 1 && !strings.HasPrefix(os.Args[1], "-test.") {
		switch os.Args[1] {
		case reaperCommand:
			reap(os.Args[2])
			return 0
		case "worker":
			cli.WorkerHold = hold.ForWorker()
		}
		cli.Main()
	}
	// The tests wait for their processes more than these compute. The command line wins: it is read later.
	if err := flag.Set("test.parallel", strconv.Itoa(min(2*runtime.GOMAXPROCS(0), parallelMax))); err != nil {
		panic(err)
	}
	// Dozens of small processes on few processors spend a third of their time on waking idle threads. So one step of CI
	// gives each of them fewer.
	if threads := tier.Threads(); threads != "" {
		if err := os.Setenv("GOMAXPROCS", threads); err != nil {
			panic(err)
		}
	}
	reaper, err := startReaper()
	if err != nil {
		panic(err)
	}
	defer reaper.Close()
	return m.Run()
}

// Binary returns the path of fathom, which is this very process's.
func Binary(t *testing.T) string {
	t.Helper()
	path, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// Loopback returns addresses of the loopback on a host of their own, which no other
// process of this machine listens on: a port that is only free now may be taken before
// its owner has started, or has started again. The other hosts that differ in the last
// byte only are the test's, too.
func Loopback(t *testing.T) (host string, next func() (address string)) {
	t.Helper()
	for {
		network := fmt.Sprintf("127.%d.%d.", 64+rand.IntN(64), rand.IntN(256))
		// Whoever listens here has the network, among all tests that run at the same time.
		claim, err := net.Listen("tcp", network+"254:7000")
		if errors.Is(err, syscall.EADDRINUSE) {
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { claim.Close() })
		host, port := network+"1", 7000
		return host, func() string { port++; return fmt.Sprintf("%s:%d", host, port) }
	}
}

// WriteFile writes a file into a folder of its own and returns its path.
func WriteFile(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// SmallJob trains in a few seconds.
const SmallJob = `
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: small}
spec:
  defaults: none
  data:
    format: synthetic
    synthetic: {train_rows: 20000, valid_rows: 3000, test_rows: 3000, numeric: 3, categorical: 6, vocabulary: 2000, seed: 5}
  model: {name: deepfm, embedding_dim: 8, hidden: [32, 16], dropout: 0.1, batch_norm: true}
  train:
    epochs: 2
    batch_size: 512
    pipeline_depth: 1
    seed: 7
    optimizer: {name: lamb, learning_rate: 0.01, trust_floor: 0.1}
    embedding_init: {kind: normal, scale: 0.01}
`
