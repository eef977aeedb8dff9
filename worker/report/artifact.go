package report

import (
	"cmp"

	"github.com/fathom-train/fathom/proto/text/show"

	"github.com/fathom-train/fathom/ps/artifact"
)

// Artifact describes an artifact that was written.
type Artifact struct {
	Dir string `json:"dir"`
	// Bytes is the size of all its files.
	Bytes int64 `json:"bytes"`
	// TableBytes are those of the tables' weights, DenseBytes of the network's.
	TableBytes int64 `json:"table_bytes"`
	DenseBytes int64 `json:"dense_bytes"`
	// FileBytes is the size of all files but the manifest.
	FileBytes int64  `json:"file_bytes"`
	Step      uint64 `json:"step"`
	StateHash string `json:"state_hash,omitempty"`
}

// ArtifactOf sums up the manifest of the artifact in dir.
func ArtifactOf(dir string, m *artifact.Manifest) *Artifact {
	r := &Artifact{Dir: dir, FileBytes: m.Dense.Bytes, Step: m.Step, StateHash: m.StateHash}
	r.Bytes, _ = m.Bytes() // a manifest that has been written can be encoded
	for _, t := range m.Tables {
		r.TableBytes += t.Bytes
		r.FileBytes += t.File.Bytes
	}
	for _, t := range m.Tensors {
		r.DenseBytes += 4 * int64(t.Size())
	}
	return r
}

// Sizes is the one size that people are told.
func (r *Artifact) Sizes() string { return show.Bytes(cmp.Or(r.Bytes, r.FileBytes)) }

// ExportedSize is the size of the exported model, for a table of runs.
func (r *Result) ExportedSize() string {
	if r.Artifact == nil {
		return "-"
	}
	return r.Artifact.Sizes()
}

// decodedBytes estimates what a server with one core decodes of a compact model: the network, an index, and a cache of all rows up to
// its limit (see network.Scorer.CacheRows).
func decodedBytes(m *artifact.Manifest) (n int64) {
	const keyBytes, cacheBytes = 48, 4 << 20
	const indexBytes, indexedMax = 16, 16 << 20
	var vectors, width int64
	for _, t := range m.Tables {
		n += t.Rows * indexBytes
		if !t.Schema.Sums() {
			vectors, width = vectors+t.Rows, max(width, int64(t.Schema.Width()))
		}
	}
	n = min(n, indexedMax) + min(cacheBytes, vectors*(keyBytes+4*width))
	for _, t := range m.Tensors {
		n += 4 * int64(t.Size())
	}
	return n
}
