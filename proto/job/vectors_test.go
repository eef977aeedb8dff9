package job

import (
	"slices"
	"strings"
	"testing"
)

// withVectors parses a job whose field item begins with vectors.
func withVectors(t *testing.T, file string, sets ...string) *Job {
	t.Helper()
	j, err := Parse("job.yaml", []byte(`apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: vectors}
spec:
  data: {format: csv, train: [a.csv], fields: [{name: user}, {name: item, vectors: {file: `+file+`, frozen: true}}]}
`), sets)
	if err != nil {
		t.Fatal(err)
	}
	return j
}

// TestVectorsSetWidths: the field is as wide as they are, a model that leaves its embedding open at
// least as wide, and other widths that the job gives are refused.
func TestVectorsSetWidths(t *testing.T) {
	for _, c := range []struct {
		set         string
		width, dim  int
		refused     string
		tableWidths []int
	}{
		{width: 64, dim: 64, tableWidths: []int{64}},
		{width: 4, dim: 10, tableWidths: []int{10, 4}},
		{set: "spec.embedding.width=8", width: 64, dim: 64, tableWidths: []int{8, 64}},
		{set: "spec.model.embedding_dim=16", width: 64, refused: "set it to 64"},
		{set: "spec.embedding.fields=[{name: item, width: 8}]", width: 64, refused: "spec.embedding.fields[0].width: 8 of field item"},
	} {
		var sets []string
		if c.set != "" {
			sets = append(sets, c.set)
		}
		open := withVectors(t, "items.csv", sets...)
		j, err := open.WithVectors([]FoundVectors{{"item", c.width, strings.Repeat("a", 32)}})
		if c.refused != "" {
			if err == nil || !strings.Contains(err.Error(), c.refused) {
				t.Errorf("%s: error %v, want %q", c.set, err, c.refused)
			}
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		if j = j.ForRows(1000); j.Validate() != nil || j.Spec.Data.VectorsOpen() || !open.Spec.Data.VectorsOpen() || j.Spec.Model.EmbeddingDim != c.dim {
			t.Errorf("%s, vectors of %d: embedding %d, want %d; error %v", c.set, c.width, j.Spec.Model.EmbeddingDim, c.dim, j.Validate())
		}
		tables, err := j.Tables()
		if err != nil || len(tables) != len(c.tableWidths) {
			t.Fatalf("%s, vectors of %d: tables %+v, error %v", c.set, c.width, tables, err)
		}
		for i, want := range c.tableWidths {
			last := tables[i].Columns[len(tables[i].Columns)-1]
			if last.Width != want || last.Frozen != (i == len(tables)-1) || tables[i].Columns[0].Frozen {
				t.Errorf("%s, vectors of %d: table %+v, want an embedding of %d", c.set, c.width, tables[i], want)
			}
		}
	}
}

// TestVectorsInTheDigest: what counts are the vectors, not the file; a restored job has those that it
// began with, one that goes on from another only expects their width.
func TestVectorsInTheDigest(t *testing.T) {
	settled := func(file, digest string) *Job {
		j, err := withVectors(t, file).WithVectors([]FoundVectors{{"item", 8, digest}})
		if err != nil {
			t.Fatal(err)
		}
		return j.ForRows(1000)
	}
	a, b := strings.Repeat("a", 32), strings.Repeat("b", 32)
	one := settled("items.csv", a)
	if one.Digest() != settled("items.arrow", a).Digest() || one.Digest() == settled("items.csv", b).Digest() {
		t.Error("the digest of the job is not that of its vectors")
	}
	if v := withVectors(t, "items.csv").Like(one).Spec.Data.Fields[1].Vectors; v.Width != 8 || v.Digest != a {
		t.Errorf("a restored job has %+v", v)
	}
	next := withVectors(t, "new.csv", "spec.from.model=/monday")
	next, err := next.GoOn(one, 10, strings.Repeat("0", 32))
	if err != nil {
		t.Fatal(err)
	}
	if v := next.Spec.Data.Fields[1].Vectors; v.Width != 8 || v.Digest != "" || !next.Spec.Data.VectorsOpen() {
		t.Errorf("a job that continues has %+v", v)
	}
}

// TestVectorsOfAFieldThatASearchNarrowed: the field is as wide as its vectors again, and keeps the table
// of its first-order weights.
func TestVectorsOfAFieldThatASearchNarrowed(t *testing.T) {
	before := withVectors(t, "items.csv", "spec.data.fields=[{name: user}, {name: item}]", "spec.model.embedding_dim=8",
		"spec.embedding={tables: per_field, fields: [{name: user, width: 2}, {name: item, width: 3, own_linear: true}]}")
	next, err := withVectors(t, "items.csv", "spec.from.model=/monday").GoOn(before.ForRows(1000), 10, strings.Repeat("0", 32))
	if err != nil {
		t.Fatal(err)
	}
	if next, err = next.WithVectors([]FoundVectors{{"item", 6, strings.Repeat("a", 32)}}); err != nil {
		t.Fatal(err)
	}
	tables, err := next.ForRows(1000).Tables()
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, of := range tables {
		names = append(names, of.Name)
	}
	if want := []string{"user.2", "item.6", "item.linear"}; !slices.Equal(names, want) {
		t.Errorf("tables %v, want %v", names, want)
	}
}
