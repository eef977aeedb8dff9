package report

import (
	"fmt"

	"github.com/fathom-train/fathom/proto/text/show"

	"github.com/fathom-train/fathom/ps/export"
)

// Artifact describes an artifact that was written.
type Artifact struct {
	Dir string `json:"dir"`
	// TableBytes are those of the tables' weights, DenseBytes of the network's.
	TableBytes int64 `json:"table_bytes"`
	DenseBytes int64 `json:"dense_bytes"`
	// FileBytes is the size of all files but the manifest.
	FileBytes int64  `json:"file_bytes"`
	Step      uint64 `json:"step"`
	StateHash string `json:"state_hash,omitempty"`
}

// ArtifactOf sums up the manifest of the artifact in dir.
func ArtifactOf(dir string, m *export.Manifest) *Artifact {
	r := &Artifact{Dir: dir, FileBytes: m.Dense.Bytes, Step: m.Step, StateHash: m.StateHash}
	for _, t := range m.Tables {
		r.TableBytes += t.Bytes
		r.FileBytes += t.File.Bytes
	}
	for _, t := range m.Tensors {
		r.DenseBytes += 4 * int64(t.Size())
	}
	return r
}

// Sizes reports them to people.
func (r *Artifact) Sizes() string {
	return fmt.Sprintf("%s of tables and %s of dense tensors", show.Bytes(r.TableBytes), show.Bytes(r.DenseBytes))
}
