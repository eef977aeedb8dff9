package job

import (
	"maps"
	"slices"
	"testing"
	"time"
)

func TestALateFileIsNeverTakenForTrained(t *testing.T) {
	at := func(minute int64, id string) ServedFile {
		return ServedFile{Written: time.Unix(60*minute, 0).UTC(), ID: id}
	}
	trained := []ServedFile{at(1, "a"), at(6, "a"), at(11, "a")}
	late, newer := at(7, "b"), at(12, "a")
	merged := func(follower string, model uint64) ServedFile {
		return ServedFile{at(-9, "").Written, "m", follower, model}
	}
	want := map[ServedFile]bool{trained[0]: true, trained[1]: false, late: false, trained[2]: true, newer: false,
		merged("f0", 9): true, merged("f0", 10): false, merged("e1", 2): false}
	has := NewTrained("f0", 9, trained).Among(slices.Collect(maps.Keys(want)))
	for file, certain := range want {
		parsed, ok := ParseServed("s3://shop/events/" + file.Name("csv") + "?endpoint=http://store/a")
		if !ok || parsed != file || has(file) != certain {
			t.Errorf("%v is read as %v, and counts as trained: %t", file, parsed, has(file))
		}
	}
}
