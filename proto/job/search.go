package job

import (
	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/supernet"
	"github.com/fathom-train/fathom/compute/supernet/strategy"
)

// Search makes a job a dimension search: it trains a supernet of the full
// widths, finds the width of every field's embedding, and trains the model of
// these widths anew.
type Search struct {
	// Strategy is one of strategy.Strategies (default evolution).
	Strategy string          `json:"strategy"`
	Budget   strategy.Budget `json:"budget"`
	// Pareto searches for the whole front of size and AUC; the smallest candidate
	// within the tolerance of the best is trained.
	Pareto bool `json:"pareto"`
	// Tolerance is how much AUC may be given up for a smaller candidate.
	Tolerance float64 `json:"tolerance"`
	// Widths may be chosen, ascending (default: 1, 2, ... up to the embedding_dim).
	Widths []int `json:"widths,omitempty"`
	// Rows are the shares of a field's rows that may be kept, the most important ones
	// (supernet.Importance), ascending to 1; empty: the search does not choose rows.
	Rows []float64 `json:"rows,omitempty"`
	// Precisions are the formats that the embeddings of a field may be stored in; empty:
	// all have that of spec.embedding.
	Precisions []string `json:"precisions,omitempty"`
	// OOV lets a row that is dropped read as a vector that is learned for its field,
	// instead of zero.
	OOV bool `json:"oov"`
	// Generations, Population, Archive, Mutation, SeedSensitivity, SeedRelevance and Screen are those of
	// strategy.Config.
	Generations     int     `json:"generations"`
	Population      int     `json:"population"`
	Archive         int     `json:"archive"`
	Mutation        float64 `json:"mutation"`
	SeedSensitivity bool    `json:"seed_sensitivity"`
	SeedRelevance   bool    `json:"seed_relevance"`
	// Screen is the share of the validation rows that candidates are scored on
	// before the best of them are scored on all.
	Screen float64 `json:"screen"`
	// Epochs is how long the supernet is trained (default: train.epochs).
	Epochs int `json:"epochs,omitempty"`
	// Sampling says for what a prefix is redrawn: sample (default), batch, or
	// none.
	Sampling string `json:"sampling"`
	// FullWidth is the probability that a sample keeps all its dimensions, at the
	// start; FullWidthLast what it has become at the end of the training.
	FullWidth     float32 `json:"full_width"`
	FullWidthLast float32 `json:"full_width_last"`
	// Progressive is the share of the supernet's steps over which narrower widths
	// join in, from the widest down.
	Progressive float64 `json:"progressive"`
	// Distillation is the weight of what the full width teaches the others, with
	// sampling all.
	Distillation float32 `json:"distillation"`
	// Gates configures the soft gates of strategies that learn them; nil for all
	// others.
	Gates *Gates `json:"gates,omitempty"`
	// Pruning learns a threshold per field, below which a row is dropped; nil
	// keeps all rows.
	Pruning *Pruning `json:"pruning,omitempty"`
	// KeepSupernet makes a checkpoint of the trained supernet, which stays: other
	// budgets and strategies can be searched with it.
	KeepSupernet bool `json:"keep_supernet"`
	// RetrainFrom says with which weights the winner's training begins: init
	// (default: those of the supernet's start), supernet, or fresh.
	RetrainFrom string `json:"retrain_from"`
}

// Pruning configures the thresholds.
type Pruning struct {
	// Kind is Hard (default) or Soft.
	Kind string `json:"kind"`
	// LearningRate is that of plain descent (hard, default 1e-4) or of Adam (soft,
	// default 0.01).
	LearningRate float32 `json:"learning_rate"`
	// Weight is that of the regulariser sum(exp(-t)) (hard, default 1e-4), or the
	// weight decay of s, where the threshold is sigmoid(s) (soft, default 1e-5).
	Weight float32 `json:"weight"`
	// Norm is l1 (default) or l2; of soft thresholds linf.
	Norm string `json:"norm"`
	// Per says what has a threshold of its own (default PerField).
	Per string `json:"per"`
}

// The values of Pruning.Per. Hard thresholds are per field or feature.
const (
	PerField     = "field"
	PerDimension = "dimension" // every dimension of every field
	PerFeature   = "feature"   // every row
	PerValue     = "value"     // every weight of every row
)

// The kinds of thresholds: a row is dropped whole (OptEmbed), or every weight is
// made smaller by the threshold, and a row of which nothing is left is dropped (PEP).
const (
	Hard = "hard"
	Soft = "soft"
)

