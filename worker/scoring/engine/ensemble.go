package engine

import (
	"context"
	"errors"

	"github.com/fathom-train/fathom/worker/artifact"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trainer"
)

// scorer scores records with every member of a model. It is for one goroutine.
type scorer struct {
	first  *trainer.Scorer
	others []*trainer.Scorer
	mean   artifact.Mean
}

// Score returns the probabilities of the records, valid until the next call.
func (s *scorer) Score(ctx context.Context, r *dataset.Records) ([]float32, error) {
	scores, err := s.first.Score(ctx, r)
	if err != nil || len(s.others) == 0 {
		return scores, err
	}
	s.mean.Begin(scores)
	for _, member := range s.others {
		if scores, err = member.Score(ctx, r); err != nil {
			return nil, err
		}
		s.mean.Add(scores)
	}
	return s.mean.Result(), nil
}

// newModels loads a single model or an ensemble, and takes over its artifacts. The first member reads and counts the
// requests, and its scorers are joined by those of the others.
func newModels(ctx context.Context, location string, all *artifact.Models) (*Model, error) {
	var loaded []*Model
	for i, member := range all.Members {
		m, err := newModel(ctx, location, member.Artifact, member.Job, nil)
		if err != nil {
			for _, m := range loaded {
				err = errors.Join(err, m.Close())
			}
			all.Members = all.Members[i+1:]
			return nil, errors.Join(err, all.Close())
		}
		loaded = append(loaded, m)
	}
	m := loaded[0]
	m.Hash, m.Name, m.others = all.Hash, all.Name, loaded[1:]
	for range cap(m.scorers) {
		s := <-m.scorers
		for _, other := range m.others {
			s.others = append(s.others, (<-other.scorers).first)
		}
		m.scorers <- s
	}
	return m, nil
}
