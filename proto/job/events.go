package job

import (
	"errors"
	"maps"
	"slices"

	"github.com/fathom-train/fathom/compute/optim"
)

// Events says that the training files are a log of who chose which item when. Workers build the records from it.
type Events struct {
	// User, Item, Time and Action name the columns of the log. The last two may be empty.
	User   string `json:"user"`
	Item   string `json:"item"`
	Time   string `json:"time,omitempty"`
	Action string `json:"action,omitempty"`
	// Actions has the weights of some actions, or "never". See Weight.
	Actions map[string]any `json:"actions,omitempty"`
	// Interval is how many seconds a follower waits between two updates.
	Interval int `json:"interval_seconds,omitempty"`
	// Holdout is the share of the newest events, which are first measured on and then trained on for FinalEpochs.
	Holdout     float64 `json:"holdout"`
	FinalEpochs int     `json:"final_epochs"`
	// Histories says whether the artifact has those of the users.
	Histories *bool `json:"histories,omitempty"`
	// CountOnce says that an item counts toward min_count with its events, and not again in the histories that have them.
	CountOnce bool `json:"count_once,omitempty"`
	// Forget lists files with users whose events are dropped.
	Forget []string `json:"forget,omitempty"`
	// Unlearned lists files whose events a warm start stores and counts, but does not train its towers on.
	Unlearned []string `json:"unlearned,omitempty"`
	// Trained says which files of servers a follower's model has.
	Trained *Trained `json:"trained,omitempty"`
	// Digest identifies what the workers have built, and Blend has the fitted weights of the final order.
	Digest string    `json:"digest,omitempty"`
	Blend  []float32 `json:"blend,omitempty"`
	// Continues says that the job is a warm start, all of whose events are the newest. It is no setting.
	Continues bool `json:"-"`
}

// The columns in which the records of an event log have the user's history.
const (
	HistoryItems   = "hist_item"
	HistoryActions = "hist_action"
)

// ChoiceWeight is the column with the weights of the records, if the actions have any.
const ChoiceWeight = "fathom_weight"

// ActionNever is the setting of an action that hides the item from its user.
const ActionNever = "never"

// actionWeightMax bounds the weight of an action.
const actionWeightMax = 1000

// Weight returns that of an action. One above 0 is a choice, which the model learns to predict. It is negative for ActionNever.
func (e *Events) Weight(action string) float32 {
	switch weight := e.Actions[action].(type) {
	case float64:
		return float32(weight)
	case int:
		return float32(weight)
	case string:
		return -1
	}
	return 1
}

// Weighted reports whether some choices count more than others.
func (e *Events) Weighted() bool {
	for action := range e.Actions {
		if weight := e.Weight(action); weight > 0 && weight != 1 {
			return true
		}
	}
	return false
}

// HasHistories reports whether the artifact has those of the users.
func (e *Events) HasHistories() bool { return e.Histories == nil || *e.Histories }

// The last two stages of a job with events, as orders name their splits.
const (
	SplitBlend  = "blend"
	SplitNewest = "newest"
)

// EventItems is the file with the catalog, among the records and in the artifact.
const EventItems = "items.parquet"

// CartWeights is the length of Events.Blend. Older models have TrendWeights, or without trends BlendWeights.
const CartWeights, TrendWeights, BlendWeights = 232, 84, 14

// IsBlend reports whether some weights are as many as any version has fitted.
func IsBlend(weights []float32) bool {
	return slices.Contains([]int{CartWeights, TrendWeights, BlendWeights}, len(weights))
}

// Records returns the data as the trainer reads them, from the files at root. For an event log, that is its DataFolder.
// The newest events are then the test split, unless there are no others.
func (d Data) Records(root string) Data {
	e := d.Events
	if d.Root = root; e == nil {
		return d
	}
	d.Events, d.Format, d.Header, d.Delimiter, d.Quotes, d.Decimal, d.Encoding = nil, FormatParquet, nil, "", "", "", ""
	d.Train, d.Catalog, d.MaxBadRecords, d.OfLog = []string{"newest/*.parquet"}, []string{EventItems}, 0, true
	if e.Weighted() {
		d.Weight = ChoiceWeight
	}
	if !e.Continues {
		d.Train, d.Valid, d.Test = []string{"train/*.parquet"}, []string{"valid.parquet"}, d.Train
	}
	return d
}

