package engine

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

func itemsIn(t *testing.T, text string) *Catalog {
	file := filepath.Join(t.TempDir(), "items.csv")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := (&Model{Data: job.Data{Rules: job.RulesDefault}}).ReadItems(t.Context(), []string{file}, CatalogText{})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestOnlyVersionsWithTheSameCellsShareTheirIndexes(t *testing.T) {
	const text = "item,price\np1,3\np2,7\n"
	old := itemsIn(t, text)
	cells := *old.Catalog
	shared, reread := &Catalog{Catalog: &cells}, itemsIn(t, text)
	shared.indexColumns()
	shared.indexLike(old)
	reread.indexLike(old)
	if shared.columns[1].amounts != old.columns[1].amounts {
		t.Error("a version with the same cells has an index of its own")
	}
	if reread.columns[1].amounts == old.columns[1].amounts {
		t.Error("a file that was read again has the index of the earlier one")
	}
	if place, listed := shared.Place("p2"); place != 1 || !listed {
		t.Errorf("p2 is at %d, listed %v", place, listed)
	}
}

func TestACatalogBeginsWithTheIndexesThatRequestsHaveNeeded(t *testing.T) {
	old := itemsIn(t, "item,price,brand,gone\np1,-3,a,x\np2,4.5,b,x\np3,9,a,x\n")
	if found, err := old.matching(map[string][]string{"price": {"< 5"}, "gone": {"x"}}); err != nil || found.Len() != 2 {
		t.Fatal(found, err)
	}
	next := itemsIn(t, "item,brand,price\np1,a,3\np2,b,7\n")
	next.indexLike(old)
	if brand, price := next.columns[1], next.columns[2]; !price.amounts.needed.Load() || brand.values.needed.Load() {
		t.Error("want an index of the prices, and none of the brands")
	}
}
