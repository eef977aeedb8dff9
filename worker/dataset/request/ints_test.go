package request_test

import (
	"encoding/binary"
	"math"
	"reflect"
	"testing"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/request"
)

// TestAddInts compares the values of a column added at once with those added one by one, on all code paths.
func TestAddInts(t *testing.T) {
	for _, path := range kernel.Paths() {
		t.Run(path, func(t *testing.T) {
			restore, err := kernel.SetPath(path)
			if err != nil {
				t.Fatal(err)
			}
			defer restore()
			compareInts(t)
		})
	}
}

func compareInts(t *testing.T) {
	t.Helper()
	j, err := job.Parse("job.yaml", []byte(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: m}, spec: {defaults: none, 
data: {format: csv, train: [train.csv], fields: [{name: id}, {name: again, column: id}, {name: list, separator: "|"}, {name: price, type: numeric}]},
model: {name: fm}}}`), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		missing []string
		keep    bool
		weight  float32
	}{{nil, false, 0}, {[]string{"-7"}, false, 0}, {nil, true, 0}, {nil, false, 3}} {
		d := j.Spec.Data
		d.Fields[1].ValueWeight = test.weight
		d.Missing = test.missing
		v, err := request.NewValues(d)
		if err != nil {
			t.Fatal(err)
		}
		var values []byte
		var numbers []int64
		for x := int64(1); x < 1<<32; x *= 10 { // of all lengths, whole vectors and some more
			numbers = append(numbers, x-1, x, 7*x%(1<<32))
		}
		numbers = append(numbers, 1<<32-1, 1<<32, -7, -1, math.MaxInt64, math.MinInt64, 25600)
		for _, x := range numbers {
			values = binary.LittleEndian.AppendUint64(values, uint64(x))
		}
		var want, got request.Records
		if test.keep {
			v.Keep()
		}
		for c := range v.Columns() {
			for _, x := range numbers {
				if err := v.Add(c, request.Int(x)); err != nil {
					t.Fatal(err)
				}
			}
		}
		v.Take(&want, len(numbers))
		kept := v.Sent()
		v.Reset()
		if test.keep {
			v.Keep()
		}
		for c, name := range v.Columns() {
			if err := v.AddInts(c, values); err != nil {
				t.Fatal(err)
			}
			if v.Count(c) != len(numbers) {
				t.Errorf("column %s has %d records, want %d", name, v.Count(c), len(numbers))
			}
		}
		v.Take(&got, len(numbers))
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%+v: got %v, want %v", test, got, want)
		}
		if !reflect.DeepEqual(v.Sent(), kept) {
			t.Errorf("%+v: other values are kept", test)
		}
	}
}
