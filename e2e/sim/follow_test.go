package sim

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/coordinator/follower/followertest"
	"github.com/fathom-train/fathom/coordinator/remote"
	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/fsm"
)

const (
	followedFiles = 6

	shardTakenOver = "shards taken over in memory by the next job"
	shardReread    = "shards of a next job read from checkpoints"
	incremental    = "incremental checkpoints published"
	remoteTaskRun  = "remote tasks done"
)

// following stands in for the data files and the model store of a follower. Each file arrives when the model of the
// one before is published, so every run has the same jobs.
type following struct {
	followertest.Storage
	wrong *verdict
	files []string

	mu        sync.Mutex
	hashes    []string // of the published models
	manifests []*checkpoint.Manifest
	paused    bool // the second file waits for the faults
}

func (f *following) published() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.hashes)
}

func (f *following) Arrivals(context.Context, job.Data) (all []chain.File, _ error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i, name := range f.files {
		if i == 0 || i <= len(f.hashes) && !f.paused {
			all = append(all, chain.File{Name: name, Size: 1, Whole: true})
		}
	}
	return all, nil
}

func (f *following) Last(context.Context, string) (uint64, error) { return 0, nil }
func (f *following) Remove(context.Context, string, string) error { return nil }

// followingStorage is the Storage of one coordinator.
type followingStorage struct {
	*following
	dispatcher *remote.Dispatcher
}

func (f *following) storage() follower.Storage { return &followingStorage{following: f} }

func (f *followingStorage) SetDispatcher(d *remote.Dispatcher) { f.dispatcher = d }

