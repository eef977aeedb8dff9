package dataset

import (
	"math"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// unitOf makes a unit whose two fields have one value a row.
func unitOf(s *schema.Schema, users, items []string) *block.Block {
	b := &block.Block{Rows: len(users), Fields: 2}
	for i := range users {
		b.Keys = append(b.Keys, s.Fields[0].Hash.String(users[i]), s.Fields[1].Hash.String(items[i]))
	}
	return b
}

func TestVocabularyTellsUnknownValues(t *testing.T) {
	s := &schema.Schema{Fields: []schema.Field{{Name: "user", Hash: shard.NewHasher("user")}, {Name: "item", Hash: shard.NewHasher("item")}}}
	v := newVocabulary(s, nil, nil)
	v.add("train", unitOf(s, []string{"a", "b"}, []string{"1", "1"}))
	v.add("train", unitOf(s, []string{"c", "b"}, []string{"2", "1"}))
	v.add("valid", unitOf(s, []string{"a", "c", "d", "b"}, []string{"1.0", "2.0", "1.0", "2"}))
	want := []UnknownValues{{Field: "user", Split: "valid", Share: 0.25}, {Field: "item", Split: "valid", Share: 0.75}}
	if diff := cmp.Diff(want, v.unknown()); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	notices := v.notices()
	if len(notices) != 1 || !strings.HasPrefix(notices[0].Text, "values of valid that are not in the training files: item 75%, user 25%;") || !strings.Contains(notices[0].Text, "most values of item:") {
		t.Errorf("notices: %+v", notices)
	}
}

func TestMissingValuesOfTrainingAreCounted(t *testing.T) {
	s := &schema.Schema{Fields: []schema.Field{{Name: "user", Hash: shard.NewHasher("user")}, {Name: "tags", Hash: shard.NewHasher("tags")}}}
	user, tags := s.Fields[0].Hash, s.Fields[1].Hash
	indexed := &block.Block{Rows: 3, Fields: 2, Index: []uint16{0, 0, 1, 0, 1, 0}, First: []int32{0, 2, 3}, Keys: []shard.Key{user.Int(1), user.Missing(), tags.Int(1)}}
	lists := &block.Block{Rows: 2, Fields: 2, Offsets: []int32{0, 1, 3, 4, 5}, Keys: []shard.Key{user.Missing(), tags.Int(1), tags.Int(2), user.Int(2), tags.Missing()}}
	set := &Set{vocabulary: newVocabulary(s, nil, nil)}
	set.vocabulary.add("train", indexed)
	set.vocabulary.add("train", lists)
	set.vocabulary.add("valid", indexed)
	if got := set.FieldValues(); *got[0].Missing != 0.6 || *got[1].Missing != 0.2 || got[0].Several || !got[1].Several {
		t.Errorf("missing: %v and %v of %+v", *got[0].Missing, *got[1].Missing, got)
	}
}

func TestVocabularyOfManyValuesIsASample(t *testing.T) {
	s := &schema.Schema{Fields: []schema.Field{{Name: "id", Hash: shard.NewHasher("id")}}}
	unit := func(from, to int64) *block.Block {
		b := &block.Block{Rows: int(to - from), Fields: 1}
		for i := from; i < to; i++ {
			b.Keys = append(b.Keys, s.Fields[0].Hash.Int(i))
		}
		return b
	}
	v := newVocabulary(s, nil, nil)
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
	s := &schema.Schema{Fields: []schema.Field{{Name: "ts", Numeric: true}, {Name: "price", Numeric: true, Transform: schema.TransformLog}}}
	v := newVocabulary(s, nil, nil)
	v.add("train", &block.Block{Rows: 1, Fields: 2, Keys: make([]shard.Key, 2), Weights: []float32{1.7e9, 1e5}})
	if n := v.notices(); len(n) != 1 || n[0].Field != "ts" {
		t.Errorf("notices: %+v", n)
	}
}
