package schema

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/proto/job"
)

var logColumns = []string{"time", "country", "item", "price", "device", "clicked"}

// clickLog returns 40 days of records. The device exists from the ninth day on, and the labels of the last days are late.
func clickLog(seed uint64) (records []map[string]string) {
	const days, daily = 40, 150
	rng := rand.New(rand.NewPCG(seed, 0))
	for i := range days * daily {
		at := time.Date(2026, 9, 10, 0, 0, 0, 0, time.UTC).Add(time.Duration(i) * 24 * time.Hour / daily)
		country := i % 4
		item := rng.IntN(30)
		r := map[string]string{"time": at.Format(time.DateTime), "country": []string{"DE", "FR", "UK", "US"}[country], "item": fmt.Sprint("i", item),
			"price": fmt.Sprintf("%.2f", 100*rng.Float64()), "clicked": "0", "dt": at.Format(time.DateOnly),
			"ymd": fmt.Sprintf("year=%d/month=%d/day=%d", at.Year(), at.Month(), at.Day()), "part": fmt.Sprintf("%03d", i/20)}
		if i >= 8*daily {
			r["device"] = fmt.Sprint("d", rng.IntN(3))
		}
		if rng.Float64() < 0.3+0.1*float64(country)+0.005*float64(item) && float64(i)/daily+1.5*rng.ExpFloat64() < days {
			r["clicked"] = "1"
		}
		records = append(records, r)
	}
	return records
}

// writeTable writes records into the files that a layout such as "dt=$dt/0.csv" names, and returns their folder. A file has
// neither the columns of its folders nor those in which it has no value.
func writeTable(t *testing.T, records []map[string]string, columns []string, layout string) string {
	dir := t.TempDir()
	files := map[string][]map[string]string{}
	for _, r := range records {
		name := os.Expand(layout, func(column string) string { return r[column] })
		files[name] = append(files[name], r)
	}
	for name, records := range files {
		own := slices.DeleteFunc(slices.Clone(columns), func(column string) bool {
			return strings.Contains(name, column+"=") || !slices.ContainsFunc(records, func(r map[string]string) bool { return r[column] != "" })
		})
		lines := []string{strings.Join(own, ",")}
		for _, r := range records {
			var values []string
			for _, column := range own {
				values = append(values, r[column])
			}
			lines = append(lines, strings.Join(values, ","))
		}
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func csvIn(dir string) job.Data {
	return job.Data{Rules: job.RulesDefault, Root: dir, Train: []string{"."}}
}

func TestTheCutIntoFilesDoesNotChangeTheGuesses(t *testing.T) {
	for seed := range uint64(2) {
		records := clickLog(seed)
		guesses := func(layout string) []string {
			d, err := Look(t.Context(), Options{Data: csvIn(writeTable(t, records, logColumns, layout))})
			if err != nil {
				t.Fatalf("%s: %v", layout, err)
			}
			if d.data.LabelDelay == nil || !d.reads("country") || !d.reads("device") {
				t.Errorf("seed %d, %s: the job lacks the delay, the country or the device:\n%s", seed, layout, d.Data())
			}
			if told := strings.Join(d.Summary(), "\n"); layout != "all.csv" && !strings.Contains(told, "device exists only from 2026-09-18 ") {
				t.Errorf("seed %d, %s: the summary is\n%s", seed, layout, told)
			}
			return slices.Sorted(strings.Lines(string(d.Data()))) // the columns of folders come last
		}
		want := guesses("all.csv")
		for _, layout := range []string{"$dt.csv", "part-$part.csv", "dt=$dt/0.csv", "$ymd/0.csv", "$dt/country=$country/0.csv", "country=$country/$dt.csv", "clicked=$clicked/$dt.csv"} {
			if diff := cmp.Diff(want, guesses(layout)); diff != "" {
				t.Errorf("seed %d (-one file +%s):\n%s", seed, layout, diff)
			}
		}
	}
}

func TestFoldersOfYearMonthAndDayAreATime(t *testing.T) {
	t.Chdir(t.TempDir())
	records := clickLog(0)
	for columns, wanted := range map[string][]string{
		"country item clicked":      {`holdout: {column: partition_time, valid_from: "2026-10-`, "left out: day: it is a part of partition_time"},
		"time country item clicked": {"holdout: {column: time,"},
	} {
		dir := writeTable(t, records, strings.Fields(columns), "$ymd/0.csv")
		text, err := draftAndOpen(t, job.Data{Rules: job.RulesDefault, Train: []string{dir}})
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range wanted {
			if !strings.Contains(text, want) {
				t.Errorf("no %q in\n%s", want, text)
			}
		}
	}
}

func TestAFileWithoutTheLabelIsRefused(t *testing.T) {
	records := append(clickLog(0), map[string]string{"dt": "items", "item": "i1"})
	_, err := Look(t.Context(), Options{Data: csvIn(writeTable(t, records, logColumns, "$dt.csv"))})
	if err == nil || !strings.Contains(err.Error(), `items.csv: no column "clicked"`) {
		t.Errorf("the error is %v", err)
	}
}
