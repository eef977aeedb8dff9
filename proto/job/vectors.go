package job

import (
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
)

// Vectors are a file of embeddings that some values of a field begin with.
type Vectors struct {
	// File is a Parquet, Arrow, CSV or TSV file, below Data.Root or a URL.
	File string `json:"file"`
	// ID is the column of the values (default: that of the field).
	ID string `json:"id,omitempty"`
	// Vector is a column of lists, or what the names of numbered columns begin with
	// (default: vector, or v where there is no such column).
	Vector string `json:"vector,omitempty"`
	// Frozen vectors are not trained.
	Frozen bool `json:"frozen,omitempty"`
	// Width and Digest are those of the vectors, once the workers have read them.
	Width  int    `json:"width,omitempty"`
	Digest string `json:"digest,omitempty"`
}

// VectorWidthMax bounds the numbers of a vector.
const VectorWidthMax = model.EmbeddingDimMax

// FoundVectors is what the workers found in the file of a field's vectors.
type FoundVectors struct {
	Field  string
	Width  int
	Digest string
}

// Begun lists the fields that begin with vectors.
func (d Data) Begun() (all []Field) {
	for _, f := range d.Fields {
		if f.Vectors != nil {
			all = append(all, f)
		}
	}
	return all
}

// VectorsOpen reports whether there are vectors that no worker has read yet.
func (d Data) VectorsOpen() bool {
	return slices.ContainsFunc(d.Begun(), func(f Field) bool { return f.Vectors.Width == 0 || f.Vectors.Digest == "" })
}

// WithVectors returns the job as it is with the vectors that the workers found: a field is as
// wide as its vectors, and the embedding of a model that leaves it open at least as wide.
func (j *Job) WithVectors(found []FoundVectors) (*Job, error) {
	s := j.apart()
	widest := 0
	for _, v := range found {
		i := slices.IndexFunc(s.Spec.Data.Fields, func(f Field) bool { return f.Name == v.Field && f.Vectors != nil })
		if i < 0 {
			return nil, fmt.Errorf("the job has no vectors of field %s", v.Field)
		}
		own := *s.Spec.Data.Fields[i].Vectors
		own.Width, own.Digest = v.Width, v.Digest
		s.Spec.Data.Fields[i].Vectors = &own
		widest = max(widest, v.Width)
		for k, f := range s.Spec.Embedding.Fields {
			if f.Name == v.Field && f.Width != 0 && f.Width != v.Width {
				return nil, fmt.Errorf("spec.embedding.fields[%d].width: %d of field %s, whose vectors in %s have %d numbers: leave it out", k, f.Width, v.Field, own.File, v.Width)
			}
		}
	}
	dim := &s.Spec.Model.EmbeddingDim
	if slices.Contains(j.Spec.Auto, autoEmbeddingDim) && widest > *dim {
		*dim = widest
		if j.Spec.From != nil { // the first layer reads more
			from := *j.Spec.From
			from.NewLayers, from.ZeroRows, s.Spec.From = true, false, &from
		}
	}
	if widest > *dim {
		return nil, fmt.Errorf("spec.model.embedding_dim: %d, and there are vectors of %d numbers: set it to %d, or leave it out; spec.embedding.width keeps the other fields narrower", *dim, widest, widest)
	}
	return s, nil
}

// embeddingSpec is Spec.Embedding with the widths of the fields that begin with vectors.
func (j *Job) embeddingSpec() embedding.Spec {
	s := j.Spec.Embedding
	for _, f := range j.Spec.Data.Begun() {
		if f.Vectors.Width == 0 {
			continue
		}
		s.Fields = slices.Clone(s.Fields)
		i := slices.IndexFunc(s.Fields, func(own embedding.Field) bool { return own.Name == f.Name })
		if i < 0 {
			i = len(s.Fields)
			s.Fields = append(s.Fields, embedding.Field{Name: f.Name})
		}
		s.Fields[i].Width = f.Vectors.Width
	}
	return s
}

// frozen reports whether training leaves rows of a table as they are: some of a field that has
// frozen vectors.
func (d Data) frozen(fields []int) bool {
	return slices.ContainsFunc(fields, func(i int) bool { return d.Fields[i].Vectors != nil && d.Fields[i].Vectors.Frozen })
}

// vectors checks the fields that begin with vectors.
func (c *checker) vectors(j *Job) {
	for i, f := range j.Spec.Data.Fields {
		v, path := f.Vectors, at("spec.data.fields", i)+".vectors"
		if v == nil {
			continue
		}
		method := j.methodOf(f.Name)
		if j.Spec.Embedding.HeadOf(f.Name) != nil {
			c.fault(path, "field %s has a head (spec.embedding), which would be added to its vectors: leave one of them out", f.Name)
		}
		for _, own := range j.Spec.Embedding.Fields {
			if own.Name == f.Name && len(own.Dims) > 0 {
				c.fault(path, "field %s has single dimensions of the embedding (spec.embedding.fields), a vector has all", f.Name)
			}
		}
		switch {
		case v.File == "":
			c.fault(path+".file", "is required: the file with the vectors")
		case f.Type != "categorical":
			c.fault(path, "field %s is numeric: only categorical fields have a vector for each value", f.Name)
		case f.Share != "":
			c.fault(path, "field %s has no rows of its own: give the vectors to %s", f.Name, f.Share)
		case method != embedding.Rows:
			c.fault(path, "field %s has method %s, by which values share rows: vectors need method rows", f.Name, method)
		case j.Spec.Search != nil:
			c.fault(path, "a search chooses the dimension of each field, but vectors have a fixed one: leave one of them out")
		case v.Frozen && j.Spec.Train.NoiseScale > 0:
			c.fault(path+".frozen", "has no noise that spec.train.noise_scale could measure: leave one of them out")
		}
	}
}

// vectorsFit checks that the embedding of the model is one vector.
func (c *checker) vectorsFit(j *Job, m model.Model) {
	columns := m.Columns()
	i := slices.IndexFunc(columns, func(c model.Column) bool { return c.Name == model.Embedding })
	for k, f := range j.Spec.Data.Fields {
		path := at("spec.data.fields", k) + ".vectors"
		switch {
		case f.Vectors == nil:
		case i < 0:
			c.fault(path, "model %s has no embeddings", j.Spec.Model.Name)
		case columns[i].Width != j.Spec.Model.EmbeddingDim:
			c.fault(path, "model %s has an embedding for each other field, and there is one vector: choose another model", j.Spec.Model.Name)
		}
	}
}

// vectorsLike takes over what another job knows of the vectors of the same fields. same says that
// they are the same vectors; else only their width is expected to be.
func (j *Job) vectorsLike(of *Job, same bool) {
	for i, f := range j.Spec.Data.Fields {
		for _, was := range of.Spec.Data.Begun() {
			if f.Vectors == nil || f.Name != was.Name || f.Vectors.Width != 0 || f.Vectors.Digest != "" {
				continue
			}
			own := *f.Vectors
			own.Width = was.Vectors.Width
			if same {
				own.Digest = was.Vectors.Digest
			}
			j.Spec.Data.Fields[i].Vectors = &own
		}
	}
}
