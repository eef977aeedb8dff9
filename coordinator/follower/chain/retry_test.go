package chain

import "testing"

// takeWith begins the next job with a version of the side tables, if there is one to begin.
func (c Chain) takeWith(seen []File, tables string) Chain {
	changed := c.Decide(Table{Settled: seen, Tables: tables}).Take()
	if changed != nil {
		changed[len(changed)-1].Tables = tables
	}
	return c.Apply(changed)
}

func TestDaysWaitTogetherForTheRepairOfATable(t *testing.T) {
	seen := files("a", "b", "c")
	for name, end := range map[string]func(Chain) []Link{
		"a job":    func(c Chain) []Link { return c.BlameTables("a key is repeated") },
		"the gate": func(c Chain) []Link { return c.Rejected(Rejection{Tables: "it has shrunk"}, nil) },
	} {
		c := trained("a").takeWith(seen, "broken")
		c = c.Apply(end(c))
		if held := c.Decide(Table{Settled: seen, Tables: "broken"}).With(Hold); len(held) != 2 {
			t.Errorf("%s: with the same table, %v ask for a person", name, held)
		}
		if c.takeWith(seen, "").Active() != nil {
			t.Errorf("%s: a job begins while the table is written", name)
		}
		if c = c.takeWith(seen, "repaired"); c.show() != "trained a; aside; training b c" || c.Active().Overruled() {
			t.Errorf("%s: after the repair: %s", name, c.show())
		}
	}
}

func TestAnAcceptedTableBringsTheOtherDaysBack(t *testing.T) {
	seen := files("a", "b", "c")
	c := trained("a").takeWith(seen, "small")
	c = c.Apply(c.Rejected(Rejection{Tables: "it has shrunk"}, nil))
	released, err := c.Retry("b")
	if err != nil {
		t.Fatal(err)
	}
	c = c.Apply(released).takeWith(seen, "small")
	if !c.Active().TablesReleased {
		t.Error("the release does not cover the table")
	}
	if c = c.Apply(c.Done("hash", "place")).takeWith(seen, "small"); c.show() != "trained a; aside; trained b; training c" {
		t.Error(c.show())
	}
}

func TestABrokenDayIsNotTriedWithEveryNewTable(t *testing.T) {
	seen := files("a", "b", "c")
	c := trained("a").takeWith(seen[:2], "monday")
	c = c.Apply(c.Rejected(*bad("b"), nil)).takeWith(seen, "tuesday")
	c = c.Apply(c.Rejected(*bad("b"), nil)).takeWith(seen, "tuesday")
	if c = c.Apply(c.Done("hash", "place")).takeWith(seen, "wednesday"); c.show() != "trained a; aside; aside b; trained c" {
		t.Error(c.show())
	}
}

func TestAFileIsKnownByItsWholeName(t *testing.T) {
	for _, c := range []struct {
		name, location string
		want           bool
	}{
		{"days/d=1/part.csv", "/data/days/d=1/part.csv", true},
		{"../days/part.csv", "/data/days/part.csv", true},
		{"s3://b/days/part.csv?region=x", "s3://b/days/part.csv", true},
		{"days/d=1/part.csv", "/data/ads/part.csv", false},
		{"1.csv", "/data/11.csv", false},
	} {
		if got := (File{Name: c.name}).IsAt(c.location); got != c.want {
			t.Errorf("%s is at %s: %t", c.name, c.location, got)
		}
	}
}
