package frontier

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/fathom-train/fathom/ps/checkpoint"
)

// revision is part of the names of all stored files. Raise it when a candidate comes to mean another model.
const revision = 1

// The kinds of files that a candidate can have: its Point, the weights of its shape, and its artifact.
const (
	PointFile, shapeFile, ArtifactFile = "point", "shape", "artifact"
)

// Store keeps what workers have computed, in the folder of the full model's checkpoint. It is a cache: every file can be
// computed again, with the same content.
type Store struct {
	// Buckets are read in their order, and the first is written.
	Buckets []checkpoint.Bucket
	// Hash is that of the full model.
	Hash string
}

func (s Store) name(c Candidate, kind string) string {
	// A warm start must find the shape in a checkpoint of an earlier version, whose candidates had only these members.
	text := fmt.Appendf(nil, "%d %s {Cuts:%s Method:%s Budget:%s TableLoss:%v}", revision, s.Hash, c.Cuts, c.Method, c.Budget, c.TableLoss)
	if c.Slack != 0 || c.Encoded {
		text = fmt.Append(text, c.Slack, c.Encoded)
	}
	if c.TablesBefore != 0 {
		text = fmt.Append(text, " after ", c.TablesBefore)
	}
	return fmt.Sprintf("search/%.8x.%s", sha256.Sum256(text), kind)
}

// Put writes a file, with its checksum behind it.
func (s Store) Put(ctx context.Context, c Candidate, kind string, content []byte) error {
	sum := sha256.Sum256(content)
	return s.Buckets[0].Create(ctx, s.name(c, kind), func(w io.Writer) error {
		_, err := io.Copy(w, io.MultiReader(bytes.NewReader(content), bytes.NewReader(sum[:])))
		return err
	})
}

// Delete removes a file that Put has written.
func (s Store) Delete(ctx context.Context, c Candidate, kind string) error {
	return s.Buckets[0].Delete(ctx, s.name(c, kind))
}

// Get returns the content of a file, or nil if it is missing or damaged.
func (s Store) Get(ctx context.Context, c Candidate, kind string) ([]byte, error) {
	for _, b := range s.Buckets {
		r, err := b.Open(ctx, s.name(c, kind))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return nil, err
		}
		file, err := io.ReadAll(r)
		if err = errors.Join(err, r.Close()); err != nil {
			return nil, err
		}
		if n := len(file) - sha256.Size; n > 0 && sha256.Sum256(file[:n]) == [sha256.Size]byte(file[n:]) {
			return file[:n], nil
		}
	}
	return nil, nil
}

// Shape is a model that was cut out of the supernet, without the tables that it shares with the full model.
type Shape struct {
	// Spec is its job. That lists all fields of the full model, some of them as unused.
	Spec  []byte
	Dense [][]float32
	// Sources has, for each table and then each counter, the id of the full model's table that it reads.
	Sources []int
	// Maps has the matrices [width of the source, own width] that these rows are multiplied by. One is empty if they stay as they are.
	Maps [][]float32
	// Folds are added to the rows after that.
	Folds []Fold
	// FinalLoss estimates the share of the loss that its cuts add only after the final stage.
	FinalLoss float64
}

// Fold is a statistic of one id that has become part of the id's first-order weight.
type Fold struct {
	// Field, At and Kind are those of its embedding.Statistic.
	Field, At int
	Kind      string
	// Counter and Into are the full model's tables with the counts and with the id's rows.
	Counter, Into int
	// Weights has a factor for each number of the statistic.
	Weights []float32
}

// PutShape writes the shape that some cuts lead to.
func (s Store) PutShape(ctx context.Context, cuts string, shape Shape) error {
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(shape); err != nil {
		return err
	}
	return s.Put(ctx, Candidate{Cuts: cuts}, shapeFile, b.Bytes())
}

// Shape reads it, and returns nil if it is missing or damaged.
func (s Store) Shape(ctx context.Context, cuts string) (shape *Shape, err error) {
	file, err := s.Get(ctx, Candidate{Cuts: cuts}, shapeFile)
	if file != nil {
		err = gob.NewDecoder(bytes.NewReader(file)).Decode(&shape)
	}
	return shape, err
}

// Scorer reads the points from the store, after compute has added those that were missing.
func (s Store) Scorer(ctx context.Context, compute func([]Candidate) error) Scorer {
	return func(all []Candidate) ([]Point, error) {
		points, missing, err := s.points(ctx, all)
		if err != nil || len(missing) == 0 {
			return points, err
		}
		if err := compute(missing); err != nil {
			return nil, err
		}
		if points, missing, err = s.points(ctx, all); len(missing) > 0 {
			return nil, errors.New("the scores are not in the folder of the checkpoint, which all processes must share")
		}
		return points, err
	}
}

func (s Store) points(ctx context.Context, all []Candidate) (points []Point, missing []Candidate, _ error) {
	points = make([]Point, len(all))
	for i, c := range all {
		text, err := s.Get(ctx, c, PointFile)
		if text == nil {
			missing = append(missing, c)
		} else {
			err = json.Unmarshal(text, &points[i])
		}
		if err != nil {
			return nil, nil, err
		}
	}
	return points, missing, nil
}
