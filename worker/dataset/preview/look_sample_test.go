package preview

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

func TestASampleIsBoundedWhateverTheOrderOfItsRecords(t *testing.T) {
	t.Parallel()
	const records, bytesMax = 4000, 500_000
	placeOf := func(record int) place { return place{uint64(record / 1000), 1000 - record%1000} }
	draw := func(order []int) (numbers []string) {
		s := newSample(records, bytesMax)
		for _, record := range order {
			if some := s.takes([]int{record}, placeOf); len(some) > 0 {
				s.add([][]string{{fmt.Sprintf("%04d", record), strings.Repeat("x", record%2*1000)}}, some, placeOf)
			}
		}
		bytes, long := 0, 0
		for _, row := range s.rows() {
			numbers = append(numbers, row[0])
			bytes += len(row[0]) + len(row[1])
			long += len(row[1]) / 1000
		}
		if short := len(numbers) - long; bytes > bytesMax || bytes < bytesMax-1004 || short < 400 || short > 600 {
			t.Errorf("%d long and %d short records have %d bytes", long, short, bytes)
		}
		return numbers
	}
	order := rand.New(rand.NewPCG(1, 2)).Perm(records)
	shuffled := draw(order)
	slices.Sort(order)
	if !slices.Equal(shuffled, draw(order)) || !slices.IsSorted(shuffled) || shuffled[0] > "0100" || shuffled[len(shuffled)-1] < "3900" {
		t.Errorf("the sample depends on the order, or is not spread over all records: %v", shuffled)
	}
}

func TestLongLinesAreReadInSeveralBatches(t *testing.T) {
	t.Parallel()
	const records, bad = 80, 70
	var text strings.Builder
	text.WriteString("number,page\n")
	page := strings.Repeat("x", 500_000) + "\ny"
	for i := range records {
		if i == bad {
			text.WriteString("1,2,3\n")
		}
		fmt.Fprintf(&text, "%d,\"%s\"\n", i, page)
	}
	file := filepath.Join(t.TempDir(), "train.csv")
	if err := os.WriteFile(file, []byte(text.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	table, err := Look(t.Context(), job.Data{Format: "csv", Rules: job.RulesDefault, Train: []string{file}})
	if err != nil {
		t.Fatal(err)
	}
	for i, row := range table.Rows {
		if row[0] != fmt.Sprint(i) || row[1] != page {
			t.Fatalf("record %d has the number %s and %d bytes", i, row[0], len(row[1]))
		}
	}
	if line := fmt.Sprintf("train.csv:%d:", 2+2*bad); len(table.Rows) != records || !strings.Contains(fmt.Sprint(table.Broken), line) {
		t.Errorf("%d records and %v, want %d and %s", len(table.Rows), table.Broken, records, line)
	}
}
