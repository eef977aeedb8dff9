package coordinator

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/supernet/strategy"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// into is a job that keeps checkpoints in a directory.
func into(dir string, more func(*job.Job)) func(*job.Job) {
	return func(j *job.Job) {
		j.Spec.Checkpoint.Dir = dir
		if more != nil {
			more(j)
		}
	}
}

// manifests reads what is in a directory of checkpoints.
func manifests(t *testing.T, dir string) []*checkpoint.Manifest {
	t.Helper()
	synctest.Wait() // old ones may still be being deleted when the job is done
	b, err := checkpoint.Open(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	all, err := checkpoint.List(t.Context(), b)
	if err != nil {
		t.Fatal(err)
	}
	var found []*checkpoint.Manifest
	for _, e := range all {
		if e.Err != nil {
			t.Fatal(e.Err)
		}
		found = append(found, e.Manifest)
	}
	return found
}

func steps(all []*checkpoint.Manifest) (found []uint64) {
	for _, m := range all {
		found = append(found, m.Step)
	}
	return found
}

func TestCheckpointsEverySoManySteps(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		dir := t.TempDir()
		c.coordinator("c0")
		c.servers("c0")
		c.worker("worker-0", simWorker{digest: "d", stepMs: 500}, "c0")
		ctl := c.control("c0")
		name := submit(t, ctl, spec(t, "regular", into(dir, func(j *job.Job) { j.Spec.Checkpoint.EverySteps, j.Spec.Checkpoint.Keep = 4, 2 })))
		s := await(t, ctl, name, inPhase(proto.Phase_PHASE_DONE))
		var listed []uint64
		for _, i := range s.GetCheckpoints() {
			listed = append(listed, i.GetStep())
		}
		// Of 4, 8, 12, 16 and 20 the two newest are kept.
		if len(listed) != 2 || listed[0] != 16 || listed[1] != 20 {
			t.Errorf("checkpoints %v", listed)
		}
		all := manifests(t, dir)
		if got := steps(all); len(got) != 2 || got[0] != 16 {
			t.Errorf("in the directory: steps %v", got)
		}
		m := all[0]
		if m.DataDigest != "d" || m.Epoch != 2 || len(m.Files) != 2 || m.Job != "regular" || m.StateHash == "" || len(m.Schema.Tables) == 0 {
			t.Errorf("manifest %+v", m)
		}
	})
}

// TestAsyncCheckpointsLieOnValidations: no other step of mode async is a cut.
func TestAsyncCheckpointsLieOnValidations(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		dir := t.TempDir()
		c.coordinator("c0")
		c.servers("c0")
		c.worker("worker-0", simWorker{digest: "d", stepMs: 500}, "c0")
		ctl := c.control("c0")
		text := func(name string) []byte {
			return spec(t, name, into(dir, func(j *job.Job) {
				j.Spec.Train.Mode = job.ModeAsync
				j.Spec.Checkpoint.EverySteps = 4
			}))
		}
		s := await(t, ctl, submit(t, ctl, text("loose")), inPhase(proto.Phase_PHASE_DONE))
		if got := steps(manifests(t, dir)); len(got) != 2 || got[0] != 10 || got[1] != 20 {
			t.Fatalf("checkpoints of steps %v, want the ends of the epochs", got)
		}
		again, err := ctl.Restore(t.Context(), text("again"), s.GetCheckpoints()[0].GetLocation())
		if err != nil {
			t.Fatal(err)
		}
		if got := await(t, ctl, again, inPhase(proto.Phase_PHASE_DONE)); got.GetStep() != s.GetStep() {
			t.Errorf("ended at step %d, want %d", got.GetStep(), s.GetStep())
		}
	})
}

