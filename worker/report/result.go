// Package report is what people and programs are told of a job: its status, its result with the
// page for the browser, and what its data are like.
package report

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/compute/supernet/strategy"
	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/proto/version"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/newfile"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained"
)

// Result is the outcome of a job that is done: the content of result.json.
type Result struct {
	Job        string `json:"job"`
	SpecDigest string `json:"spec_digest"`
	// ModelHash identifies the model to the last bit: 32 hex digits.
	ModelHash string `json:"model_hash"`
	// DataVersions names the version of each Delta Lake or Iceberg table that the job has read.
	DataVersions []checkpoint.DataVersion `json:"data_versions,omitempty"`
	// Metrics holds the last score of every split that was evaluated. FinalStage says of which model.
	Metrics map[string]Quality `json:"metrics"`
	// FullMetrics has the scores of the trained model, if a serving budget exports a smaller one. Metrics are then the smaller model's.
	FullMetrics map[string]Quality `json:"full_model_metrics,omitzero"`
	Epochs      []Epoch            `json:"epochs"`
	// KeptEpoch is the one whose model was kept, if the job has validations.
	KeptEpoch uint64 `json:"kept_epoch,omitempty"`
	// FinalStage is there if the model has trained on the held-out records. Compared, Importance and Calibration are then of
	// the model before that.
	FinalStage *FinalStage `json:"final_stage,omitempty"`
	// Compared has the model beside the simple baselines, by split. Linear describes one of them, if it was trained.
	Compared map[string]Comparison `json:"baseline_scores,omitempty"`
	Linear   *Linear               `json:"linear_baseline,omitempty"`
	// LoggedOrder is there for a ranker that was trained on the log of a server.
	LoggedOrder *LoggedOrder `json:"logged_order,omitempty"`
	// Recommender is there for an event log. Metrics and Epochs are then those of the towers alone.
	Recommender *Recommender `json:"recommender,omitempty"`
	// Importance is there once the model is exported.
	Importance *Importance `json:"feature_importance,omitempty"`
	// Calibration is there when the job has held-out records.
	Calibration *Calibrated `json:"calibration,omitempty"`
	// Parts are there when the job was trained in the order of time.
	Parts  []Part  `json:"parts,omitempty"`
	Tables []Table `json:"tables"`
	// IDs are there for tables whose rows come and go.
	IDs []IDCount `json:"ids,omitempty"`
	// Evicted counts the rows that the training budget had no room for, and those that have expired beside them.
	Evicted uint64 `json:"evicted_rows,omitempty"`
	// SamplesPerSecond is over the whole training, evaluations left out.
	SamplesPerSecond float64            `json:"samples_per_second"`
	WallSeconds      float64            `json:"wall_seconds"`
	TrainSeconds     float64            `json:"train_seconds"`
	CPUSeconds       map[string]float64 `json:"cpu_seconds"` // by role
	Processes        map[string]int     `json:"processes"`   // by role
	Restarts         map[string]int     `json:"restarts,omitempty"`
	// TeacherAUC is what the hidden truth of synthetic data reaches itself on
	// the test split; absent when the data does not know it.
	TeacherAUC float64           `json:"teacher_auc,omitempty"`
	Splits     map[string]uint64 `json:"splits"` // rows
	Steps      uint64            `json:"steps"`
	// Stopped says why the training ended before its last epoch.
	Stopped string `json:"stopped,omitempty"`
	// Warnings are about the scores, Notices about the data.
	Warnings []string         `json:"warnings,omitempty"`
	Notices  []dataset.Notice `json:"notices,omitempty"`
	// Diagnosed says that a warning or the publishing gate reports a failed training: see warnOfScores.
	Diagnosed bool `json:"-"`
	// ScoreWarnings are the Warnings that warnOfScores has added.
	ScoreWarnings []string `json:"-"`
	// Fields are those of the data.
	Fields   []Field      `json:"fields,omitempty"`
	Cluster  Cluster      `json:"cluster"`
	Versions version.Info `json:"versions"`
	// Search is there when the job searched for widths.
	Search *strategy.Report `json:"search,omitempty"`
	// Budget is there when the exported model has one.
	Budget *Budget `json:"budget,omitempty"`
	// Frontier has the other models that the search of the budget has found.
	Frontier *frontier.Frontier `json:"frontier,omitempty"`
	// Baselines, MissingBaselines and the model's own Passes over the data are there when it was to be compared.
	Baselines        []Baseline        `json:"baselines,omitempty"`
	MissingBaselines []MissingBaseline `json:"missing_baselines,omitempty"`
	Passes           uint64            `json:"passes,omitempty"`
	// Kept tells, table by table, which rows pruning has kept.
	Kept []KeptRows `json:"kept_rows,omitempty"`
	// Checkpoints are there when some were made, or should have been.
	Checkpoints *Checkpoints `json:"checkpoints,omitempty"`
	// Gate is the verdict of the publishing gate on a model that continues from another.
	Gate *Verdict `json:"gate,omitempty"`
	// Artifact is the exported model.
	Artifact *Artifact `json:"artifact,omitempty"`
	// Published is the model's location in a store, in the output of fathom run --publish.
	Published string `json:"published,omitempty"`
	// Profile is there when the run was profiled.
	Profile *Profile `json:"profile,omitempty"`
}

