package job

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/fathom-train/fathom/compute/model"
)

// ExplainNetwork writes the job's model as a custom network, which can replace spec.model, with the cost of each block.
// Defaults are those for so many training records; 0: unknown.
func (j *Job) ExplainNetwork(w io.Writer, records int64) error {
	if s := j.Spec.Data.Synthetic; s != nil {
		records = s.TrainRows
	}
	j, _ = j.marked(nil, records)
	return j.writeNetwork(w, "  ")
}

func (j *Job) writeNetwork(w io.Writer, prefix string) error {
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
	if slices.Contains(j.Spec.Auto, autoFMFields) && len(j.Spec.Model.FMFields) > 0 {
		lines = append(lines, fmt.Sprintf("  # when the data are read, deepfm keeps only the fields with more than %d values in the block factors", idValues))
	}
	lines = append(lines, "  blocks:  # with the shape of each result and the cost of scoring one record")
	for _, b := range model.Describe(net) {
		text, err := flowYAML(b.Block)
		if err != nil {
			return err
		}
		cost := b.Shape
		if b.Parameters > 0 {
			cost += ", " + group(int64(b.Parameters)) + " parameters"
		}
		if b.FLOPs > 0 {
			cost += ", " + group(int64(b.FLOPs)) + " FLOPs"
		}
		lines = append(lines, "    - "+text+"  # "+cost)
	}
	_, err = io.WriteString(w, prefix+strings.Join(lines, "\n"+prefix)+"\n")
	return err
}

// flowYAML writes a value in one line, with quotes only where YAML needs them.
func flowYAML(v any) (string, error) {
	var root yaml.Node
	if err := yaml.Unmarshal(encode(v), &root); err != nil {
		return "", err
	}
	for todo := []*yaml.Node{&root}; len(todo) > 0; todo = append(todo[1:], todo[0].Content...) {
		todo[0].Style &= yaml.FlowStyle
	}
	text, err := yaml.Marshal(&root)
	return strings.TrimSpace(string(text)), err
}