// TestRestoredJobGoesOnWhereTheCheckpointWas takes a checkpoint in the second
// epoch, and one exactly at the end of the first: the validation of the first
// epoch is not repeated in one case and is in the other.
func TestRestoredJobGoesOnWhereTheCheckpointWas(t *testing.T) {
	for _, at := range []int64{14, 10} {
		inBubble(t, func(t *testing.T, c *cluster) {
			dir := t.TempDir()
			c.coordinator("c0")
			c.servers("c0")
			c.worker("worker-0", simWorker{digest: "d", stepMs: 500}, "c0")
			ctl := c.control("c0")
			text := spec(t, "first", into(dir, func(j *job.Job) { j.Spec.Checkpoint.EverySteps = at }))
			want := await(t, ctl, submit(t, ctl, text), inPhase(proto.Phase_PHASE_DONE))
			from := want.GetCheckpoints()[0].GetLocation()
			again, err := ctl.Restore(t.Context(), spec(t, "second", into(dir, nil)), from)
			if err != nil {
				t.Fatal(err)
			}
			before := c.model.pushes
			got := await(t, ctl, again, inPhase(proto.Phase_PHASE_DONE))
			if got.GetModelHash() != want.GetModelHash() || got.GetStep() != want.GetStep() || got.GetRestoredFrom() != from {
				t.Errorf("after the restore: %v\nwant %v", got, want)
			}
			if len(got.GetScores()) != len(want.GetScores()) {
				t.Errorf("scores %v, want %v", got.GetScores(), want.GetScores())
			}
			if n := c.model.pushes - before; n != int(20-at)*4 {
				t.Errorf("%d pushes after the restore, want those of the steps behind %d", n, at)
			}
		})
	}
}

func TestCheckpointNow(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		dir := t.TempDir()
		c.coordinator("c0")
		nodes := c.servers("c0")
		c.worker("worker-0", simWorker{digest: "d", stepMs: 1000}, "c0")
		ctl := c.control("c0")
		name := submit(t, ctl, spec(t, "now", into(dir, func(j *job.Job) { j.Spec.Train.Epochs = 10 })))
		await(t, ctl, name, func(s *proto.JobStatus) bool { return s.GetStep() > 2 })
		info, err := ctl.Checkpoint(t.Context(), &proto.CheckpointRequest{Job: name})
		if err != nil {
			t.Fatal(err)
		}
		if all := manifests(t, dir); len(all) != 1 || all[0].Step != info.GetStep() || info.GetStep() < 4 ||
			info.GetLocation() != filepath.Join(dir, all[0].Name()) || all[0].StateHash != info.GetStateHash() {
			t.Errorf("info %v, in the directory %v", info, all)
		}
		// A writer dies after the order: another replica takes over.
		result := make(chan error, 1)
		go func() {
			_, err := ctl.Checkpoint(context.Background(), &proto.CheckpointRequest{Job: name})
			result <- err
		}()
		time.Sleep(500 * time.Millisecond) // virtual: the order is out
		nodes[1].stop()
		if err := <-result; err != nil {
			t.Error(err)
		}
		if got := steps(manifests(t, dir)); len(got) != 2 {
			t.Errorf("checkpoints %v", got)
		}
	})
}

func TestLaterCheckpointsDisplaceNoPinnedOne(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		dir := t.TempDir()
		c.coordinator("c0")
		c.servers("c0")
		c.worker("worker-0", simWorker{digest: "d", stepMs: 1000}, "c0")
		ctl := c.control("c0")
		name := submit(t, ctl, spec(t, "pinned", into(dir, func(j *job.Job) {
			j.Spec.Train.Epochs = 10
			j.Spec.Checkpoint.Keep = 1
		})))
		await(t, ctl, name, func(s *proto.JobStatus) bool { return s.GetStep() > 2 })
		var made []uint64
		for _, pin := range []bool{true, false, false} {
			info, err := ctl.Checkpoint(t.Context(), &proto.CheckpointRequest{Job: name, Pin: pin})
			if err != nil {
				t.Fatal(err)
			}
			made = append(made, info.GetStep())
			await(t, ctl, name, func(s *proto.JobStatus) bool { return s.GetStep() > info.GetStep() })
		}
		await(t, ctl, name, inPhase(proto.Phase_PHASE_DONE))
		if got, want := steps(manifests(t, dir)), []uint64{made[0], made[2]}; !slices.Equal(got, want) {
			t.Errorf("the checkpoints are those of the steps %v, want %v", got, want)
		}
	})
}

