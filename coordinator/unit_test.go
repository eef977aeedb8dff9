package coordinator

import (
	"encoding/hex"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	pb "google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/testing/protocmp"
	"pgregory.net/rapid"

	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/fsm"
)

func TestRecordsAreReadBack(t *testing.T) {
	k := keys{"fathom"}
	p := &position{status: &proto.JobStatus{Job: "j", Phase: proto.Phase_PHASE_EVALUATING, Loss: 0.25, Step: 1 << 60,
		Scores: []*proto.Score{{Split: "valid", Auc: 0.75}}}, Split: "valid", LastStep: 10, Factor: 0.1, Digest: "d", EnteredNano: 5}
	b, err := p.encode()
	if err != nil {
		t.Fatal(err)
	}
	scores, err := pb.Marshal(&proto.JobStatus{Scores: p.status.GetScores()})
	if err != nil {
		t.Fatal(err)
	}
	stored := []store.Entry{
		{Key: k.plan(3), Value: b},
		{Key: k.spec(3), Value: []byte(`{"run":1,"spec":{}}`)},
		{Key: k.plan(12), Value: b},
		{Key: k.scores(12, 0), Value: scores},
		{Key: k.spec(12), Value: []byte(`{"run":18446744073709551615,"spec":{"kind":"x"}}`)},
		{Key: k.placement(12), Value: []byte(`{"map_version":1,"formed":true,"dense":[1],"shards":[{"id":1,"key_lo":"0","key_hi":"18446744073709551615","members":[{"node":"n","address":"a"}]}]}`)},
	}
	entries, err := k.decodeEntries(stored)
	if err != nil {
		t.Fatal(err)
	}
	if len(entries) != 2 || entries[0].number != 3 || entries[1].number != 12 {
		t.Fatalf("entries %v, want those of jobs 3 and 12", entries)
	}
	e := entries[1]
	if e.id() != "j-ffffffffffffffff" || string(e.spec) != `{"kind":"x"}` || e.placement.Shards[0].Hi != 1<<64-1 || !e.placement.Formed {
		t.Errorf("entry %+v, place %+v", e, e.placement)
	}
	if d := cmp.Diff(p, e.position, cmp.AllowUnexported(position{}), protocmp.Transform()); d != "" {
		t.Error(d)
	}
}

func TestDamagedRecordsAreNamed(t *testing.T) {
	k := keys{"fathom"}
	for _, f := range []struct{ key, value, want string }{
		{k.plan(1), "{", "fathom/jobs/0000000000000001/plan"},
		{k.plan(1), `{"status":{"phase":"NONSENSE"}}`, "fathom/jobs/0000000000000001/plan"},
		{k.spec(1), "", "fathom/jobs/0000000000000001/spec"},
		{k.placement(1), "[]", "fathom/jobs/0000000000000001/place"},
		{k.jobs() + "x/plan", "{}", "its key is not a job's"},
		{k.jobs() + "7/else", "{}", `unknown kind "else"`},
		{k.scores(7, 128), "", "it begins with score 0000000128, want 0"},
		{k.spec(7), `{"spec":{}}`, "its spec or plan is missing"},
	} {
		all, err := k.decodeEntries([]store.Entry{{Key: f.key, Value: []byte(f.value)}})
		if err == nil {
			err = all[0].aside
		}
		if err == nil || !strings.Contains(err.Error(), f.want) {
			t.Errorf("%s: error %v does not say %q", f.key, err, f.want)
		}
	}
}

func TestHashesAddAs128BitNumbers(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		draw := rapid.SliceOfN(rapid.Byte(), hashBytes, hashBytes)
		a, b := [hashBytes]byte(draw.Draw(t, "a")), [hashBytes]byte(draw.Draw(t, "b"))
		number := func(h [hashBytes]byte) *big.Int {
			slices.Reverse(h[:])
			return new(big.Int).SetBytes(h[:])
		}
		want := new(big.Int).Add(number(a), number(b))
		want.Mod(want, new(big.Int).Lsh(big.NewInt(1), 128))
		if got := number(fsm.SumHashes(a, b)); got.Cmp(want) != 0 {
			t.Fatalf("%x + %x = %x, want %x", a, b, got, want)
		}
	})
	f := hex.EncodeToString(slices.Repeat([]byte{0xff}, hashBytes))
	one := &proto.GroupReport{Hash: append([]byte{1}, make([]byte, hashBytes-1)...)}
	all, _ := hex.DecodeString(f)
	if got := modelHash([]*proto.GroupReport{{Hash: all}, one}); got != strings.Repeat("0", 32) {
		t.Errorf("the sum does not wrap: %s", got)
	}
}

