package dataset

import (
	"slices"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/request"
)

func TestPaddingIsNoEvent(t *testing.T) {
	t.Parallel()
	read := func(history string) (r request.Records) {
		v, err := request.NewValues(job.Data{Format: job.FormatCSV, Rules: job.RulesDefault, Fields: []job.Field{{Name: "seen", Sequence: "history", Padding: "0", MaxValues: 2}}})
		if err == nil {
			err = v.Add(0, request.Text([]byte(history)))
		}
		if err != nil {
			t.Fatal(err)
		}
		v.Take(&r, 1)
		return r
	}
	for padded, plain := range map[string]string{"[5, 7, 0, 0]": "[5, 7]", "[0, 0.0, 7]": "[7]", "[0, 0]": "[]"} {
		if got, want := read(padded).Keys, read(plain).Keys; !slices.Equal(got, want) || len(got) == 0 {
			t.Errorf("%s has the keys %v, and %s has %v", padded, got, plain, want)
		}
	}
}
