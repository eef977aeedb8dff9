package shard

import (
	"testing"

	"pgregory.net/rapid"
)

func TestALineIsInTheShardOfItsValues(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := EvenParts(rapid.IntRange(1, Parts).Draw(t, "shards"))
		if err := m.Validate(); err != nil {
			t.Fatal(err)
		}
		lines := rapid.IntRange(1, PartLinesMax).Draw(t, "lines")
		s := rapid.SampledFrom(m.Shards).Draw(t, "shard")
		for _, k := range []Key{s.Range.Lo, s.Range.Hi, Key(rapid.Uint64Range(uint64(s.Range.Lo), uint64(s.Range.Hi)).Draw(t, "key"))} {
			if line := LineOf(k, lines); !s.Range.Contains(line) || LineNumber(line) >= uint64(lines) {
				t.Fatalf("key %#x of %+v has the line %#x", k, s, line)
			}
		}
	})
}
