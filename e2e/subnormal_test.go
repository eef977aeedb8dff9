//go:build linux

package e2e

import (
	"encoding/binary"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/table"
)

// Intel processors compute with subnormal numbers about 25 times as slowly, and AMD's do not, so no timing would show them
// everywhere. The job has ids that are unread for over a thousand steps, and a learning rate that lets hidden units die.
func TestALongTrainingLeavesNoSubnormalNumber(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	job := writeFile(t, "job.yaml", `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: long}, spec: {defaults: 2,
  data: {format: synthetic, synthetic: {train_rows: 48000, numeric: 1, categorical: 3, vocabulary: 5000}},
  model: {embedding_dim: 4, hidden: [32, 16]}, cluster: {workers: 1, ps: 1, shards: 1}, checkpoint: {at_end: true},
  train: {epochs: 1, average_weights: true, batch_size: 24, lanes: 1, dense_optimizer: {learning_rate: 0.5}}}}`)
	count := func(sets ...string) (rows, dense int) {
		r := start(t, nil, append([]string{"run", job, "--no-export"}, sets...)...)
		r.Result(limit)
		files, err := filepath.Glob(filepath.Join(r.Workdir, "checkpoints", "*", "*", "*.fck"))
		if err != nil || len(files) != 1 {
			t.Fatalf("the checkpoint has the files %v, %v", files, err)
		}
		return subnormalsIn(t, files[0])
	}
	if rows, dense := count(); rows+dense > 0 {
		t.Errorf("the rows have %d subnormal numbers, and the network has %d", rows, dense)
	}
	if rows, dense := count("--set=spec.train.optimizer.version=1", "--set=spec.train.dense_optimizer.version=1"); rows == 0 || dense == 0 {
		t.Errorf("version 1 leaves %d in the rows and %d in the network, so this job shows nothing", rows, dense)
	}
}

// subnormalsIn counts them among the weights, moments and averages of a shard's file: see docs/formats/checkpoint.md.
func subnormalsIn(t *testing.T, file string) (rows, dense int) {
	const headerBlock, rowsBlock, denseBlock = 1, 2, 3
	rest, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	word := binary.LittleEndian.Uint32
	count := func(floats []byte) (n int) {
		for x := range slices.Chunk(floats, 4) {
			if size := word(x) << 1 >> 1; size > 0 && size < 1<<23 {
				n++
			}
		}
		return n
	}
	var header fsm.CheckpointHeader
	for rest = rest[8:]; len(rest) > 0; {
		kind, which, body := word(rest), word(rest[12:]), rest[16:][:word(rest[4:])]
		rest = rest[16+len(body):]
		switch kind {
		case headerBlock:
			if err := json.Unmarshal(body, &header); err != nil {
				t.Fatal(err)
			}
		case rowsBlock:
			floats := header.RowFloats[which]
			for row := range slices.Chunk(body, table.BlockRow(floats)) {
				rows += count(row[8:][:4*(floats-1)]) // between the key and the last step
			}
		case denseBlock:
			dense += count(body)
		}
	}
	return rows, dense
}
