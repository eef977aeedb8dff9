package coordinator

import (
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/supernet/strategy"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// surveyShard is what a simulated worker finds in every shard: tables of different
// sizes.
func surveyShard(o *proto.WorkerOrder) []byte {
	j, err := job.FromJSON(o.GetSpec())
	if err != nil {
		panic(err)
	}
	tables, err := j.Tables()
	if err != nil {
		panic(err)
	}
	s := strategy.Survey{}
	for i := range tables {
		n := int64(i + 1)
		classes := map[uint16]int64{strategy.Class(1): 4 * n, strategy.Class(2): 5 * n, strategy.Class(4): n}
		s.Tables = append(s.Tables, strategy.TableSurvey{Rows: 10 * n, Kept: 10 * n, Classes: classes})
	}
	text, err := json.Marshal(s)
	if err != nil {
		panic(err)
	}
	return text
}

// scoreCandidates scores as a supernet would in which the first field needs its
// whole width and the others none.
func scoreCandidates(o *proto.WorkerOrder, size int) [][]byte {
	var order strategy.ScoreRequest
	if err := json.Unmarshal(o.GetCandidates(), &order); err != nil {
		panic(err)
	}
	var all [][]byte
	for _, c := range order.Candidates {
		right := size * (10 + 2*c.Width(0)) / 20
		var a eval.Accumulator
		for i := range size {
			label := float32(i % 2)
			score := 0.4 + 0.2*label
			if i >= right {
				score = 1 - score
			}
			a.Add([]float32{score}, []float32{label}, nil)
		}
		all = append(all, a.Append(nil))
	}
	return all
}

// searchSpec is a job whose supernet trains one epoch, its winner two.
func searchSpec(t *testing.T) []byte {
	return spec(t, "search", func(j *job.Job) {
		j.Spec.Data.Synthetic.Categorical, j.Spec.Data.Synthetic.Numeric = 3, 0
		j.Spec.Model = model.Spec{Name: "deepfm", EmbeddingDim: 4, Hidden: []int{4}}
		j.Spec.Search = &job.Search{Strategy: strategy.Guided, Generations: 3, Population: 6, Epochs: 1, SeedSensitivity: true, Tolerance: 0.01, Rows: []float64{0.2, 0.7, 1}, Budget: strategy.Budget{Fraction: 0.7}}
	})
}

// runSearch runs the job to its end.
func runSearch(t *testing.T, c *cluster, fault *writeFault) (report strategy.Report, hash string) {
	t.Helper()
	stops := map[string]func(){}
	var killed sync.WaitGroup
	started := make(chan struct{})
	fault.kill = func(node string) { killed.Go(func() { <-started; stops[node]() }) }
	defer killed.Wait()
	for _, node := range []string{"c0", "c1"} {
		_, stops[node] = c.coordinatorOn(node, countingStore{c.memory.Open(), node, fault})
	}
	close(started)
	c.servers("c0", "c1")
	c.worker("worker-0", simWorker{digest: "d", stepMs: 500}, "c0", "c1")
	c.worker("worker-1", simWorker{digest: "d", stepMs: 500}, "c0", "c1")
	ctl := c.control("c0", "c1")
	s := await(t, ctl, submit(t, ctl, searchSpec(t)), inPhase(proto.Phase_PHASE_DONE))
	if err := json.Unmarshal(s.GetSearch(), &report); err != nil {
		t.Fatalf("the search's report: %v", err)
	}
	if !report.Finished || report.Best == nil || report.Screened == 0 || report.Scored != len(report.Trials) {
		t.Fatalf("report %+v", report)
	}
	trained, err := job.FromJSON(s.GetTrainedSpec())
	if err != nil {
		t.Fatalf("the job that the winner is trained with: %v", err)
	}
	for i, f := range trained.Spec.Embedding.Fields {
		if f.Width != report.Best.Candidate.Width(i) || trained.Spec.Search != nil {
			t.Errorf("field %s is trained %d wide, the winner is %v", f.Name, f.Width, report.Best.Candidate)
		}
	}
	if s.GetStep() != 31 { // ten steps, the tables formed anew, twenty steps
		t.Errorf("ended at step %d, want 31", s.GetStep())
	}
	return report, s.GetModelHash()
}

// A survey has as many tables and thresholds as the job, and the tables know their fields.
func TestSurveysMustFitTheJob(t *testing.T) {
	t.Parallel()
	j, err := job.FromJSON(searchSpec(t))
	if err != nil {
		t.Fatal(err)
	}
	j.Spec.Data.Fields = []job.Field{{Name: "c1"}, {Name: "c2"}, {Name: "c3", Share: "c1"}}
	j.Spec.Search.Rows, j.Spec.Search.Pruning = nil, &job.Pruning{Kind: job.Soft, Per: job.PerDimension}
	of := strategy.TableSurvey{Rows: 1, Kept: 1}
	for _, c := range []struct {
		tables, thresholds int
		good               bool
	}{{2, 8, true}, {2, 2, false}, {2, 0, false}, {3, 8, false}} {
		s := &strategy.Survey{Thresholds: make([]float32, c.thresholds)}
		for range c.tables {
			s.Tables = append(s.Tables, of)
		}
		space, err := searchSpace(j, s)
		if (err == nil) != c.good {
			t.Errorf("%d tables and %d thresholds: %v", c.tables, c.thresholds, err)
		}
		if c.good && (!slices.Equal(space.Fields[0].Of, []int{0, 2}) || !slices.Equal(space.Fields[1].Of, []int{1})) {
			t.Errorf("the tables hold fields %v and %v", space.Fields[0].Of, space.Fields[1].Of)
		}
	}
}

// A model without any weights of its fields ends the job, and the coordinator goes on to the next.
func TestAnEmptyWinnerEndsTheJob(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		c.coordinator("c0")
		c.servers("c0")
		c.worker("worker-0", simWorker{digest: "d"}, "c0")
		ctl := c.control("c0")
		job := func(widths ...int) []byte {
			return spec(t, "search", func(j *job.Job) {
				j.Spec.Data.Synthetic.Categorical, j.Spec.Data.Synthetic.Numeric = 3, 0
				j.Spec.Model = model.Spec{Name: "dcnv2", EmbeddingDim: 4, Hidden: []int{4}}
				j.Spec.Search = &job.Search{Strategy: strategy.Uniform, Epochs: 1, Widths: widths, Budget: strategy.Budget{Fraction: 0.3}}
			})
		}
		s := await(t, ctl, submit(t, ctl, job(0, 4)), inPhase(proto.Phase_PHASE_FAILED))
		if !strings.Contains(s.GetError(), "nothing to train; raise the budget") || !s.GetErrorIsInput() {
			t.Errorf("failed with %q, input: %t", s.GetError(), s.GetErrorIsInput())
		}
		await(t, ctl, submit(t, ctl, job(1, 4)), inPhase(proto.Phase_PHASE_DONE))
	})
}

