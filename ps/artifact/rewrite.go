package artifact

import (
	"context"
	"os"

	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/shard"
)

// FromArtifact is the model of an artifact, to be written in another format.
func FromArtifact(a *Artifact) Source { return written{a} }

// Copy writes the model to dir as an artifact that needs no other.
func (a *Artifact) Copy(ctx context.Context, dir string) (*Manifest, error) {
	if !a.Manifest.Compact() {
		return Write(ctx, dir, a.Manifest.About, FromArtifact(a))
	}
	return a.CompactModel().Write(dir)
}

// whole writes and opens a temporary copy that needs no other artifact.
func (a *Artifact) whole(ctx context.Context) (*Artifact, error) {
	return openTemporary(nil, false, func(dir string) error {
		if err := os.Remove(dir); err != nil {
			return err
		}
		_, err := a.Copy(ctx, dir)
		return err
	})
}

type written struct{ *Artifact }

func (w written) Shards() int { return 1 }

func (w written) Head(context.Context) (Head, error) {
	m := w.Manifest
	h := Head{Version: m.Step, Schema: fsm.Schema{Seed: m.Seed, Base: m.Step - m.Updates}}
	for _, t := range m.Tables {
		h.Schema.Tables = append(h.Schema.Tables, t.Schema)
	}
	h.Factors = m.Factors
	return h, nil
}

func (w written) Read(ctx context.Context, _ int, rows func(int, []shard.Key, []float32) error, dense func(uint16, []float32) error) error {
	for i := range w.Manifest.Tables {
		err := w.Scan(ctx, i, func(keys []shard.Key, weights []float32) error { return rows(i, keys, weights) })
		if err != nil {
			return err
		}
	}
	for id := range w.Manifest.Tensors {
		if err := dense(uint16(id), w.Dense(id)); err != nil {
			return err
		}
	}
	return nil
}
