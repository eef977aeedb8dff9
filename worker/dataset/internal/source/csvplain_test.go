package source

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/apache/arrow/go/v17/arrow/array"
)

func TestPlainRecordsKeepTheirPlaceAmongQuotedAndBrokenOnes(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	d := &csvDialect{syn: syntax{delim: ',', quotes: true}, slots: []int{2, -1, 0, 1}, width: 3}
	dec := d.decoder()
	for _, oneIn := range []int{3, 2000} {
		dec.reset()
		want := make([][]string, 5000)
		for row := range want {
			for range d.slots {
				value := make([]byte, r.IntN(19))
				for i := range value {
					value[i] = "a7+-\x00\xac"[r.IntN(6)] // some differ from a comma in one bit
				}
				want[row] = append(want[row], string(value))
			}
			line, kind := strings.Join(want[row], ","), r.IntN(oneIn)
			switch kind {
			case 0:
				line += ",more"
			case 1:
				line = `"` + strings.Join(want[row], `","`) + `"`
			}
			if _, msg := dec.add([]byte(line)); (msg != "") != (kind == 0) {
				t.Fatalf("%q gets the message %q", line, msg)
			}
		}
		got := dec.finish().Rec
		for row, values := range want {
			for i, slot := range d.slots {
				if slot >= 0 && got.Column(slot).(*array.Binary).ValueString(row) != values[i] {
					t.Fatalf("row %d lacks value %d of %q", row, i, values)
				}
			}
		}
	}
}
