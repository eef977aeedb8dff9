package source

import (
	"bytes"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// FuzzFFM: a line gives columns of one row, or a message; never a panic.
func FuzzFFM(f *testing.F) {
	for _, s := range []string{"1 0:3:1 1:a:0.5", "0", "", "1 0:1", "1 0::1", "1 7:x:nan\t1:b:1e400", "1 18446744073709551616:1:1", " 1  0:3:1 # 2"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, line []byte) { fuzzSparse(t, "libffm", line) })
}

// FuzzSVM is FuzzFFM for libsvm.
func FuzzSVM(f *testing.F) {
	for _, s := range []string{"1 3:1 4:0.5", "0", "1 3", "1 :1", "1 -1:1", "1 1:1 # x", "1 3:1e39"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, line []byte) { fuzzSparse(t, "libsvm", line) })
}

func fuzzSparse(t *testing.T, format string, line []byte) {
	if bytes.IndexByte(line, '\n') >= 0 {
		return
	}
	for rules := job.RulesFirst; rules <= job.RulesDefault; rules++ {
		fuzzLine(t, job.Data{Format: format, Rules: rules}, line)
	}
}

func fuzzLine(t *testing.T, data job.Data, line []byte) {
	format := data.Format
	sc, err := schema.New(data, []job.Field{{Name: "0"}, {Name: "1"}})
	if err != nil {
		t.Fatal(err)
	}
	d, err := newSparseDialect(format, sc)
	if err != nil {
		t.Fatal(err)
	}
	dec, e := d.decoder(), encode.New(sc)
	dec.reset()
	if _, msg := dec.add([]byte("1 0:1:1")); format == "libffm" && msg != "" {
		t.Fatal(msg)
	}
	_, msg := dec.add(line)
	if at := dec.offset(line, 1); at < 0 || at > len(line) {
		t.Errorf("offset %d of %d", at, len(line))
	}
	e.Begin("train", 0, 1)
	r := dec.finish()
	if msg != "" {
		r.Broken = []fault.Record{{Row: 1, Col: -1, Msg: msg}}
	}
	if _, err := e.Encode(r); err != nil {
		t.Fatal(err)
	}
	if n := e.Out.Block().Rows; n < 1 && format == "libffm" || n > 2 {
		t.Errorf("%d rows", n)
	}
}
