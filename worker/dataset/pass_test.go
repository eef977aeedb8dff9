package dataset

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

func newPass(t testing.TB, d job.Data) *Pass {
	t.Helper()
	p, err := NewPass(t.Context(), d, t.Name(), quiet())
	if err != nil || p == nil {
		t.Fatalf("no pass: %v", err)
	}
	t.Cleanup(func() { p.Close() })
	return p
}

// indexShared does what the coordinator has some workers do, and counts the rounds.
func indexShared(t testing.TB, d job.Data, workers int) (last Round, rounds int, err error) {
	t.Helper()
	passes := make([]*Pass, workers)
	for i := range passes {
		passes[i] = newPass(t, d)
	}
	var results [][]byte
	for ; ; rounds++ {
		if last, err = passes[rounds%workers].Merge(t.Context(), last.State, results, workers); err != nil || last.Index != nil {
			return last, rounds, err
		}
		results = nil
		for i, piece := range last.Pieces {
			found, failed, err := passes[(i+rounds)%workers].Piece(t.Context(), piece)
			if err != nil {
				t.Fatal(err)
			}
			if results = append(results, found); failed {
				break
			}
		}
	}
}

// openShared opens the data as a worker does that had no part in their first pass. The index is not kept for the next time.
func openShared(t testing.TB, d job.Data, workers int) (*Set, error) {
	t.Helper()
	last, _, err := indexShared(t, d, workers)
	if err != nil {
		return nil, err
	}
	p := newPass(t, d)
	p.key = ""
	return p.Open(t.Context(), last.Index)
}

// lines returns a text of n lines.
func lines(n int, line func(i int) string) string {
	var b strings.Builder
	for i := range n {
		b.WriteString(line(i))
	}
	return b.String()
}

func gzipped(text string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	w.Write([]byte(text))
	w.Close()
	return b.String()
}

// filesOf writes the files, each into the split that its name begins with.
func filesOf(t testing.TB, format string, files map[string]string) job.Data {
	d := newest(format, fields("a", "b")...)
	d.Root, d.ShuffleWindowRows, d.Train = t.TempDir(), 1000, []string{"train*"}
	for name, text := range files {
		if write(t, d.Root, name, text); strings.HasPrefix(name, "valid") {
			d.Valid = []string{"valid*"}
		}
	}
	return d
}

func TestAWorkerDecodesNoUnitsThatItSkips(t *testing.T) {
	const unit = source.BlockRows
	s, err := openShared(t, filesOf(t, "csv", map[string]string{"train.csv": "label,a,b\n" + strings.Repeat("1,u,v\n", 8*unit)}), 2)
	if err != nil {
		t.Fatal(err)
	}
	for _, lo := range []int64{0, 6 * unit} {
		if err := s.splits["train"].Read(t.Context(), new(Batch), lo, lo+2048); err != nil {
			t.Fatal(err)
		}
	}
	if got := s.cache.misses.Load(); got != 2 {
		t.Errorf("two reads have decoded %d units", got)
	}
}