// Gates configures the training of gates.
type Gates strategy.Gates

// ClustersMax and SelectorHiddenMax bound a selector.
const (
	ClustersMax       = 64
	SelectorHiddenMax = 4096
)

// The values of Gates.Kind.
const (
	GatePrefix    = strategy.GatePrefix
	GateDimension = strategy.GateDimension
)

// GateReach is how far the penalty alone would close a prefix gate of dnis after the
// warm-up, when no learning rate is given (1: to nothing): a field that needs no
// dimension has no other gradient that is the same in all steps. With 2, and a penalty
// of 0.5, the gates of all fields closed.
const GateReach = 0.5

// The values of Search.RetrainFrom.
const (
	FromInit     = "init"
	FromSupernet = "supernet"
	FromFresh    = "fresh"
)

func (s Search) withDefaults(t Train) Search {
	c := s.config(0).WithDefaults()
	s.Strategy, s.Generations, s.Population, s.Archive, s.Mutation, s.Screen = c.Strategy, c.Generations, c.Population, c.Archive, c.Mutation, c.Screen
	setDefault(&s.Epochs, t.Epochs)
	method := strategy.Find(s.Strategy)
	if method.GateDefaults != nil {
		var g Gates
		if s.Gates != nil {
			g = *s.Gates
		}
		setDefault(&g.Warmup, 0.3)
		method.GateDefaults((*strategy.Gates)(&g))
		s.Gates = &g
	}
	// A front, or what is within a tolerance, goes by the scores of narrow candidates, which need their training.
	continues := method.Continues && !s.Pareto && s.Tolerance == 0
	if method.Learns != strategy.WidthsOnly || continues {
		setDefault(&s.Sampling, string(supernet.FullWidth))
	}
	if continues {
		setDefault(&s.RetrainFrom, FromSupernet)
	}
	setDefault(&s.Sampling, string(supernet.PerSample))
	setDefault(&s.RetrainFrom, FromInit)
	soft := method.Learns == strategy.SoftThresholds
	if s.Pruning == nil && soft {
		s.Pruning = &Pruning{}
	}
	if s.Pruning != nil {
		s.Pruning = s.Pruning.withDefaults(soft)
	}
	return s
}

func (p Pruning) withDefaults(soft bool) *Pruning {
	if soft {
		setDefault(&p.Kind, Soft)
	}
	setDefault(&p.Kind, Hard)
	if p.Kind == Soft {
		setDefault(&p.LearningRate, 0.01)
		setDefault(&p.Weight, 1e-5)
		setDefault(&p.Norm, string(supernet.LInf))
	}
	setDefault(&p.LearningRate, 1e-4)
	setDefault(&p.Weight, 1e-4)
	setDefault(&p.Norm, string(supernet.L1))
	setDefault(&p.Per, PerField)
	return &p
}

// config is the search's own configuration.
func (s Search) config(seed uint64) strategy.Config {
	return strategy.Config{Strategy: s.Strategy, Seed: seed, Budget: s.Budget, Tolerance: s.Tolerance, Pareto: s.Pareto,
		Generations: s.Generations, Population: s.Population, Archive: s.Archive, Mutation: s.Mutation, Screen: s.Screen, SeedSensitivity: s.SeedSensitivity, SeedRelevance: s.SeedRelevance}
}

// SearchConfig is the configuration of the job's search, which there must be.
func (j *Job) SearchConfig() strategy.Config {
	c := j.Spec.Search.config(j.Spec.Train.Seed)
	if precision := j.Spec.Embedding.Precision; embedding.Whole(precision) || len(j.Spec.Search.Precisions) > 0 {
		c.RowBytes = func(width int) int64 { return embedding.RowBytes(precision, width) }
	} else {
		c.WeightBytes = embedding.WeightBytes(precision)
	}
	return c
}

// DropsRows reports whether the winner may lack rows that the supernet has.
func (s *Search) DropsRows() bool { return s.Pruning != nil || len(s.Rows) > 0 }

// RowNorm is what rows of a supernet are measured by.
func (j *Job) RowNorm() supernet.Norm {
	if p := j.Spec.Search.Pruning; p != nil {
		return supernet.Norm(p.Norm)
	}
	return supernet.L1
}

// Choices are the widths a field may get.
func (j *Job) Choices() []int {
	if w := j.Spec.Search.Widths; len(w) > 0 {
		return w
	}
	all := make([]int, j.Spec.Model.EmbeddingDim)
	for i := range all {
		all[i] = i + 1
	}
	return all
}
