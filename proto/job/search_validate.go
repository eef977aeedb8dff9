package job

import (
	"reflect"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/supernet"
	"github.com/fathom-train/fathom/compute/supernet/strategy"
)

// search checks what makes a search possible.
func (c *checker) search(j *Job) {
	const path = "spec.search"
	s := j.Spec.Search
	if s == nil {
		return
	}
	if !j.Spec.Data.validates() {
		c.fault(path, "needs validation data to score candidates by: add spec.data.valid")
	}
	if e := j.Spec.Embedding; e.Method != embedding.Rows || e.Tables != embedding.PerField || e.Width != 0 || len(e.Fields) > 0 || e.Selector != nil || e.Head != nil || len(e.Scales) > 0 {
		c.fault("spec.embedding", "a search decides about the tables itself: remove it, or remove spec.search")
	}
	if e := j.Spec.Embedding; e.MinCount > 0 || e.ExpireSteps > 0 {
		c.fault("spec.embedding."+firstGiven(reflect.ValueOf(e), []string{"min_count", "expire_steps"}), "a search ranks the rows of all values: leave it out, and continue from the model that is found with it (spec.from)")
	}
	if p := j.Spec.Embedding.Precision; s.Budget.Params > 0 && embedding.Whole(p) {
		c.fault(path+".budget.params", "with precision %s the budget is in bytes, or a fraction of them: rows have a scale besides", p)
	}
	dim := j.Spec.Model.EmbeddingDim
	if m, err := j.Network(); err == nil {
		if !embeds(m, dim) {
			c.fault(path, "model %s does not have one embedding of embedding_dim per field, so its dimensions cannot be searched", j.Spec.Model.Name)
		}
	}
	for i, w := range s.Widths {
		if w < 0 || w > dim || i > 0 && w <= s.Widths[i-1] {
			c.fault(at(path+".widths", i), "%d: widths must ascend, from 0 or above to the embedding_dim of %d", w, dim)
		}
	}
	if n := len(s.Widths); n > 0 && s.Widths[n-1] != dim {
		c.fault(path+".widths", "the last one must be the embedding_dim, %d: it is what the supernet has", dim)
	}
	for i, share := range s.Rows {
		if share <= 0 || share > 1 || i > 0 && share <= s.Rows[i-1] {
			c.fault(at(path+".rows", i), "%v: shares must ascend, from above 0 to 1", share)
		}
	}
	if n := len(s.Rows); n > 0 && s.Rows[n-1] != 1 {
		c.fault(path+".rows", "the last one must be 1: all rows")
	}
	c.precisions(j)
	if s.Gates != nil && len(s.Rows) > 0 {
		c.fault(path+".rows", "strategy %s learns dimensions only: remove it, or choose another strategy", s.Strategy)
	}
	if s.FullWidth < s.FullWidthLast {
		c.fault(path+".full_width_last", "%v is above full_width: the schedule goes from wide to narrow", s.FullWidthLast)
	}
	if j.Spec.Train.Mode == ModeAsync {
		c.fault("spec.train.mode", "a search needs mode sync: an async supernet is another one in every run, and so would be the winner")
	}
	c.gates(j)
	if n := len(j.Choices()); s.Sampling == string(supernet.EveryWidth) && n > everyWidthMax {
		c.fault(path+".widths", "sampling all trains every width in every step: list at most %d, there are %d", everyWidthMax, n)
	}
	if s.Distillation > 0 && s.Sampling != string(supernet.EveryWidth) {
		c.fault(path+".distillation", "only sampling all has the full width at hand in every step: set spec.search.sampling to all, or remove it")
	}
	c.pruning(s, j.Spec.Train.NoiseScale)
	if s.OOV && (!s.DropsRows() || s.Pruning != nil && s.Pruning.Kind == Soft) {
		c.fault(path+".oov", "stands in for rows that are dropped whole: add spec.search.pruning or rows, without soft thresholds")
	}
	if err := s.Budget.Validate(); err != nil {
		c.fault(path+".budget", "%v", err)
	}
}