func TestASharedPassFindsWhatOpenFinds(t *testing.T) {
	t.Parallel()
	const unit, n = source.BlockRows, 3*source.BlockRows + 77
	row := func(i int) string { return fmt.Sprintf("%d,u%d,%d.5\n", i%7/6, i*i%1009, i%13) }
	except := func(n int, odd map[int]string) string {
		return "label,a,b\n" + lines(n, func(i int) string {
			if text, ok := odd[i]; ok {
				return text
			}
			return row(i)
		})
	}
	csv := func(text string) map[string]string { return map[string]string{"train.csv": text} }
	tsv := func(odd map[int]string) map[string]string { return csv(strings.ReplaceAll(except(n, odd), ",", "\t")) }
	json := func(rare string) map[string]string {
		return csv(lines(n, func(i int) string {
			if i == n-5 {
				return rare
			}
			return fmt.Sprintf("{\"label\":%d,\"a\":[\"x\",\"%d\"]}\n", i%2, i%50)
		}))
	}
	bad := map[int]string{5: "2,a,b\n", unit + 1: "1,a\n", 2 * unit: "x,a,b\n", 3 * unit: "1,a,b,c\n"}
	for name, c := range map[string]struct {
		format string
		files  map[string]string
		adjust func(d *job.Data)
		fails  bool
	}{
		"several files": {files: map[string]string{"train-1.csv": except(unit, nil), "train-2.csv": except(2*unit, nil) + "\n\n", "train-3.csv": "label,a,b\n",
			"train-4.csv.gz": gzipped(except(unit+9, nil)), "valid-1.csv": except(unit, nil), "valid-2.csv": "label,a,b\n1,new,1.5"},
			adjust: func(d *job.Data) { d.NegativeRate = 0.5 }},
		"odd lines":    {files: csv("Report\n" + except(n, map[int]string{70: "\n", unit: ",,\n", unit + 500: "label,a,b\n", 2 * unit: "1,é,2\n", n - 9: "1,è,2\r\n"}))},
		"not UTF-8":    {files: csv(except(n, map[int]string{2 * unit: "1,\xe9,2\n"})), fails: true},
		"quoted lines": {files: csv("label,a,b\n" + lines(n, func(i int) string { return fmt.Sprintf("%d,\"x\n1,y,z\n%d\",3\n", i%2, i%9) }))},
		"a long line":  {files: csv(except(n, map[int]string{unit: "1," + strings.Repeat("x", 400_000) + ",2\n"}))},
		"a torn quote": {files: csv(except(n, map[int]string{n - 100: "1,\"x,2\n"})), adjust: func(d *job.Data) { d.MaxBadRecords = 1 }},
		"tsv":          {format: "tsv", files: tsv(nil)},
		"quoted tsv":   {format: "tsv", files: tsv(map[int]string{n - 3: "1,\"x\"\"y\",2\n"})},
		"a holdout": {files: csv(except(n, bad)), adjust: func(d *job.Data) {
			d.Holdout, d.MaxBadRecords, d.NegativeRate, d.Group = &job.Holdout{Valid: 0.1, Test: 0.2}, 4, 0.7, "a"
		}},
		"a holdout by column": {files: csv(except(n, nil)), adjust: func(d *job.Data) { d.Holdout = &job.Holdout{Column: "b", ValidFrom: "10"} }},
		"json":                {format: "jsonl", files: json("{\"label\":1,\"b\":2}\n")},
		"json without b":      {format: "jsonl", files: json("{\"label\":1}\n"), fails: true},
		"too many bad ones":   {files: csv(except(n, bad)), adjust: func(d *job.Data) { d.MaxBadRecords = 2 }, fails: true},
		"a bad one":           {files: csv(except(n, bad)), fails: true},
		"an endless line":     {files: csv(except(n, map[int]string{2 * unit: strings.Repeat("x", 2*source.RecordBytesMax)})), fails: true},
		"a missing label":     {files: map[string]string{"train-1.csv": except(n, nil), "train-2.csv": "a,b\n1,2\n"}, fails: true},
		"no positive label":   {files: csv(except(n, nil)), adjust: func(d *job.Data) { d.PositiveLabel = "yes" }, fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if c.format == "" {
				c.format = "csv"
			}
			d := filesOf(t, c.format, c.files)
			if c.adjust != nil {
				c.adjust(&d)
			}
			compareWithOpen(t, d, c.fails)
		})
	}
	for _, format := range []string{"parquet", "arrow", "synthetic"} {
		t.Run(format, func(t *testing.T) {
			t.Parallel()
			syn := job.Synthetic{TrainRows: n, ValidRows: unit + 1, Numeric: 1, Categorical: 3, Vocabulary: 500}.WithDefaults()
			d := newest(format, SyntheticFields(syn)...)
			if d.ShuffleWindowRows = 1000; format == "synthetic" {
				d.Synthetic = &syn
			} else {
				d.Root, d.Train, d.Holdout = t.TempDir(), []string{"train*"}, &job.Holdout{Valid: 0.2}
				if err := WriteSynthetic(t.Context(), d.Root, syn, format); err != nil {
					t.Fatal(err)
				}
			}
			compareWithOpen(t, d, false)
		})
	}
}