func TestCheckpointThatCannotBeWritten(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		c.coordinator("c0")
		c.server("ps-0", nil, "c0")
		for _, name := range []string{"ps-1", "ps-2"} {
			c.server(name, func(g *proto.GroupReport) {
				if g.GetCheckpoint().GetFile() != nil {
					g.Checkpoint = &proto.CheckpointReport{Id: g.GetCheckpoint().GetId(), Error: "no space left on device"}
				}
			}, "c0")
		}
		c.worker("worker-0", simWorker{digest: "d", stepMs: 500}, "c0")
		ctl := c.control("c0")
		name := submit(t, ctl, spec(t, "full", into(t.TempDir(), func(j *job.Job) { j.Spec.Train.Epochs = 10 })))
		await(t, ctl, name, func(s *proto.JobStatus) bool { return s.GetStep() > 2 })
		if _, err := ctl.Checkpoint(t.Context(), &proto.CheckpointRequest{Job: name}); err == nil || !strings.Contains(err.Error(), "no space left on device") {
			t.Errorf("error %v", err)
		}
		s := await(t, ctl, name, inPhase(proto.Phase_PHASE_DONE)) // the training is not disturbed
		if len(s.GetCheckpoints()) != 0 {
			t.Errorf("status %v", s)
		}
	})
}

func TestCheckpointIsRefused(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		c.coordinator("c0")
		c.servers("c0")
		c.worker("worker-0", simWorker{digest: "d", stepMs: 500}, "c0")
		ctl := c.control("c0")
		name := submit(t, ctl, spec(t, "nowhere", nil))
		await(t, ctl, name, func(s *proto.JobStatus) bool { return s.GetStep() > 2 })
		refused := func(want string) {
			t.Helper()
			if _, err := ctl.Checkpoint(t.Context(), &proto.CheckpointRequest{Job: name}); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("error %v, want %q", err, want)
			}
		}
		refused("has no spec.checkpoint.dir")
		await(t, ctl, name, inPhase(proto.Phase_PHASE_DONE))
		refused("only a job that trains")
		for want, dir := range map[string]string{"relative path": "ckpt", "want a path, or a URL that begins with": "ftp://x/y", "the bucket is not named": "s3:///y"} {
			if _, err := ctl.Submit(t.Context(), spec(t, "bad", into(dir, nil))); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: error %v, want %q", dir, err, want)
			}
		}
		if _, err := ctl.Submit(t.Context(), spec(t, "bad", into("", func(j *job.Job) { j.Spec.Checkpoint.EverySteps = 5 }))); err == nil || !strings.Contains(err.Error(), "spec.checkpoint.dir") {
			t.Errorf("error %v", err)
		}
	})
}

func TestRestoreIsRefused(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		dir := t.TempDir()
		c.coordinator("c0")
		c.servers("c0")
		c.worker("worker-0", simWorker{digest: "d", stepMs: 500}, "c0")
		ctl := c.control("c0")
		s := await(t, ctl, submit(t, ctl, spec(t, "first", into(dir, func(j *job.Job) { j.Spec.Checkpoint.EverySteps = 10 }))), inPhase(proto.Phase_PHASE_DONE))
		from := s.GetCheckpoints()[0].GetLocation()
		for want, change := range map[string]func(*job.Job){
			"there is no manifest.json": nil,
			"updated by":                func(j *job.Job) { j.Spec.Train.Optimizer.Name = "sgd" },
			"is not in the checkpoint":  func(j *job.Job) { j.Spec.Model.Name, j.Spec.Model.EmbeddingDim = "fm", 4 },
		} {
			at := from
			if change == nil {
				at = dir
			}
			if _, err := ctl.Restore(t.Context(), spec(t, "other", change), at); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("error %v, want %q", err, want)
			}
		}
	})
}

