package follower

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/coordinator/internal/tracetest"
	"github.com/fathom-train/fathom/coordinator/remote"
	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/coordinator/store/storetest"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// TestTraces plays the scripts in testdata/traces against Manager.Run. This file has the commands, and trace_world_test.go the
// cluster and the model store that they act on. A few seconds pass after each command.
//
// The output has, in their order, each write to etcd, each job, what is asked of the gate and the model store, what changes on disk,
// and each warning. A line with => is what fathom follow would show, whenever that changes.
func TestTraces(t *testing.T) {
	tracetest.Each(t, "testdata/traces", func(t *testing.T, script *tracetest.Script) {
		w := newTracedWorld(t, script)
		defer w.close()
		script.Play(tracetest.Commands{
			// The user.
			"set":       w.set,
			"keep":      w.setKeep,
			"follow":    w.follow,
			"back":      func(args []string) { w.ask(&proto.FollowRequest{BackTo: uint64(w.number(args[0]))}) },
			"leave-out": func(args []string) { w.ask(&proto.FollowRequest{LeaveOut: args}) },
			"retry":     func(args []string) { w.ask(&proto.FollowRequest{Retry: args}) },
			"stop":      func([]string) { w.ask(&proto.FollowRequest{Stop: true}) },
			"catch-up":  w.catchUp,
			"idle?":     w.tellIdle,
			// The data.
			"grow":   w.grow,
			"delete": w.remove,
			"arrive": w.arrive,
			"days":   w.days,
			"export": w.export,
			// A table.
			"history": w.history,
			"write":   w.write,
			"night":   w.night,
			// The cluster.
			"finish":      w.finish,
			"fail":        w.fail,
			"restart":     w.restart,
			"new-cluster": w.newCluster,
			"wait":        w.wait,
			// The gate and the referee.
			"bad": func(args []string) { w.held[args[0]] = true },
			"matures-badly": func(args []string) {
				w.matured = append(w.matured, chain.File{Name: args[0], HeldBack: "it has no clicks"})
			},
			"verdict": w.verdict,
			"reviews": func(args []string) { w.unreadable = args[0] == "fail" },
			"referee": func(args []string) { w.retrainedWins = args[0] == "prefers-retrained" },
			// The model store.
			"withdraw": func(args []string) { w.models[args[0]].withdrawn = true },
			"label":    func(args []string) { w.models[args[0]].labelled = true },
			"unlabel":  func(args []string) { w.models[args[0]].labelled = false },
			"damage":   w.damage,
			"store":    func(args []string) { w.away = args[0] == "away" },
		}, w.react)
	})
}

func newTracedWorld(t *testing.T, script *tracetest.Script) *tracedWorld {
	w := &tracedWorld{t: t, script: script, keep: 7, models: map[string]*tracedModel{}, held: map[string]bool{}}
	w.tracedTable = tracedTable{records: map[string]map[int]int{}, verdicts: map[int]string{}}
	w.newCluster(nil)
	return w
}

const tracedJob = `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: m},
spec: {defaults: none, data: {root: /data, format: csv, train: ["*.csv"], fields: [{name: a}]}, model: {name: lr}}}`

func (w *tracedWorld) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *tracedWorld) number(word string) int {
	n, err := strconv.Atoi(word)
	w.must(err)
	return n
}

// pass lets the follower work for some simulated time.
func (w *tracedWorld) pass(d time.Duration) {
	w.manager.Backlog() // its lock orders the command before the follower's next round, for the race detector
	time.Sleep(d)
	synctest.Wait()
}

// react gives the follower the time to look for files, and to do all that follows. In the trace of a table, only nights do.
func (w *tracedWorld) react() {
	if w.brief {
		return
	}
	w.pass(3 * lookPause)
	w.printDisk()
	told, err := w.manager.Following()
	if errors.Is(err, ErrNoFollower) {
		return
	}
	w.must(err)
	line := fmt.Sprintf("=> newest=%s learned=%d waiting=%d aside=%d", told.GetNewest(), told.GetFiles(), len(told.GetWaiting()), told.GetAside())
	if told.GetTrouble() != "" {
		line += " trouble: " + told.GetTrouble()
	}
	if line != w.told {
		w.told = line
		w.say("%s", line)
	}
}

// set is "set PATH=VALUE", as with --set, and setKeep is "keep MODELS". Both apply from the next "follow" on.
func (w *tracedWorld) set(args []string)     { w.sets = append(w.sets, strings.Join(args, " ")) }
func (w *tracedWorld) setKeep(args []string) { w.keep = w.number(args[0]) }

// follow is "follow": the user starts the follower, or gives it a changed job.
func (w *tracedWorld) follow([]string) { w.ask(&proto.FollowRequest{Begin: w.followed()}) }

// catchUp is "catch-up": the same with --once.
func (w *tracedWorld) catchUp([]string) {
	w.ask(&proto.FollowRequest{Begin: w.followed(), CatchUp: true})
}

func (w *tracedWorld) followed() *proto.FollowJob {
	sets := append(slices.Clone(w.sets), "spec.checkpoint.dir="+w.checkpoints())
	return &proto.FollowJob{File: "/job.yaml", Text: []byte(tracedJob), Sets: sets, Models: w.script.Dir, Keep: uint32(w.keep)}
}

func (w *tracedWorld) ask(r *proto.FollowRequest) {
	if _, err := w.manager.Follow(w.t.Context(), r); err != nil {
		w.say("refused: %v", err)
	}
}