func compareWithOpen(t *testing.T, d job.Data, fails bool) {
	t.Helper()
	want, wantErr := Open(t.Context(), d, quiet())
	if (wantErr != nil) != fails {
		t.Fatalf("Open: %v", wantErr)
	}
	if !fails {
		defer want.Close()
	}
	for _, workers := range []int{1, 2, 7} {
		got, err := openShared(t, d, workers)
		if bad := (*InputError)(nil); fmt.Sprint(err) != fmt.Sprint(wantErr) || fails && !errors.As(err, &bad) {
			t.Fatalf("%d workers: %v, want %v", workers, err, wantErr)
		}
		if fails {
			continue
		}
		facts := func(s *Set) []any {
			all := []any{s.Digest(), s.badRecords, s.Notices(), s.FieldValues(), len(s.splits)}
			for _, u := range s.splits["train"].units {
				all = append(all, u.number, u.Line, u.marks)
			}
			return all
		}
		if diff := cmp.Diff(facts(want), facts(got)); diff != "" || !got.shared() {
			t.Fatalf("%d workers (-alone +shared):\n%s", workers, diff)
		}
		for split := range want.splits {
			if !same(all(t, want, split), all(t, got, split)) {
				t.Errorf("%d workers: other records in %s", workers, split)
			}
		}
	}
}

// Estimates come from samples of the values, which must not depend on how the data were divided.
func TestEstimatesDoNotDependOnTheWorkers(t *testing.T) {
	t.Parallel()
	const n, distinct = 100_000, 50_000
	// Half of the values are one frequent one, and a fifth of those in the validation file are new.
	text := func(first int) string {
		return "label,a,b\n" + lines(n, func(i int) string { return fmt.Sprintf("%d,%d,x\n", i%2, i%2*(first+i/2)) })
	}
	d := filesOf(t, "csv", map[string]string{"train.csv": text(1), "valid.csv": text(1 + distinct*2/5)})
	for i := range 38 {
		d.Fields = append(d.Fields, job.Field{Name: fmt.Sprint("b", i), Column: "b"})
	}
	var first []FieldValues
	for _, workers := range []int{1, 5} {
		s, err := openShared(t, d, workers)
		if err != nil {
			t.Fatal(err)
		}
		if first == nil {
			first = s.FieldValues()
		}
		if diff := cmp.Diff(first, s.FieldValues()); diff != "" {
			t.Error(diff)
		}
	}
	if a := first[0]; a.Distinct < distinct*0.94 || a.Distinct > distinct*1.06 || *a.Unknown < 0.17 || *a.Unknown > 0.23 {
		t.Errorf("%d values, %.3f unknown; want about %d and 0.2", a.Distinct, *a.Unknown, distinct)
	}
	// A default follows from the rare values, so one worker that reads alone must find the same.
	d.ShuffleWindowRows = 2 * n
	alone, err := Open(t.Context(), d, quiet())
	if err != nil {
		t.Fatal(err)
	}
	defer alone.Close()
	if once := first[0].Rare[0]; once < distinct*0.85 || once > distinct*1.15 || !slices.Equal(first[0].Rare, alone.FieldValues()[0].Rare) {
		t.Errorf("the rare values are %v in a shared pass and %v alone; want about %d that occur once", first[0].Rare, alone.FieldValues()[0].Rare, distinct)
	}
	if n := len(first[0].Rare); n != job.CountClasses {
		t.Errorf("the values are counted in %d classes, so the frequent ones are missing", n)
	}
}

