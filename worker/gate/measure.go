package gate

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"math"
	"reflect"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/leak"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// sampleRecords bounds the records of a file or split that are scored and looked up in the model.
const sampleRecords = 1 << 15

// measured is a file's statistics, with what the checks need to tell them from chance.
type measured struct {
	report.FileStats
	aucError float64
	// errors are the standard errors of the tasks' metrics.
	errors byTask
	// leastCardinality is Cardinality if weights are counts of equal records. It is empty if all weights are equal.
	leastCardinality map[string]float64
	// inputs has what the inputs say about the labels of each task. A job without tasks has the key "".
	inputs map[string]leak.Measured
	// unprepared says that the model lacks inputs here which it had on all recent files.
	unprepared bool
	// fitted marks the fields whose numbers are binned or standardized.
	fitted map[string]bool
	// misfits says, by field, how its numbers have left the bins or the scale of the model.
	misfits map[string]string
	// independent is, by field, the number of equally frequent values that would vary as much as the sample's.
	independent map[string]float64
	// values are the keys of the sample, in any order.
	values []shard.Key
	// short reports whether the records span only a part of a day. It may read the files. It is nil if nothing is known.
	short func() bool
	// few says that it has failed for too few records.
	few bool

	// What a walk needs and finds.

	files []string
	// trusted says that it needs no check, and partial that it has failed one and spans only a part of a day.
	trusted, partial bool
	failures         []report.GateFailure
	// plausible and accepted are as in Finding.
	plausible bool
	accepted  string
}

// setAUC notes the AUC on so many of the file's records, with its standard error for a model that guesses.
func (m *measured) setAUC(auc float64, records int64) {
	n := float64(records) * rateSize(m.FileStats) / float64(m.Records)
	if rate := m.LabelRate; !math.IsNaN(auc) && rate > 0 && rate < 1 {
		m.AUC, m.aucError = &auc, math.Sqrt(1/(12*n*rate*(1-rate)))
	} else if !math.IsNaN(auc) && rate == 1 { // of retrieval, where each record has its own
		m.AUC, m.aucError = &auc, math.Sqrt(1/(12*n))
	}
}

// setQuality notes how a model has done on so many records of the file.
func (m *measured) setQuality(q report.Quality, records int64) {
	m.setAUC(float64(q.AUC), records)
	if _, err := json.Marshal(q); err == nil { // absurd labels can make a loss infinite, and the verdict must still be stored
		m.Scores = &q
	}
	for k := range m.Tasks {
		if t, of := &m.Tasks[k], q.Of(m.Tasks[k].Task); of.Task != "" && of.AUC.Defined() {
			t.AUC, t.Scored = new(float64(of.AUC)), int64(of.Samples)
		}
	}
}

// setScores is setQuality with the metrics that only the predictions themselves give.
func (m *measured) setScores(s *scored) {
	m.setQuality(report.Measured(s.Result), int64(len(s.Losses)))
	var metrics byTask
	metrics, m.errors = s.rankings()
	for k := range m.Tasks {
		if t := &m.Tasks[k]; t.Classes != nil || t.Numbers != nil {
			t.Metrics = metrics[t.Task]
		}
	}
}

// taskMetrics returns how well the scored model ranks the labels of each task.
func (m *measured) taskMetrics() byTask {
	all := byTask{}
	for _, t := range m.Tasks {
		if len(t.Metrics) > 0 {
			all[t.Task] = t.Metrics
		} else if t.AUC != nil {
			all[t.Task] = map[string]float64{metricAUC: *t.AUC}
		}
	}
	return all
}

func (m *measured) forgetAUC() {
	m.AUC, m.Tasks = nil, slices.Clone(m.Tasks)
	m.Scores = nil
	for k := range m.Tasks {
		m.Tasks[k].AUC, m.Tasks[k].Metrics = nil, nil
	}
}

