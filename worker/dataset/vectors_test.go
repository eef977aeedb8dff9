package dataset

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
)

// vectorsOf reads the vectors that field item begins with, by key.
func vectorsOf(t *testing.T, d job.Data) (map[shard.Key][]float32, job.FoundVectors, error) {
	t.Helper()
	all := map[shard.Key][]float32{}
	found, err := ReadVectors(t.Context(), d, "item", slog.New(slog.DiscardHandler), func(keys []shard.Key, vectors []float32) error {
		for i, k := range keys {
			n := len(vectors) / len(keys)
			all[k] = append([]float32(nil), vectors[i*n:(i+1)*n]...)
		}
		return nil
	})
	return all, found, err
}

// withVectors is data whose field item begins with the vectors of a file.
func withVectors(dir string, v job.Vectors) job.Data {
	return job.Data{Root: dir, Format: "csv", Train: []string{"train.csv"}, Rules: job.RulesDefault, Fields: []job.Field{{Name: "item", Vectors: &v}}}
}

// TestVectorsAreTheSameInEveryFormat: ids become the keys of training whatever their type is, vectors
// keep their bits, and the digest tells neither format nor columns.
func TestVectorsAreTheSameInEveryFormat(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("numbered.csv", "v1,item,v0\n-2.5,7, 0.1\n1e-3, 12 ,3\n")
	write("from1.tsv", "sku\te1\te2\n7\t0.1\t-2.5\n12\t3\t0.001\n")
	write("texts.csv", "item,vector\n7,\"[0.1, -2.5]\"\n12,[3.e+00 1.e-03]\n") // as pandas writes a list and an array
	i32, f32, f64 := arrow.PrimitiveTypes.Int32, arrow.PrimitiveTypes.Float32, arrow.PrimitiveTypes.Float64
	lists := jsonRecord(t, []string{"item", "vector"}, []arrow.DataType{i32, arrow.ListOf(f32)}, []string{`[7, 12]`, `[[0.1, -2.5], [3, 0.001]]`})
	writeParquet(t, filepath.Join(dir, "lists.parquet"), []arrow.Record{lists})
	fixed := jsonRecord(t, []string{"id", "e"}, []arrow.DataType{f64, arrow.FixedSizeListOf(2, f32)}, []string{`[7, 12]`, `[[0.1, -2.5], [3, 0.001]]`})
	writeArrow(t, filepath.Join(dir, "fixed.arrow"), false, []arrow.Record{fixed})

	hash := shard.NewHasher("item")
	want := map[shard.Key][]float32{hash.String("7"): {0.1, -2.5}, hash.String("12"): {3, 0.001}}
	digest := ""
	for _, v := range []job.Vectors{
		{File: "numbered.csv"}, {File: "texts.csv"}, {File: "from1.tsv", ID: "sku", Vector: "e"}, {File: "lists.parquet"}, {File: "fixed.arrow", ID: "id", Vector: "e"},
	} {
		got, found, err := vectorsOf(t, withVectors(dir, v))
		if err != nil {
			t.Errorf("%s: %v", v.File, err)
			continue
		}
		if d := cmp.Diff(want, got); d != "" {
			t.Errorf("%s (-want +got):\n%s", v.File, d)
		}
		if digest == "" {
			digest = found.Digest
		}
		if found != (job.FoundVectors{Field: "item", Width: 2, Digest: digest}) {
			t.Errorf("%s: found %+v, want width 2 and digest %s", v.File, found, digest)
		}
	}
}

