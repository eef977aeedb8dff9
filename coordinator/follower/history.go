package follower

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/bucket"
)

// A follower keeps a history of its days beside its models. The gate's measurements go there before the outcome of their job is
// stored, because the checkpoint that has them may be deleted after that. The outcomes follow from the list of files, whenever
// the history is read or written. So writing it twice, or not at all until later, does no harm.

// HistoryOrder asks for the history of a model store, as it follows from a chain.
type HistoryOrder struct {
	Models string
	Links  chain.Chain
	// Store says that the history is written, too.
	Store bool
	// Judged is a job to enter, or nil.
	Judged *Judged
	// Days is how many of the newest days are returned, or 0 for all.
	Days int
}

// Judged is a job that is done and has its verdict.
type Judged struct {
	Link       chain.Link
	Status     *proto.JobStatus
	Checkpoint string
	// Present are the files that are there now.
	Present []chain.File
}

// History is what ModelStore.History returns.
type History struct {
	// Days is a JSON list of report.Day.
	Days []byte
	// Newest is the store's current model, or 0.
	Newest uint64
	// Gauges describe the newest day, by the names in DayGauges.
	Gauges map[string]float64
}

// The gauges of a follower. Those of a day are absent if it lacks the figure.
const (
	GaugeRecords   = "day_records"
	GaugeLabelRate = "day_label_rate"
	GaugeAUC       = "day_auc"
	GaugeAUCFloor  = "day_auc_floor"
	GaugeLevel     = "day_level"
	GaugeRefused   = "retraining_refused"
)

// DayGauges has the help text of each.
var DayGauges = map[string]string{
	GaugeRecords:   "Records of the newest day that the served model was scored on.",
	GaugeLabelRate: "Label rate of that day.",
	GaugeAUC:       "AUC of the served model on that day, before it was trained on it.",
	GaugeAUCFloor:  "The lowest AUC on that day that the days before it make plausible.",
	GaugeLevel:     "Mean prediction of the served model on that day, divided by the label rate.",
	GaugeRefused:   "1 if the last retraining that was due was refused or given up.",
}

// daysTold is how many days a coordinator tells.
const daysTold = 100

// historyKept is what keepHistory remembers. Only Run uses it, except for the History.
type historyKept struct {
	History
	// of is the state of the follower that the History is of.
	of historyState
	// trouble is why the last attempt has failed, and notBefore when the next one is due.
	trouble   trouble
	notBefore time.Time
}

// historyState changes whenever the history may.
type historyState struct {
	version   int
	listed    bool
	published uint64
}

// keepHistory brings the history up to date. Training goes on without it.
func (m *Manager) keepHistory(ctx context.Context, f *follower) error {
	m.mu.Lock()
	state := historyState{f.version + 1, f.listed, f.published}
	m.mu.Unlock()
	if f.history.of == state || time.Now().Before(f.history.notBefore) {
		return nil
	}
	h, err := m.storeHistory(ctx, f, nil)
	if err != nil {
		f.history.notBefore = time.Now().Add(TroublePause)
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	f.history = historyKept{History: h, of: state}
	return nil
}

// enterJob adds the gate's measurements to the history. It fails only if they would be lost to an outage.
func (m *Manager) enterJob(ctx context.Context, f *follower, j *Judged) error {
	if _, err := m.storeHistory(ctx, f, j); bucket.Passing(err, false) {
		return fmt.Errorf("store the history beside the models: %w", err)
	}
	return nil
}

// storeHistory writes the history, with a job that may be nil, and logs a failure.
func (m *Manager) storeHistory(ctx context.Context, f *follower, j *Judged) (h History, err error) {
	bounded, cancel := context.WithTimeout(ctx, arrivalsTimeout)
	defer cancel()
	list, err := m.ownList(bounded, f)
	if list != nil { // else nothing has been trained, or the volume is not mounted
		order := HistoryOrder{Models: f.record.Models, Links: list.Links, Store: true, Judged: j, Days: daysTold}
		if j != nil {
			order.Links = order.Links.Apply([]chain.Link{j.Link})
		}
		h, err = m.Storage.History(bounded, order)
	}
	if f.history.trouble.isNew(err) && ctx.Err() == nil {
		m.Log.Warn("the history beside the models is not up to date", "error", err)
	}
	return h, err
}

// retellHistory gives the answer to a correction the outcomes that follow from it. Run stores them a moment later.
func (m *Manager) retellHistory(ctx context.Context, told *proto.Follower) {
	now, err := readFollower(ctx, m.Storage, told.GetModels(), daysTold)
	if err != nil {
		m.Log.Warn("the history beside the models cannot be read", "error", err)
	}
	told.History = now.GetHistory()
}

// Stored returns what a model store tells of its follower, with all its days, or nil if it has none. It needs no cluster, and so
// knows neither the files that wait nor any trouble.
func Stored(ctx context.Context, h ModelStore, models string) (*proto.Follower, error) {
	return readFollower(ctx, h, models, 0)
}

func readFollower(ctx context.Context, h ModelStore, models string, days int) (*proto.Follower, error) {
	list, err := readList(ctx, models)
	if list == nil {
		return nil, err
	}
	f := &follower{record: record{Models: models}, job: new(job.Job), chain: list.Links}
	f.job.Metadata.Name = list.Job
	if f.history.History, err = h.History(ctx, HistoryOrder{Models: models, Links: list.Links, Days: days}); err != nil {
		return nil, err
	}
	f.published = f.history.Newest
	told := f.tell()
	if f.published > 0 { // it differs from the head after a rollback in the store
		told.Newest = (&chain.Link{Number: f.published}).Name()
	}
	return told, nil
}

// Gauges returns the values of the DayGauges that the follower has.
func (m *Manager) Gauges() map[string]float64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	f := m.follower
	if f == nil {
		return nil
	}
	all := map[string]float64{GaugeRefused: 0}
	maps.Copy(all, f.history.Gauges)
	for _, link := range slices.Backward(f.chain) {
		if link.State == chain.Trained && link.Fresh != nil {
			if link.Fresh.Why != "" {
				all[GaugeRefused] = 1
			}
			break
		}
	}
	return all
}
