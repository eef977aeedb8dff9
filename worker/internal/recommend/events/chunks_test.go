package events

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

func TestTheScatterWritesOneFileForAllRanges(t *testing.T) {
	defer func(was int64) { rangeEvents = was }(rangeEvents)
	defer func(was int) { scatterBytes = was }(scatterBytes)
	rangeEvents = 50
	text := "user,item,time,action\n"
	var lines []string
	for i := range 500 {
		lines = append(lines, fmt.Sprintf("u%d,i%d,%d,view", i%41, i%59, i/10))
		text += lines[i] + "\n"
	}
	want, _ := records(t, nil, nil, lines)
	scatterBytes = 2000
	if got, _ := records(t, nil, nil, lines); !slices.Equal(got, want) {
		t.Error("the records depend on the size of a chunk")
	}

	dir := t.TempDir()
	must(0, os.WriteFile(dir+"/log.csv", []byte(text), 0o600))
	p := Pass{Job: must(job.Parse(dir+"/job.yaml", []byte(jobText), nil))}
	round := must(p.Merge(t.Context(), nil, nil, 1))
	for range sorting {
		results := make([][]byte, len(round.Pieces))
		for i, work := range round.Pieces {
			found, _, err := p.Piece(t.Context(), work)
			results[i] = must(found, err)
		}
		round = must(p.Merge(t.Context(), round.State, results, 1))
	}
	var at plan
	must(0, decode(round.State, &at))
	files := must(filepath.Glob(filepath.Join(at.Folder.Location, scratch, "chunk-*")))
	if len(files) < 3 || len(files) > 6 || at.Ranges != 10 {
		t.Fatalf("%d files for %d ranges", len(files), at.Ranges)
	}
	must(0, os.WriteFile(files[2], make([]byte, 2000), 0o600))
	if _, _, err := p.Piece(t.Context(), round.Pieces[0]); !errors.Is(err, checkpoint.ErrDamaged) {
		t.Errorf("a chunk of zeros: %v", err)
	}
}
