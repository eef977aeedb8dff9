package coordinator

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/coordinator/follower/followertest"
	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// folder is where files arrive and models are handed out, in memory.
type folder struct {
	followertest.Storage
	mu     sync.Mutex
	files  []chain.File
	models map[string]string // name to checkpoint
	newest string
	place  string // the location that stands for the newest model
	fails  int    // so many calls are answered with an error
}

var _ follower.Storage = (*folder)(nil)

func (f *folder) arrive(names ...string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, n := range names {
		f.files = append(f.files, chain.File{Name: n, Size: 1, Whole: true})
	}
	slices.SortFunc(f.files, func(a, b chain.File) int { return strings.Compare(a.Name, b.Name) })
}

// answer locks the folder, if it answers.
func (f *folder) answer() error {
	f.mu.Lock()
	if f.fails--; f.fails >= 0 {
		f.mu.Unlock()
		return fmt.Errorf("the bucket does not answer")
	}
	return nil
}

func (f *folder) Arrivals(context.Context, job.Data) ([]chain.File, error) {
	if err := f.answer(); err != nil {
		return nil, err
	}
	defer f.mu.Unlock()
	return slices.Clone(f.files), nil
}

func (f *folder) Last(context.Context, string) (last uint64, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for name := range f.models {
		n, _ := strconv.ParseUint(name, 10, 64) // others have no number
		last = max(last, n)
	}
	return last, nil
}

func (f *folder) Publish(_ context.Context, _, name, checkpoint string, _ []byte) error {
	if err := f.answer(); err != nil {
		return err
	}
	defer f.mu.Unlock()
	if was := f.models[name]; was != "" && was != checkpoint {
		return fmt.Errorf("model %s is another one already", name)
	}
	if _, err := os.Stat(checkpoint); err != nil {
		return err
	}
	f.models[name], f.newest = checkpoint, name
	return nil
}

func (f *folder) Remove(_ context.Context, _, name string) error {
	if err := f.answer(); err != nil {
		return err
	}
	defer f.mu.Unlock()
	delete(f.models, name)
	return nil
}

// learned is what the newest model has learned from, read from the checkpoints of its ancestors alone.
func (f *folder) learned(t *testing.T) (files []string) {
	t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	for at := f.models[f.newest]; at != ""; {
		b, err := checkpoint.Open(t.Context(), at)
		if err != nil {
			t.Fatal(err)
		}
		m, err := checkpoint.ReadManifest(t.Context(), b, "")
		if err != nil {
			t.Fatal(err)
		}
		j, err := job.FromJSON(m.Spec)
		if err != nil {
			t.Fatal(err)
		}
		files, at = append(slices.Clone(j.Spec.Data.Train), files...), ""
		if j.Spec.From != nil {
			at = j.Spec.From.Model
		}
	}
	return files
}

const followedJob = `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: clicks}, spec: {data: {root: /data, format: csv, train: ["*.csv"], fields: [{name: a}]},
model: {name: lr}, train: {epochs: 1, batch_size: 100}, cluster: {workers: 1, shards: 2}}}`

func follow(dir string) *proto.FollowRequest {
	return &proto.FollowRequest{Begin: &proto.FollowJob{File: "/jobs/clicks.yaml", Text: []byte(followedJob), Sets: []string{"spec.checkpoint.dir=" + dir}, Models: dir, Keep: 50}}
}

// awaitFollower asks until the condition holds.
func awaitFollower(t *testing.T, ctl *control.Control, until func(*proto.Follower) bool) *proto.Follower {
	t.Helper()
	var f *proto.Follower
	for range 3000 {
		var err error
		if f, err = ctl.Following(t.Context()); err != nil {
			t.Fatal(err)
		}
		if until(f) {
			return f
		}
		time.Sleep(time.Second) // virtual
	}
	t.Fatalf("it came to nothing: %v", f)
	return nil
}

// trainedOn reports whether so many files are in the newest model, which is handed out.
func trainedOn(files uint64) func(*proto.Follower) bool {
	return func(f *proto.Follower) bool { return f.GetFiles() == files && f.GetNewest() != "" }
}

