package timespan

import (
	"fmt"
	"testing"
	"time"
)

func TestDatesInTheNamesOfFiles(t *testing.T) {
	const day, hour = "2026-03-01 00:00:00 for 86399 s", "2026-03-01 07:00:00 for 3599 s"
	for name, want := range map[string]string{
		"t/dt=2026-03-01/part-00000.parquet":             day,
		"t/dt=20260301/country=DE/data_0.parquet":        day,
		"t/2026-03-01/a.csv":                             day,
		"t/2026/03/01/07/a.csv":                          hour,
		"t/year=2026/month=3/day=1/hour=7/a.csv":         hour,
		"s3://b/t/dt=2026-03-01/a.csv?endpoint=http://x": day,
		"t/dt=2026-03-01/20260507_021500_00007_x7k2p_0":  day,
		"t/year=2026/month=12/a.csv":                     "",
		"t/dt=2026-13-01/a.csv":                          "",
		"/data/2026-03-01/clicks/a.csv":                  "",
		"export=2026-03-01/2026-01-05.csv":               "",
	} {
		got := ""
		if s := FolderSpan(name); s.Dated() {
			got = fmt.Sprintf("%s for %d s", time.Unix(s.Oldest, 0).UTC().Format(time.DateTime), s.Seconds())
		}
		if got != want {
			t.Errorf("the folders of %s stand for %q, want %q", name, got, want)
		}
	}
	if !NameSpan("log/clicks-2026-03-01.csv.gz").Dated() || NameSpan("part-00000-a20260301b-c000.parquet").Dated() {
		t.Error("a date in a name is missed, or a random name is taken for one")
	}
}

func TestFilesFormPeriods(t *testing.T) {
	const hour, midnight = 3600, 20_000 * daySeconds
	spans := map[string]Span{
		"night":     {midnight, midnight + hour},
		"evening":   {midnight + 22*hour, midnight + 23*hour},
		"next":      {midnight + 24*hour, midnight + 48*hour},
		"long-half": {midnight + 72*hour, midnight + 120*hour - 10},
		"long-rest": {midnight + 72*hour + 20, midnight + 120*hour},
	}
	files := []string{"next", "long-rest", "evening", "a.csv", "x/part-00000-u1.csv", "night", "x/part-00001-u1.csv", "x/part-00000-u2.csv", "b.csv", "long-half"}
	got := fmt.Sprint(Periods(files, func(name string) (string, Span) { return name, spans[name] }))
	const want = "[[a.csv] [x/part-00000-u1.csv x/part-00001-u1.csv] [x/part-00000-u2.csv] [b.csv] [evening night] [next] [long-rest long-half]]"
	if got != want {
		t.Errorf("the periods are\n%s, want\n%s", got, want)
	}
}

func TestShardsAndRecordsWithoutADateJoinTheirPeriods(t *testing.T) {
	const null = "dt=__HIVE_DEFAULT_PARTITION__/a"
	files := []string{"dt=2026-03-01/a", "dt=2026-03-02/a", null, "x-000000000000.csv", "x-000000000001.csv", "x-120000000001.csv"}
	got := fmt.Sprint(Periods(files, func(name string) (string, Span) { return name, FolderSpan(name) }))
	const want = "[[x-000000000000.csv x-000000000001.csv] [x-120000000001.csv] [dt=2026-03-01/a] [dt=2026-03-02/a " + null + "]]"
	if got != want {
		t.Errorf("the periods are\n%s, want\n%s", got, want)
	}
}

func TestTheShardsOfAnyExportAreOnePeriod(t *testing.T) {
	for files, want := range map[[2]string]int{
		{"out-00000-of-00002.csv", "out-00001-of-00002.csv"}:   1,
		{"x0000_part_00", "x0001_part_01"}:                     1,
		{"data_0_0_0.csv.gz", "data_0_1_0.csv.gz"}:             1,
		{"7_000000_000000.parquet", "7_000001_000000.parquet"}: 1,
		{"7_000000_000000.parquet", "8_000000_000000.parquet"}: 2,
		{"a/out-00000.csv", "b/out-00001.csv"}:                 2,
		{"day001.csv", "day002.csv"}:                           2,
	} {
		if got := Periods(files[:], func(name string) (string, Span) { return name, Span{} }); len(got) != want {
			t.Errorf("the periods are %v", got)
		}
	}
}
