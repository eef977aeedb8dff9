package dataset

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
	"github.com/fathom-train/fathom/worker/dataset/request"
)

func quantile(name, column string, bins int, edges ...float32) job.Field {
	return job.Field{Name: name, Column: column, Type: "numeric", Transform: job.TransformQuantile, Bins: bins, Edges: edges}
}

func standard(name, column string) job.Field {
	return job.Field{Name: name, Column: column, Type: "numeric", Transform: job.TransformStandard}
}

func TestQuantileEdges(t *testing.T) {
	ramp := func(lo, n int) (all []float64) {
		for i := range n {
			all = append(all, float64(lo+i))
		}
		return all
	}
	for name, c := range map[string]struct {
		values []float64
		want   []float32
	}{
		"even":                {ramp(0, 100), []float32{0, 25, 50, 75, 99}},
		"few values":          {append(make([]float64, 1000), 5, -1, 7, 9), []float32{-1, 0, 5, 7, 9}},
		"mostly zero":         {append(make([]float64, 1000), ramp(100, 90)...), []float32{0, 100, 130, 160, 189}},
		"heavy in the middle": {append(make([]float64, 1000), append(ramp(-30, 30), ramp(1, 60)...)...), []float32{-30, 0, 1, 31, 60}},
		"constant":            {[]float64{3, 3, math.NaN()}, []float32{3}},
		"both zeros":          {[]float64{math.Copysign(0, -1), 0}, []float32{0}},
		"nothing":             {nil, []float32{0}},
	} {
		if got := QuantileEdges(c.values, 4); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
	const n = 200_000 // more than a histogram tells apart
	for i, e := range QuantileEdges(ramp(0, n), 10) {
		if math.Abs(float64(e)/n-float64(i)/10) > 0.001 {
			t.Errorf("edge %d of %d numbers is %v", i, n, e)
		}
	}
}

func TestNumbersAreFittedOnTheTrainingSplit(t *testing.T) {
	d := filesOf(t, "csv", map[string]string{
		"train.csv": "label,a,b\n0,10,5\n1,20,5\n0,,5\n1,60,5\n",
		"valid.csv": "label,a,b\n0,-1e30,5\n0,10,6\n0,30,1e30\n1,60,\n1,,5\n1,1e30,5\n",
	})
	d.Fields = []job.Field{quantile("q", "a", 0), standard("s", "a"), standard("constant", "b"), quantile("one", "b", 0), quantile("given", "a", 0, 0, 40)}
	s := open(t, d)
	want := []job.Fit{{Field: "q", Edges: []float32{10, 20, 60}}, {Field: "s", Mean: 30, Deviation: float32(math.Sqrt(1400.0 / 3))},
		{Field: "constant", Mean: 5, Deviation: 1}, {Field: "one", Edges: []float32{5}}}
	if diff := cmp.Diff(want, s.Fits()); diff != "" {
		t.Fatal(diff)
	}
	b, q := all(t, s, "valid"), shard.NewHasher("q")
	for row, want := range [][]shard.Key{{q.Mixed(0), q.Value()}, {q.Mixed(0), q.Value()}, {q.Mixed(1), q.Mixed(2), q.Value()},
		{q.Mixed(2), q.Value()}, {q.Missing()}, {q.Mixed(2), q.Value()}} {
		if got, _ := cell(b, row, 0); !slices.Equal(got, want) {
			t.Errorf("row %d has keys %v, want %v", row, got, want)
		}
	}
	for _, c := range []struct {
		row, field int
		want       []float32
	}{{2, 0, []float32{0.3, 0.1, 0.25}}, {2, 4, []float32{0.1, 0.3, 0.5}}, {0, 0, []float32{0.4, -1}}, {5, 0, []float32{0.4, 1}}, {4, 0, []float32{1}},
		{0, 1, []float32{-10}}, {2, 1, []float32{0}}, {4, 1, []float32{1}},
		{0, 2, []float32{0}}, {2, 2, []float32{10}}, {2, 3, []float32{0.4}}} {
		if _, got := cell(b, c.row, c.field); !slices.Equal(got, c.want) {
			t.Errorf("row %d, field %d: weights %v, want %v", c.row, c.field, got, c.want)
		}
	}
	if fitted := open(t, d.WithFits(s.Fits())); fitted.Digest() != s.Digest() || !same(all(t, fitted, "valid"), b) {
		t.Error("a worker that opens the fitted job reads other data")
	}
	if _, err := OpenScoring(t.Context(), d, "valid", quiet()); err == nil || !strings.Contains(err.Error(), "fitted on the training split") {
		t.Errorf("scoring without the fits: %v", err)
	}
}

func TestFitsDoNotDependOnTheWorkers(t *testing.T) {
	t.Parallel()
	d := filesOf(t, "csv", map[string]string{"train.csv": "label,a,b\n" + lines(3*source.BlockRows, func(i int) string {
		return fmt.Sprintf("%d,%g,%d\n", i%2, float64(i*i%100003-20000)/7, i%11)
	})})
	d.Holdout = &job.Holdout{Valid: 0.1}
	d.Fields = []job.Field{{Name: "x", Cross: []string{"q", "b"}, Bins: 3}, quantile("q", "a", 0), standard("s", "a"), {Name: "b"}}
	compareWithOpen(t, d, false)
	if fitted := d.WithFits(open(t, d).Fits()); newPass(t, fitted).Shape() != newPass(t, d).Shape() {
		t.Error("a worker that joins after the fit cannot use the index")
	}
}

func TestCrosses(t *testing.T) {
	d := newest("csv", job.Field{Name: "ab", Cross: []string{"a", "b"}}, job.Field{Name: "a"}, job.Field{Name: "b", Separator: "|"},
		quantile("q", "n", 0, 0, 1, 2, 3), job.Field{Name: "aq", Cross: []string{"a", "q"}, Bins: 2})
	s := mustOpen(t, "label,a,b,n\n0,x,y,0\n1,y,x,0\n0,x,y,1.9\n1,x,y|z,2\n0,x,z|y,9\n1,x,,\n", d)
	b := all(t, s, "train")
	for field, want := range map[int][]int{0: {0, 1, 0, 3, 3, 5}, 4: {0, 1, 0, 3, 3, 5}} {
		var keys []shard.Key
		var first []int // the first row with the same key
		for row := range b.N {
			k, _ := cell(b, row, field)
			keys = append(keys, k...)
			first = append(first, slices.Index(keys, k[0]))
		}
		if !slices.Equal(first, want) {
			t.Errorf("field %d: rows are like %v, want %v", field, first, want)
		}
	}
	// Stored models depend on this number.
	if k, _ := cell(b, 0, 0); k[0] != 0x54f38493efc4a772 {
		t.Errorf("the key of a cross is %#x", uint64(k[0]))
	}
	if v := s.FieldValues(); v[0].Field != "ab" || v[0].Distinct != 4 || v[3].Distinct != 6 {
		t.Errorf("values: %+v", v)
	}
}

func TestRequestsAreDerivedLikeFiles(t *testing.T) {
	d := newest("csv", job.Field{Name: "u", Separator: "|"}, quantile("age", "age", 0, 0, 50), job.Field{Name: "ua", Cross: []string{"u", "age"}},
		job.Field{Name: "all", Cross: []string{"u", "p", "hour", "age"}}, quantile("p", "price", 0, 1, 2, 4), job.Field{Name: "hour", Column: "t", Part: "hour"},
		job.Field{Name: "z", Column: "price", Type: "numeric", Transform: job.TransformStandard, Mean: 1, Deviation: 2})
	want := all(t, mustOpen(t, "label,u,age,price,t\n0,a|b,20,1,7200\n0,a|b,20,3,1970-01-01 03:00:00\n1,a|b,20,,\n", d), "train")
	v, err := request.NewValues(d)
	if err != nil {
		t.Fatal(err)
	}
	var got request.Records
	for range 2 { // the second request reuses the memory of the first
		v.Reset()
		for c, values := range [][]request.Value{{request.Text([]byte("a|b"))}, {request.Int(20)}, {request.Int(1), request.Float(3, 32), {}}, {request.Int(7200), request.Text([]byte("3:00")), {}}} {
			for _, x := range values {
				if err := v.Add(c, x); err != nil {
					t.Fatal(err)
				}
			}
		}
		v.Take(&got, 3)
		if got.Labels = want.Labels; !same(&got.Batch, want) || got.Shared != 3 {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestTimesInAnySpelling(t *testing.T) {
	want := time.Date(2027, 1, 3, 13, 5, 0, 0, time.UTC)
	for text, format := range map[string]string{
		"2027-01-03 13:05:00": "", "2027-01-03T13:05:00.000Z": "", "2027-01-03T15:05:00+02:00": "", "2027-01-03 13:05": "", "2027/1/3 1:05 PM": "",
		"03.01.2027 13:05": "", "1/3/2027 13:05": "", "Jan 3, 2027 13:05": "", "1798981500": "", "1798981500.5": "", "1798981500000": "", "1.7989815e18": "",
		"202701031305": "yyyymmddhhmm", "20270103130500": "yyyymmddhhmmss",
	} {
		if got, ok := ParseTime(text, format, "mdy"); !ok || !got.Equal(want) {
			t.Errorf("%s is %v", text, got)
		}
	}
	for text, format := range map[string]string{"soon": "", "2027-02-30": "", "1/3/2027": "", "1e40": "", "inf": "", "25:00": "", "20271301": "yyyymmdd", "20270103": "yymmdd", "270103": "yyyymmdd"} {
		if got, ok := ParseTime(text, format, ""); ok {
			t.Errorf("%s is %v", text, got)
		}
	}
	var parts []int64
	for _, part := range job.TimeParts() {
		parts = append(parts, TimePart(part, want))
	}
	if want := []int64{2027, 1, 1, 53, 3, 3, 7, 20821, 13, 5, 0}; !slices.Equal(parts, want) {
		t.Errorf("%v are %v, want %v", job.TimeParts(), parts, want)
	}
	refused(t, "label,t\n0,soon\n", newest("csv", job.Field{Name: "t", Part: "hour"}), `"soon" of field "t" is not a time`)
}

func TestDigitsOfDatesAreNoticed(t *testing.T) {
	d := newest("csv", job.Field{Name: "t", Part: "day"})
	checkNotices(t, mustOpen(t, "label,t\n0,20260408\n1,\n1,20261231\n", d), "set time_format: yyyymmdd")
	if notices := mustOpen(t, "label,t\n0,20260408\n1,20261331\n", d).Notices(); len(notices) > 0 {
		t.Errorf("seconds: %v", notices)
	}
}

func TestPartsOfTypedColumns(t *testing.T) {
	names := []string{"label", "stamp", "date", "millis", "digits"}
	types := []arrow.DataType{arrow.PrimitiveTypes.Int8, &arrow.TimestampType{Unit: arrow.Microsecond}, arrow.FixedWidthTypes.Date32, arrow.PrimitiveTypes.Int64, arrow.PrimitiveTypes.Int32}
	d := newest("parquet")
	d.Root, d.Train = t.TempDir(), []string{"train.parquet"}
	writeParquet(t, d.Root+"/train.parquet", []arrow.Record{jsonRecord(t, names, types,
		[]string{"[0, 1]", "[1798981500000000, null]", "[20821, null]", "[1798981500000, null]", "[27010313, null]"})})
	for _, name := range names[1:] {
		d.Fields = append(d.Fields, job.Field{Name: name, Part: "date"})
	}
	d.Fields[3].TimeFormat = "yymmddhh"
	b := all(t, open(t, d), "train")
	for i, f := range d.Fields {
		if h := shard.NewHasher(f.Name); b.Keys[i] != h.Mixed(20821) || b.Keys[b.Fields+i] != h.Missing() {
			t.Errorf("column %s has other keys", f.Name)
		}
	}
}

func FuzzParseTime(f *testing.F) {
	f.Add("2027-01-03T15:05:00+02:00", uint8(0))
	f.Add("27010313", uint8(6))
	f.Add("1:05 PM", uint8(0))
	formats := append([]string{""}, job.TimeFormats()...)
	f.Fuzz(func(t *testing.T, text string, format uint8) {
		if at, ok := ParseTime(text, formats[int(format)%len(formats)], "dmy"); ok && (at.Location() != time.UTC || at.Year() < -1 || at.Year() > 10_000) {
			t.Errorf("%q is %v", text, at)
		}
	})
}
