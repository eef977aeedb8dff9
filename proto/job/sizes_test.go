package job

import (
	"slices"
	"strings"
	"testing"
)

const unsized = `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: a}, spec: {data: {format: csv, train: [a.csv], fields: [{name: a}]}}}`

func TestLanesFollowFromTheData(t *testing.T) {
	for _, c := range []struct {
		records      int64
		set          string
		lanes, batch int
	}{
		{1000, "", 4, 32},
		{12_500_000, "", 4, 16384},
		{12_500_001, "", 8, 16384},
		{50_000_001, "", 32, 32768},
		{100_000_001, "", 64, 65536},
		{100_000_001, "spec.cluster={workers: 1, ps: 1, shards: 1}", 64, 65536},
		{100_000_001, "spec.train.batch_size=4096", 16, 4096},
		{100_000_001, "spec.train.batch_size=8", 4, 8},
		{100_000_001, "spec.train.lanes=64", 64, 65536},
		{20_000_000, "spec.data.shuffle_window_rows=20000000", 4, 16384},
	} {
		j := mustParse(t, "f", unsized, strings.FieldsFunc(c.set, func(rune) bool { return false })...).ForRows(c.records)
		if got := j.Spec.Train; got.Lanes != c.lanes || got.BatchSize != c.batch || j.Validate() != nil {
			t.Errorf("%d records, %s: %d lanes and batches of %d, want %d and %d; %v", c.records, c.set, got.Lanes, got.BatchSize, c.lanes, c.batch, j.Validate())
		}
	}
}

func TestTheLanesOfAWarmStartFollowItsOwnFile(t *testing.T) {
	const large, hash = 200_000_000, "0123456789abcdef0123456789abcdef"
	for first, want := range map[int64][]int{1000: {64, 4, 64}, large: {64, 4, 64}} {
		before := mustParse(t, "f", unsized).ForRows(first)
		for i, records := range []int64{large, 1000, large} {
			file := mustParse(t, "f", unsized, "spec.from.model=/m")
			next, err := file.GoOn(before, 10, hash)
			if err != nil {
				t.Fatal(err)
			}
			if before = next.ForRows(records); before.Spec.Train.Lanes != want[i] || !SameModel(before, file.AsSubmitted(before)) {
				t.Errorf("after %d records, file %d has %d lanes, want %d; differences: %v", first, i, before.Spec.Train.Lanes, want[i], Differences(before, file.AsSubmitted(before)))
			}
		}
	}
}

func TestWarmStartsKeepTheirShards(t *testing.T) {
	before := mustParse(t, "f", unsized, "spec.cluster={ps: 8, shards: 32}").ForRows(1000)
	for servers, want := range map[string]int{"1": 4, "4": 16, "8": 32, "16": 32, "40": 40} {
		next, err := mustParse(t, "f", unsized, "spec.from.model=/m", "spec.cluster.ps="+servers).GoOn(before, 10, "")
		if err != nil || next.Spec.Cluster.Shards != want {
			t.Errorf("on %s servers: %d shards, want %d; %v", servers, next.Spec.Cluster.Shards, want, err)
		}
	}
}

func TestTheShardsAreNotInTheDigest(t *testing.T) {
	if j := mustParse(t, "f", unsized, "spec.cluster.ps=32"); j.Digest() != j.WithShards(7).Digest() {
		t.Error("the shards are in the digest")
	}
}

func TestShardsFollowFromServersAndRows(t *testing.T) {
	for _, c := range []struct {
		servers string
		ids     int64
		want    int
	}{{"1", 1000, 4}, {"3", 10_000_000, 4}, {"8", 1000, 8}, {"3", 100_000_000, 12}, {"6", 100_000_000, 12}, {"32", 800_000_000, 128}} {
		j, err := mustParse(t, "f", unsized, "spec.defaults=none", "spec.model.embedding_dim=16", "spec.cluster.ps="+c.servers).ForIDs(c.ids)
		if err != nil || j.Spec.Cluster.Shards != c.want {
			t.Errorf("%s servers and %d ids: %d shards, want %d; %v", c.servers, c.ids, j.Spec.Cluster.Shards, c.want, err)
		}
	}
	if j, err := mustParse(t, "f", unsized, "spec.cluster.shards=2").ForIDs(1e9); err != nil || j.Spec.Cluster.Shards != 2 {
		t.Errorf("a given number became %d; %v", j.Spec.Cluster.Shards, err)
	}
}

func TestIdleProcessesAreTold(t *testing.T) {
	for _, c := range []struct {
		records int64
		sets    []string
		want    []string
	}{
		{0, nil, nil},
		{0, []string{"spec.cluster.workers=4", "spec.cluster.ps=32"}, nil},
		{200_000_000, []string{"spec.cluster.workers=64"}, nil},
		{1000, []string{"spec.cluster.workers=8"}, []string{"4 of the 8 workers would idle"}},
		{0, []string{"spec.cluster.workers=16"}, []string{"more than 25,000,000 training records"}},
		{0, []string{"spec.cluster.workers=65"}, []string{"at most 64 lanes"}},
		{0, []string{"spec.cluster={workers: 64, ps: 32, shards: 4}", "spec.train.lanes=4"}, []string{"60 of the 64 workers", "20 of the 32 servers"}},
	} {
		if got := mustParse(t, "f", unsized, c.sets...).Idle(c.records); !slices.EqualFunc(got, c.want, strings.Contains) {
			t.Errorf("%d records, %v: %q, want %q", c.records, c.sets, got, c.want)
		}
	}
}