// precisions checks the formats that are chosen for every field.
func (c *checker) precisions(j *Job) {
	const path = "spec.search.precisions"
	s := j.Spec.Search
	if len(s.Precisions) == 0 {
		return
	}
	for i, p := range s.Precisions {
		if !slices.Contains(embedding.Precisions(), p) {
			c.fault(at(path, i), "%q is not accepted: one of %s", p, strings.Join(embedding.Precisions(), ", "))
		} else if slices.Contains(s.Precisions[:i], p) {
			c.fault(at(path, i), "%s twice", p)
		}
	}
	if !strategy.Find(s.Strategy).Precisions {
		c.fault(path, "strategy %s does not choose them: remove it, or choose %s", s.Strategy, list(choosesPrecisions, "or"))
	}
	if j.Spec.Embedding.Precision != embedding.F32 {
		c.fault("spec.embedding.precision", "the search decides about it: remove it, or spec.search.precisions")
	}
	if s.Budget.Params > 0 {
		c.fault("spec.search.budget.params", "with precisions the budget is in bytes, or a fraction of those of the full width in float32")
	}
}

// embeds reports whether a model has one embedding of the width per field.
func embeds(m model.Model, dim int) bool {
	columns := m.Columns()
	return len(columns) <= 2 && slices.ContainsFunc(columns, func(c model.Column) bool { return c.Name == model.Embedding && c.Width == dim })
}

// pruning checks the thresholds.
func (c *checker) pruning(s *Search, noise float32) {
	const path = "spec.search.pruning"
	p := s.Pruning
	if p == nil {
		return
	}
	if p.LearningRate <= 0 {
		c.fault(path+".learning_rate", "%v is not above 0", p.LearningRate)
	}
	if p.Kind == Hard && p.byDimension() {
		c.fault(path+".per", "%s: hard thresholds drop whole rows: use %s or %s, or set kind to %s", p.Per, PerField, PerFeature, Soft)
	}
	if s.Gates != nil && p.byDimension() {
		c.fault(path+".per", "%s: strategy %s has gates, which choose dimensions, too: use %s or %s", p.Per, s.Strategy, PerField, PerFeature)
	}
	if p.Kind == Soft && p.Own(1) > 0 && noise > 0 {
		c.fault("spec.train.noise_scale", "rates by noise and soft thresholds per %s exclude each other: what the threshold of a row missed could not be computed later", p.Per)
	}
	if soft := p.Kind == Soft; soft != (p.Norm == string(supernet.LInf)) {
		c.fault(path+".norm", "%s does not go with kind %s: leave it out", p.Norm, p.Kind)
	} else if soft && len(s.Rows) > 0 {
		c.fault("spec.search.rows", "soft thresholds choose the rows themselves: remove it, or spec.search.pruning")
	} else if !soft && strategy.Find(s.Strategy).Learns == strategy.SoftThresholds {
		c.fault(path+".kind", "strategy %s learns soft thresholds: set it to soft, or leave it out", s.Strategy)
	}
}

// everyWidthMax bounds the widths that are all trained in every step.
const everyWidthMax = 8

// gates checks what strategies that learn gates need.
func (c *checker) gates(j *Job) {
	const path = "spec.search.gates"
	s := j.Spec.Search
	if s.Gates == nil {
		return
	}
	method := strategy.Find(s.Strategy)
	if method.GateDefaults == nil {
		c.fault(path, "strategy %s learns no gates: remove it, or choose %s", s.Strategy, list(learnsGates, "or"))
		return
	}
	var has strategy.Gates // what is not zero is a setting of the strategy
	method.GateDefaults(&has)
	if has.Kind == "" && s.Gates.Kind != "" {
		c.fault(path+".kind", "is no setting of %s: remove it", s.Strategy)
	}
	if has.Clusters == 0 && (s.Gates.Clusters != 0 || s.Gates.Hidden != 0) {
		c.fault(path, "clusters and hidden are no settings of %s: remove them", s.Strategy)
	}
	if s.Sampling == string(supernet.EveryWidth) {
		c.fault("spec.search.sampling", "strategy %s has gates instead: use none, sample or batch", s.Strategy)
	}
}
