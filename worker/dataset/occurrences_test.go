package dataset

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

func TestOccurrencesCountAllThatAJobTrainsOn(t *testing.T) {
	t.Parallel()
	const records, minCount = 250_000, 2
	r := rand.New(rand.NewPCG(1, 2))
	times := map[int]int{}
	file := func() (text string, rows float64) {
		text = "label,a,b\n" + lines(records, func(i int) string {
			id := r.IntN(records)
			times[id]++
			return fmt.Sprintf("%d,%d,x\n", i%2, id)
		})
		for _, n := range times {
			if n >= minCount {
				rows++
			}
		}
		return text, rows
	}
	train, rowsOfTrain := file()
	valid, rowsOfBoth := file()
	d := filesOf(t, "csv", map[string]string{"train.csv": train, "valid.csv": valid})
	shared, err := openShared(t, d, 3)
	if err != nil {
		t.Fatal(err)
	}
	alone, err := Open(t.Context(), d, quiet())
	if err != nil {
		t.Fatal(err)
	}
	defer alone.Close()
	for stage, want := range map[*job.FinalStage]float64{nil: rowsOfTrain, {}: rowsOfBoth} {
		j := &job.Job{Spec: job.Spec{Data: d, Train: job.Train{FinalStage: stage}}}
		classes := shared.Occurrences(j)["a"]
		if other := alone.Occurrences(j)["a"]; !slices.Equal(classes, other) {
			t.Errorf("a shared pass counts %v, and a worker alone %v", classes, other)
		}
		var rows float64
		for _, n := range classes[job.CountClass(minCount):] {
			rows += float64(n)
		}
		if deviation := math.Sqrt(want * (1 << countedLevel)); math.Abs(rows-want) > 3*deviation {
			t.Errorf("%.0f values reach the count with the final stage %v, want about %.0f", rows, stage, want)
		}
	}
}