// TestBadVectorsAreNamed: file, record and what is wrong.
func TestBadVectorsAreNamed(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "train.csv"), []byte("label,item\n1,a\n0,b\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for i, c := range []struct {
		text   string
		change func(v *job.Vectors)
		want   string
	}{
		{text: "item,v0,v1\na,1,2\nb,1,x\n", want: "vectors of field item: 1.csv:3: number 2 of the vector is missing or not finite"},
		{text: "item,vector\na,0.5;1\n", want: `the column has "0.5;1"; a vector is a list, a text such as [0.5, -1], or one column per dimension`},
		{text: "item,vector\na,[1 2]\nb,[1 ... 2]\n", want: `:3: "[1 ... 2]" is not a complete vector`},
		{text: "item,v0\na,1\nb,NaN\n", want: ":3: number 1 of the vector"},
		{text: "item,v0\na,1\nb,1e39\n", want: ":3: number 1 of the vector"},
		{text: "item,v0\na,1\nb,1\na,2\n", want: "records 1 and 3 have one id and different vectors"},
		{text: "item,v0,v2\na,1,2\n", want: "have a gap: there are 2, and no v1"},
		{text: "item,w0,w1\na,1,2\n", want: "name the column of the vectors in vectors.vector"},
		{text: "sku,v0\na,1\n", want: `no column "item"`},
		{text: `{"item": "a", "vector": [1]}` + "\n", want: "not read from JSON"},
		{text: "item,v0\n", want: "there are no vectors in it"},
		{text: "item,v0\na,1\n", change: func(v *job.Vectors) { v.Digest = strings.Repeat("0", 32) }, want: "not those that the job began with"},
		{change: func(v *job.Vectors) { v.File = "other.csv" }, want: `data.fields[0].vectors.file: no such file: "other.csv"`},
	} {
		v := job.Vectors{File: fmt.Sprint(i+1, ".csv")}
		if c.change != nil {
			c.change(&v)
		}
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprint(i+1, ".csv")), []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := Open(t.Context(), withVectors(dir, v), slog.New(slog.DiscardHandler))
		var bad *InputError
		if !errors.As(err, &bad) || !strings.Contains(strings.ReplaceAll(err.Error(), dir+"/", ""), c.want) {
			t.Errorf("%q: error %v, want %q", c.text, err, c.want)
		}
	}
	ragged := jsonRecord(t, []string{"item", "vector"}, []arrow.DataType{arrow.BinaryTypes.String, arrow.ListOf(arrow.PrimitiveTypes.Float32)}, []string{`["a", "b"]`, `[[1, 2], [3]]`})
	writeParquet(t, filepath.Join(dir, "ragged.parquet"), []arrow.Record{ragged})
	if _, _, err := vectorsOf(t, withVectors(dir, job.Vectors{File: "ragged.parquet"})); err == nil || !strings.Contains(err.Error(), "row 2: a vector of 1 numbers, those before have 2") {
		t.Errorf("vectors of different width: %v", err)
	}
}

// TestVectorsAndDataAreCompared: whoever spells ids otherwise is told that none is met; a repeated id
// with the same vector, as fathom embed writes it for every record, counts once.
func TestVectorsAndDataAreCompared(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, text := range map[string]string{
		"train.csv": "label,item\n1,a\n0,b\n1,c\n", "some.csv": "item,v0\na,1\nb,2\na,1\nz,3\n", "none.csv": "item,v0\nA,1\n",
		"few.csv": "item,v0\na,1\nB,2\na,1\nC,3\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	digests := map[string]bool{}
	for file, want := range map[string]string{
		"some.csv": "",
		"few.csv":  "there are vectors of 3 ids, and 3 values in the training data: 1 are in both",
		"none.csv": "there are vectors of 1 ids, and 3 values in the training data: 0 are in both; are the ids spelled as in the data?",
	} {
		s, err := Open(context.Background(), withVectors(dir, job.Vectors{File: file}), slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		if n := s.Notices(); (len(n) == 0) != (want == "") || want != "" && (n[0].Text != want || n[0].Field != "item") {
			t.Errorf("%s: notices %v, want %q", file, n, want)
		}
		digests[s.Digest()] = true
	}
	if len(digests) != 3 {
		t.Error("other vectors have the same digest of the data")
	}
}

// TestVectorsInTextAreRoundedOnce: a number next to the middle between two float32 is not first
// rounded to a float64 that is the middle itself.
func TestVectorsInTextAreRoundedOnce(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	middle := "1.00000005960464477539062500000000001" // a bit above 1 + 2^-24
	if err := os.WriteFile(filepath.Join(dir, "v.csv"), []byte("item,v0\na,"+middle+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	all, _, err := vectorsOf(t, withVectors(dir, job.Vectors{File: "v.csv"}))
	if got := all[shard.NewHasher("item").String("a")]; err != nil || len(got) != 1 || got[0] != math.Nextafter32(1, 2) {
		t.Errorf("read %v (error %v), want %v", got, err, math.Nextafter32(1, 2))
	}
}
