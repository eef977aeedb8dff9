package job

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/optim"
)

// From names the earlier model of a warm start.
type From struct {
	// Model is the location of a checkpoint or an artifact; the trained model does not depend on it.
	Model string `json:"model,omitempty"`
	// StateHash is that model's hash; the coordinator fills it in.
	StateHash string `json:"state_hash,omitempty"`
	// NewLayers says that the network has weights which that model lacks, so that it gets the full
	// default learning rate. Filled in like the hash. A user sets it to allow layers that begin again: see Unlearns.
	NewLayers bool `json:"new_layers,omitempty"`
	// NewFields names the fields that the earlier model lacks. Filled in like the hash. The pointer keeps From comparable.
	NewFields *[]string `json:"new_fields,omitempty"`
	// ZeroRows says that new rows start at zero, which is what their values were scored with while
	// they had none. Filled in like the hash.
	ZeroRows bool `json:"zero_rows,omitempty"`
	// Lanes has no effect. Jobs of earlier releases have it in their digests.
	Lanes int `json:"lanes,omitempty"`
	// SearchRows and SearchSteps are those of the model whose search a job with a budget keeps. Filled in like the hash.
	SearchRows  uint64 `json:"search_rows,omitempty"`
	SearchSteps uint64 `json:"search_steps,omitempty"`
	// Cuts names the shape that the model is cut to first: see Budget.KeepShape. Filled in like the hash.
	Cuts string `json:"cuts,omitempty"`
	// Sifted says that only the rows which fit the training budget are taken over. Filled in like the hash.
	Sifted bool `json:"sifted,omitempty"`
	// LogOdds are those of the positives that the earlier job has trained on, if they are known. Filled in like the hash.
	LogOdds *float32 `json:"log_odds,omitempty"`
	// Absent names the fields whose columns have no value in the training records: see RestingFields. It is filled in once
	// the data are read. The pointer keeps From comparable.
	Absent *[]string `json:"absent,omitempty"`
	// Encodings names the target encodings whose weights stay as they are: see keptEncodings. Filled in like the hash. The pointer
	// keeps From comparable.
	Encodings *[]string `json:"encodings,omitempty"`
	// Records is there if the rows settle: see Train.SettledRateFactor. Filled in like the hash.
	Records *EarlierRecords `json:"records,omitempty"`
	// Schedule says where the schedule of the learning rates begins.
	Schedule string `json:"schedule,omitempty"`
	// Replaces and ReplacesHash are the checkpoint and the hash of a follower's last model, if Model was retrained to take its place.
	Replaces     string `json:"replaces,omitempty"`
	ReplacesHash string `json:"replaces_hash,omitempty"`
}

// Published names the model that the new one succeeds in its store. f may be nil.
func (f *From) Published() *From {
	if f == nil || f.Replaces == "" {
		return f
	}
	return &From{Model: f.Replaces, StateHash: f.ReplacesHash, Schedule: f.Schedule}
}

// The values of From.Schedule.
const (
	ScheduleRestart  = "restart"
	ScheduleContinue = "continue"
)

var stateHash = regexp.MustCompile(`^[0-9a-f]{32}$`)

func (c *checker) from(j *Job) {
	f := j.Spec.From
	if f == nil {
		return
	}
	if f.StateHash != "" && !stateHash.MatchString(f.StateHash) {
		c.fault("spec.from.state_hash", "%q is not a model hash: 32 hex digits, as fathom hash prints them", short(f.StateHash))
	}
	if len(j.Spec.Train.Seeds) > 0 {
		c.fault("spec.from", "continues from one model, and spec.train.seeds trains several: leave one of them out")
	}
}

