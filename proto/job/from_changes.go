package job

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/text"
)

// Changes describes, one line each, the differences from the earlier job that a warm start cannot
// compensate for, with their effects. j is a result of GoOn. If there are none, the job starts with
// the scores of the earlier model.
func (j *Job) Changes(before *Job) ([]string, error) {
	c, err := j.changes(before)
	return c.lines(), err
}

// ErrNewLayers is the refusal of a warm start whose scores would come from untrained layers.
var ErrNewLayers = errors.New("layers of the network would begin again with random weights")

// Unlearns names the changes through which the model loses a part of what it has learned, so that training from scratch is the better
// choice. It is empty if there are none. j is a result of GoOn. The error is ErrNewLayers if layers begin again and that is not allowed.
func (j *Job) Unlearns(before *Job, allowed bool) (string, error) {
	c, err := j.changes(before)
	var causes []string
	for _, effect := range c.effects {
		if slices.Contains(unlearning, effect) {
			causes = append(causes, c.causes[effect]...)
		}
	}
	why := listCauses(causes)
	if c.restarts && !allowed {
		return why, fmt.Errorf("%s: %w: train from scratch, or set spec.from.new_layers to true if the new data are enough to train these layers", why, ErrNewLayers)
	}
	return why, err
}

func (j *Job) changes(before *Job) (c changes, err error) {
	before = before.WithoutScales()
	l, err := newLineage(before, j)
	if err != nil {
		return c, err
	}
	network, err := j.continuation(before)
	if err != nil {
		return c, err
	}
	c.restarts = network.Restarts
	old, now := before.Spec.Data.ResolvedFields(), j.Spec.Data.ResolvedFields()
	c.fieldList(old, now)
	for i, f := range now {
		if k := fieldNamed(old, f.Name); k >= 0 {
			c.field(old[k], f)
			c.counters(f.Name, l, k, i)
			c.embedding(f.Name, l, l.old.Fields[k], l.now.Fields[i], old[k].Share != f.Share)
		}
	}
	c.dense(before.Spec.Data.Dense, j.Spec.Data.Dense)
	c.tasks(before.Spec.Data.Tasks, j.Spec.Data.Tasks)
	for _, d := range differences(leaves(before.WithoutInt8()), leaves(j.WithoutInt8())) {
		otherModel := before.Spec.Model.Name != j.Spec.Model.Name && within(d.Path, "spec.model") && d.Path != "spec.model.name"
		sameScores := within(d.Path, "spec.model") && !network.Shifts && !network.Restarts
		list, _, _ := strings.Cut(d.Path, "[")
		if !slices.Contains([]string{"spec.data.fields", "spec.data.dense", "spec.data.tasks"}, list) && !otherModel && !sameScores {
			c.setting("", d.Path, d)
		}
	}
	if was := before.Spec.Model.Name; was == model.SharedBottom && j.Spec.Model.Name != was && j.Spec.Model.Name == j.defaultModel() {
		c.add("the default model depends on the tasks", "to keep the network, set spec.model.name to "+was)
	}
	c.network(network)
	if j.Spec.Data.movesRecords(before.Spec.Data) {
		c.add("records that the earlier model has seen get other splits or folds", "their labels can leak into the scores and the statistics; train on new files only, or see spec.data.identity")
	}
	// Rows that replay their missed steps stay float32 under a training budget, and a warm start usually does not replay.
	if replays(before.Spec.Train.Optimizer) && !replays(j.Spec.Train.Optimizer) && j.stateOf(nil) != "" {
		c.add("without every_row, the servers store the rows with fewer bits", settings["spec.train.state_precision"].effect)
	}
	return c, nil
}

// network adds what the trial of the network has shown, unless another change explains it.
func (c *changes) network(n continuation) {
	if slices.ContainsFunc(c.effects, func(effect string) bool { return slices.Contains(unlearning, effect) }) {
		return
	}
	if !n.Shifts && !n.Restarts {
		return
	}
	for _, cause := range c.causes[notLearned] {
		c.add(cause, otherScores)
	}
	if len(c.causes[notLearned]) == 0 {
		for _, name := range n.random {
			c.add("tensor "+name+" has another shape", otherNetwork)
		}
	}
}

// changes collects what has changed by its effect, so that a change to many fields is one line.
type changes struct {
	effects []string
	causes  map[string][]string
	// restarts says that the scores depend on layers with random weights.
	restarts bool
}

func (c *changes) add(cause, effect string) {
	if c.causes == nil {
		c.causes = map[string][]string{}
	}
	if c.causes[effect] == nil {
		c.effects = append(c.effects, effect)
	}
	if cause = text.Line(cause); !slices.Contains(c.causes[effect], cause) {
		c.causes[effect] = append(c.causes[effect], cause)
	}
}

// causesNamed is how many causes one line names.
const causesNamed = 4

func (c *changes) lines() (all []string) {
	for _, effect := range c.effects {
		all = append(all, listCauses(c.causes[effect])+": "+effect)
	}
	return all
}

