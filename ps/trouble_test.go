package ps

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fathom-train/fathom/proto"
)

func TestTroublesAreToldWhenTheyStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all troubles
		bad := errors.New("no quorum")
		if !all.note("a", bad) || all.note("a", bad) || !all.note("a", errors.New("refused")) {
			t.Error("only other words are news to the log")
		}
		if w := all.waiting(); w != "" {
			t.Errorf("told at once: %q", w)
		}
		time.Sleep(troubleAfter)
		all.note("b", bad)
		if w := all.waiting(); w != "a: refused" {
			t.Errorf("told %q, want what stays", w)
		}
		all.note("a", nil)
		time.Sleep(troubleAfter)
		if w := all.waiting(); w != "b: no quorum" {
			t.Errorf("told %q, want what is left", w)
		}
		all.forget()
		if w := all.waiting(); w != "" {
			t.Errorf("a replica that leads no more tells %q", w)
		}
	})
}

// What a leader cannot carry out, however often it tries, is told; and a replica that does
// not even get to its data is reported as out of service.
func TestWhatIsTriedForEverIsReported(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := run(t, Config{Node: "ps-0", DataDir: dir, RetryAfter: time.Millisecond})
	member := &proto.Member{Node: "ps-0", Address: n.server.Addr()}
	n.obey(1, order(0, true, member))
	leaderOf(t, []*node{n}, 0)
	next := order(0, true, member)
	next.Schema.Phase = 1
	spoil(next)
	// Where the data of replicas that were given up go, there is a file.
	aside := filepath.Join(dir, asideFolder)
	if err := os.WriteFile(aside, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	old := filepath.Join(dir, groupsFolder, filepath.FromSlash(nameOf(order(1, true, member)))+".7")
	if err := os.MkdirAll(old, 0o700); err != nil {
		t.Fatal(err)
	}
	n.obey(2, next, order(1, true, member))
	eventually(t, "the schema that cannot be used is told", func() bool { return strings.Contains(n.group(0).Waiting, "speed") })
	eventually(t, "the data in the way are told", func() bool { return strings.Contains(n.group(1).Error, "aside") })
	if err := os.Remove(aside); err != nil {
		t.Fatal(err)
	}
	leaderOf(t, []*node{n}, 1)
}

// A server that applies a long log proposes the schema in vain meanwhile. That is over when the shard has it.
func TestConfiguredShardForgetsItsTrouble(t *testing.T) {
	t.Parallel()
	nodes, members := runCluster(t, 1)
	nodes[0].obey(1, order(0, true, members...))
	leaderOf(t, nodes, 0)
	step := func(n uint64) {
		for lane := range uint16(testLanes) {
			push(t, nodes, 0, n, lane)
		}
	}
	step(1)
	all := &nodes[0].server.lookup(groupKey{testRun, 0}).troubles
	all.mu.Lock()
	all.all = map[string]trouble{notConfigured: {why: "outcome unknown"}}
	all.mu.Unlock()
	step(2)
	eventually(t, "the shard waits for nothing", func() bool { return nodes[0].group(0).GetWaiting() == "" })
}

// A leader that has failed to follow its order tries again, also if nothing wakes it.
func TestLeaderSteersAgainWithoutNews(t *testing.T) {
	t.Parallel()
	nodes, members := runCluster(t, 1)
	nodes[0].obey(1, order(0, true, members...))
	leaderOf(t, nodes, 0)
	g, err := nodes[0].server.lookup(groupKey{testRun, 0}).replica()
	if err != nil {
		t.Fatal(err)
	}
	impossible := order(0, true, members...)
	impossible.Leader = "nobody"
	h := &hostedGroup{server: nodes[0].server, order: impossible} // the host loop does not know it
	ctx, cancel := context.WithCancel(t.Context())
	var led sync.WaitGroup
	defer led.Wait()
	defer cancel()
	led.Go(func() { h.lead(ctx, g) })
	eventually(t, "the order cannot be followed", func() bool { return h.troubles.waiting() != "" })
	h.give(order(0, true, members...))
	eventually(t, "the trouble is over", func() bool { return h.troubles.waiting() == "" })
}