// TestEveryNewFileIsTrainedOnOnce, with what people may do about a bad day.
func TestEveryNewFileIsTrainedOnOnce(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		dir, f := t.TempDir(), &folder{models: map[string]string{}}
		c.coordinatorOf(Config{Node: "c0", Store: c.memory.Open(), Logger: c.log, Storage: f})
		c.servers("c0")
		c.worker("worker-0", simWorker{digest: "d"}, "c0")
		ctl := c.control("c0")
		if _, err := ctl.Following(t.Context()); status.Code(err) != codes.NotFound {
			t.Errorf("before it follows: %v", err)
		}
		long := follow(dir)
		long.Begin.Sets = append(long.Begin.Sets, "metadata.name="+strings.Repeat("a", 60))
		if _, err := ctl.Follow(t.Context(), long); status.Code(err) != codes.InvalidArgument {
			t.Errorf("no name is left for its jobs: %v", err)
		}
		if _, err := ctl.Follow(t.Context(), follow(dir)); err != nil {
			t.Fatal(err)
		}
		f.arrive("02.csv", "03.csv")
		awaitFollower(t, ctl, trainedOn(2))
		f.mu.Lock()
		f.fails = 3
		f.mu.Unlock()
		f.arrive("01.csv")
		awaitFollower(t, ctl, func(f *proto.Follower) bool { return strings.Contains(f.GetTrouble(), "does not answer") })
		awaitFollower(t, ctl, trainedOn(3))
		f.arrive("04.csv", "05.csv")
		told := awaitFollower(t, ctl, trainedOn(5))
		if late := told.GetLinks()[1].GetFiles()[0]; late.GetName() != "01.csv" || !late.GetLate() || told.GetTrouble() != "" {
			t.Errorf("told: %v", told)
		}
		want := []string{"02.csv", "03.csv", "01.csv", "04.csv", "05.csv"}
		if got := f.learned(t); !slices.Equal(got, want) {
			t.Errorf("the newest model has learned from %v, want %v", got, want)
		}
		// The first file of the third job was bad.
		if _, err := ctl.Follow(t.Context(), &proto.FollowRequest{LeaveOut: []string{"04.csv"}}); err != nil {
			t.Fatal(err)
		}
		awaitFollower(t, ctl, trainedOn(4))
		if got, want := f.learned(t), []string{"02.csv", "03.csv", "01.csv", "05.csv"}; !slices.Equal(got, want) {
			t.Errorf("without a file the newest model has learned from %v, want %v", got, want)
		}
		told, err := ctl.Follow(t.Context(), &proto.FollowRequest{BackTo: 1})
		if err != nil || told.GetFiles() != 2 || told.GetAside() != 3 {
			t.Fatalf("back at the first model: %v, %v", told, err)
		}
		awaitFollower(t, ctl, func(f *proto.Follower) bool { return f.GetNewest() == "000001" })
		if _, err := ctl.Follow(t.Context(), &proto.FollowRequest{Retry: []string{"*"}}); err != nil {
			t.Fatal(err)
		}
		awaitFollower(t, ctl, trainedOn(4)) // all but the one that was left out
		if _, err := ctl.Follow(t.Context(), &proto.FollowRequest{Stop: true}); err != nil {
			t.Fatal(err)
		}
		if left, err := c.memory.Open().Range(t.Context(), "fathom/follow/"); err != nil || len(left) > 0 {
			t.Errorf("stopped, and %v is left; %v", left, err)
		}
	})
}

// TestKillsAroundTheArrivalOfFiles: coordinators die at writes drawn from a seed, having done them or not,
// while files arrive. The newest model has learned from every file once, in an order that the seed alone
// decides.
// Fault E10: a coordinator dies while a followed file arrives.
func TestKillsAroundTheArrivalOfFiles(t *testing.T) {
	schedules := 20
	if testing.Short() {
		schedules = 4
	}
	if n := os.Getenv("FATHOM_FOLLOW_SCHEDULES"); n != "" {
		if _, err := fmt.Sscan(n, &schedules); err != nil {
			t.Fatal(err)
		}
	}
	for seed := range uint64(schedules) {
		inBubble(t, func(t *testing.T, c *cluster) { killsAroundFiles(t, c, seed) })
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

func killsAroundFiles(t *testing.T, c *cluster, seed uint64) {
	r := rand.New(rand.NewPCG(seed, 1))
	dir, f := t.TempDir(), &folder{models: map[string]string{}}
	var mu sync.Mutex // guards faults
	faults := map[string]*writeFault{}
	stops := map[string]func(){}
	begin := func(node string) {
		fault := &writeFault{left: 1 + r.IntN(40), done: r.IntN(2) == 0, kill: func(string) {}}
		mu.Lock()
		faults[node] = fault
		mu.Unlock()
		_, stops[node] = c.coordinatorOf(Config{Node: node, Store: countingStore{c.memory.Open(), node, fault}, Logger: c.log, Storage: f})
	}
	begin("c0")
	begin("c1")
	c.servers("c0", "c1")
	c.worker("worker-0", simWorker{digest: "d", trainOnly: true}, "c0", "c1")
	ctl := c.control("c0", "c1")
	if _, err := ctl.Follow(t.Context(), follow(dir)); err != nil {
		t.Fatal(err)
	}
	const files = 4
	var want []string
	for i := range files {
		name := fmt.Sprintf("%02d.csv", i)
		want = append(want, name)
		f.arrive(name)
		time.Sleep(time.Duration(r.IntN(8000)) * time.Millisecond)
		for node, fault := range faults {
			fault.mu.Lock()
			happened := fault.happened
			fault.mu.Unlock()
			if happened { // its process is started again, with another death ahead
				stops[node]()
				begin(node)
			}
		}
	}
	awaitFollower(t, ctl, trainedOn(files))
	if got := f.learned(t); !slices.Equal(got, want) {
		t.Errorf("the newest model has learned from %v, want %v", got, want)
	}
}

// TestAChainOfYearsBeginsAnew: a file of the first model is left out, and one write cannot change all links.
func TestAChainOfYearsBeginsAnew(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		s, seen := c.memory.Open(), &folder{}
		var links []string
		for i := range 2 * store.OpsMax {
			links = append(links, fmt.Sprintf(`{"number":%d,"state":"trained","files":[{"name":"%03d.csv","size":1}],"state_hash":"ab"}`, i+1, i))
			seen.arrive(fmt.Sprintf("%03d.csv", i))
		}
		storeLinks(t, s, links...)
		_, stop := c.coordinatorOf(Config{Node: "c0", Store: s, Logger: c.log, Storage: seen})
		if _, err := c.control("c0").Follow(t.Context(), &proto.FollowRequest{LeaveOut: []string{"000.csv"}}); err != nil {
			t.Fatal(err)
		}
		stop()
		c.coordinatorOf(Config{Node: "c1", Store: c.memory.Open(), Logger: c.log, Storage: seen})
		told := awaitFollower(t, c.control("c1"), func(f *proto.Follower) bool { return len(f.GetLinks()) > 1 })
		if l := told.GetLinks()[1]; told.GetAside() != 1 || l.GetState() != "training" || int(l.GetCount()) != 2*store.OpsMax-1 {
			t.Errorf("told: %v", told)
		}
	})
}

