package network

import (
	"testing"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
)

// Servers of earlier versions refuse the short answers, so only a job with sketches may ask for them.
func TestOnlySparseJobsAskForShortAnswers(t *testing.T) {
	for _, c := range []struct {
		precision string
		sparse    bool
		want      string
	}{{embedding.F32, false, ""}, {embedding.F32, true, embedding.F32}, {embedding.Int8, true, embedding.F32}, {embedding.F16, true, embedding.F16}} {
		table := embedding.Table{Precision: c.precision, Width: 4, Columns: []model.Column{{Name: model.Embedding, Width: 4}}}
		if got := packingOf(&table, c.sparse).Precision; got != c.want {
			t.Errorf("rows in %s are asked for as %q, want %q (sparse: %t)", c.precision, got, c.want, c.sparse)
		}
	}
}
