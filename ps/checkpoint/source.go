package checkpoint

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/ps/bucket"
)

// Source is a trained model that another job can go on from: a checkpoint, with all that the
// optimizers know, or an exported artifact, which has the weights alone.
type Source struct {
	Artifact bool
	// Compact says that the artifact was fitted into a budget. It has no whole keys, so no job can go on from it.
	Compact   bool
	Step      uint64
	StateHash string
	// Spec is the job that the model is of.
	Spec   json.RawMessage
	Schema Schema
	// Fields describe its training data.
	Fields []Field
	// Position is where the checkpoint's job stood.
	Position json.RawMessage
	// Name and Rows are those of a checkpoint's manifest.
	Name string
	Rows uint64
}

// artifact is what the manifest of an artifact says of its model; ps/artifact has it whole.
type artifact struct {
	KeyFunction string          `json:"key_function"`
	StateHash   string          `json:"state_hash"`
	Step        uint64          `json:"step"`
	Spec        json.RawMessage `json:"spec"`
	Fields      []Field         `json:"fields"`
	Format      int             `json:"format"`
	Tables      []struct {
		Schema Table `json:"schema"`
	} `json:"tables"`
	Tensors []struct {
		Name  string   `json:"name"`
		Shape []uint32 `json:"shape"`
	} `json:"tensors"`
}

// IsEnsemble reports whether the text of a manifest is that of an ensemble, which ps/artifact reads.
func IsEnsemble(text []byte) bool {
	var outer struct {
		Manifest struct {
			Members json.RawMessage `json:"members"`
		} `json:"manifest"`
	}
	return json.Unmarshal(text, &outer) == nil && outer.Manifest.Members != nil
}

// ReadSource reads what lies in a bucket.
func ReadSource(ctx context.Context, b Bucket) (*Source, error) {
	m, err := ReadManifest(ctx, b, "")
	if err == nil {
		s := &Source{Step: m.Step, StateHash: m.StateHash, Spec: m.Spec, Fields: m.Fields, Schema: m.Schema, Position: m.Position, Name: m.Name(), Rows: m.Rows()}
		if len(m.TrainedSpec) > 0 {
			s.Spec = m.TrainedSpec
		}
		return s, nil
	}
	if errors.Is(err, ErrNone) {
		return nil, errors.New("there is neither a checkpoint nor an exported model: no " + ManifestName)
	}
	if errors.As(err, new(*bucket.Error)) {
		return nil, err
	}
	text, readErr := readText(ctx, b, ManifestName)
	if readErr != nil {
		return nil, readErr
	}
	if IsEnsemble(text) {
		return nil, errors.New("it is an ensemble, and this needs a single model: name one of its folders, such as member-1")
	}
	var outer envelope
	var a artifact
	if json.Unmarshal(text, &outer) != nil || json.Unmarshal(outer.Manifest, &a) != nil || a.KeyFunction == "" {
		return nil, err
	}
	var compact bytes.Buffer
	if err := json.Compact(&compact, outer.Manifest); err != nil || fmt.Sprintf("%x", sha256.Sum256(compact.Bytes())) != outer.SHA256 {
		return nil, damaged(ManifestName, "the SHA-256 of its text is another")
	}
	s := &Source{Artifact: true, Compact: a.Format >= 4, Step: a.Step, StateHash: a.StateHash, Spec: a.Spec, Fields: a.Fields}
	for _, t := range a.Tables {
		s.Schema.Tables = append(s.Schema.Tables, t.Schema)
	}
	for i, t := range a.Tensors {
		size := uint32(1)
		for _, n := range t.Shape {
			size *= n
		}
		s.Schema.Dense = append(s.Schema.Dense, Tensor{ID: uint32(i), Name: t.Name, Size: size})
	}
	return s, nil
}

// Inherited says what becomes of a part of a model in the job that goes on from it.
type Inherited struct {
	// Name is that of a table with its column, or of a tensor.
	Name string
	// Weights that go on, of as many as a row or the tensor has; State: so does the optimizer's.
	Weights, Of uint32
	State       bool
	// Gone: the part is the old model's alone.
	Gone bool
}

// String says it for people.
func (i Inherited) String() string {
	switch {
	case i.Gone:
		return "left out: the job has none"
	case i.Weights == 0:
		return "new"
	case i.Weights < i.Of:
		return fmt.Sprintf("%d of %d weights are kept, the others and the optimizer start afresh", i.Weights, i.Of)
	case !i.State:
		return "weights are kept, the optimizer starts afresh"
	}
	return "continues"
}

// Inherit compares the model of a source with that of a job. It is what ps/fsm.WarmStartBuilder does.
func (s *Source) Inherit(job Schema) (all []Inherited) {
	same := func(a, b json.RawMessage) bool { return !s.Artifact && optimizerName(a) == optimizerName(b) }
	var tables []embedding.Named
	for _, t := range job.Tables {
		tables = append(tables, t.named())
	}
	for to, t := range job.Tables {
		at := slices.IndexFunc(s.Schema.Tables, func(o Table) bool { return embedding.Successor(o.named(), tables) == to })
		for _, c := range t.Columns {
			part := Inherited{Name: t.Name + " " + c.Name, Of: c.Width}
			if at >= 0 {
				old := s.Schema.Tables[at].Columns
				if i := slices.IndexFunc(old, func(o Column) bool { return o.Name == c.Name }); i >= 0 {
					part.Weights = min(c.Width, old[i].Width)
					part.State = c.Width == old[i].Width && same(old[i].Optimizer, c.Optimizer)
				}
			}
			all = append(all, part)
		}
	}
	for _, d := range job.Dense {
		part := Inherited{Name: d.Name, Of: d.Size}
		if i := slices.IndexFunc(s.Schema.Dense, func(o Tensor) bool { return o.Name == d.Name && o.Size == d.Size }); i >= 0 {
			part.Weights, part.State = d.Size, same(s.Schema.Dense[i].Optimizer, d.Optimizer)
		}
		all = append(all, part)
	}
	for _, t := range s.Schema.Tables {
		if embedding.Successor(t.named(), tables) < 0 {
			all = append(all, Inherited{Name: t.Name, Gone: true})
		}
	}
	return all
}
