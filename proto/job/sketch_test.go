package job

import (
	"encoding/base64"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/shard"
)

const counting = `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: ids}, spec: {defaults: 2,
  data: {format: csv, train: [f], fields: [{name: user}, {name: city}]}, embedding: {min_count: 5}}}`

// once returns the facts of records in which so many users occur once.
func once(users int64) Facts {
	return Facts{Records: users, Positives: 0.3, Values: map[string]int64{"user": users, "city": 9000}, Rare: map[string][]int64{"user": {users}, "city": {9000}}}
}

func sketchSizes(t *testing.T, j *Job) (sizes []int) {
	t.Helper()
	if _, err := FromJSON(j.JSON()); err != nil {
		t.Fatal(err)
	}
	tables, err := j.StoredTables()
	if err != nil {
		t.Fatal(err)
	}
	for _, table := range tables {
		sizes = append(sizes, table.Sketch)
	}
	return sizes
}

func nextDay(t *testing.T, before *Job, f Facts) *Job {
	t.Helper()
	next, err := mustParse(t, "f", counting, "from.model=before").GoOn(before, 100, strings.Repeat("ab", 16))
	if err != nil {
		t.Fatal(err)
	}
	return next.Resolve(f)
}

func TestOnlyLargeTablesGetSketches(t *testing.T) {
	for _, c := range []struct {
		users int64
		sets  []string
		want  int
	}{
		{200_000, nil, 0},
		{10_000_000, nil, 96},
		{10_000_000, []string{"embedding.min_count=33"}, 29},
		{10_000_000, []string{"embedding.min_count=1", "embedding.tables=per_field"}, 0},
		{10_000_000, []string{"embedding.exact_counts=true"}, 0},
		{10_000_000, []string{"defaults=none"}, 0},
		{10_000_000, []string{"budget.training=16MB"}, 24},
	} {
		j := mustParse(t, "f", counting, c.sets...).Resolve(once(c.users))
		if got := sketchSizes(t, j); !slices.Equal(got, []int{c.want, 0}) {
			t.Errorf("%d users with %v: sketches of %v, want %d for the users", c.users, c.sets, got, c.want)
		}
		end := j.WithShards(3).ShardMap().Shards[1].Range.Lo
		if aligned := shard.LineNumber(end) == 0; aligned != (c.want > 0) {
			t.Errorf("%d users with %v: a shard begins at %#x", c.users, c.sets, end)
		}
	}
}

func TestBegunJobKeepsItsWayOfCounting(t *testing.T) {
	open := mustParse(t, "f", counting)
	facts := once(10_000_000)
	sketched, earlier := open.Resolve(facts), open.Resolve(facts)
	earlier.Spec.Embedding.Sketches = nil // as an earlier version has begun it
	for _, stored := range []*Job{sketched, earlier} {
		resumed := open.Like(stored).Resolve(facts)
		if !SameModel(open, stored) || resumed.Digest() != stored.Digest() {
			t.Errorf("a job with the sketches %v resumes with %v", stored.Spec.Embedding.Sketches, resumed.Spec.Embedding.Sketches)
		}
	}
}

func TestSketchOfUpdatesDoublesUpToABound(t *testing.T) {
	day := once(1_000_000)
	j := mustParse(t, "f", counting).Resolve(day)
	sizes := sketchSizes(t, j)[:1]
	for range 100 {
		j = nextDay(t, j, day)
		sizes = append(sizes, sketchSizes(t, j)[0])
	}
	if got := slices.Compact(sizes); !slices.Equal(got, []int{10, 20, 40, 80, 160, 320}) {
		t.Errorf("the sketch has had the sizes %v", got)
	}
	if got := sketchSizes(t, nextDay(t, j, once(1000)))[0]; got != 320 {
		t.Errorf("after a small day the sketch has the size %d", got)
	}
}

func TestSketchHasRoomForExactCountsThatItInherits(t *testing.T) {
	before := mustParse(t, "f", counting, "embedding.exact_counts=true").Resolve(once(1 << 20))
	sample := append([]byte{12, 0}, make([]byte, 6*256)...) // 256 records, each of which stands for 2^12
	before = before.HavingLearned([]string{"train:" + base64.RawURLEncoding.EncodeToString(sample)})
	if got := sketchSizes(t, nextDay(t, before, once(1<<17)))[0]; got != 12 {
		t.Errorf("the sketch has the size %d, want that for nine times the update's values", got)
	}
}
