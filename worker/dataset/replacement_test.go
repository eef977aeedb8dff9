package dataset

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/job"
)

type listedItem struct{ id, brand, price string }

// itemsText returns a table with the items from first to before end. edit may be nil.
func itemsText(first, end int, edit func(n int, item *listedItem)) string {
	var text strings.Builder
	text.WriteString("id,brand,price\n")
	for n := first; n < end; n++ {
		item := listedItem{fmt.Sprint("i", n), fmt.Sprint("b", n%9), fmt.Sprint(1 + n*37%99)}
		if edit != nil {
			edit(n, &item)
		}
		fmt.Fprintf(&text, "%s,%s,%s\n", item.id, item.brand, item.price)
	}
	return text.String()
}

func withItems(t *testing.T, facts, items string) job.Data {
	read := []job.Field{{Name: "brand", Column: "brand"}, {Name: "price", Column: "price", Type: "numeric"}}
	return tablesIn(t, map[string]string{"facts.csv": facts, "items.csv": items}, read, sideTable("items.csv", "id", "item"))
}

func TestANewTableIsComparedWithTheOneInService(t *testing.T) {
	t.Parallel()
	edited := func(edit func(n int, item *listedItem)) string { return itemsText(0, 1000, edit) }
	price := func(suffix string, every int) func(int, *listedItem) {
		return func(n int, item *listedItem) {
			if n%every == 0 {
				item.price += suffix
			}
		}
	}
	whole := edited(nil)
	bare := func(n int, item *listedItem) {
		if n >= 1000 {
			item.brand, item.price = "", "0.01"
		}
	}
	redrawn := func(n int, item *listedItem) { item.price = fmt.Sprint(1 << (3 * random.Below(1, uint64(n), 5))) }
	for name, c := range map[string]struct {
		was, now, want string
		check          Replacement
	}{
		"slightly higher prices":  {was: whole, now: edited(price(".4", 1))},
		"many new and bare items": {was: whole, now: itemsText(0, 20_000, bare)},
		"a fifth is sold out":     {was: whole, now: itemsText(200, 1000, nil)},
		"half are replaced":       {was: whole, now: itemsText(500, 1500, nil)},
		"few rows shrink":         {was: itemsText(0, 6, nil), now: itemsText(0, 2, nil)},
		"few numbers are redrawn": {was: itemsText(0, 12, nil), now: itemsText(0, 12, redrawn)},
		"a selection":             {was: whole, now: itemsText(0, 100, nil), check: Replacement{Selects: true}},
		"a forced table":          {was: whole, now: itemsText(0, 100, nil), check: Replacement{Forced: true}},
		"a looser threshold":      {was: whole, now: itemsText(0, 400, nil), check: Replacement{Gate: &job.Gate{PresentDrop: 0.7}}},

		"half are gone":     {was: whole, now: itemsText(0, 500, nil), want: job.CheckMissing},
		"lost prices":       {was: whole, now: edited(func(_ int, item *listedItem) { item.price = "" }), want: job.CheckMissing},
		"lost brands":       {was: whole, now: edited(func(_ int, item *listedItem) { item.brand = "NULL" }), want: job.CheckMissing},
		"respelled keys":    {was: whole, now: edited(func(_ int, item *listedItem) { item.id += "x" }), want: job.CheckUnknown},
		"respelled brands":  {was: whole, now: edited(func(_ int, item *listedItem) { item.brand += "x" }), want: job.CheckUnknown},
		"cents":             {was: whole, now: edited(price("00", 1)), want: job.CheckUnknown},
		"half in cents":     {was: whole, now: edited(price("00", 2)), want: job.CheckUnknown},
		"thousands":         {was: whole, now: edited(price("e-3", 1)), want: job.CheckUnknown},
		"few rows in cents": {was: itemsText(0, 12, nil), now: itemsText(0, 12, price("00", 1)), want: job.CheckUnknown},
		"prices of 0":       {was: whole, now: edited(func(_ int, item *listedItem) { item.price = "0" }), want: job.CheckCardinality},
	} {
		was, now := withItems(t, "", c.was), withItems(t, "", c.now)
		c.check.Readers = []job.Data{now}
		faults, err := c.check.OfData(t.Context(), withCopies(t, was), now)
		got := ""
		for _, f := range faults {
			if got += f.Check; f.Table != "items.csv" || !strings.Contains(f.Reason, "items.csv") {
				t.Errorf("%s: the table is not named in %+v", name, f)
			}
		}
		if err != nil || got != c.want {
			t.Errorf("%s: it fails %q, want %q: %v, %v", name, got, c.want, faults, err)
		}
	}
}

func TestAModelReadsItsOwnTablesForTheHeldOutRecordsOfAJob(t *testing.T) {
	t.Parallel()
	// The label of a record tells its item, and the records of the item i1 have a price of their own.
	facts := "label,item,price\n"
	for n := range 400 {
		facts += []string{"0,i0,\n", "1,i1,7\n"}[random.Below(1, uint64(n), 2)]
	}
	model := withCopies(t, withItems(t, facts, "id,brand,price\ni0,old,1\ni1,old,2\n"))
	d := withCopies(t, withItems(t, facts, "id,brand,price\ni0,new,100\ni1,new,200\n"))
	d.Holdout, d.Identity.By = &job.Holdout{Test: 0.5}, job.ByNeighbors
	want := all(t, open(t, d), "test")
	for byKeys, prices := range map[bool][]float32{false: {1, 7}, true: {1, 2}} {
		served, err := AsServed(t.Context(), d, model, byKeys)
		if err != nil {
			t.Fatal(err)
		}
		got := all(t, open(t, served), "test")
		if got.N == 0 || !slices.Equal(got.Labels, want.Labels) {
			t.Fatalf("by keys: %t: other records are held out", byKeys)
		}
		for r, label := range got.Labels {
			if got.Keys[2*r] != keys("brand", "old")[0] || got.Weights[2*r+1] != prices[int(label)] {
				t.Fatalf("by keys: %t: a record of item %v has the price %v, or another brand", byKeys, label, got.Weights[2*r+1])
			}
		}
	}

	write(t, d.Root, "facts.csv", "label,brand,price\n1,own,3\n")
	d.Holdout = nil
	served, err := AsServed(t.Context(), d, model, false)
	if err != nil {
		t.Fatal(err)
	}
	if got := all(t, open(t, served), "train"); got.Keys[0] != keys("brand", "own")[0] || got.Weights[1] != 3 {
		t.Errorf("a file that was joined beforehand gives %+v", got)
	}
}

func TestABadSideTableIsTheCauseOfItsError(t *testing.T) {
	t.Parallel()
	for _, items := range []string{"id,brand,price\ni0,a,1\ni0,a,1\n", "id,brand,price\ni0,a,dear\n"} {
		_, err := CopySideTables(t.Context(), withItems(t, "", items))
		if caused, ok := err.(interface{ JobCause() string }); !ok || caused.JobCause() != job.CauseSideTable {
			t.Errorf("%q gives %v", items, err)
		}
	}
}
