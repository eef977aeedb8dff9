package schema

import (
	"fmt"
	"testing"
)

func TestLargeFloatsAreAmountsUnlessTheyLookLikeIDs(t *testing.T) {
	for stored, want := range map[string]string{"float32": "number", "float64": "category", "int64": "category"} {
		tables := table([]string{"plan", "tier", "shop_id", "token", "label"}, 2000, func(i int) []string {
			return []string{fmt.Sprint(20_000_000 * (1 + i%5)), fmt.Sprint(20_000_000 * (1 + i%2)), fmt.Sprint(20_000_000 + 2*(i%7)), fmt.Sprint(int64(1+i%11) << 56), flag(i%3 == 0)}
		})
		copy(tables.Train.Stored, []string{stored, stored, stored, stored})
		wantKinds(t, typed(t, tables, Options{}), "plan="+want+" tier="+want+" shop_id=category token=category")
	}
}
