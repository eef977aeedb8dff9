package quantize

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/trained"
)

// Form is how the embeddings of a field are stored after rounding.
type Form struct {
	// Field is empty for all fields.
	Field string
	// Precision is embedding.None where only the rows of the head stay.
	Precision string
	// Scales are those that all rows share; empty: every row has its own.
	Scales []float32
	// Head is the precision of the second rows that the values with the keys Frequent get, ascending: they hold what
	// rounding takes from their first ones. Empty: there are none. Only for a Group that Splits.
	Head     string
	Frequent []shard.Key
}

// Round writes a model to dir with its embeddings in other forms.
func Round(ctx context.Context, from *artifact.Artifact, j *job.Job, forms []Form, dir string) (*artifact.Manifest, error) {
	rounded, err := InForms(j, forms)
	if err != nil {
		return nil, err
	}
	about := from.Manifest.About
	about.Job = rounded.JSON()
	if about.Precision, err = trained.PrecisionOf(rounded); err != nil {
		return nil, err
	}
	src, err := newSplit(from, j, rounded, forms)
	if err != nil {
		return nil, err
	}
	if about.Precision != from.Manifest.Precision || src.changes { // another model, which has no scores yet
		about.StateHash, about.Scores, about.MeasuredScores = roundedHash(about, forms), []checkpoint.Score{}, nil
	}
	return trained.WriteAs(ctx, dir, about, src, j, rounded)
}

// roundedHash follows from all that makes a rounded model out of the one before.
func roundedHash(about artifact.About, forms []Form) string {
	text := []byte(about.StateHash + " " + about.Precision)
	for _, f := range forms {
		if f.Head != "" || f.Precision == embedding.None {
			text = fmt.Appendf(text, " %q %s %d ", f.Field, f.Precision, len(f.Frequent))
		}
		for _, k := range f.Frequent {
			text = binary.LittleEndian.AppendUint64(text, uint64(k))
		}
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:16])
}

// InForms returns the job of the model that Round writes. Later forms count.
func InForms(j *job.Job, forms []Form) (*job.Job, error) {
	plan, err := j.Embedding()
	if err != nil {
		return nil, err
	}
	next := *j
	e := &next.Spec.Embedding
	e.Fields = slices.Clone(e.Fields)
	for _, f := range forms {
		var head *embedding.Head
		if f.Head != "" {
			head = &embedding.Head{Precision: f.Head, Width: plan.Tables[groupOf(j, plan, f.Field).Tables[0]].EmbeddingWidth()}
		}
		if f.Field != "" {
			own := fieldOf(e, f.Field)
			if own.Precision, own.Scales = f.Precision, f.Scales; f.Precision == embedding.None {
				*own = embedding.Field{Name: f.Field, Method: embedding.None}
			}
			if head != nil {
				own.Head = head
			}
			continue
		}
		if head != nil {
			e.Head = head
		}
		if f.Precision == embedding.None {
			withoutEmbeddings(e, j)
			continue
		}
		e.Precision, e.Scales = f.Precision, f.Scales
		for i := range e.Fields {
			e.Fields[i].Precision, e.Fields[i].Scales = "", nil
		}
	}
	return &next, next.Validate()
}

// fieldOf returns the settings of a field, which it adds if need be.
func fieldOf(e *embedding.Spec, name string) *embedding.Field {
	i := slices.IndexFunc(e.Fields, func(f embedding.Field) bool { return f.Name == name })
	if i < 0 {
		i, e.Fields = len(e.Fields), append(e.Fields, embedding.Field{Name: name})
	}
	return &e.Fields[i]
}

// withoutEmbeddings leaves all fields their first-order weights only.
func withoutEmbeddings(e *embedding.Spec, j *job.Job) {
	e.Fields = nil
	for _, f := range j.Spec.Data.ResolvedFields() {
		if f.Share == "" {
			e.Fields = append(e.Fields, embedding.Field{Name: f.Name, Method: embedding.None})
		}
	}
}