func TestAnIndexServesUntilAFileChanges(t *testing.T) {
	t.Parallel()
	text := "label,a,b\n" + lines(20_000, func(i int) string { return fmt.Sprintf("%d,%d,x\n", i%2, i) })
	d := filesOf(t, "csv", map[string]string{"train.csv": text})
	path := filepath.Join(d.Root, "train.csv")
	index := func() (Round, int, *Set) {
		last, rounds, err := indexShared(t, d, 2)
		if err != nil {
			t.Fatal(err)
		}
		s, err := newPass(t, d).Open(t.Context(), last.Index)
		if err != nil {
			t.Fatal(err)
		}
		return last, rounds, s
	}
	first, rounds, _ := index()
	if again, more, _ := index(); rounds == 0 || more != 0 || again.Digest != first.Digest {
		t.Errorf("%d rounds at first, and then %d", rounds, more)
	}

	// Neither the size nor the time tells of this change.
	was, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	write(t, d.Root, "train.csv", strings.Replace(text, "19000,x", "19000,y", 1))
	if err := os.Chtimes(path, time.Time{}, was.ModTime()); err != nil {
		t.Fatal(err)
	}
	_, _, s := index()
	if err := s.splits["train"].Read(t.Context(), new(Batch), 0, 20_000); !errors.Is(err, ErrChanged) {
		t.Errorf("reading the changed file: %v", err)
	}

	if err := os.Chtimes(path, time.Time{}, was.ModTime().Add(time.Second)); err != nil {
		t.Fatal(err)
	}
	if changed, rounds, _ := index(); rounds == 0 || changed.Digest == first.Digest {
		t.Errorf("the changed file is indexed in %d rounds, with the digest %s as before", rounds, changed.Digest)
	}
}

func TestDataOfOneWindowAreOpenedAsAWhole(t *testing.T) {
	t.Parallel()
	d := filesOf(t, "csv", map[string]string{"train.csv": "label,a,b\n" + strings.Repeat("1,some value,another one\n", 1000)})
	if s, err := openShared(t, d, 3); err != nil || s.shared() || s.Close() != nil {
		t.Errorf("%v, %v", s, err)
	}
}

// orderJob returns a job with the settings that an order depends on.
func orderJob(version, batch, lanes int) *job.Job {
	var j job.Job
	j.Spec.Data.ShuffleVersion = version
	j.Spec.Train.BatchSize, j.Spec.Train.Lanes, j.Spec.Train.Epochs = batch, lanes, 1
	return &j
}

// readLane returns the keys of the first field that a lane has in an epoch.
func readLane(t *testing.T, s *Set, j *job.Job, epoch uint64, lane int) (all []shard.Key) {
	train := s.splits["train"]
	var rows []int64
	for _, p := range train.Parts() {
		rows = append(rows, p.Rows)
	}
	var b Batch
	for steps, step := j.Sequence(rows...), int64(1); step <= steps.PerEpoch(); step++ {
		_, lo, hi, _ := steps.Lane(step, lane)
		if err := train.Order(j).ReadEpoch(t.Context(), &b, 7, epoch, lo, hi); err != nil {
			t.Fatal(err)
		}
		for r := range b.N {
			all = append(all, b.Keys[b.Offsets[r*b.Fields]])
		}
	}
	return all
}

