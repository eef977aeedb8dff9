package onnx

import (
	"path/filepath"
	"testing"

	"github.com/fathom-train/fathom/worker/trained"
)

func TestEnsembleGivesTheMeanOfItsMembers(t *testing.T) {
	m := newMade(t)
	m.others = []*made{newMade(t, "spec.model={name: lr}"), newMade(t, "spec.model={name: dcnv2, embedding_dim: 3, hidden: [4]}")}
	models := trained.Single(m.from, m.job)
	for _, other := range m.others {
		models.Members = append(models.Members, trained.Member{Artifact: other.from, Job: other.job})
	}
	dir := filepath.Join(m.dir, "onnx")
	if _, err := Write(t.Context(), dir, models, Options{}); err != nil {
		t.Fatal(err)
	}
	m.compare(t, dir, "ensemble")
}
