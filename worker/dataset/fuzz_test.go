package dataset

import (
	"encoding/csv"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

// FuzzCSV: whatever the bytes, records are found and counted the same way when
// the file is indexed and when a unit is decoded (or Open reports the fault),
// and what encoding/csv accepts is read as encoding/csv reads it.
func FuzzCSV(f *testing.F) {
	for _, s := range []string{
		"label,f\n1,a\n", "label,f\r\n0,\"x,\"\"y\"\"\nz\"\r\n\r\n1,b", "f,label\n\"a\n,1\n\"b\"c,0\n,1\n", "label,f\n1,a\"b\n0,\"\"\n",
		"\xef\xbb\xbflabel,f\n1,\x00\n", "label,f\n1,\"", "label,f\n\"1\",\"a\"\n\"", "label,\"f\"\n1,a\r\r\n",
		"sep=;\nlabel;f\n;;\n1; \"a|b|c\" \n\ufefflabel;f\n-1;1.7e+01\n", "label,f\r1,a\r0,\"b\r\"\r", "label,f\n1,\xe9\n \n0,N/A\x1a",
	} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, d := range []job.Data{{Format: "csv"}, {Format: "csv", Quotes: job.QuotesNone}, {Format: "tsv"}, {Format: "csv", Encoding: "windows-1252"}} {
			d.Rules, d.Fields, d.MaxBadRecords = job.RulesNormal, []job.Field{{Name: "f", Separator: "|", MaxValues: 2}}, 1<<30
			if s, err := openText(t, text, d); err == nil {
				all(t, s, "train")
				s.Notices()
			}
		}
		s, err := openText(t, text, job.Data{Format: "csv", Fields: fields("f"), MaxBadRecords: 1 << 30})
		if err != nil {
			return
		}
		got := all(t, s, "train")
		r := csv.NewReader(strings.NewReader(strings.TrimPrefix(text, "\xef\xbb\xbf")))
		want, err := r.ReadAll()
		if err != nil || s.badRecords > 0 || strings.Contains(text, "\r") {
			return // encoding/csv rewrites line breaks inside quotes
		}
		fcol, lcol := slices.Index(want[0], "f"), slices.Index(want[0], "label")
		if got.N != len(want)-1 {
			t.Fatalf("%d rows, encoding/csv has %d", got.N, len(want)-1)
		}
		for i, w := range want[1:] {
			k := keys("f", w[fcol])[0]
			if w[fcol] == "" {
				k = s.schema.Fields[0].Hash.Missing()
			}
			if got.Keys[i] != k || got.Labels[i] == 1 != strings.HasPrefix(w[lcol], "1") {
				t.Fatalf("row %d differs from %q", i, w)
			}
		}
	})
}
