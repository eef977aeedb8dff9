package job

import (
	"cmp"
	"slices"
)

// Gate has the thresholds of the publishing gate, which do not affect the trained model.
type Gate struct {
	Enabled *bool `json:"enabled,omitempty"`
	// Skip lists checks that are turned off.
	Skip             []string `json:"skip,omitempty"`
	RecordsRatio     float64  `json:"records_ratio,omitempty"`
	LabelRateRatio   float64  `json:"label_rate_ratio,omitempty"`
	DuplicatesRise   float64  `json:"duplicates_rise,omitempty"`
	PresentDrop      float64  `json:"present_drop,omitempty"`
	KnownDrop        float64  `json:"known_drop,omitempty"`
	CardinalityRatio float64  `json:"cardinality_ratio,omitempty"`
	FileAUCDrop      float64  `json:"file_auc_drop,omitempty"`
	ModelAUCDrop     float64  `json:"model_auc_drop,omitempty"`
	ModelLogLossRise float64  `json:"model_log_loss_rise,omitempty"`
	// AcceptLasting lets LastingPeriods in a row pass that fail in the same way, unless they look broken.
	AcceptLasting *bool `json:"accept_lasting,omitempty"`
	// TrustedColumns may be added to the job although they look like leaks.
	TrustedColumns []string `json:"trusted_columns,omitempty"`
}

// The checks of the publishing gate.
const (
	CheckRecords      = "records"
	CheckLabelRate    = "label_rate"
	CheckDuplicates   = "duplicates"
	CheckMissing      = "missing"
	CheckUnknown      = "unknown"
	CheckCardinality  = "cardinality"
	CheckFileAUC      = "file_auc"
	CheckLeak         = "leak"
	CheckModelAUC     = "model_auc"
	CheckModelLogLoss = "model_log_loss"
	// The last two are about an event log.
	CheckTimes = "times"
	CheckLists = "lists"
)

var gateChecks = []string{CheckRecords, CheckLabelRate, CheckDuplicates, CheckMissing, CheckUnknown, CheckCardinality, CheckFileAUC, CheckLeak, CheckModelAUC, CheckModelLogLoss, CheckTimes, CheckLists}

// Gated reports whether the publishing gate applies to the job. Generated data have no files to check.
func (j *Job) Gated() bool {
	return *j.Spec.Gate.Filled().Enabled && j.Spec.Data.Format != FormatSynthetic
}

// Checks reports whether the publishing gate applies a check to the job.
func (j *Job) Checks(check string) bool { return j.Gated() && !j.Spec.Gate.Filled().Skips(check) }

// Filled returns the thresholds with their defaults, also for a job that has none.
func (given *Gate) Filled() Gate {
	g := *cmp.Or(given, &Gate{})
	g.Enabled = cmp.Or(g.Enabled, new(true))
	g.RecordsRatio = cmp.Or(g.RecordsRatio, 2.5)
	g.LabelRateRatio = cmp.Or(g.LabelRateRatio, 1.5)
	g.DuplicatesRise = cmp.Or(g.DuplicatesRise, 0.3)
	g.PresentDrop = cmp.Or(g.PresentDrop, 0.3)
	g.KnownDrop = cmp.Or(g.KnownDrop, 0.8)
	g.CardinalityRatio = cmp.Or(g.CardinalityRatio, 4)
	g.FileAUCDrop = cmp.Or(g.FileAUCDrop, 0.6)
	g.ModelAUCDrop = cmp.Or(g.ModelAUCDrop, 0.02)
	g.ModelLogLossRise = cmp.Or(g.ModelLogLossRise, 0.1)
	return g
}

// Accepts reports whether a lasting change passes.
func (g Gate) Accepts() bool { return g.AcceptLasting != nil && *g.AcceptLasting }

// Skips reports whether a check is turned off.
func (g Gate) Skips(check string) bool { return slices.Contains(g.Skip, check) }

func (c *checker) gate(g Gate) {
	for _, check := range g.Skip {
		if !slices.Contains(gateChecks, check) {
			c.fault("spec.gate.skip", "%s", notOneOf(check, gateChecks))
		}
	}
	ratio := func(name string, r float64) {
		if r > 0 && r <= 1 {
			c.fault("spec.gate."+name, "%v is not above 1: it is the factor by which a value may rise or fall", r)
		}
	}
	ratio("records_ratio", g.RecordsRatio)
	ratio("label_rate_ratio", g.LabelRateRatio)
	ratio("cardinality_ratio", g.CardinalityRatio)
}

var gateRules = func() map[string]rule {
	usual := new(Gate).Filled()
	threshold := func(doc string, most, def float64) rule {
		return means(doc).in(0, most).byDefault("`" + number(def) + "`")
	}
	return map[string]rule{
		"spec.gate":         means("The thresholds of the [publishing gate](publishing-gate.md), which checks new files and models in updates. These settings do not affect the trained model. A threshold of 0 stands for its default.").byDefault("on, with the defaults below"),
		"spec.gate.enabled": means("Set it to `false` to turn the gate off.").byDefault("`true`"),
		"spec.gate.skip":    means("Checks to turn off: any of `records`, `label_rate`, `duplicates`, `missing`, `unknown`, `cardinality`, `file_auc`, `leak`, `model_auc`, `model_log_loss`, `times` and `lists`.").byDefault("none"),

		"spec.gate.accept_lasting":  means("Accepts a [lasting change](publishing-gate.md#a-lasting-change): three periods in a row that differ from the recent ones, but resemble each other.").byDefault("`true` for a new follower, and otherwise `false`"),
		"spec.gate.trusted_columns": means("Columns that may be [added to the job](init.md#a-field-that-is-added) although they look like leaks, because they have their values when a record is scored.").byDefault("none"),

		"spec.gate.records_ratio":       threshold("The factor by which a period's number of records may lie outside the range of the recent periods.", 1e6, usual.RecordsRatio),
		"spec.gate.label_rate_ratio":    threshold("The factor by which a period's share of positive labels, or of negative ones, the share of a class, or the mean of numeric labels may lie outside the range of the recent periods.", 1e6, usual.LabelRateRatio),
		"spec.gate.duplicates_rise":     threshold("By how much the share of records that repeat another record of the same period may exceed the highest share of the recent periods.", 1, usual.DuplicatesRise),
		"spec.gate.present_drop":        threshold("The fraction by which the share of records that have a value in a field may fall below the lowest share of the recent periods.", 1, usual.PresentDrop),
		"spec.gate.known_drop":          threshold("The fraction by which the share of a field's values that the model knows may fall below the lowest share of the recent periods.", 1, usual.KnownDrop),
		"spec.gate.cardinality_ratio":   threshold("The factor by which the effective number of different values of a field may lie outside the range of the recent periods.", 1e6, usual.CardinalityRatio),
		"spec.gate.file_auc_drop":       threshold("The fraction of its usual advantage over guessing (the AUC minus 0.5) that the current model may lose on a new period.", 1, usual.FileAUCDrop),
		"spec.gate.model_auc_drop":      threshold("By how much the AUC of a new model may be below that of the current model on the same records. It also applies to the accuracy of classes and the concordance of numbers.", 1, usual.ModelAUCDrop),
		"spec.gate.model_log_loss_rise": threshold("The fraction by which the log loss of a new model may exceed that of the current model on the same records.", 1e6, usual.ModelLogLossRise),
	}
}()