// TestACoordinatorBeginsToFollowOnce: who stopped it is not overruled by the next leader.
func TestACoordinatorBeginsToFollowOnce(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		f := &folder{fails: 1, models: map[string]string{}} // the bucket answers later
		begin := func(node string) (*control.Control, func()) {
			r := follow(t.TempDir()).Begin
			r.SkipPresent = true
			_, stop := c.coordinatorOf(Config{Node: node, Store: c.memory.Open(), Logger: c.log, Storage: f, Follow: r})
			return c.control(node), stop
		}
		ctl, stop := begin("c0")
		for _, err := ctl.Following(t.Context()); err != nil; _, err = ctl.Following(t.Context()) {
			if status.Code(err) != codes.NotFound {
				t.Fatal(err)
			}
			time.Sleep(time.Second) // virtual
		}
		if _, err := ctl.Follow(t.Context(), &proto.FollowRequest{Stop: true}); err != nil {
			t.Fatal(err)
		}
		stop()
		ctl, _ = begin("c1")
		time.Sleep(3 * follower.TroublePause) // virtual
		if _, err := ctl.Following(t.Context()); status.Code(err) != codes.NotFound {
			t.Errorf("the next leader follows again: %v", err)
		}
	})
}

// storeLinks lets a coordinator find links of a chain.
func storeLinks(t *testing.T, s store.Store, links ...string) {
	t.Helper()
	rights, err := s.Campaign(t.Context(), "fathom/leader", store.Candidate{Node: "before"})
	if err != nil {
		t.Fatal(err)
	}
	record := encode(map[string]any{"file": "a.yaml", "text": followedJob, "sets": []string{"spec.checkpoint.dir=" + t.TempDir()}, "models": t.TempDir(), "keep": 7})
	err = rights.Write(t.Context(), store.Put("fathom/follow/job", record))
	for i, link := range links {
		err = errors.Join(err, rights.Write(t.Context(), store.Put(fmt.Sprintf("fathom/follow/links/%016d", i+1), []byte(link))))
	}
	if err := errors.Join(err, rights.Resign(t.Context())); err != nil {
		t.Fatal(err)
	}
}

// TestRetryOfManyFiles: a bad setting sets every file aside by itself, more than one write can change.
func TestRetryOfManyFiles(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		s := c.memory.Open()
		var links []string
		for i := range 2*store.OpsMax + 1 {
			links = append(links, fmt.Sprintf(`{"number":%d,"state":"aside","job":"clicks","files":[{"name":"%03d.csv","size":1}]}`, i+1, i))
		}
		storeLinks(t, s, links...)
		c.coordinatorOf(Config{Node: "c0", Store: s, Logger: c.log, Storage: &folder{}})
		told, err := c.control("c0").Follow(t.Context(), &proto.FollowRequest{Retry: []string{"*"}})
		if err != nil || told.GetAside() > 0 {
			t.Errorf("%d files are still aside, %v", told.GetAside(), err)
		}
	})
}

// TestAFollowerOfANewerVersionIsLeftAlone: its records stay as they are.
func TestAFollowerOfANewerVersionIsLeftAlone(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		s := c.memory.Open()
		storeLinks(t, s, `{"number":1,"state":"dreaming"}`)
		c.coordinatorOf(Config{Node: "c0", Store: s, Logger: c.log, Storage: &folder{}})
		ctl := c.control("c0")
		told, err := ctl.Following(t.Context())
		if err != nil || !strings.Contains(told.GetTrouble(), `unknown state "dreaming"`) {
			t.Errorf("told: %v, %v", told, err)
		}
		if _, err := ctl.Follow(t.Context(), follow(filepath.Join(t.TempDir()))); status.Code(err) != codes.FailedPrecondition {
			t.Errorf("followed all the same: %v", err)
		}
	})
}