// GoOn returns the job as a warm start from the model of another job, which was trained for so many
// steps and has the given hash. It parses values as that job did and has its order of fields; after a
// search it keeps the widths that were found. Changes lists what still differs.
func (j *Job) GoOn(before *Job, steps uint64, hash string) (*Job, error) {
	from := *j.Spec.From
	if from.StateHash != "" && from.StateHash != hash {
		return nil, fmt.Errorf("spec.from.state_hash is %s, the model there has %s: it is another one", from.StateHash, hash)
	}
	from.StateHash = hash
	before = before.WithoutScales()
	next := j.WithoutScales()
	next.Spec.From, next.Spec.Train.Optimizer.AverageSteps = &from, 0
	if from.Schedule == ScheduleRestart {
		next.Spec.Train.Optimizer.Since = int64(steps)
		if o := next.Spec.Train.DenseOptimizer; o != nil {
			o.Since = int64(steps)
		}
	} else if err := j.scheduleLeft(int64(steps)); err != nil {
		return nil, err
	}
	next.Spec.Data.keepRules(&before.Spec.Data)
	next.Spec.Data.keepIdentity(before.Spec.Data)
	if next.inherits(autoMinCount) && j.Spec.Embedding.Method == before.Spec.Embedding.Method {
		next.Spec.Embedding.MinCount = before.Spec.Embedding.MinCount
	}
	next.Spec.Embedding.Sketches = before.Spec.Embedding.Sketches
	if next.inherits(autoTables) {
		next.Spec.Embedding.Tables = before.Spec.Embedding.Tables
	}
	next.keepCalibration(before)
	if slices.Contains(j.Spec.Auto, autoBiasInit) {
		next.Spec.Train.BiasInit = before.Spec.Train.BiasInit
		from.LogOdds = before.Spec.Train.BiasInit
	}
	next.keepBudgets(before)
	next.keepShards(before)
	next.keepOrder(before)
	next.keepForms(before)
	next.Spec.Data.keepTransforms(&before.Spec.Data)
	next.Spec.Data = next.Spec.Data.FittedLike(before.Spec.Data.withoutConstants())
	next.Spec.Data.keepClock(&before.Spec.Data)
	next.Spec.Data.Learned = before.Spec.Data.Learned
	next.Spec.Data.FeedbackUntil = max(next.Spec.Data.FeedbackUntil, before.Spec.Data.FeedbackUntil)
	next.Spec.Data.keepDelay(&before.Spec.Data, hash)
	next.keepCalendar(before.Calendar(), steps)
	next.keepNetwork(before)
	next.keepShape(before)
	next.vectorsLike(before, false)
	err := cmp.Or(next.keepTasks(before), next.keepWidths(before), next.Spec.Data.keepEvents(&before.Spec.Data))
	if err != nil {
		return nil, err
	}
	if err := next.Validate(); err != nil {
		return nil, err
	}
	l, err := newLineage(before, next)
	if err != nil {
		return nil, err
	}
	from.NewFields = next.newFields(before)
	network, err := next.continuation(before)
	// The towers scale a vector to length 1, so from zero a single step would point a new item right at its user.
	from.ZeroRows = l.trained() && !network.Stuck && next.Spec.Data.Retrieval() == nil
	from.NewLayers = len(network.random) > 0 || network.grown
	from.Encodings = next.keptEncodings(before)
	return next, err
}

// KeepFindings copies what GoOn has found by comparing two jobs, for a job that is derived again from the later one.
func (f *From) KeepFindings(earlier *From) {
	f.NewLayers, f.NewFields, f.ZeroRows = earlier.NewLayers, earlier.NewFields, earlier.ZeroRows
	f.Encodings = earlier.Encodings
}

// scheduleLeft refuses to continue a schedule that has reached 0 after so many steps: the job would
// run and learn nothing.
func (j *Job) scheduleLeft(steps int64) error {
	rows, dense := j.Spec.Train.Optimizers()
	for i, o := range []optim.Config{rows, dense} {
		path := []string{rowOptimizer, denseOptimizer}[i]
		if steps == 0 || o.Schedule != optim.Linear && o.Schedule != optim.Cosine || o.LeastRate > 0 {
			continue
		}
		if slices.Contains(j.Spec.Auto, path+autoSteps) || steps+1 >= o.WarmupSteps+o.DecaySteps {
			return fmt.Errorf("spec.from.schedule: continue: the earlier model has had %d steps, and the %s schedule of spec.%s ends too early for that, with a learning rate of 0: "+
				"give it decay_steps for all days together, or leave spec.from.schedule out", steps, o.Schedule, path)
		}
	}
	return nil
}