// Epoch is the validation after an epoch.
type Epoch struct {
	Epoch uint64 `json:"epoch"`
	Step  uint64 `json:"step"`
	// LearningRateFactor is what the plateaus before had made of the rates; Best
	// marks validations better than all before.
	LearningRateFactor float32  `json:"learning_rate_factor"`
	Best               bool     `json:"best,omitempty"`
	Valid              *Quality `json:"valid,omitempty"`
}

// Table is the size of a table, or of all dense tensors.
type Table struct {
	Name       string `json:"name"`
	Rows       uint64 `json:"rows,omitempty"`
	Parameters uint64 `json:"parameters"`
	Bytes      uint64 `json:"bytes"`
	StateBytes uint64 `json:"state_bytes"` // with the optimizer's slots, and the counts of values without a row
}

// Cluster is the size of the cluster that the job asked for, or that it found where it did not ask.
type Cluster struct {
	Workers  int `json:"workers"`
	PS       int `json:"ps"`
	Replicas int `json:"replicas"`
	Shards   int `json:"shards"`
}

// New collects the result from the job's final status.
func New(s *proto.JobStatus) (*Result, error) {
	j, err := job.FromJSON(s.GetSpec())
	if err != nil {
		return nil, fmt.Errorf("spec of job %s from the coordinator: %w", s.GetJob(), err)
	}
	r := &Result{
		Job: s.GetJob(), SpecDigest: s.GetSpecDigest(), ModelHash: s.GetModelHash(),
		Metrics: map[string]Quality{}, Epochs: []Epoch{}, Tables: []Table{},
		CPUSeconds: map[string]float64{}, Processes: map[string]int{}, Splits: map[string]uint64{},
		WallSeconds:  time.Duration(s.GetEndedUnixNano() - s.GetCreatedUnixNano()).Seconds(),
		TrainSeconds: s.GetTrainSeconds(),
		TeacherAUC:   show.Finite(s.GetTeacherAuc()),
		Steps:        s.GetStep(),
		Stopped:      s.GetStopped(),
		Cluster:      Cluster{j.Spec.Cluster.Workers, j.Spec.Cluster.PS, j.Spec.Cluster.Replicas, j.Spec.Cluster.Shards},
		Versions:     version.Read(),
		Checkpoints:  checkpointsOf(s),
	}
	for node, times := range s.GetRestarts() {
		if r.Restarts == nil {
			r.Restarts = map[string]int{}
		}
		r.Restarts[node] = int(times)
	}
	if text := s.GetVersions(); len(text) > 0 { // the coordinator decides the model, whoever writes the report
		r.Versions = version.Info{}
		if err := json.Unmarshal(text, &r.Versions); err != nil {
			return nil, fmt.Errorf("versions of job %s from the coordinator: %w", s.GetJob(), err)
		}
	}
	if r.DataVersions, err = checkpoint.DataVersionsOf(s.GetSnapshot()); err != nil {
		return nil, err
	}
	r.Parts, r.Fields = PartsOf(s), fieldsOf(s)
	r.addScores(s.GetScores(), s.GetStage(), j.Spec.Train.RestoreBest)
	r.Notices = NoticesOf(s)
	r.addDivergence(j, s.GetSplits())
	for _, t := range s.GetTables() {
		r.Tables = append(r.Tables, Table{t.GetName(), t.GetRows(), t.GetParameters(), t.GetBytes(), t.GetStateBytes()})
	}
	r.IDs = idsOf(s)
	r.addEvictions(j)
	if r.Recommender, err = RecommenderOf(s); err != nil {
		return nil, err
	} else if r.Recommender != nil {
		r.Warnings = append(r.Warnings, r.Recommender.Warnings()...)
		if j.Spec.Budget.Serves() && s.GetFinalStage().GetMeasured() == "" {
			r.Warnings = append(r.Warnings, "the scores of the budget are those of the towers on events that they have trained on: compare them only with each other")
		}
	} else {
		r.addConstant()
	}
	r.addFinalStage(s, j)
	r.addCalibration(s, j)
	r.SetVerdict(VerdictOf(s))
	if text := s.GetSearch(); len(text) > 0 {
		r.Search = new(strategy.Report)
		if err := json.Unmarshal(text, r.Search); err != nil {
			return nil, fmt.Errorf("search of job %s from the coordinator: %w", s.GetJob(), err)
		}
	}
	if text := s.GetFrontier(); len(text) > 0 {
		found := new(frontier.Frontier)
		if err := json.Unmarshal(text, found); err != nil {
			return nil, fmt.Errorf("frontier of job %s from the coordinator: %w", s.GetJob(), err)
		}
		if err := r.SetFrontier(found); err != nil {
			return nil, err
		}
	}
	for _, u := range s.GetUsage() {
		r.CPUSeconds[u.GetRole()] = show.Finite(u.GetCpuSeconds())
		r.Processes[u.GetRole()] = int(u.GetProcesses())
	}
	for _, p := range s.GetSplits() {
		if !p.GetSeen() {
			r.Splits[p.GetSplit()] = p.GetRows()
		}
	}
	r.SamplesPerSecond = show.Finite(s.GetSamplesPerSecond())
	trained := j.Samples(int64(r.Splits["train"]), int64(r.Steps))
	if j.Spec.Data.InTime() {
		trained = int64(r.Splits["train"])
	}
	if f := s.GetFinalStage(); f != nil {
		trained = int64(f.GetSamplesBefore() + f.GetRecords()*f.GetEpochs())
	}
	if trained > 0 && r.TrainSeconds > 0 && j.Spec.From == nil { // else steps are counted on from those of the model before
		r.SamplesPerSecond = float64(trained) / r.TrainSeconds
	}
	if found := s.GetPublication().GetFindings(); len(found) > 0 {
		err = json.Unmarshal(found, r)
	}
	return r, err
}

