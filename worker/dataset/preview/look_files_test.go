package preview

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/worker/dataset/internal/storage"
)

func TestASampleOfFilesStandsForAllPartitions(t *testing.T) {
	var all []storage.File
	for _, country := range []string{"DE", "FR", "LI", "US"} {
		for day := range 400 {
			f := storage.File{Size: 1000, Partitions: []storage.Partition{{Column: "country", Value: country}, {Column: "day", Value: fmt.Sprint(day)}}}
			if country == "LI" {
				f.Size = 1
			}
			all = append(all, f)
		}
	}
	slices.Reverse(all[1200:]) // the last file is not the newest
	bytes := map[string]float64{}
	for i, weight := range fileWeights(all, 32) {
		for _, p := range all[i].Partitions {
			bytes[p.Value] += weight * float64(all[i].Size)
		}
	}
	about := cmp.Comparer(func(a, b float64) bool { return max(a, b) < 1.2*min(a, b) })
	if !cmp.Equal([]float64{bytes["DE"], bytes["FR"], bytes["US"]}, []float64{4e5, 4e5, 4e5}, about) || bytes["LI"] == 0 || bytes["399"] == 0 {
		t.Errorf("the sample stands for these bytes: %v", bytes)
	}
}