// measure reads a period of some data, and if score is set, scores a sample of it.
func (e *examination) measure(ctx context.Context, of job.Data, p period, score bool) (*measured, error) {
	m := &measured{FileStats: p.stats(), files: p.files}
	d, by := asTest(of, p.files...), cmp.Or(e.current, e.trained)
	var known dataset.Inventory
	if of.Weight == e.Job.Spec.Data.Weight && !onlyMatured(d) { // the first pass has counted all records, with the job's weights
		known = e.inventory
	}
	data, err := count(ctx, known, d, e.history, &m.FileStats)
	var caused interface{ JobCause() string }
	if errors.As(err, &caused) && caused.JobCause() == job.CauseEmptySplit {
		return m, nil // a header alone, which training accepts beside other files
	}
	if err != nil {
		return nil, err
	}
	if err := matchOldDigest(ctx, d, e.learned, &m.FileStats); err != nil {
		return nil, errors.Join(err, data.Close())
	}
	split, _ := data.Split("test")
	raw, err := split.RawSample(ctx, sampleRecords/probe.PieceRows, probe.PieceRows)
	if err != nil || m.Records == 0 {
		return m, errors.Join(err, data.Close())
	}
	sample, err := sampleAndClose(ctx, data, "test")
	if err != nil {
		return nil, err
	}
	var beside sync.WaitGroup
	defer beside.Wait()
	beside.Go(func() { m.setCardinalities(raw, d.ResolvedFields(), e.Job.TimeColumn()) })
	if e.log.job == nil {
		beside.Go(func() { m.setQuartiles(raw, d) })
	}
	beside.Go(func() { m.setInputs(leak.InSample(raw, d, e.Job.TimeColumn())) })
	withNewTables := sample
	if sample, err = e.readFor(ctx, by, d, "test", sample); sample == nil {
		e.note(unfit)
		return m, err
	}
	var uncounted error
	beside.Go(func() { uncounted = e.countUnknown(m, by, sample) })
	var scores *scored
	if score && len(e.shared) > 0 {
		scores, err = e.score(ctx, by, sample)
	}
	beside.Wait()
	if err = cmp.Or(uncounted, err); err == nil && scores != nil {
		m.setScores(scores)
	}
	if err != nil || scores == nil || !e.staleTables {
		return m, err
	}
	// A model that lacks the day's keys cannot tell whether the day is sound. So only the history gets the scores that it has served.
	if sample, err = e.readFor(ctx, withTables(by, d), d, "test", withNewTables); sample == nil {
		return m, err
	}
	served := m.Scores
	if scores, err = e.score(ctx, by, sample); err == nil {
		m.setScores(scores)
		m.Scores = served
	}
	return m, err
}

// asTest describes all records of training files as a test split, which is neither shuffled nor sampled.
func asTest(d job.Data, files ...string) job.Data {
	d.Train, d.Valid, d.Test, d.Holdout, d.Order = nil, nil, files, nil, ""
	d.Learned = nil
	if onlyMatured(d) {
		return d
	}
	return d.Checking(job.AllRecords)
}

// unlogged is for reading data of which training has logged everything.
var unlogged = slog.New(slog.DiscardHandler)

func (e *examination) readSample(ctx context.Context, d job.Data, split string) (*probe.Records, error) {
	data, err := e.inventory.OpenSome(ctx, d, split, sampleRecords, unlogged)
	if err != nil {
		return nil, err
	}
	return sampleAndClose(ctx, data, split)
}

func sampleAndClose(ctx context.Context, data *dataset.Set, split string) (*probe.Records, error) {
	sample, err := probe.Read(ctx, data, split, sampleRecords)
	return sample, errors.Join(err, data.Close())
}

// readFor returns the records of a sample as a model reads them in service, with its own fields and its own side tables. It
// returns nil if the files do not have these fields any more, or if they give other records.
func (e *examination) readFor(ctx context.Context, m *probe.Model, d job.Data, split string, sample *probe.Records) (_ *probe.Records, err error) {
	was := m.Job.Spec.Data
	as := d.ReadAs(was)
	if hasOtherTables(m, d) {
		if as, err = dataset.AsServed(ctx, d, was, false); err != nil {
			return nil, err
		}
	} else if reflect.DeepEqual(was.Fields, d.Fields) && slices.Equal(was.Dense, d.Dense) && reflect.DeepEqual(was.WithoutFits().Retrieval(), d.WithoutFits().Retrieval()) {
		return sample, nil
	}
	if was.Retrieval() != nil || d.Retrieval() != nil { // such a task names fields
		as.Tasks, as.Label, as.PositiveLabel = was.Tasks, was.Label, was.PositiveLabel
	}
	if len(d.Catalog) == 0 {
		as.Catalog = was.Catalog
	}
	own, err := e.readRequiring(ctx, as, d, split)
	if own == nil || !sameLabels(own, sample) {
		return nil, err
	}
	return own, nil
}

// readRequiring reads a sample with other fields than those of d. It returns nil if the files lack one: a column that the job has
// given up is not an empty one.
func (e *examination) readRequiring(ctx context.Context, other, d job.Data, split string) (*probe.Records, error) {
	other.Shown = unread(featureColumns(other), d)
	sample, err := e.readSample(ctx, other, split)
	if isInput(err) {
		return nil, nil
	}
	return sample, err
}

const unfit = "the checks that need the current model are skipped, because the new records do not fit its fields"

func sameLabels(a, b *probe.Records) bool {
	return slices.EqualFunc(a.Pieces, b.Pieces, func(a, b *dataset.Batch) bool {
		return slices.Compare(a.Truth(0, a.N), b.Truth(0, b.N)) == 0 // for which missing ones are equal
	})
}
