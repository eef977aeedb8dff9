package dataset

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/request"
)

var ageField = job.Field{Name: "age", Column: "published", Until: "shown", Type: "numeric"}

// wantAges checks the only field of a batch. NaN is a missing age.
func wantAges(t *testing.T, b *Batch, want ...float64) {
	t.Helper()
	var got []float64
	for r, key := range b.Keys {
		if got = append(got, float64(b.Weights[r])); key == shard.NewHasher("age").Missing() {
			got[r] = math.NaN()
		}
	}
	if slices.Compare(got, want) != 0 {
		t.Errorf("the ages are %v, want %v", got, want)
	}
}

func TestAnAgeIsExactInEverySpelling(t *testing.T) {
	t.Parallel()
	d := newest("csv", ageField)
	wantAges(t, all(t, mustOpen(t, `label,published,shown
0,2027-01-03 13:05:00,2027-01-03T15:05:03+02:00
1,1798981500999,2027-01-03 13:05:01
0,2027-01-04,1798981500
1,,1798981500
0,1798981500,NULL
`, d), "train"), 3, 1, -39300, math.NaN(), math.NaN())
	refused(t, "label,published,shown\n0,2027-01-03,soon\n", d, `"soon" of field "age" is not a time`)
	refused(t, "label,published\n0,2027-01-03\n", d, `"shown"`)

	d = newest("parquet", ageField)
	d.Root, d.Train = t.TempDir(), []string{"train.parquet"}
	types := []arrow.DataType{arrow.PrimitiveTypes.Int8, arrow.BinaryTypes.String, &arrow.TimestampType{Unit: arrow.Microsecond}}
	writeParquet(t, d.Root+"/train.parquet", []arrow.Record{jsonRecord(t, []string{"label", "published", "shown"}, types,
		[]string{"[0, 1, 0]", `["2027-01-03 13:05:00", null, "2027-01-03 13:05:00"]`, "[1798981507000000, 1798981507000000, null]"})})
	wantAges(t, all(t, open(t, d), "train"), 7, math.NaN(), math.NaN())
}

func TestAnAgeJoinsTheContextAndTheCandidates(t *testing.T) {
	t.Parallel()
	v, err := request.NewValues(newest("csv", ageField))
	if err != nil {
		t.Fatal(err)
	}
	now, nan := request.Text([]byte("2027-01-03 13:05:10")), math.NaN()
	for _, c := range []struct {
		published, shown []request.Value
		want             []float64
		shared           int
	}{
		{[]request.Value{request.Int(1798981500), request.Float(1798981509000, 64), {}}, []request.Value{now}, []float64{10, 1, nan}, 0},
		{[]request.Value{request.Int(1798981500)}, []request.Value{now, request.Int(1798981501), now}, []float64{10, 1, 10}, 0},
		{[]request.Value{request.Int(1798981500)}, []request.Value{now}, []float64{10, 10, 10}, 1},
		{[]request.Value{now, now, now}, nil, []float64{nan, nan, nan}, 0},
	} {
		v.Reset()
		for column, values := range [][]request.Value{c.published, c.shown} {
			for _, x := range values {
				if err := v.Add(column, x); err != nil {
					t.Fatal(err)
				}
			}
		}
		var r request.Records
		v.Take(&r, 3)
		if wantAges(t, &r.Batch, c.want...); r.Shared != c.shared {
			t.Errorf("%v: %d fields are shared, want %d", c.want, r.Shared, c.shared)
		}
	}
	if err := v.AddList(1, []request.Value{now}, nil); err == nil || !strings.Contains(err.Error(), `column "shown": field "age" takes one time`) {
		t.Errorf("a list of times: %v", err)
	}
}

// A time outgrows its bins on every day, which is no news. An age that does has changed.
func TestAgesDriftAndTimesDoNot(t *testing.T) {
	t.Parallel()
	age := ageField
	age.Transform, age.Edges, age.Forms = job.TransformQuantile, []float32{0, 60}, "time"
	raw := quantile("raw", "published", 0, 0, 60)
	raw.Forms = "time"
	d := newest("csv", age, raw)
	train, _ := mustOpen(t, "label,published,shown\n"+strings.Repeat("0,2027-01-03,2027-01-04\n", 100), d).Split("train")
	sample, err := train.RawSample(t.Context(), 1, 100)
	if err != nil {
		t.Fatal(err)
	}
	if got := train.Drift(d, sample); len(got) != 1 || !strings.HasPrefix(got[0].Text, "field age has drifted") {
		t.Errorf("the notices are %v", got)
	}
}
