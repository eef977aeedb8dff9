package dataset

import (
	"strings"
	"testing"

	"github.com/fathom-train/fathom/worker/dataset/request"
)

func TestJSONLinesCannotLeaveOutANeededColumn(t *testing.T) {
	t.Parallel()
	const good = `{"city": "a", "item": {"id": 1}}` + "\n"
	for line, refusal := range map[string]string{
		`{"city": null, "item": null}`:              "",
		`{"city": "a", "item": [], "coupon2": 1}`:   "",
		`{"town": "a", "item": {"id": 1}}`:          `new:2: the line has no column "city", which every training record had`,
		`{"city": "a", "item": {"di": 1}}`:          `new:2: the line has no column "item.id"`,
		`{"city": "a", "item": null, "cupon": "b"}`: `no column "coupon", and the model reads no column "cupon"`,
	} {
		d := newest("jsonl", fields("city", "item.id", "coupon")...).WithNeeded(map[string]bool{"city": true, "item.id": true})
		d.Test = []string{write(t, t.TempDir(), "new", good+line)}
		s, err := OpenScoring(t.Context(), d, "test", quiet())
		if err == nil {
			s.Close()
		}
		if (err == nil) != (refusal == "") || err != nil && !strings.Contains(err.Error(), refusal) {
			t.Errorf("%s: %v, want %q", line, err, refusal)
		}
	}
}

func TestMisspellings(t *testing.T) {
	t.Parallel()
	d := newest("jsonl")
	for _, c := range []struct {
		column, name string
		misspelled   bool
	}{
		{"user_id", "userId", true}, {"price", "prise", true}, {"price", "pirce", true}, {"coupon", "coupons", true}, {"id", "I_D", true},
		{"tag1", "tag2", false}, {"tag1", "tag12", false}, {"min_price", "max_price", false}, {"age", "ago", false}, {"labels", "label", false},
	} {
		var unread request.UnreadNames
		unread.Add([]byte(c.name))
		if err := request.CheckAbsent(&d, c.column, &unread); (err != nil) != c.misspelled {
			t.Errorf("%s in place of %s: %v", c.name, c.column, err)
		}
	}
}
