package source

import (
	"fmt"
	"slices"
	"testing"
)

func TestObjectsKeyedByIDsHideNoOtherMembers(t *testing.T) {
	t.Parallel()
	var p jsonParser
	var root member
	for i := range listedMany {
		p.read(fmt.Appendf(nil, `{"user": {"seen": {"u%d": {"s%d": {"n": 1}}}, "m%d": 1}}`, i%500, i, (i+1)/listedMany))
		if err := root.add(&p, false); err != nil {
			t.Fatal(err)
		}
	}
	if paths := root.paths(false); len(paths) > listedMany+1 || !slices.Contains(paths, "user.m1") {
		t.Errorf("%d paths, of which the last is %s", len(paths), paths[len(paths)-1])
	}
}