// keepCalibration takes over the earlier model's calibration. The odds of all scores are multiplied by
// negative_rate, so the offset makes up for a change of that.
func (j *Job) keepCalibration(before *Job) {
	for i := range j.Spec.Data.Tasks {
		t, old := &j.Spec.Data.Tasks[i], before.Spec.Data.Tasks
		if k := taskNamed(old, t.Name); k >= 0 && old[k].Type == t.Type && old[k].Loss == t.Loss && old[k].Given == t.Given {
			t.Slope, t.Offset = old[k].Slope, old[k].Offset
		}
	}
	if len(j.Spec.Data.Tasks)+len(before.Spec.Data.Tasks) > 0 {
		return // weights make up for negative_rate there
	}
	c, was := &j.Spec.Calibration, before.Spec.Calibration
	c.Slope, c.Offset = was.Slope, was.Offset
	if ratio := before.Spec.Data.NegativeRate / j.Spec.Data.NegativeRate; ratio != 1 {
		c.Slope, c.Offset = cmp.Or(c.Slope, 1), c.Offset+float32(kernel.Ln(ratio))
	}
}

// continuation is what a warm start makes of the earlier network.
type continuation struct {
	model.Trial
	// random lists the tensors that cannot be taken over, and grown says that others gain weights which must be trained from zero.
	random []string
	grown  bool
}

func (j *Job) continuation(before *Job) (c continuation, err error) {
	is, was, err1 := j.axes(before)
	moves, err2 := j.Moves(before)
	old, err3 := before.Dense()
	now, err4 := j.Dense()
	if err := cmp.Or(err1, err2, err3, err4); err != nil {
		return c, err
	}
	c.Trial = is.Try(was)
	for _, d := range now {
		if m, moved := moves[d.Name]; moved {
			c.grown = c.grown || m.Adds()
		} else if !slices.ContainsFunc(old, func(o Dense) bool { return o.Name == d.Name && o.Size == d.Size }) {
			c.random = append(c.random, d.Name)
			c.Restarts = c.Restarts || strings.HasPrefix(d.Name, model.SelectorPrefix) // the trial has no selector
		}
	}
	return c, nil
}

// keepNetwork gives the job the network of the one before where it leaves its own open.
func (j *Job) keepNetwork(before *Job) {
	m, was := &j.Spec.Model, before.Spec.Model
	if m.Name != was.Name {
		return
	}
	if j.inherits(autoHidden) {
		m.Hidden = was.Hidden
	}
	if slices.Contains(j.Spec.Auto, autoBatchNorm) {
		m.BatchNorm = was.BatchNorm
	}
	if slices.Contains(j.Spec.Auto, autoEmbeddingDim) {
		m.EmbeddingDim = was.EmbeddingDim
	}
	kept := slices.DeleteFunc(slices.Clone(was.FMFields), func(name string) bool { return fieldNamed(j.Spec.Data.Fields, name) < 0 })
	if len(was.FMFields) > 0 && len(kept) < 2 { // no pair is left
		return
	}
	if j.inherits(autoFMFields) || !j.FollowsRules() && len(m.FMFields) == 0 {
		m.FMFields = kept
	}
	if j.inherits(autoFMScale) || m.FMScale == 0 {
		m.FMScale = was.FMScale
	}
}

// keepWidths takes over what a search has found for the fields that both jobs have, unless the job
// gives its fields widths of its own.
func (j *Job) keepWidths(before *Job) error {
	e, found := &j.Spec.Embedding, before.Spec.Embedding
	if len(e.Fields) == 0 && e.Head == nil && j.Spec.Search == nil {
		e.Head = found.Head // without it the frequent values would lose most of what they have learned
	}
	if j.Spec.Search == nil && len(e.Fields) > 0 || len(found.Fields) == 0 {
		if j.Spec.Search != nil {
			return errors.New("spec.search: the model to continue from has no dimensions from a search; search without spec.from, or leave spec.search out")
		}
		return nil
	}
	fields := j.Spec.Data.ResolvedFields()
	j.Spec.Search = nil
	j.Spec.Auto = slices.DeleteFunc(slices.Clone(j.Spec.Auto), func(path string) bool { return path == autoSearchEpochs })
	e.Tables, e.Selector, e.Head = found.Tables, found.Selector, cmp.Or(e.Head, found.Head)
	e.Fields = slices.DeleteFunc(slices.Clone(found.Fields), func(f embedding.Field) bool {
		return !slices.ContainsFunc(fields, func(d Field) bool { return d.Name == f.Name })
	})
	for i, f := range e.Fields {
		if slices.ContainsFunc(j.Spec.Data.Begun(), func(d Field) bool { return d.Name == f.Name }) {
			// It is as wide as its vectors. The first-order weights go on.
			e.Fields[i] = embedding.Field{Name: f.Name, OwnLinear: f.OwnLinear || f.Method == embedding.None}
		}
	}
	return nil
}
