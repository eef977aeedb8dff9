package job

import "slices"

// Updates keeps a model that is updated for years as small and as good as a fresh one. It has no effect on a first training.
type Updates struct {
	// TimeColumn has the time of each record.
	TimeColumn string `json:"time_column,omitempty"`
	// ExpireDays is after how many days of records without its value a row is evicted; 0: never.
	ExpireDays *int `json:"expire_days,omitempty"`
	// ExpireFiles is for how many training files it stays in any case.
	ExpireFiles *int `json:"expire_files,omitempty"`
	// RetrainShare is the share of a follower's recent data that must be new before it trains from scratch again; 0: never.
	RetrainShare *float64 `json:"retrain_share,omitempty"`
	// Calendar is filled in by the coordinator, for a warm start whose rows expire.
	Calendar *Calendar `json:"calendar,omitempty"`
}

const (
	// expireDaysDefault keeps a visitor who comes once a quarter.
	expireDaysDefault = 120
	// expireFilesDefault protects a slow log, in which a file spans months and ids return after years.
	expireFilesDefault  = 60
	retrainShareDefault = 0.25
)

func (j *Job) updatesDefaults() {
	if j.Spec.Updates == nil {
		return
	}
	u := new(*j.Spec.Updates)
	j.Spec.Updates = u
	bySteps := j.Spec.Embedding.ExpireSteps > 0 || slices.ContainsFunc(j.Spec.Data.Fields, func(f Field) bool { return f.ExpireSteps > 0 })
	if u.TimeColumn == "" || bySteps {
		setDefault(&u.ExpireDays, new(0))
	}
	if u.ExpireDays == nil {
		u.ExpireDays = new(expireDaysDefault)
		setDefault(&u.ExpireFiles, new(expireFilesDefault))
	}
	setDefault(&u.RetrainShare, new(retrainShareDefault))
}

// ExpireSeconds is ExpireDays in the unit of a Calendar. u may be nil.
func (u *Updates) ExpireSeconds() int64 {
	if u == nil || u.ExpireDays == nil {
		return 0
	}
	return int64(*u.ExpireDays) * daySeconds
}

func (c *checker) updates(j *Job) {
	c.labelDelay(&j.Spec.Data)
	c.labelShift(&j.Spec.Data)
	switch u := j.Spec.Updates; {
	case u == nil:
	case j.Spec.Data.Events != nil:
		c.fault("spec.updates", "is for tables, and an event log has its own settings in spec.data.events: remove it")
	case u.ExpireSeconds() > 0 && u.TimeColumn == "":
		c.fault("spec.updates.time_column", "is required by expire_days: name the column with the time of a record")
	}
}

var updatesRules = map[string]rule{
	"spec.updates":                         means("Keeps a model that is updated for years small and accurate. It has no effect on a first training. Write `{}` to turn it on with its defaults. See [the steady state](incremental-training.md#the-steady-state).").byDefault("on for a new follower, unless it has `defaults: none`"),
	"spec.updates.time_column":             means("The column with the time of a record, as a date or a Unix time.").byDefault("that of the `clock` field, or of the holdout"),
	"spec.updates.expire_days":             means("Evicts a row once its value has not occurred for this many days of records, and lets the counts of statistics fade. 0 keeps everything.").in(0, 36500).byDefault("`120`, and `0` without a time column or with `expire_steps`"),
	"spec.updates.expire_files":            means("A row stays for at least this many training files, however much time they span. A pattern counts as one file, except in a follower.").in(0, 1_000_000).byDefault("`60` if `expire_days` is left out, and otherwise `0`"),
	"spec.updates.retrain_share":           means("A follower trains a model from scratch whenever this share of its recent data is newer than the last such training. 0 turns that off.").in(0, 1).byDefault("`0.25`"),
	"spec.updates.calendar":                means("Relates the steps of a model to the time of its records. fathom fills it in."),
	"spec.updates.calendar.of":             means("The hash of the model that this update continues."),
	"spec.updates.calendar.counted":        means("Whether `age` and `newest` include the records of this update."),
	"spec.updates.calendar.newest":         means("The Unix time of the newest records.").in(0, 1<<40),
	"spec.updates.calendar.age":            means("The seconds that the records of all updates span.").in(0, 1<<40),
	"spec.updates.calendar.marks[]":        means("The beginning of one update."),
	"spec.updates.calendar.marks":          means("Where some earlier updates began, oldest first."),
	"spec.updates.calendar.marks[].age":    means("The age at that point.").in(0, 1<<40),
	"spec.updates.calendar.marks[].step":   means("The number of steps at that point."),
	"spec.updates.calendar.evict_before":   means("This update evicts the rows that were last seen before this step."),
	"spec.updates.calendar.fade":           means("This update multiplies the counts of statistics by this factor."),
	"spec.updates.calendar.replaced_steps": means("The steps that the marks had in the model of `spec.from.replaces`."),
	"spec.from.replaces":                   means("The checkpoint of a follower's last model, if this job continues from a retrained one instead. fathom fills it in."),
	"spec.from.replaces_hash":              means("The hash of that model. fathom fills it in."),
	"spec.data.holdout.newest":             means("Validates on about this share of the records, those with the largest values of `column`. Unlike a date, it also fits later files. fathom fills in `valid_from` from a sample.").in(0, holdoutMax),
}
