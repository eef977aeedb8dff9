package engine

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/fathom-train/fathom/coordinator/job"
)

func TestACatalogBeginsWithTheIndexesThatRequestsHaveNeeded(t *testing.T) {
	read := func(text string) *Catalog {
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
	old := read("item,price,brand,gone\np1,-3,a,x\np2,4.5,b,x\np3,9,a,x\n")
	if found, err := old.matching(map[string][]string{"price": {"< 5"}, "gone": {"x"}}); err != nil || found.Len() != 2 {
		t.Fatal(found, err)
	}
	next := read("item,brand,price\np1,a,3\np2,b,7\n")
	next.indexLike(old)
	if brand, price := next.columns[1], next.columns[2]; !price.amounts.needed.Load() || brand.values.needed.Load() {
		t.Error("want an index of the prices, and none of the brands")
	}
}