// arrive is "arrive FILE ...". A file that is there already gets other content.
func (w *tracedWorld) arrive(names []string) {
	for _, name := range names {
		if at := slices.IndexFunc(w.files, func(f chain.File) bool { return f.Name == name }); at >= 0 {
			w.files[at].Size++
		} else {
			w.files = append(w.files, chain.File{Name: name, Size: 100, Whole: true})
		}
	}
	slices.SortFunc(w.files, func(a, b chain.File) int { return strings.Compare(a.Name, b.Name) })
}

// export is "export sound" or "export shrunk": the side table is written anew.
func (w *tracedWorld) export(args []string) {
	w.sideTable = chain.File{Name: "users.csv", Size: w.sideTable.Size + 1, Version: args[0], Whole: true}
}

// grow is "grow FILE SECONDS": a file on a disk is written for so long. It ends with "idle?".
func (w *tracedWorld) grow(args []string) {
	w.arrive(args[:1])
	at := slices.IndexFunc(w.files, func(f chain.File) bool { return f.Name == args[0] })
	w.files[at].Whole = false
	for range w.number(args[1]) {
		w.pass(time.Second)
		w.files[at].Size++
	}
	w.tellIdle(nil)
}

// remove is "delete FILE ...".
func (w *tracedWorld) remove(names []string) {
	w.files = slices.DeleteFunc(w.files, func(f chain.File) bool { return slices.Contains(names, f.Name) })
}

// tellIdle is "idle?", which shows what fathom run --follow --once goes by.
func (w *tracedWorld) tellIdle([]string) {
	told, err := w.manager.Following()
	w.must(err)
	if up := told.GetCaughtUp(); up != nil {
		w.say("caught up: stuck=%q growing=%q", up.GetStuck(), up.GetGrowing())
	} else {
		w.say("not caught up")
	}
}

// days is "days N": so many ordinary days pass without output, each with a file such as 001.csv whose job finishes.
func (w *tracedWorld) days(args []string) {
	w.script.Quietly(func() {
		for range w.number(args[0]) {
			w.arrive([]string{fmt.Sprintf("%03d.csv", len(w.files)+1)})
			w.pass(lookPause + tick)
			w.finish(nil)
			w.pass(5 * tick)
		}
	})
	w.told = ""
}

// finish is "finish": the job under way is done. It leaves the checkpoint of its model, and with "finish 2" one more before that.
func (w *tracedWorld) finish(args []string) {
	e := w.active()
	steps := 1
	if len(args) > 0 {
		steps = w.number(args[0])
	}
	for step := 1; step <= steps; step++ {
		e.Checkpoint = w.writeCheckpoint(e, step)
		e.Checkpoints = append(e.Checkpoints, &proto.CheckpointInfo{Location: e.Checkpoint})
	}
	e.Phase = proto.Phase_PHASE_DONE
	e.ModelHash = fmt.Sprintf("%032x", e.Number)
}

// fail is "fail CAUSE MESSAGE": the job under way fails, and leaves a checkpoint. The cause is cluster, input or one of package job.
// The message of the cause content begins with a file and a colon.
func (w *tracedWorld) fail(args []string) {
	e := w.active()
	w.writeCheckpoint(e, 1)
	e.Phase = proto.Phase_PHASE_FAILED
	e.ErrorIsInput = args[0] != "cluster"
	e.Error = strings.Join(args[1:], " ")
	if e.ErrorIsInput && args[0] != "input" {
		e.ErrorCause = args[0]
	}
	if args[0] == job.CauseContent {
		e.ErrorFile, _, _ = strings.Cut(e.Error, ":")
	}
}

// damage is "damage model NAME", or "damage checkpoint" for the last one that was written.
func (w *tracedWorld) damage(args []string) {
	if args[0] == "model" {
		w.models[args[1]].damaged = true
		return
	}
	w.must(os.Remove(w.written + "/shard"))
}

// wait is "wait DURATION".
func (w *tracedWorld) wait(args []string) {
	d, err := time.ParseDuration(args[0])
	w.must(err)
	w.pass(d)
}

// restart is "restart": a new leader takes over, with nothing but etcd. The jobs go on.
func (w *tracedWorld) restart([]string) {
	if w.stop != nil {
		w.stop()
	}
	ctx, cancel := context.WithCancel(w.t.Context())
	cfg := Config{Cluster: w, Storage: w, Dispatcher: &remote.Dispatcher{Runners: func() []remote.Runner { return nil }}, Log: slog.New(warnings{w: w}), Prefix: "c", Identity: w.identity}
	m, err := Load(ctx, cfg, w.etcd)
	w.must(err)
	w.manager = m
	done := make(chan struct{})
	w.stop = func() {
		cancel()
		<-done
	}
	go func() {
		defer close(done)
		m.Run(ctx)
	}()
	synctest.Wait()
}

// newCluster is "new-cluster": etcd and all jobs are lost, and only the data and the model store are left.
func (w *tracedWorld) newCluster([]string) {
	if w.etcd != nil {
		w.close()
	}
	w.etcd = storetest.NewMemory().Open()
	w.identity += "i"
	w.jobs = nil
	w.etcdRecords = tracetest.Records{Script: w.script, Prefix: "c/follow/", Hidden: []string{"text", "sets", "size", "table", "accepts", "adopted", "number", "state_hash"}}
	w.etcdRecords.JSON = func(_ string, value []byte) []byte { return []byte(short(string(value))) }
	var err error
	w.rights, err = w.etcd.Campaign(w.t.Context(), "c/leader", store.Candidate{Node: "c"})
	w.must(err)
	w.restart(nil)
}

func (w *tracedWorld) close() {
	w.stop()
	w.must(w.etcd.Close())
}