func TestALaneDecodesOnlyItsShare(t *testing.T) {
	t.Parallel()
	const lanes, units = 3, 24
	file := func(first, n int) string {
		return "label,a,b\n" + lines(n, func(i int) string { return fmt.Sprintf("%d,%d,x\n", uint32((first+i)*2654435761)>>31, first+i) })
	}
	const n = units*source.BlockRows - 11
	for _, order := range []string{"", job.OrderTime} {
		d := filesOf(t, "csv", map[string]string{"train-1.csv": file(0, n), "train-2.csv": file(n, 500)})
		d.Order, d.ShuffleWindowRows = order, 30_000
		j, alone := orderJob(job.ShuffleByLane, 1000, lanes), open(t, d)
		var got []shard.Key
		for lane := range lanes {
			s, err := openShared(t, d, 2)
			if err != nil {
				t.Fatal(err)
			}
			keys := readLane(t, s, j, 1, lane)
			if decoded := s.cache.misses.Load(); decoded > units/lanes+3 {
				t.Errorf("order %q: lane %d has decoded %d of %d units", order, lane, decoded, units)
			}
			if !slices.Equal(keys, readLane(t, alone, j, 1, lane)) || slices.Equal(keys, readLane(t, s, j, 2, lane)) {
				t.Errorf("order %q: lane %d depends on who has indexed the data, or not on the epoch", order, lane)
			}
			got = append(got, keys...)
		}
		if slices.Sort(got); len(got) != n+500 || len(slices.Compact(got)) != n+500 {
			t.Errorf("order %q: the lanes do not have every record once", order)
		}

		var b Batch
		o := alone.splits["train"].Order(j)
		err := o.ReadEpoch(t.Context(), &b, 7, 1, 70_400, 70_401)
		where, err2 := o.Locate(t.Context(), 7, 1, 70_400)
		var line int
		fmt.Sscan(where[strings.LastIndex(where, ":")+1:], &line)
		if err != nil || err2 != nil || b.Keys[0] != keys("a", fmt.Sprint(line-2))[0] {
			t.Errorf("order %q: a sample is not at %s: %v, %v", order, where, err, err2)
		}
	}
}

// The first version of the order, and data of one window, are read as Split.ReadEpoch reads them.
func TestTheOrderOfEarlierReleasesStays(t *testing.T) {
	t.Parallel()
	d := filesOf(t, "csv", map[string]string{"train.csv": "label,a,b\n" + lines(20_000, func(i int) string { return fmt.Sprintf("%d,%d,x\n", i%2, i) })})
	for version, window := range map[int]int64{0: 10_000, job.ShuffleByWindow: 10_000, job.ShuffleByLane: 20_000} {
		d.ShuffleWindowRows = window
		train := open(t, d).splits["train"]
		var got, want Batch
		err := errors.Join(train.Order(orderJob(version, 400, 4)).ReadEpoch(t.Context(), &got, 7, 1, 100, 200), train.ReadEpoch(t.Context(), &want, 7, 1, 100, 200))
		if err != nil || !same(&got, &want) {
			t.Errorf("version %d has another order: %v", version, err)
		}
	}
}

// Wherever the sections of a text begin, its records are those that one reader finds.
func FuzzSharedPass(f *testing.F) {
	f.Add("1,x,y\n0,\"a\nb\",c\r\n\n1,\"\"\"\",\n", uint8(5), false)
	f.Add("1\tx\ty\n0\t\"a\tb\"\tc\n1\t\t", uint8(9), true)
	f.Fuzz(func(t *testing.T, text string, workers uint8, tabs bool) {
		format, header := "csv", "label,a,b\n"
		if tabs {
			format, header = "tsv", "label\ta\tb\n"
		}
		d := filesOf(t, format, map[string]string{"train.txt": header + text})
		d.ShuffleWindowRows, d.MaxBadRecords = 1, 1000
		want, wantErr := Open(t.Context(), d, quiet())
		got, err := openShared(t, d, 1+int(workers%16))
		if (err == nil) != (wantErr == nil) {
			t.Fatalf("%v, want %v", err, wantErr)
		}
		if err == nil {
			defer want.Close()
			defer got.Close()
			if got.Digest() != want.Digest() || got.badRecords != want.badRecords || !slices.Equal(got.Notices(), want.Notices()) {
				t.Errorf("%d bad records and %v, want %d and %v, or other digests", got.badRecords, got.Notices(), want.badRecords, want.Notices())
			}
		}
	})
}
