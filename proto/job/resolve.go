package job

import (
	"reflect"
	"slices"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/compute/random"
)

// DefaultsNewest is the newest value of Spec.Defaults.
const DefaultsNewest = 2

// Facts are what defaults may know of the training split.
type Facts struct {
	Records int64
	// Valid is the number of validation records, and 0 if it is not known.
	Valid int64
	// Merged is how many records the training records stand for if equal ones were merged, and otherwise 0.
	Merged int64
	// Positives is the share of the positive labels, and negative if it is not known.
	Positives float64
	// Resampled says that the validation files have clearly another share.
	Resampled bool
	// Parts is the number of files in time order.
	Parts int
	// Values has the number of different values by field, as far as they were counted.
	Values map[string]int64
	// Rare has, by field, about how many values occur exactly once, twice and so on, up to RareCounts times, and then 5 to 8
	// times, 9 to 16 times and so on: see CountClass. It is empty for a field whose occurrences were not counted.
	Rare map[string][]int64
	// Occurrences is like Rare, but for all records that the job trains on, including those of its final stage. Its sample is
	// large enough to count the values that get a row, but too coarse for a field with few values.
	Occurrences map[string][]int64
	// Empty names the fields that no training record has a value of.
	Empty []string
}

// RareCounts is the most occurrences of a rare value.
const RareCounts = 4

// CountClasses is the length of Facts.Rare. The last class has the values that occur more than 128 times.
const CountClasses = 10

// defaultRule works out one setting that a job leaves out.
type defaultRule struct {
	// path is below spec.
	path string
	// The manual shows what, and job explain also shows why.
	what cases
	why  string
	// value returns nil for the default of WithDefaults.
	value func(resolver) any
}

// cases describes a rule for the manual. The first case whose condition holds gives the value.
type cases []struct{ when, value string }

// otherwise is the condition of a last case.
const otherwise = "Otherwise."

// always describes a rule that has no conditions.
func always(value string) cases { return cases{{"", value}} }

// byProfile is the base's rule for a setting that only profiles set.
func byProfile(path, why string) defaultRule {
	return defaultRule{path: path, why: why, value: func(resolver) any { return nil }}
}

// resolver is what a rule sees.
type resolver struct {
	*Spec
	Facts
	job  *Job
	kind jobKind
}

// value works out a setting by the first of the job's profiles that has a rule for it, and otherwise by the base.
func (r resolver) value(path string) any {
	for _, p := range profiles {
		if !r.is(p.kind) {
			continue
		}
		if slices.Contains(p.off, path) {
			return nil
		}
		if i := slices.IndexFunc(p.rules, func(o override) bool { return o.path == path }); i >= 0 {
			return p.rules[i].value(r)
		}
	}
	return recipe[slices.IndexFunc(recipe, func(rule defaultRule) bool { return rule.path == path })].value(r)
}

// only returns the value if the condition holds, and otherwise nil.
func only(condition bool, value any) any {
	if !condition {
		return nil
	}
	return value
}

// hasRecipe reports whether the job has the defaults of version 2.
func (j *Job) hasRecipe() bool { return j.Spec.Defaults >= 2 }

// openRecipe lists in Spec.Auto what the job leaves to the rules, to pretrained vectors or to the model of a warm start.
func (o opener) openRecipe() {
	s := &o.job.Spec
	s.Data.openTransforms()
	scale := float32(0.01)
	if s.Data.Retrieval() != nil {
		scale = 0.05
		setDefault(&s.Train.Optimizer.Name, optim.Adam) // before WithDefaults fills in the settings of another
	}
	setDefault(&s.Train.EmbeddingInit.Kind, random.Normal)
	if !o.given("train.embedding_init.scale") {
		s.Train.EmbeddingInit.Scale = scale
	}
	setDefault(&s.Train.DenseOptimizer, &optim.Config{}) // so that it takes only the name of the other optimizer
	for _, rule := range recipe {
		if valueAt(reflect.ValueOf(s), rule.path).IsValid() && (rule.path != autoSettled || s.From != nil) { // only warm starts have it
			o.open(rule.path)
		}
	}
	o.open(autoShards, autoTables, autoEmbeddingDim, autoBatchNorm)
}

// Resolve returns the job with all that it leaves open worked out for its training split.
func (j *Job) Resolve(f Facts) *Job {
	if !j.hasRecipe() {
		s := j.OverParts(f.Parts).ForData(f.Records, f.Positives)
		for path, decay := range map[string]*float32{rowOptimizer + autoDecay: &s.Spec.Train.Optimizer.WeightDecay, autoLinearDecay: &s.Spec.Train.LinearWeightDecay} {
			if f.Merged > 0 && slices.Contains(j.Spec.Auto, path) {
				*decay = round(float64(*decay) * float64(f.Records) / float64(f.Merged))
			}
		}
		return s
	}
	s := j.apart()
	r := s.resolverFor(f)
	s.Spec.Auto = nil
	for _, rule := range recipe {
		to := valueAt(reflect.ValueOf(&s.Spec), rule.path)
		if !slices.Contains(j.Spec.Auto, rule.path) || !to.IsValid() {
			continue
		}
		if value := r.value(rule.path); value != nil {
			to.Set(reflect.ValueOf(value).Convert(to.Type()))
		} else {
			to.SetZero()
		}
		if rule.path == autoMinCount && slices.Contains(j.Spec.Auto, autoTables) {
			s.Spec.Embedding.Tables = "" // its default follows from min_count
		}
		*s = s.WithDefaults()
	}
	if len(j.Spec.Auto) > 0 && len(f.Rare) > 0 { // a job that has begun keeps its way of counting
		s.Spec.Embedding.Sketches = s.sketchesFor(f)
	}
	if len(j.Spec.Auto) > 0 && j.Spec.From != nil {
		s.Spec.From = new(*s.Spec.From)
		s.Spec.From.Absent = s.absentFields(f.Empty)
	}
	return s
}

// inherits reports whether a warm start takes a setting from the earlier model. No rule may change it after that.
func (j *Job) inherits(path string) bool {
	open := slices.Contains(j.Spec.Auto, path)
	if j.hasRecipe() {
		j.Spec.Auto = j.without(path).Spec.Auto
	}
	return open
}