// OnNewest returns the job of the last stage, which trains on the newest events.
func (j *Job) OnNewest() *Job {
	s := *j
	s.Spec.Train.Epochs, s.Spec.Train.Monitor.PerEpoch = s.Spec.Data.Events.FinalEpochs, 1
	return &s
}

// WithBlend returns the job with fitted weights.
func (j *Job) WithBlend(weights []float32) *Job {
	s := j.apart()
	s.Spec.Data.Events.Blend = weights
	return s
}

func (j *Job) eventDefaults() {
	d := &j.Spec.Data
	if d.Events == nil {
		return
	}
	d.Events = new(*d.Events)
	d.Events.Continues, j.Spec.Checkpoint.AtEnd = j.Spec.From != nil, true
	setDefault(&d.Events.Holdout, 0.1)
	setDefault(&d.Events.FinalEpochs, 3)
	if !d.Events.Continues { // or else it is as in the earlier model
		setDefault(&d.Events.Histories, new(true))
	}
	// A record with a history is large, and the users are in random order already.
	setDefault(&d.ShuffleWindowRows, 1<<17)
	setDefault(&d.CacheBytes, 64<<20)
}

// keepEvents takes over the blend of the earlier model, which a few new events should move only a little.
// It also takes over what the job leaves out about actions and histories.
func (d *Data) keepEvents(was *Data) error {
	if d.Events == nil {
		return nil
	}
	if was.Events == nil {
		return errors.New("the model was not trained on an event log, so it has no histories to continue: train on the whole log, without --from")
	}
	d.Events.Blend = was.Events.Blend
	setDefault(&d.Events.Histories, was.Events.Histories)
	if d.Events.Actions == nil && d.Events.Action != "" {
		d.Events.Actions = was.Events.Actions
	}
	return nil
}

func (c *checker) events(j *Job) {
	const path = "spec.data.events"
	d, t, e := &j.Spec.Data, &j.Spec.Train, j.Spec.Data.Events
	if e == nil {
		return
	}
	if c.needsColumns(path, d); d.Retrieval() == nil {
		c.fault(path, "needs a task of type retrieval: fathom init --events writes such a job")
		return
	}
	named := slices.DeleteFunc([]string{e.User, e.Item, e.Time, e.Action}, func(column string) bool { return column == "" })
	if e.User == "" || e.Item == "" || len(slices.Compact(slices.Sorted(slices.Values(named)))) < len(named) {
		c.fault(path, "user, item, time and action must be different columns, and only time and action may be left out")
	}
	if e.Time == "" && e.Continues {
		c.fault(path, "the log has no time, so an update cannot put new events after the model's own: name the column as time, or train on the whole log each time, without --from, --follow or --serve")
	}
	badDigest := e.Digest != "" && !stateHash.MatchString(e.Digest)
	badBlend := len(e.Blend) > 0 && !IsBlend(e.Blend)
	if badDigest || badBlend {
		c.fault(path, "fathom fills in digest and blend: leave them out")
	}
	if len(e.Unlearned) > 0 && !e.Continues {
		c.fault(path+".unlearned", "needs a warm start: move these files to spec.data.train")
	}
	c.actions(e)
	const byTime, alike, goesOn = "the newest events are held out: remove it", "every event counts alike: remove it", "training goes on with the newest events: "
	ends := func(o *optim.Config) bool {
		return o != nil && (o.Schedule == optim.Linear || o.Schedule == optim.Cosine)
	}
	for _, s := range []struct {
		given     bool
		path, why string
	}{
		{len(d.Valid) > 0, "data.valid", byTime}, {len(d.Test) > 0, "data.test", byTime}, {d.Holdout != nil, "data.holdout", byTime}, {d.InTime(), "data.order", byTime},
		{d.Weight != "", "data.weight", "weights belong to the actions: use its setting actions"}, {d.Group != "", "data.group", alike}, {d.Retrieval().Column != "", "data.tasks[0].column", alike},
		{d.Rules < RulesNormal, "data.rules", "ids need their normal form: remove it"},
		{d.HasStatistics(), "data.fields", "the blend has the counts: remove the statistics"},
		{len(d.Begun()) > 0, "data.fields", "pretrained vectors belong into the catalog: make them a dense input"},
		{j.Spec.Search != nil, "search", goesOn + "use --budget"}, {t.AverageWeights, "train.average_weights", goesOn + "set it to false"},
		{ends(&t.Optimizer), rowOptimizer + ".schedule", goesOn + "set it to constant"}, {ends(t.DenseOptimizer), denseOptimizer + ".schedule", goesOn + "set it to constant"},
	} {
		if s.given {
			c.fault("spec."+s.path, "with %s, %s", path, s.why)
		}
	}
	user := d.TowerColumns(false)
	if !slices.Contains(user, HistoryItems) || slices.ContainsFunc(user, func(name string) bool { return name != HistoryItems && (name != HistoryActions || e.Action == "") }) {
		c.fault("spec.data.fields", "with %s, the user's tower reads the column %s, with an action also %s, and no other; list the item's fields in the task", path, HistoryItems, HistoryActions)
	}
	if len(d.Catalog) == 0 && len(d.TowerColumns(true)) > 1 {
		c.fault("spec.data.catalog", "is required, because the item's tower reads more than the id")
	}
}

