package diagnose

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/matrix"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/trained"
)

// mixed is a model between two: (1-share) times the first and share times the second.
type mixed struct {
	a, b  *Model
	share float32
	// turn brings the embeddings of b into the frame of a; without elements they stay as they are.
	turn  matrix.Square
	dense [][]float32
}

// Pull implements network.Weights. The keys ascend. A row that only one of the two has is that one's.
func (m *mixed) Pull(ctx context.Context, version uint64, wanted []client.Rows, dense [][]float32) error {
	for _, w := range wanted {
		if err := m.mix(ctx, version, w); err != nil {
			return err
		}
	}
	for i, d := range dense {
		if d != nil {
			copy(d, m.dense[i])
		}
	}
	return nil
}

func (m *mixed) mix(ctx context.Context, version uint64, w client.Rows) error {
	table := int(w.Table)
	inA, err := m.a.Artifact.Has(table, w.Keys)
	if err != nil {
		return err
	}
	inB, err := m.b.Artifact.Has(table, w.Keys)
	if err != nil {
		return err
	}
	other := w
	other.Values = make([]float32, len(w.Values))
	if err := m.a.Artifact.Pull(ctx, version, []client.Rows{w}, nil); err != nil {
		return err
	}
	if err := m.b.Artifact.Pull(ctx, version, []client.Rows{other}, nil); err != nil {
		return err
	}
	at, width := trained.VectorIn(m.a.Artifact.Manifest.Tables[table].Schema)
	for i := range w.Keys {
		to, from := w.Values[i*w.Width:(i+1)*w.Width], other.Values[i*w.Width:(i+1)*w.Width]
		if !inB[i] {
			continue // a's, or what it reads where there is no row
		}
		if v := from[at : at+width]; m.turn.N > 0 && width > 0 {
			m.turn.Apply(v, slices.Clone(v))
		}
		if inA[i] {
			blend(to, from, m.share)
		} else {
			copy(to, from)
		}
		if width > 0 { // so that the artifact can store it
			embedding.Round(m.a.Artifact.Manifest.PrecisionOf(table), to[at:at+width])
		}
	}
	return nil
}

// blend moves a towards b.
func blend(a, b []float32, share float32) {
	for i, x := range a {
		a[i] = float32((1-share)*x) + float32(share*b[i])
	}
}

// Head implements artifact.Source.
func (m *mixed) Head(ctx context.Context) (artifact.Head, error) {
	return artifact.FromArtifact(m.a.Artifact).Head(ctx)
}

// Shards implements artifact.Source.
func (m *mixed) Shards() int { return 1 }

// Read implements artifact.Source.
func (m *mixed) Read(ctx context.Context, _ int, rows func(int, []shard.Key, []float32) error, dense func(uint16, []float32) error) error {
	for t, of := range m.a.Artifact.Manifest.Tables {
		width := of.Schema.Width()
		hand := func(keys []shard.Key) error {
			if len(keys) == 0 {
				return nil
			}
			w := client.Rows{Table: uint16(t), Width: width, Keys: keys, Values: make([]float32, len(keys)*width)}
			if err := m.Pull(ctx, 0, []client.Rows{w}, nil); err != nil {
				return err
			}
			return rows(t, w.Keys, w.Values)
		}
		if err := m.a.Artifact.Scan(ctx, t, func(keys []shard.Key, _ []float32) error { return hand(keys) }); err != nil {
			return err
		}
		err := m.b.Artifact.Scan(ctx, t, func(keys []shard.Key, _ []float32) error {
			has, err := m.a.Artifact.Has(t, keys)
			var only []shard.Key
			for i, k := range keys {
				if err == nil && !has[i] {
					only = append(only, k)
				}
			}
			if err != nil {
				return err
			}
			return hand(only)
		})
		if err != nil {
			return err
		}
	}
	for id, v := range m.dense {
		if err := dense(uint16(id), v); err != nil {
			return err
		}
	}
	return nil
}

// write writes the model as an artifact of its own, which has no scores yet.
func (m *mixed) write(ctx context.Context, dir string) (*artifact.Manifest, error) {
	about := m.a.Artifact.Manifest.About
	sum := sha256.Sum256([]byte("average " + about.StateHash + " " + m.b.Artifact.Manifest.StateHash))
	about.StateHash, about.Scores, about.MeasuredScores = hex.EncodeToString(sum[:16]), []checkpoint.Score{}, nil
	return artifact.Write(ctx, dir, about, m)
}
