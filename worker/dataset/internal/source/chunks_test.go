package source

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

func openText(t *testing.T, text string) (*textFile, input) {
	t.Helper()
	d := job.Data{Format: job.FormatCSV, Rules: job.RulesDefault, Root: t.TempDir()}
	if err := os.WriteFile(filepath.Join(d.Root, "train.csv"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	all := QuietFiles()
	t.Cleanup(func() { all.Close() })
	files, err := Resolve(t.Context(), all, d, "train", []string{"train.csv"})
	if err != nil {
		t.Fatal(err)
	}
	src, err := openCSV(files[0], d, nil)
	if err != nil {
		t.Fatal(err)
	}
	in, err := files[0].Open()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { in.Close() })
	return src.(*textFile), in
}

func TestChunksGiveTheUnitsOfOneWalk(t *testing.T) {
	t.Parallel()
	unusual := []string{"\n", ",,\n", "label,a,b\n", "1,\xe4,x\n", "1,\"two\nlines\",x\n", "1,\"a\n0,b,c\n0,\"\"d,e\n\n\nf\",x\r\n"}
	for seed := range uint64(12) {
		r := rand.New(rand.NewPCG(seed, 1))
		var text strings.Builder
		text.WriteString("label,a,b\n")
		records := []int{0, BlockRows, 2*BlockRows + 17}[seed%3]
		for i := range records {
			if seed >= 6 && r.IntN(20) == 0 {
				text.WriteString(unusual[r.IntN(len(unusual))])
			}
			fmt.Fprintf(&text, "%d,%d,x\n", i%2, r.IntN(1000))
		}
		text.WriteString([]string{"", "\n\n", "1,last,x"}[r.IntN(3)])
		walked, in := openText(t, text.String())
		want, err := walked.scanInOrder(t.Context(), in)
		if err != nil {
			t.Fatal(err)
		}
		chunked, in := openText(t, text.String())
		chunked.Path = walked.Path
		got, ok, err := chunked.scanInChunks(t.Context(), in, 200+r.Int64N(2000))
		if !ok || err != nil {
			t.Fatalf("seed %d: the chunks were given up: %v", seed, err)
		}
		for _, u := range got {
			u.Src = walked
		}
		if !reflect.DeepEqual(got, want) || chunked.seen != walked.seen {
			t.Errorf("seed %d: the chunks find %d units and %v, and one walk %d units and %v", seed, len(got), chunked.seen, len(want), walked.seen)
		}
	}
}

func TestChunksLeaveToOneWalkWhatTheyCannotCut(t *testing.T) {
	t.Parallel()
	for name, line := range map[string]string{
		"a quote that never closes": "1,\"a,b\n",
		"a long record":             "1,a," + strings.Repeat("b", gapMax) + "\n",
		"many empty lines":          strings.Repeat("\n", gapMax+1),
	} {
		usual := strings.Repeat("0,a,b\n", 500)
		file, in := openText(t, "label,a,b\n"+usual+line+usual)
		if _, ok, err := file.scanInChunks(t.Context(), in, 1000); ok || err != nil {
			t.Errorf("%s: the chunks were not given up: %v", name, err)
		}
	}
}