// Publish reads the checkpoint with its bases, which must give its hash.
func (f *followingStorage) Publish(ctx context.Context, models, name, from string, jobFile []byte) error {
	f.dispatcher.Delegate(ctx, &proto.RemoteTask{Kind: proto.RemoteTask_KIND_ADD_MODEL, Checkpoint: from, Models: models, Name: name})
	b, err := checkpoint.Open(ctx, from)
	if err != nil {
		return err
	}
	m, err := checkpoint.ReadManifest(ctx, b, "")
	if err != nil {
		return err
	}
	var parts [][16]byte
	for _, file := range m.Files {
		err := checkpoint.ReadChain(ctx, b, file, func(files []io.Reader) error {
			c, err := fsm.NewChainReader(files)
			if err != nil {
				return err
			}
			got, err := c.Verify()
			parts = append(parts, got.Parts...)
			return err
		})
		if err != nil {
			return err
		}
	}
	if got := fmt.Sprintf("%x", fsm.SumHashes(parts...)); got != m.StateHash {
		f.wrong.Errorf("checkpoint %s has the hash %s, its manifest says %s", from, got, m.StateHash)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if !slices.Contains(f.hashes, m.StateHash) { // a new leader publishes the newest model again
		f.hashes = append(f.hashes, m.StateHash)
		f.manifests = append(f.manifests, m)
		if m.Incremental() {
			seen.add(incremental, 1)
		}
	}
	return nil
}

// runRemoteTask takes a while, so that faults meet it.
func runRemoteTask(ctx context.Context, _ *proto.RemoteTask) error {
	select {
	case <-time.After(200 * time.Millisecond):
		seen.add(remoteTaskRun, 1)
	case <-ctx.Done():
	}
	return ctx.Err()
}

// takeovers counts how shards continue.
type takeovers struct{ slog.Handler }

func (takeovers) Enabled(context.Context, slog.Level) bool { return true }

func (h takeovers) WithAttrs(a []slog.Attr) slog.Handler { return takeovers{h.Handler.WithAttrs(a)} }

func (h takeovers) Handle(ctx context.Context, r slog.Record) error {
	r.Attrs(func(a slog.Attr) bool {
		if a.Key == "in_memory" {
			seen.add(map[bool]string{true: shardTakenOver, false: shardReread}[a.Value.Bool()], 1)
		}
		return true
	})
	if !h.Handler.Enabled(ctx, r.Level) {
		return nil
	}
	return h.Handler.Handle(ctx, r)
}

// writeFollowed writes a first file with many ids, and small ones with some of those and some new ones.
func writeFollowed(t *testing.T) (files []string) {
	dir, rng := t.TempDir(), rand.New(rand.NewPCG(6, 6))
	for day := range followedFiles {
		b := []byte("label,size,user,item\n")
		for i := range map[bool]int{true: 800, false: 48}[day == 0] {
			user, item := i/2, 400-i/2
			if day > 0 {
				user, item = 380+5*day+rng.IntN(20), rng.IntN(20)
			}
			b = fmt.Appendf(b, "%d,%.2f,%d,%d\n", (user*item+rng.IntN(3))%2, rng.Float64(), user, item)
		}
		files = append(files, filepath.Join(dir, fmt.Sprintf("day-%d.csv", day)))
		if err := os.WriteFile(files[day], b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return files
}

// follow trains on the files, all but the first under a schedule, and returns the hashes of the models.
func follow(t *testing.T, files []string, seed uint64, s schedule, known *truth, chainedRows uint64, changes ...func(*job.Job)) (hashes []string) {
	root, err := scratch()
	if err != nil {
		t.Fatal(err)
	}
	dir, err := os.MkdirTemp(root, "follow-")
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	v := &verdict{}
	synctest.Test(t, func(t *testing.T) {
		var to slog.Handler = slog.DiscardHandler
		if *logs {
			to = slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelDebug})
		}
		f := &following{wrong: v, files: files, paused: true}
		c := newCluster(v, rand.New(&lockedSource{src: rand.NewPCG(seed, 0xfa)}), filepath.Join(dir, "files"), slog.New(takeovers{counting{to}}), known, s,
			func(c *cluster) { c.storage, c.chainedRows = f.storage, chainedRows })
		defer c.stop()
		c.change = func(j *job.Job) {
			j.Spec.Data.Train, j.Spec.Data.Valid, j.Spec.Data.Test = files, nil, nil
			j.Spec.Train.Epochs, j.Spec.Train.BatchSize = 1, 48
			j.Spec.Embedding.MinCount, j.Spec.Embedding.ExpireSteps = 2, 18
			for _, change := range changes {
				change(j)
			}
		}
		if c.ctl, err = c.control(); err != nil {
			t.Fatal(err)
		}
		defer c.ctl.Close()
		// Two models are kept, so the bases of the newest have lost their manifests.
		begin := &proto.FollowJob{File: "job.json", Text: c.small(shards), Models: filepath.Join(dir, "models"), Keep: 2}
		if _, err := c.ctl.Follow(t.Context(), &proto.FollowRequest{Begin: begin}); err != nil {
			t.Fatal(err)
		}
		until(time.Minute, func() bool { return len(f.published()) > 0 })
		f.mu.Lock()
		f.paused = false
		f.mu.Unlock()
		<-time.After(time.Duration(seed%30) * 100 * time.Millisecond)
		if s.meanwhile != nil {
			s.meanwhile(c, f)
		}
		s.run(c)
		if !until(progressLimit, func() bool { return len(f.published()) == len(files) }) {
			state, err := c.ctl.Following(t.Context())
			v.Errorf("%d of %d models are published: %v, %v", len(f.published()), len(files), state, err)
		}
		hashes = f.published()
	})
	for _, found := range v.all() {
		t.Error(found)
	}
	return hashes
}

// TestFollowerUnderFaults: servers take over their shards from job to job and write incremental checkpoints, while rows
// come and go and old checkpoints are deleted. The models are those of a follower that does neither.
func TestFollowerUnderFaults(t *testing.T) {
	tier.CI(t)
	files, known := writeFollowed(t), newTruth()
	want := follow(t, files, 0, schedule{}, known, 1<<40)
	before := []int{seen.of(shardTakenOver), seen.of(shardReread), seen.of(incremental)}
	if got := follow(t, files, 0, schedule{}, known, 1); t.Failed() || !slices.Equal(got, want) {
		t.Fatalf("undisturbed: models %v, want %v", got, want)
	}
	if taken, read, increments := seen.of(shardTakenOver)-before[0], seen.of(shardReread)-before[1], seen.of(incremental)-before[2]; taken == 0 || read > 0 || increments < 3 {
		t.Fatalf("undisturbed: %d shards were taken over and %d read, and %d checkpoints are incremental", taken, read, increments)
	}
	t.Cleanup(func() {
		for _, what := range []string{shardTakenOver, shardReread, incremental, remoteTaskRun} {
			t.Log(seen.of(what), what)
		}
	})
	for i := range uint64(seriesOf(t)+9) / 10 {
		seed := *first + i
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			s := scheduleOf(t, seed)
			if got := follow(t, files, seed, s, known, 1); !slices.Equal(got, want) {
				t.Errorf("models %v, want %v\n%v", got, want, s)
			}
		})
	}
}

func TestAFollowerTrainsOnAMajorityOfItsServers(t *testing.T) {
	tier.CI(t)
	files, known := writeFollowed(t), newTruth()
	want := follow(t, files, 0, schedule{}, known, 1)
	for _, seed := range []uint64{0, 7, 11, 22} { // which is when the server goes
		got := follow(t, files, seed, schedule{meanwhile: func(c *cluster, f *following) {
			c.kill(c.node(servers[0]), true)
			if !until(2*time.Minute, func() bool { return len(f.published()) >= 4 }) {
				c.wrong.Errorf("seed %d: %d models without one server", seed, len(f.published()))
			}
			c.start(c.node(servers[0]))
		}}, known, 1)
		if !slices.Equal(got, want) {
			t.Errorf("seed %d: models %v, want %v", seed, got, want)
		}
	}
}
