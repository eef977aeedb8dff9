package explain

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
)

// Network writes the job's model as a custom network, which can replace spec.model, with the cost of each block.
// The defaults are those for the given number of training records, which is 0 if it is unknown.
func Network(w io.Writer, j *job.Job, records int64) error {
	if s := j.Spec.Data.Synthetic; s != nil {
		records = s.TrainRows
	}
	return writeNetwork(w, j.Preview(nil, job.Size{Records: records}).Job, "  ")
}

func writeNetwork(w io.Writer, j *job.Job, prefix string) error {
	net, err := j.Network()
	if err != nil {
		return err
	}
	lines := []string{"model:", "  name: " + model.Custom}
	if dim := j.Spec.Model.EmbeddingDim; dim > 0 {
		lines = append(lines, fmt.Sprint("  embedding_dim: ", dim))
	}
	if j.Spec.Model.FixedBatchNorm {
		lines = append(lines, "  fixed_batch_norm: true")
	}
	if j.LeavesOpen("model.fm_fields") && len(j.Spec.Model.FMFields) > 0 {
		lines = append(lines, fmt.Sprintf("  # when the data are read, deepfm keeps only the fields with more than %d values in the block factors", job.IDValues))
	}
	lines = append(lines, "  blocks:  # with the shape of each result and the cost of scoring one record")
	for _, b := range model.Describe(net) {
		text, err := flowYAML(b.Block)
		if err != nil {
			return err
		}
		cost := b.Shape
		if b.Parameters > 0 {
			cost += ", " + show.Grouped(int64(b.Parameters)) + " parameters"
		}
		if b.FLOPs > 0 {
			cost += ", " + show.Grouped(int64(b.FLOPs)) + " FLOPs"
		}
		lines = append(lines, "    - "+text+"  # "+cost)
	}
	_, err = io.WriteString(w, prefix+strings.Join(lines, "\n"+prefix)+"\n")
	return err
}

// flowYAML writes a value in one line, with quotes only where YAML needs them.
func flowYAML(v any) (string, error) {
	encoded, err := json.Marshal(v)
	if err != nil {
		return "", err
	}
	var root yaml.Node
	if err := yaml.Unmarshal(encoded, &root); err != nil {
		return "", err
	}
	for todo := []*yaml.Node{&root}; len(todo) > 0; todo = append(todo[1:], todo[0].Content...) {
		todo[0].Style &= yaml.FlowStyle
	}
	text, err := yaml.Marshal(&root)
	return strings.TrimSpace(string(text)), err
}