func listCauses(causes []string) string {
	if more := len(causes) - causesNamed; more > 0 {
		causes = append(causes[:causesNamed:causesNamed], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(causes, "; ")
}

// setting adds a changed setting that has an effect of its own.
func (c *changes) setting(prefix, name string, d Difference) {
	value := func(json string) string {
		if json == "" || json == `""` {
			return "not set"
		}
		return clip(strings.Trim(json, `"`))
	}
	if s, _ := settingAt(d.Path); s.effect != harmless && s.effect != compared && value(d.Before) != value(d.After) {
		c.add(fmt.Sprintf("%s%s was %s and is %s", prefix, name, value(d.Before), value(d.After)), s.effect)
	}
}

// fieldList adds the fields that only one of the jobs has.
func (c *changes) fieldList(old, now []Field) {
	gone := slices.DeleteFunc(slices.Clone(old), func(f Field) bool { return fieldNamed(now, f.Name) >= 0 })
	for _, f := range now {
		if fieldNamed(old, f.Name) >= 0 {
			continue
		}
		if i := slices.IndexFunc(gone, func(was Field) bool {
			return was.Column == f.Column && was.Part == f.Part && was.Until == f.Until && slices.Equal(was.Cross, f.Cross)
		}); i >= 0 {
			c.add(fmt.Sprintf("field %s is renamed to %s", gone[i].Name, f.Name), otherName)
			gone = slices.Delete(gone, i, i+1)
			continue
		}
		c.add("field "+f.Name+" is new", notLearned)
	}
	for _, f := range gone {
		c.add("field "+f.Name+" is removed", forgotten)
	}
}

// element adds what differs between the only elements that two data have in a list. follows names the settings whose
// change follows from another.
func (c *changes) element(name, list string, was, is Data, follows func(setting string) bool) {
	for _, d := range differences(leaves(&Job{Spec: Spec{Data: was}}), leaves(&Job{Spec: Spec{Data: is}})) {
		if setting, ok := strings.CutPrefix(d.Path, list+"[0]."); ok && !follows(setting) {
			c.setting(name+": ", setting, d)
		}
	}
}

// fitted reports whether a setting is fitted on the training split.
func fitted(setting string) bool {
	return setting == "edges" || setting == "mean" || setting == "deviation"
}

// field adds what differs in how a field reads its column.
func (c *changes) field(was, is Field) {
	c.element("field "+is.Name, "spec.data.fields", Data{Fields: []Field{was}}, Data{Fields: []Field{is}}, func(setting string) bool {
		return was.Type != is.Type && setting != "type" || (is.NeedsFit() || was.Transform != is.Transform) && fitted(setting)
	})
	switch {
	case is.Vectors == nil:
	case was.Vectors == nil:
		c.add("field "+is.Name+" has new pretrained vectors", "they replace its trained embeddings if they are frozen, and otherwise initialize its new values")
	case is.Vectors.Frozen && !was.Vectors.Frozen:
		c.add("the vectors of field "+is.Name+" are now frozen", "those of the file replace its trained embeddings")
	}
}

// embedding adds what differs in how the values of a field find their rows.
func (c *changes) embedding(name string, l lineage, old, now []embedding.Part, otherKeys bool) {
	field := "field " + name
	if otherKeys || !l.sameRows(old, now) {
		c.add(field+" maps its values to other rows", otherRows)
		return
	}
	if len(now) > len(old) {
		c.add(field+" has additional embedding tables", "they start untrained")
	}
	for _, p := range old {
		was, is := &l.old.Tables[p.Table], &l.now.Tables[l.successors[p.Table]]
		switch a, b := was.EmbeddingWidth(), is.EmbeddingWidth(); {
		case a != b:
			c.add(fmt.Sprintf("%s had %d dimensions and has %d", field, a, b), otherWidth)
		case a > 0 && was.Precision != is.Precision:
			c.add(fmt.Sprintf("%s had precision %s and has %s", field, clip(was.Precision), clip(is.Precision)), "the embeddings are rounded differently, which changes the scores")
		}
		if fallback := fallbackRow(was, p); fallback != 0 && !slices.ContainsFunc(now, func(q embedding.Part) bool { return fallbackRow(&l.now.Tables[q.Table], q) == fallback }) {
			c.add(field+" has lost its out-of-vocabulary row (min_count, oov)", "rare and unknown values read as zeros instead")
		}
		if is.ExpireSteps > 0 && is.ExpireSteps < was.ExpireSteps {
			c.add(fmt.Sprintf("%s had expire_steps %d and has %d", field, was.ExpireSteps, is.ExpireSteps), "rows that are older than that are evicted soon")
		}
	}
}

// fallbackRow is the key of the row that a part reads for values without one; 0 if it reads zeros.
func fallbackRow(t *embedding.Table, p embedding.Part) uint64 {
	switch {
	case len(t.Common) > 0:
		return uint64(t.Common[p.Common])
	case t.OOV:
		return uint64(embedding.OOVKey)
	}
	return 0
}
