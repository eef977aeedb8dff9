package scoring

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"io/fs"
	"math"
	"net"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/untrained"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// open returns a model that has rows for the texts of the tests.
func open(t *testing.T) *Model {
	j := must(job.Parse("job.yaml", []byte(`
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: m}
spec:
  defaults: none
  data: {format: jsonl, train: [train.jsonl], fields: [{name: id}, {name: price, type: numeric}, {name: tags, column: page.tags, separator: "|"}]}
  model: {name: deepfm, embedding_dim: 4, hidden: [8]}`), nil))
	v, records := must(request.NewValues(j.Spec.Data)), new(request.Records)
	ids := []string{"17", "true", "0.1", "100000", "18446744073709551615", "2026-12-20 13:45:00.5"}
	for _, id := range ids {
		for name, text := range map[string]string{"id": id, "price": "1", "page.tags": "a|b|1|2"} {
			must(0, v.Add(v.Column([]byte(name)), request.Text([]byte(text))))
		}
	}
	v.Take(records, len(ids))
	dir := filepath.Join(t.TempDir(), "model")
	must(untrained.Write(t.Context(), dir, j, slices.Values([]*dataset.Batch{&records.Batch})))
	m := must(Open(t.Context(), dir, nil))
	t.Cleanup(func() { must(0, m.Close()) })
	return m
}

// with returns a record whose other values are missing.
func with(column string, value any) Record {
	r := Record{"id": nil, "price": nil, "page": nil, "unread": struct{}{}}
	r[column] = value
	return r
}

func TestValuesScoreAsTheirTexts(t *testing.T) {
	type userID int32
	m, seen := open(t), map[float32]bool{}
	for _, c := range []struct {
		column string
		same   []any
	}{
		{"id", []any{"", nil, (*int)(nil), math.NaN(), []string(nil)}},
		{"id", []any{"17", 17, int8(17), uint16(17), 17.0, userID(17), new(17), json.Number("17"), []byte("17")}},
		{"id", []any{"true", true}},
		{"id", []any{"0.1", 0.1, float32(0.1)}},
		{"id", []any{"100000", json.Number("1e5"), json.Number("1E+5")}},
		{"id", []any{"18446744073709551615", uint64(math.MaxUint64)}},
		{"id", []any{"2026-12-20T13:45:00.500Z", time.Date(2026, 12, 20, 14, 45, 0, 5e8, time.FixedZone("", 3600))}},
		{"price", []any{"3", 3, uint(3), float32(3), json.Number("3.0")}},
		{"page.tags", []any{"1|2", []int{1, 2}, [2]string{"1", "2"}, []any{1.0, "2"}, map[string]int{"2": 1, "1": 1}}},
		{"page.tags", []any{map[string]float64{"1": 0.5, "2": 3}, Record{"1": json.Number("0.5"), "2": 3}}},
		{"page", []any{Record{"tags": "a|b"}, map[string][]string{"tags": {"a", "b"}}, []Record{{"tags": "a"}, {"tags": "b"}}}},
	} {
		want := must(m.Predict(t.Context(), []Record{with(c.column, c.same[0])}))[0][0]
		if seen[want] {
			t.Errorf("%s %#v has the score of another value", c.column, c.same[0])
		}
		seen[want] = true
		for _, v := range c.same[1:] {
			if got, err := m.Predict(t.Context(), []Record{with(c.column, v)}); err != nil || got[0][0] != want {
				t.Errorf("%s %#v: %v, %v, want %v", c.column, v, got, err, want)
			}
		}
	}
}

func TestBadRecordsAreRefused(t *testing.T) {
	m, loop := open(t), []any{nil}
	loop[0] = loop
	for i, c := range []struct {
		Record
		want string
	}{
		{nil, `no column "id"`},
		{Record{"id": 1, "prize": 2, "page": nil}, `no column "price"`},
		{with("page", Record{"tag": "a"}), `no column "page.tags"`},
		{with("page", []Record{{"tags": "a"}, {}}), `no column "page.tags"`},
		{with("page", "home"), `no column "page.tags"`},
		{with("page", loop), `no column "page.tags"`},
		{with("id", loop), "type []interface {} is not supported"},
		{with("id", struct{}{}), `column "id": a value of type struct {}`},
		{with("id", net.IPv4zero), "type net.IP"},
		{with("id", [16]byte{}), "type [16]uint8"},
		{with("id", "\xff"), "UTF-8"},
		{with("id", float64(1<<53)), "UseNumber"},
		{with("page.tags", []float32{1, 1 << 24}), "UseNumber"},
		{with("price", time.Second), "unit"},
		{with("price", "cheap"), "cheap"},
		{with("price", []int{1, 2}), "one number"},
		{with("page.tags", Record{"a": nil}), "must be numbers"},
		{with("page.tags", Record{"a": math.Inf(1)}), "weight"},
	} {
		got, err := m.Predict(t.Context(), append(slices.Repeat([]Record{with("id", 1)}, 300), c.Record))
		if got != nil || err == nil || !strings.HasPrefix(err.Error(), "record 300: ") || !strings.Contains(err.Error(), c.want) {
			t.Errorf("case %d: %v, want %q", i, err, c.want)
		}
	}
	if _, err := m.Recommend(t.Context(), nil, Query{}); err == nil || !strings.Contains(err.Error(), "no towers") {
		t.Errorf("Recommend with a ranking model: %v", err)
	}
}

func TestCloseDuringCalls(t *testing.T) {
	m := open(t)
	var records []Record
	for i := range 3 * batchRecords {
		records = append(records, with("price", i))
	}
	want := must(m.Predict(t.Context(), records))
	var calls, begun sync.WaitGroup
	for i, n := range []int{0, 1, 1, 2, 8, 9, batchRecords + 1, 2 * batchRecords} {
		begun.Add(1)
		calls.Go(func() {
			for once := sync.OnceFunc(begun.Done); ; {
				got, err := m.Predict(t.Context(), records[i:i+n])
				if once(); errors.Is(err, fs.ErrClosed) {
					return
				} else if err != nil || !reflect.DeepEqual(got, want[i:i+n]) {
					t.Errorf("%d records have other scores: %v", n, err)
					return
				}
			}
		})
	}
	begun.Wait()
	must(0, m.Close())
	calls.Wait()
}

func TestCancelledCalls(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	m := open(t)
	_, opening := Open(ctx, "../../e2e/testdata/released", nil)
	_, predicting := m.Predict(ctx, []Record{with("id", 1)})
	_, recommending := m.Recommend(ctx, nil, Query{})
	for i, err := range []error{opening, predicting, recommending} {
		if !errors.Is(err, context.Canceled) {
			t.Errorf("call %d: %v", i, err)
		}
	}
}

func TestWhatAProgramLinks(t *testing.T) {
	for tags, unwanted := range map[string]string{
		"":        `etcd|raft|k8s\.io|fathom/(cmd|deploy)/|cobra`,
		"nocloud": `aws|Azure|cloud\.google\.com|os/signal`,
	} {
		packages := string(must(exec.Command("go", "list", "-deps", "-tags="+tags).Output()))
		if found := regexp.MustCompile(".*("+unwanted+").*").FindAllString(packages, 5); found != nil || !strings.Contains(packages, "worker/network") {
			t.Errorf("with the tags %q, it links %v", tags, found)
		}
	}
	flag.VisitAll(func(f *flag.Flag) {
		if !strings.HasPrefix(f.Name, "test.") {
			t.Errorf("a linked package defines the flag -%s", f.Name)
		}
	})
}