func (c *checker) actions(e *Events) {
	const path = "spec.data.events.actions"
	if len(e.Actions) > 0 && e.Action == "" {
		c.fault(path, "needs the column of the actions: name it as spec.data.events.action")
	}
	for _, action := range slices.Sorted(maps.Keys(e.Actions)) {
		valid := e.Actions[action] == ActionNever
		switch e.Actions[action].(type) {
		case int, float64:
			valid = e.Weight(action) >= 0 && e.Weight(action) <= actionWeightMax
		}
		if !valid {
			c.fault(path, "action %.40q needs a weight from 0 to %d, or the word %s", action, actionWeightMax, ActionNever)
		}
	}
}

var eventRules = map[string]rule{
	"spec.data.events":                  means("Says that the training files are an [event log](event-logs.md), from which the workers build the records of a retrieval task.").byDefault("none"),
	"spec.data.events.user":             means("The column with the id of the user."),
	"spec.data.events.item":             means("The column with the id of the item."),
	"spec.data.events.time":             means("The column with the time: timestamps, dates, or numbers that grow with time.").byDefault("none: the model [cannot be updated](event-logs.md#logs-without-a-time)"),
	"spec.data.events.action":           means("The column with the kind of event, such as view or purchase. Histories have it as `hist_action`.").byDefault("none"),
	"spec.data.events.actions":          means("What each [action](event-logs.md#actions) means, such as `{purchase: 5, view: 1, impression: 0, dislike: never}`. A number is its weight, and `never` hides the item from that user.").byDefault("every action has the weight 1, or in a warm start that of the earlier model"),
	"spec.data.events.interval_seconds": means("How long a follower waits after the start of one update before it takes new files.").in(0, 1e7).byDefault("`0`"),
	"spec.data.events.holdout":          means("The share of the newest events, on which the model is measured before it trains on them. In a warm start, these are all new events.").in(0.0001, 0.5).byDefault("`0.1`"),
	"spec.data.events.final_epochs":     means("How many epochs the model trains on the newest events.").in(1, 100).byDefault("`3`"),
	"spec.data.events.histories":        means("Whether the artifact has the users' histories, which are [personal data](event-logs.md#personal-data).").byDefault("`true`, or in a warm start as in the earlier model"),
	"spec.data.events.count_once":       means("Whether an item reaches its `min_count` only by its own events. Otherwise it also counts in every history that has it, so that one event is usually enough.").byDefault("`false`"),
	"spec.data.events.forget":           means("Files with the user column of the log. The events of these users are dropped, also those that an earlier model has stored, and in all later warm starts.").byDefault("none"),
	"spec.data.events.unlearned":        means("Files whose events a warm start adds to the histories and counts, without training on them. A follower fills it in after a rollback.").byDefault("none"),
	"spec.data.events.trained":          means("Which files of servers the model has, so that a server need not read them. A follower fills it in."),
	"spec.data.events.trained.follower": means("Identifies the follower in the names of the files that it has merged."),
	"spec.data.events.trained.model":    means("The number of the model."),
	"spec.data.events.trained.until":    means("When the newest of these files was written, in milliseconds since 1970.").in(0, 1e15),
	"spec.data.events.trained.sums":     means("A checksum of the files' names for each period of five minutes."),
	"spec.data.events.digest":           means("Identifies the records that were built. fathom fills it in."),
	"spec.data.events.blend":            means("The fitted weights of the final order. fathom fills them in."),
}