// Checkpoints of the winner have the job that it is trained with, those of the supernet none.
func TestCheckpointsOfTheWinnerHaveItsJob(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		dir := t.TempDir()
		c.coordinator("c0")
		c.servers("c0")
		c.worker("worker-0", simWorker{digest: "d", stepMs: 500}, "c0")
		ctl := c.control("c0")
		s := await(t, ctl, submit(t, ctl, spec(t, "search", into(dir, func(j *job.Job) {
			j.Spec.Data.Synthetic.Categorical, j.Spec.Data.Synthetic.Numeric = 3, 0
			j.Spec.Model = model.Spec{Name: "deepfm", EmbeddingDim: 4, Hidden: []int{4}}
			j.Spec.Search = &job.Search{Strategy: strategy.Uniform, Epochs: 1, Budget: strategy.Budget{Fraction: 0.5}}
			j.Spec.Checkpoint.EverySteps, j.Spec.Checkpoint.Keep = 5, 100
		}))), inPhase(proto.Phase_PHASE_DONE))
		of := map[bool]int{}
		for _, m := range manifests(t, dir) {
			winner := m.Step > 10 // the supernet's are before
			of[winner]++
			if has := string(m.TrainedSpec); winner && has != string(s.GetTrainedSpec()) || !winner && has != "" {
				t.Errorf("the checkpoint of step %d has the job %q", m.Step, has)
			}
		}
		if of[true] == 0 || of[false] == 0 || len(s.GetTrainedSpec()) == 0 {
			t.Errorf("%v checkpoints of the winner, and the job %q", of, s.GetTrainedSpec())
		}
	})
}

// A search goes through its phases to the winner that it should find, and ends with
// the same trials when a coordinator dies at any of its writes, done or not.
// Fault K11: the coordinator dies during a search.
func TestSearchSurvivesACoordinatorsDeathAtEveryWrite(t *testing.T) {
	var want strategy.Report
	var wantHash string
	inBubble(t, func(t *testing.T, c *cluster) {
		want, wantHash = runSearch(t, c, &writeFault{})
		if got := want.Best.Candidate; got != strategy.NewCandidate([]int{4, 1, 1, 1, 1, 1}) {
			t.Errorf("winner %v, want 4 1 1 with the fewest rows", got)
		}
	})
	for _, done := range []bool{true, false} {
		for n := firstWrite(5, done); !t.Failed(); n += writeStride() { // the first ones are those of any job
			fault := &writeFault{left: n, done: done}
			inBubble(t, func(t *testing.T, c *cluster) {
				got, hash := runSearch(t, c, fault)
				if !slices.EqualFunc(got.Trials, want.Trials, func(a, b strategy.Trial) bool {
					return a.Candidate == b.Candidate && a.Score == b.Score && a.Partial == b.Partial
				}) || hash != wantHash {
					t.Errorf("model %s after %d trials, want %s after %d; write %d, done %t", hash, len(got.Trials), wantHash, len(want.Trials), n, done)
				}
			})
			if !fault.happened {
				break
			}
		}
	}
}
