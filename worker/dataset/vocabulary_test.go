package dataset

import (
	"math"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/shard"
)

// unitOf makes a unit whose two fields have one value a row.
func unitOf(s *schema, users, items []string) *block {
	b := &block{rows: len(users), fields: 2}
	for i := range users {
		b.keys = append(b.keys, s.fields[0].hash.String(users[i]), s.fields[1].hash.String(items[i]))
	}
	return b
}

func TestVocabularyTellsUnknownValues(t *testing.T) {
	s := &schema{fields: []field{{name: "user", hash: shard.NewHasher("user")}, {name: "item", hash: shard.NewHasher("item")}}}
	v := newVocabulary(s)
	v.add("train", unitOf(s, []string{"a", "b"}, []string{"1", "1"}))
	v.add("train", unitOf(s, []string{"c", "b"}, []string{"2", "1"}))
	v.add("valid", unitOf(s, []string{"a", "c", "d", "b"}, []string{"1.0", "2.0", "1.0", "2"}))
	want := []UnknownValues{{"user", "valid", 0.25}, {"item", "valid", 0.75}}
	if diff := cmp.Diff(want, v.unknown()); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	notices := v.notices()
	if len(notices) != 2 || notices[0].Text != "values of valid that are not in the training files: item 75%, user 25%" || !strings.Contains(notices[1].Text, "most values of item:") {
		t.Errorf("notices: %+v", notices)
	}
}

func TestVocabularyOfManyValuesIsASample(t *testing.T) {
	s := &schema{fields: []field{{name: "id", hash: shard.NewHasher("id")}}}
	unit := func(from, to int64) *block {
		b := &block{rows: int(to - from), fields: 1}
		for i := from; i < to; i++ {
			b.keys = append(b.keys, s.fields[0].hash.Int(i))
		}
		return b
	}
	v := newVocabulary(s)
	for i := range int64(30) {
		v.add("train", unit(10_000*i, 10_000*(i+1)))
	}
	v.add("test", unit(200_000, 400_000))
	if n := v.fields[0].words.known.size; n > sampledMax {
		t.Errorf("%d keys are remembered", n)
	}
	if got := v.unknown()[0].Share; math.Abs(got-0.5) > 0.01 {
		t.Errorf("%.3f of the values are unknown, want about half", got)
	}
}

func TestHugeNumbersAreNamed(t *testing.T) {
	s := &schema{fields: []field{{name: "ts", numeric: true}, {name: "price", numeric: true, transform: transformLog}}}
	v := newVocabulary(s)
	v.add("train", &block{rows: 1, fields: 2, keys: make([]shard.Key, 2), weights: []float32{1.7e9, 1e5}})
	if n := v.notices(); len(n) != 1 || n[0].Field != "ts" {
		t.Errorf("notices: %+v", n)
	}
}