func TestOldestFinishedJobsAreRemoved(t *testing.T) {
	ended := func(number uint64, phase proto.Phase, size int) *entry {
		return &entry{number: number, spec: make([]byte, size), position: &position{status: &proto.JobStatus{Phase: phase}}}
	}
	numbers := func(l *leader) string {
		removed, ops := l.removeOldest()
		var all []string
		for _, e := range l.entries {
			if removed[e] {
				all = append(all, fmt.Sprint(e.number))
			}
		}
		if len(ops) != len(all) || len(ops) > store.OpsMax-2 {
			t.Errorf("%d operations to remove %d jobs", len(ops), len(all))
		}
		return strings.Join(all, " ")
	}
	l := &leader{keys: keys{"c"}}
	for n := range uint64(finishedMax + 1) {
		l.entries = append(l.entries, ended(n, proto.Phase_PHASE_DONE, 10))
	}
	l.entries[0].position.status.Phase = proto.Phase_PHASE_PENDING
	l.run = &run{entry: l.entries[1]} // its groups are still hosted
	if got := numbers(l); got != "2" {
		t.Errorf("removed %s, want 2", got)
	}
	l = &leader{entries: []*entry{ended(1, proto.Phase_PHASE_FAILED, finishedBytesMax), ended(2, proto.Phase_PHASE_DONE, 10)}}
	if got := numbers(l); got != "1" {
		t.Errorf("removed %s, want 1", got)
	}
	l.entries = nil
	for n := range uint64(2 * finishedMax) {
		l.entries = append(l.entries, ended(n, proto.Phase_PHASE_DONE, 10))
	}
	numbers(l) // does not exceed one write
}

func TestConfigurationFaultsAreAllNamed(t *testing.T) {
	_, err := New(Config{})
	for _, want := range []string{"node:", "listen:", "etcd:"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v does not name %s", err, want)
		}
	}
	if _, err := New(Config{Node: "c", Listen: "no address", Etcd: []string{"http://127.0.0.1:1"}}); err == nil {
		t.Error("listens on no address")
	}
}

// The clock was an hour ahead when the last checkpoint was made, or the job began:
// nobody waits for that hour to pass.
func TestAClockThatWasSetBackDelaysNoCheckpoint(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	elected, ahead, before := now.Add(-10*time.Minute), now.Add(time.Hour), now.Add(-time.Minute)
	for name, c := range map[string]struct {
		made, started, want time.Time
	}{
		"made":                             {before, before, before},
		"none yet":                         {time.Time{}, before, before},
		"made by a clock that was ahead":   {ahead, elected.Add(-time.Hour), elected},
		"begun by a clock that was ahead":  {time.Time{}, ahead, elected},
		"begun under the leader before it": {time.Time{}, elected.Add(-time.Hour), elected},
	} {
		r := &run{entry: &entry{position: &position{status: &proto.JobStatus{StartedUnixNano: c.started.UnixNano()}}}}
		if !c.made.IsZero() {
			r.position.status.Checkpoints = []*proto.CheckpointInfo{{CreatedUnixNano: c.made.UnixNano()}}
		}
		checkpoints := &checkpoints{run: r, leader: &leader{elected: elected}}
		if got := checkpoints.last(now); !got.Equal(c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

// TestIdsOfATableOfAnyWidth: a field is named like itself, however wide its embedding is.
func TestIdsOfATableOfAnyWidth(t *testing.T) {
	one := []*proto.IdCount{{Table: "user.4", Rows: 3, Waiting: 2}, {Table: "user.1", Rows: 1}}
	fields := []job.Field{{Name: "user"}, {Name: "user.1"}}
	sum := addIDs(addIDs(nil, one, fields), one, fields)
	if len(sum) != 2 || sum[0].GetTable() != "user" || sum[0].GetRows() != 6 || sum[0].GetWaiting() != 4 || sum[1].GetTable() != "user.1" {
		t.Errorf("the sum of two shards is %v", sum)
	}
}