// A supernet serves the searches whose strategies need what it has learned, and no others:
// also where the tensors of both have the same names and sizes, as those of autodim and of
// dnis by dimension.
func TestASupernetServesOnlySearchesThatNeedWhatItLearned(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		dir := t.TempDir()
		c.coordinator("c0")
		c.servers("c0")
		c.worker("worker-0", simWorker{digest: "d", stepMs: 500}, "c0")
		ctl := c.control("c0")
		searches := map[string]job.Search{
			"widths only":                             {Strategy: strategy.Random, Generations: 1, Population: 1},
			"a soft width per field":                  {Strategy: strategy.DNIS},
			"a gate per dimension":                    {Strategy: strategy.DNIS, Gates: &job.Gates{Kind: job.GateDimension}},
			"probabilities of the widths [1 2 3 4]":   {Strategy: strategy.AutoDim},
			"gates of samples in 4 clusters":          {Strategy: strategy.IHAS},
			"soft thresholds per field":               {Strategy: strategy.PEP},
			"soft thresholds per value":               {Strategy: strategy.PEP, Pruning: &job.Pruning{Per: job.PerValue}},
			"hard thresholds per field by norm l1":    {Strategy: strategy.Random, Pruning: &job.Pruning{}},
			"hard thresholds per field by norm l1, a": {Strategy: strategy.Random, Pruning: &job.Pruning{}, OOV: true},
		}
		text := func(of job.Search) []byte {
			return spec(t, "search", into(dir, func(j *job.Job) {
				j.Spec.Data.Synthetic.Categorical, j.Spec.Data.Synthetic.Numeric = 3, 0
				j.Spec.Model = model.Spec{Name: "deepfm", EmbeddingDim: 4, Hidden: []int{4}}
				j.Spec.Search, j.Spec.Checkpoint.EverySteps = &of, 10
			}))
		}
		from := map[string]string{}
		for learned, of := range searches {
			s := await(t, ctl, submit(t, ctl, text(of)), func(s *proto.JobStatus) bool { return len(s.GetCheckpoints()) > 0 })
			from[learned] = s.GetCheckpoints()[0].GetLocation()
			if _, err := ctl.Cancel(t.Context(), "search"); err != nil {
				t.Fatal(err)
			}
			await(t, ctl, "search", func(s *proto.JobStatus) bool { return control.Ended(s.GetPhase()) })
		}
		for has, at := range from {
			for wants, of := range searches {
				j, err := job.FromJSON(text(of))
				if err != nil {
					t.Fatal(err)
				}
				_, err = readSource(t.Context(), j, at)
				switch {
				case has == wants && err != nil:
					t.Errorf("%s: %v", has, err)
				case has != wants && (err == nil || !strings.Contains(err.Error(), "has learned "+has) || !strings.Contains(err.Error(), "one that has learned "+wants)):
					t.Errorf("from %s to %s: error %v", has, wants, err)
				}
			}
		}
		if _, err := ctl.Restore(t.Context(), text(job.Search{Strategy: strategy.PEP}), from["a soft width per field"]); err == nil || !strings.Contains(err.Error(), "train a supernet without --restore") {
			t.Errorf("restore: %v", err)
		}
	})
}

// TestTheTablesAreFormedAnew reloads the model of the first epoch for the last
// evaluation, as a job does that keeps the best one.
func TestTheTablesAreFormedAnew(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		dir := t.TempDir()
		service, _ := c.coordinator("c0")
		c.servers("c0")
		worker := c.worker("worker-0", simWorker{digest: "d", stepMs: 500}, "c0")
		ctl := c.control("c0")
		name := submit(t, ctl, spec(t, "best", into(dir, func(j *job.Job) { j.Spec.Checkpoint.EverySteps = 10 })))
		s := await(t, ctl, name, func(s *proto.JobStatus) bool { return s.GetStep() > 12 })
		l := service.led.Load()
		err := l.commit(t.Context(), func(now time.Time) (*write, error) {
			return l.reform(l.active(), now, originOf(s.GetCheckpoints()[0]), target{Phase: proto.Phase_PHASE_EVALUATING, Split: splitTest, LastStep: 10}), nil
		})
		if err != nil {
			t.Fatal(err)
		}
		s = await(t, ctl, name, inPhase(proto.Phase_PHASE_DONE))
		last := s.GetScores()[len(s.GetScores())-1]
		if last.GetSplit() != splitTest || last.GetVersion() != 10 {
			t.Errorf("last score %v", last)
		}
		want := modelHash([]*proto.GroupReport{{Hash: simHash(0, 10)}, {Hash: simHash(1, 10)}})
		if s.GetModelHash() != want {
			t.Errorf("model hash %s, want that of step 10, %s", s.GetModelHash(), want)
		}
		runs := map[uint64]bool{}
		for _, o := range worker.given() {
			if w := o.GetWorker(); w.GetTask() > proto.Task_TASK_INSPECT {
				runs[w.GetRun()] = true
			}
		}
		if len(runs) != 2 {
			t.Errorf("run numbers %v, want two generations", runs)
		}
	})
}

