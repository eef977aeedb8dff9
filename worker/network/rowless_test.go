package network

import (
	"testing"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
)

// A value whose row has expired must be counted again in later epochs, or it would never get its row back.
func TestValuesWithoutARowArePushedForEverIfRowsExpire(t *testing.T) {
	for expireSteps, want := range map[int64]bool{0: true, 9: false} {
		spec := embedding.Spec{MinCount: 2, ExpireSteps: expireSteps}.WithDefaults()
		plan, err := embedding.New(spec, []model.Column{{Name: model.Embedding, Width: 3}}, []embedding.FieldName{{Name: "a"}})
		if err != nil {
			t.Fatal(err)
		}
		tr := &Network{Plan: plan, cfg: Config{Job: &job.Job{}}}
		if got := tr.settles(0); got != want {
			t.Errorf("with expire_steps %d, such values are dropped after the first epoch: %v", expireSteps, got)
		}
	}
}
