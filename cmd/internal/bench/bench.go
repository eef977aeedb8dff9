// Package bench measures fathom on the machine it runs on: kernels, matrix products, tables,
// the state machine, the codec, training steps and a whole local cluster. Every measurement
// is a line with its repeats, which fathom bench --help explains.
package bench

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/version"
)

// Kind is one thing to measure.
type Kind struct {
	Name string
	// Alone tells that it runs only when it is named.
	Alone bool
	run   func(context.Context, *bencher) error
}

// Kinds are all there are, in the order in which they run.
var Kinds = []Kind{
	{Name: "kernels", run: benchKernels},
	{Name: "gemm", run: benchGemm},
	{Name: "table", run: benchTable},
	{Name: "fsm", run: benchFSM},
	{Name: "wire", run: benchWire},
	{Name: "data", run: benchReading},
	{Name: "step", run: benchStep},
	{Name: "cluster", run: benchCluster, Alone: true},
}

// Options say how to measure what.
type Options struct {
	Threads []int
	Reps    int
	// RepTime is the least time of one repeat.
	RepTime time.Duration
	// Quick takes tiny sizes where no option names one, and no time to warm up.
	Quick bool
	// Rows are those of the table of table and fsm, and of the files of data.
	Rows int

	// The shape of a training step; Sets change further values of its job.
	Sets           []string
	Models         []string // nil: the usual ones
	Fields, Dim    int
	Hidden         []int
	Batch, Batches int
	Lanes, Shards  int // 0: the usual number

	// The cluster.
	Workers, Servers, Replicas int
	EpochBatches               int
	// Train trains a job on a new cluster of this machine, with its files in dir. It
	// returns nil when the training ended with ErrMeasured.
	Train func(ctx context.Context, j *job.Job, dir string, t Training) error

	JSON bool // a line each instead of tables for people
	Out  io.Writer
}

// Run measures one kind after the other.
func Run(ctx context.Context, kinds []Kind, o Options) error {
	for _, k := range kinds {
		b := &bencher{Options: o, kind: k.Name, version: version.Read()}
		if err := k.run(ctx, b); err != nil {
			return fmt.Errorf("bench %s: %w", k.Name, err)
		}
		if err := b.endTable(); err != nil {
			return err
		}
	}
	return nil
}