func TestRestoredModelIsCompared(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		dir := t.TempDir()
		c.coordinator("c0")
		wrong := false
		alter := func(g *proto.GroupReport) {
			if wrong && g.GetShard() == 1 {
				g.Hash = simHash(7, g.GetVersion())
			}
		}
		for _, n := range []string{"ps-0", "ps-1", "ps-2"} {
			c.server(n, alter, "c0")
		}
		c.worker("worker-0", simWorker{digest: "d", stepMs: 500}, "c0")
		ctl := c.control("c0")
		s := await(t, ctl, submit(t, ctl, spec(t, "first", into(dir, func(j *job.Job) { j.Spec.Checkpoint.EverySteps = 10 }))), inPhase(proto.Phase_PHASE_DONE))
		wrong = true
		again, err := ctl.Restore(t.Context(), spec(t, "second", nil), s.GetCheckpoints()[0].GetLocation())
		if err != nil {
			t.Fatal(err)
		}
		got := await(t, ctl, again, inPhase(proto.Phase_PHASE_FAILED))
		if !strings.Contains(got.GetError(), "has the model hash") {
			t.Errorf("error %q", got.GetError())
		}
	})
}

// TestThePlaceOfCheckpointsIsTriedBeforeTheTraining: who named a wrong one hears of it
// then, and the result says it, too.
// Fault D23: a wrong key, bucket or address for checkpoints.
func TestThePlaceOfCheckpointsIsTriedBeforeTheTraining(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		file := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		c.coordinator("c0")
		c.servers("c0")
		c.worker("worker-0", simWorker{digest: "d", stepMs: 500}, "c0")
		ctl := c.control("c0")
		name := submit(t, ctl, spec(t, "nowhere", into(filepath.Join(file, "below"), func(j *job.Job) { j.Spec.Checkpoint.EverySteps = 1000 })))
		s := await(t, ctl, name, inPhase(proto.Phase_PHASE_TRAINING))
		if !strings.Contains(s.GetCheckpointError(), file) {
			t.Errorf("when the training begins: %q", s.GetCheckpointError())
		}
		if s = await(t, ctl, name, inPhase(proto.Phase_PHASE_DONE)); !strings.Contains(s.GetCheckpointError(), file) {
			t.Errorf("at the end: %q", s.GetCheckpointError())
		}
	})
}

// TestAJobThatNeedsACheckpointSaysWhatKeepsItFromIt, and goes on when it can be written.
// Fault D22: no room for a checkpoint that the job depends on.
func TestAJobThatNeedsACheckpointSaysWhatKeepsItFromIt(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		var full atomic.Bool
		full.Store(true)
		c.coordinator("c0")
		for _, name := range []string{"ps-0", "ps-1", "ps-2"} {
			c.server(name, func(g *proto.GroupReport) {
				if full.Load() && g.GetCheckpoint().GetFile() != nil {
					g.Checkpoint = &proto.CheckpointReport{Id: g.GetCheckpoint().GetId(), Error: "no space left on device"}
				}
			}, "c0")
		}
		c.worker("worker-0", simWorker{digest: "d", stepMs: 500}, "c0")
		ctl := c.control("c0")
		name := submit(t, ctl, spec(t, "full", into(t.TempDir(), func(j *job.Job) { j.Spec.Train.RestoreBest = true })))
		s := await(t, ctl, name, func(s *proto.JobStatus) bool { return strings.Contains(s.GetDetail(), "waits for the checkpoint") })
		if !strings.Contains(s.GetDetail(), "no space left on device") {
			t.Errorf("detail %q", s.GetDetail())
		}
		full.Store(false)
		if s = await(t, ctl, name, inPhase(proto.Phase_PHASE_DONE)); s.GetCheckpointError() != "" {
			t.Errorf("at the end: %q", s.GetCheckpointError())
		}
	})
}