// Superseded begins the warning of a job whose model is not the current one of its store.
const Superseded = "the job was published before"

// Unjudged begins the warning of a job whose model has replaced another one without being compared with it.
const Unjudged = "the publishing gate has not compared this model with the one that it replaces"

// PublishingWarnings returns the warnings that a model store has added to a result.
func PublishingWarnings(r *Result) []string {
	return slices.DeleteFunc(slices.Clone(r.Warnings), func(w string) bool { return !strings.HasPrefix(w, Superseded) && !strings.HasPrefix(w, Unjudged) })
}

// Findings returns those members of the result that a summary shows and that a job's status does not tell.
func (r *Result) Findings() ([]byte, error) {
	return json.Marshal(map[string]any{"budget": r.Budget, "feature_importance": r.Importance,
		"baseline_scores": r.Compared, "linear_baseline": r.Linear, "logged_order": r.LoggedOrder, "warnings": r.Warnings})
}

// addScores fills Metrics with the last score of every split and Epochs with
// the validation after each epoch. Where the job went back to the model of the
// best validation, that one counts, not the last. Scores of another stage than the
// last, that is of a supernet, are left out, and those of parts and of the final stage.
func (r *Result) addScores(scores []*proto.Score, stage string, restored bool) {
	for _, s := range scores {
		if s.GetStage() != stage || s.GetPart() > 0 || s.GetFinal() {
			continue
		}
		q, valid := QualityOf(s), s.GetSplit() == "valid" && !s.GetCalibrated()
		if !valid || s.GetBest() || !restored {
			r.Metrics[s.GetSplit()] = q
		}
		if valid && (s.GetBest() || !restored) {
			r.KeptEpoch = s.GetEpoch()
		}
		if valid {
			r.Epochs = append(r.Epochs, Epoch{Epoch: s.GetEpoch(), Step: s.GetVersion(),
				LearningRateFactor: s.GetLearningRateFactor(), Best: s.GetBest(), Valid: &q})
		}
	}
}

// bestPossibleLine states the test AUC of the hidden model that has generated the data.
func bestPossibleLine(auc float64) string {
	return fmt.Sprintf("best possible test AUC on these generated data: %.4f", auc)
}

// teacherShare is how far the test AUC has come on the way from 0.5, a coin, to
// the teacher's.
func (r *Result) teacherShare() (share float64, ok bool) {
	q, tested := r.Metrics["test"]
	if !tested || !q.AUC.Defined() || r.TeacherAUC <= 0.5 {
		return 0, false
	}
	return (float64(q.AUC) - 0.5) / (r.TeacherAUC - 0.5), true
}

// Outcome is what there is to show and to write to result.json.
type Outcome interface {
	WriteSummary(w io.Writer)
}

// ResultFile has the outcome, in a working directory and beside a published model.
const ResultFile = trained.ResultFile

// WriteFile writes the outcome to path.
func WriteFile(path string, r Outcome) error {
	return newfile.Write(path, func(w io.Writer) error { return Write(w, r) })
}

// Write writes the outcome as JSON.
func Write(w io.Writer, r Outcome) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	return e.Encode(r)
}

// Read reads the result in a file or at a URL.
func Read(ctx context.Context, location string) (*Result, error) {
	text, err := readAll(ctx, location)
	if err != nil {
		return nil, fmt.Errorf("read the result: %w", err)
	}
	r := new(Result)
	if err := json.Unmarshal(text, r); err != nil {
		return nil, fmt.Errorf("read the result %s: %w", location, err)
	}
	return r, nil
}

func readAll(ctx context.Context, location string) (text []byte, err error) {
	if !bucket.IsURL(location) {
		f, err := bucket.AllowlistOf(ctx).Open(location)
		if err != nil {
			return nil, err
		}
		defer f.Close() // read only
		return io.ReadAll(f)
	}
	if err := checkpoint.CheckLocation(location); err != nil {
		return nil, err
	}
	folder, name := checkpoint.Split(location, 1)
	return checkpoint.ReadFile(ctx, folder, name)
}
