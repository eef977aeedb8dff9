package dataset

import (
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/request"
)

func TestAnOffsetIsRefusedAfterTrainingOnLocalTimes(t *testing.T) {
	t.Parallel()
	const plain = "2026-03-01 08:00:00"
	for _, c := range []struct {
		part, trained string
		local         bool
	}{
		{"hour", plain, true}, {"weekday", "2026/3/1 8:00 AM", true}, {"year", plain, false},
		{"hour", "2026-03-01T08:00:00Z", false}, {"hour", "2026/3/1 8:00 AM CET", false},
	} {
		d := newest("csv", job.Field{Name: "at", Part: c.part})
		trained := mustOpen(t, "label,at\n1,"+plain+"\n0,"+c.trained+"\n", d).FieldValues()[0]
		d = d.WithForms(map[string]string{"at": trained.Forms})
		v, err := request.NewValues(d)
		if err != nil {
			t.Fatal(err)
		}
		if err := v.CheckZone(0, time.Unix(0, 0).In(time.FixedZone("", 3600))); (err != nil) != c.local {
			t.Errorf("%+v: a time.Time with an offset: %v", c, err)
		}
		for text, shifted := range map[string]bool{plain: false, plain + "Z": false, plain + "+00:00": false, plain + "-08:00": true, "2026/3/1 8:00 AM PST": true} {
			d.Test = []string{write(t, t.TempDir(), "new", "at\n"+text+"\n")}
			s, ofFile := OpenScoring(t.Context(), d, "test", quiet())
			if ofFile == nil {
				s.Close()
			}
			for _, err := range []error{ofFile, v.Add(0, request.Text([]byte(text)))} {
				if (err != nil) != (c.local && shifted) || err != nil && !strings.Contains(err.Error(), "without a zone") {
					t.Errorf("%+v: %s: %v", c, text, err)
				}
			}
		}
	}
}