// TestTheCheckpointOfAValidationIsWrittenOnce: the pruning after a first one would delete the files of a second.
func TestTheCheckpointOfAValidationIsWrittenOnce(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		c.coordinator("c0")
		servers := c.servers("c0")
		c.worker("worker-0", simWorker{digest: "d", stepMs: 500}, "c0")
		ctl := c.control("c0")
		await(t, ctl, submit(t, ctl, spec(t, "best", into(t.TempDir(), func(j *job.Job) { j.Spec.Train.RestoreBest = true }))), inPhase(proto.Phase_PHASE_DONE))
		attempts := map[uint64]string{}
		for _, s := range servers {
			for _, o := range s.given() {
				for _, g := range o.GetGroups() {
					if order := g.GetCheckpoint(); order != nil {
						if id := attempts[order.GetStep()]; id != "" && id != order.GetId() {
							t.Fatalf("step %d is written by the attempts %s and %s", order.GetStep(), id, order.GetId())
						}
						attempts[order.GetStep()] = order.GetId()
					}
				}
			}
		}
		if len(attempts) == 0 {
			t.Error("no checkpoint was ordered")
		}
	})
}

// TestTheBestCheckpointHasItsScore: a model is published from it, also if a regular checkpoint fell on that step.
func TestTheBestCheckpointHasItsScore(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		dir := t.TempDir()
		c.coordinator("c0")
		c.servers("c0")
		c.worker("worker-0", simWorker{digest: "d", stepMs: 5000}, "c0")
		ctl := c.control("c0")
		name := submit(t, ctl, spec(t, "best", into(dir, func(j *job.Job) {
			j.Spec.Train.RestoreBest = true
			j.Spec.Checkpoint.EverySteps = 1
			j.Spec.Checkpoint.Keep = 100
		})))
		s := await(t, ctl, name, inPhase(proto.Phase_PHASE_DONE))
		var scored []uint64
		for _, m := range manifests(t, dir) {
			if len(m.Scores) > 0 {
				scored = append(scored, m.Step)
			}
		}
		i := slices.IndexFunc(s.GetScores(), (*proto.Score).GetBest)
		if i < 0 || !slices.Contains(scored, s.GetScores()[i].GetVersion()) {
			t.Errorf("the checkpoints of the steps %v have a score, and the scores are %v", scored, s.GetScores())
		}
	})
}

// TestNoCheckpointWaitsForAValidationThatNeverComes: an update may inherit restore_best and have no validation records.
func TestNoCheckpointWaitsForAValidationThatNeverComes(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		dir := t.TempDir()
		c.coordinator("c0")
		c.servers("c0")
		c.worker("worker-0", simWorker{digest: "d", trainOnly: true}, "c0")
		ctl := c.control("c0")
		name := submit(t, ctl, spec(t, "unvalidated", into(dir, func(j *job.Job) {
			j.Spec.Train.RestoreBest = true
			j.Spec.Checkpoint.AtEnd = true
		})))
		s := await(t, ctl, name, inPhase(proto.Phase_PHASE_DONE))
		written := manifests(t, dir)
		if len(written) == 0 || written[len(written)-1].Step != s.GetSteps() {
			t.Errorf("the job of %d steps has the checkpoints %v", s.GetSteps(), s.GetCheckpoints())
		}
	})
}
