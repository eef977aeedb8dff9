package remote

import (
	"context"
	"encoding/json"
	"slices"
	"sync/atomic"
	"time"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto"
)

// Team has the workers do the tasks of one serving budget's search. Those that the search waits for go first, and idle workers
// take the ones that it expects. What is left goes along with these tasks, for the idle cores of their workers. It is for one goroutine.
type Team struct {
	dispatcher *Dispatcher
	ctx        context.Context
	checkpoint string
	timeout    time.Duration

	expected []frontier.Task
	running  map[frontier.Task]*attempt
	// wake has an element when an attempt has ended.
	wake chan struct{}
	// tried has the tasks that have ended, unless they were given up.
	tried map[frontier.Task]bool
	// knows has the worker that did, or was offered, the last task of each subject.
	knows map[frontier.Task]string
}

// attempt is a task under way. doneBy and err are set before ended is.
type attempt struct {
	task    frontier.Task
	worker  string
	cancel  context.CancelFunc
	givenUp bool
	ended   atomic.Bool
	doneBy  string
	err     error
}

// NewTeam returns one for the model of a checkpoint. A task may take as long as the training did. The caller closes it.
func (d *Dispatcher) NewTeam(ctx context.Context, checkpoint string, trained time.Duration) *Team {
	return &Team{dispatcher: d, ctx: ctx, checkpoint: checkpoint, timeout: baseTimeout + time.Minute + trained,
		running: map[frontier.Task]*attempt{}, wake: make(chan struct{}, 1), tried: map[frontier.Task]bool{}, knows: map[frontier.Task]string{}}
}

// Expect replaces the candidates that idle workers score, the most urgent first.
func (t *Team) Expect(likely []frontier.Candidate) {
	t.expected = nil
	for _, c := range likely {
		t.expected = append(t.expected, frontier.Task{Candidate: c})
	}
}

// Do returns when some tasks are done, or one of them has failed on several workers. It calls done after each.
func (t *Team) Do(tasks []frontier.Task, done func()) error {
	needed := slices.Clone(tasks)
	look := time.Tick(tick) // workers come and go
	for {
		for _, a := range t.collect() {
			at := slices.Index(needed, a.task)
			if at < 0 || a.givenUp {
				continue
			}
			if a.err != nil {
				if t.ctx.Err() == nil {
					t.dispatcher.Log.Warn("no worker has scored a candidate", "error", a.err)
				}
				return a.err
			}
			needed = slices.Delete(needed, at, at+1)
			done()
		}
		if len(needed) == 0 {
			return nil
		}
		if err := t.assign(needed); err != nil {
			return err
		}
		select {
		case <-look:
		case <-t.wake:
		}
	}
}

// Close gives up the tasks that are under way.
func (t *Team) Close() {
	for _, a := range t.running {
		a.cancel()
	}
	for t.collect(); len(t.running) > 0; t.collect() {
		<-t.wake
	}
}

// collect takes in the attempts that have ended.
func (t *Team) collect() (ended []*attempt) {
	for task, a := range t.running {
		if !a.ended.Load() {
			continue
		}
		a.cancel()
		delete(t.running, task)
		t.tried[task] = !a.givenUp
		if a.err == nil {
			t.knows[subject(task)] = a.doneBy
		}
		ended = append(ended, a)
	}
	return ended
}

// subject is the same for tasks that are faster on one worker: the points of a shape, and all cuts.
func subject(task frontier.Task) frontier.Task {
	if task.Method == "" {
		return frontier.Task{Pass: task.Pass}
	}
	return frontier.Task{Method: frontier.Supernet, Cuts: task.Cuts}
}

// assign begins as many tasks as workers are idle.
func (t *Team) assign(needed []frontier.Task) error {
	wanted := slices.Clone(needed)
	if needed[0].Pass == "" { // else the candidates would each repeat the pass
		wanted = append(wanted, slices.DeleteFunc(slices.Clone(t.expected), func(task frontier.Task) bool {
			return t.tried[task] || slices.Contains(needed, task)
		})...)
	}
	t.giveUpAllBut(wanted)
	idle := t.idle()
	var next []frontier.Task
	var left frontier.Order
	for i, task := range wanted {
		switch {
		case t.running[task] != nil:
		case len(next) < len(idle) && (i < len(needed) || !idle[len(next)].Avoided):
			next = append(next, task)
		case task.Pass != "":
		case i < len(needed):
			left.Needed = append(left.Needed, task.Candidate)
		default:
			left.Likely = append(left.Likely, task.Candidate)
		}
	}
	if len(next)+len(t.running) == 0 { // it waits for a worker, or fails
		return t.begin(frontier.Order{Task: needed[0]}, "")
	}
	workers := len(idle) + len(t.running)
	begin := func(task frontier.Task, worker string) error {
		return t.begin(frontier.Order{Task: task, Needed: t.offer(left.Needed, worker), Likely: t.offer(left.Likely, worker), Workers: workers}, worker)
	}
	var others []frontier.Task
	for _, task := range next {
		at := slices.IndexFunc(idle, func(w Runner) bool { return w.Name == t.knows[subject(task)] && !w.Avoided })
		if at < 0 {
			others = append(others, task)
			continue
		}
		if err := begin(task, idle[at].Name); err != nil {
			return err
		}
		idle = slices.Delete(idle, at, at+1)
	}
	for i, task := range others {
		if err := begin(task, idle[i].Name); err != nil {
			return err
		}
	}
	return nil
}

// offer returns the candidates that a worker may begin beside its task. It leaves out those whose subject another busy worker knows,
// which may have begun them.
func (t *Team) offer(left []frontier.Candidate, worker string) (offered []frontier.Candidate) {
	for _, c := range left {
		if of := subject(frontier.Task{Candidate: c}); !t.busy(t.knows[of]) {
			t.knows[of] = worker
			offered = append(offered, c)
		}
	}
	return offered
}

// busy reports whether a worker has a task.
func (t *Team) busy(worker string) bool {
	for _, a := range t.running {
		if a.worker == worker && worker != "" {
			return true
		}
	}
	return false
}

// giveUpAllBut ends the points that were expected in vain. A cut goes on: it is short, except for the first one on a worker,
// which prepares the worker for the others.
func (t *Team) giveUpAllBut(wanted []frontier.Task) {
	for task, a := range t.running {
		if task.Method != "" && !slices.Contains(wanted, task) {
			a.givenUp = true
			a.cancel()
		}
	}
}

// idle lists the workers without a task, the avoided ones last.
func (t *Team) idle() []Runner {
	var sound, avoided []Runner
	for _, w := range t.dispatcher.Runners() {
		switch {
		case !w.Worker || t.busy(w.Name) || t.dispatcher.Of(w.Name) != nil:
		case w.Avoided:
			avoided = append(avoided, w)
		default:
			sound = append(sound, w)
		}
	}
	return append(sound, avoided...)
}

func (t *Team) begin(order frontier.Order, worker string) error {
	text, err := json.Marshal(order)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(t.ctx)
	a := &attempt{task: order.Task, worker: worker, cancel: cancel}
	t.running[a.task] = a
	go func() {
		var took time.Duration
		a.doneBy, took, a.err = t.dispatcher.runOn(ctx, &proto.RemoteTask{Kind: proto.RemoteTask_KIND_SCORE_CANDIDATE, Checkpoint: t.checkpoint, Candidate: text}, worker, t.timeout)
		t.dispatcher.Log.Debug("a task of the search has ended", "task", string(text), "worker", worker, "took", took, "error", a.err)
		a.ended.Store(true)
		parallel.Wake(t.wake)
	}()
	return nil
}
