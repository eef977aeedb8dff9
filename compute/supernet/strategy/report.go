package strategy

import (
	"cmp"
	"math"
	"slices"
)

// Report is a search as it is shown.
type Report struct {
	Strategy   string `json:"strategy"`
	Generation int    `json:"generation"`
	// Generations is how many were asked for; trimming and sensitivity add some.
	Generations int  `json:"generations"`
	Finished    bool `json:"finished"`
	// Scored is the number of different candidates; Screened of them were given up
	// after a part of the validation split.
	Scored   int `json:"scored"`
	Screened int `json:"screened,omitempty"`
	// LimitParameters is the budget; FullParameters are those of the supernet.
	LimitParameters int64 `json:"limit_parameters,omitempty"`
	FullParameters  int64 `json:"full_parameters"`
	// WeightBytes is the size of each where the winner is stored. It is 0 where rows have a scale besides:
	// trials and the budget tell their bytes then.
	WeightBytes int64         `json:"weight_bytes"`
	LimitBytes  int64         `json:"limit_bytes,omitempty"`
	Best        *Trial        `json:"best,omitempty"`
	Fields      []FieldReport `json:"fields"`
	// ByRule says that Best was not chosen by its score, which tells little then.
	ByRule bool `json:"by_rule,omitempty"`
	// Precisions are what the last numbers of a candidate mean, from 1; empty: they are not chosen.
	Precisions []string `json:"precisions,omitempty"`
	// OneWidth is the best candidate of one width and precision for all fields.
	OneWidth *OneWidth `json:"one_width,omitempty"`
	// Largest is the candidate that keeps all the supernet has.
	Largest Candidate `json:"largest"`
	// Clusters are the groups of samples with dimensions of their own (ihas).
	Clusters []ClusterReport `json:"clusters,omitempty"`
	Front    []Trial         `json:"front,omitempty"`
	// Trials are all of them when the search is finished, and until then the last ones.
	Trials []Trial `json:"trials,omitempty"`
	// PlantedCorrelation is the rank correlation of the widths found with those of
	// the hidden model of generated data; nil for other data.
	PlantedCorrelation *float64 `json:"planted_correlation,omitempty"`
	// Passes counts how often a part of the validation split was pulled; each
	// serves several candidates. CPUSeconds is the time of servers and workers for
	// the supernet and for the search.
	Passes int64 `json:"passes"`
	// Checkpoint is that of the supernet, when it is kept.
	Checkpoint string             `json:"checkpoint,omitempty"`
	CPUSeconds map[string]float64 `json:"cpu_seconds,omitempty"`
}

// Bytes is what the embeddings of a trial take where the winner is stored.
func (r *Report) Bytes(t Trial) int64 { return cmp.Or(t.Bytes, r.WeightBytes*t.Parameters) }

// OneWidth is what uniform proposes for the budget.
type OneWidth struct {
	Width int `json:"width"`
	// Precision is empty where it is not chosen.
	Precision string `json:"precision,omitempty"`
	// Score is that of the supernet; nil: it was not scored.
	Score *Score `json:"score,omitempty"`
}

// FieldReport is one table of a Report.
type FieldReport struct {
	Name string `json:"name"`
	Rows int64  `json:"rows"`
	// Kept are those that the best candidate keeps.
	Kept int64 `json:"kept"`
	// Threshold is the pruning threshold, 0 without pruning and where dimensions or rows
	// have their own.
	Threshold float32 `json:"threshold,omitempty"`
	// Width is that of the best candidate, Full that of the supernet.
	Width int `json:"width"`
	Full  int `json:"full"`
	// Precision is the format of the best candidate's, empty where it is not chosen, and
	// Bytes what it takes where the search goes by bytes.
	Precision string `json:"precision,omitempty"`
	Bytes     int64  `json:"bytes,omitempty"`
	// Dims are the dimensions that the best candidate keeps, where they are not the
	// first ones.
	Dims []int `json:"dims,omitempty"`
	// EffectiveRank is the number of dimensions its kept rows use.
	EffectiveRank float64 `json:"effective_rank,omitempty"`
	// Planted is its width in the hidden model of generated data.
	Planted *int `json:"planted,omitempty"`
}

// ClusterReport is one cluster of a Report.
type ClusterReport struct {
	// Samples is how many it has of those that were grouped.
	Samples int64 `json:"samples"`
	// Widths are how many dimensions of the best candidate they see, in the order of
	// Fields.
	Widths []int `json:"widths,omitempty"`
}

// Report describes the search and its survey.
func (s *Search) Report(survey *Survey) Report {
	r := Report{Strategy: s.cfg.Strategy, Generation: s.generation, Generations: s.cfg.Generations, Finished: len(s.open) == 0,
		Scored: len(s.trials), FullParameters: s.space.FullParameters(), WeightBytes: s.cfg.WeightBytes, Front: s.Front(), Largest: s.space.Largest()}
	switch {
	case s.limit >= s.space.fullSize():
	case s.space.RowBytes != nil:
		r.LimitBytes = s.limit
	default:
		r.LimitParameters = s.limit
	}
	for _, t := range s.trials {
		if t.Partial {
			r.Screened++
		}
	}
	for _, c := range s.space.Clusters {
		r.Clusters = append(r.Clusters, ClusterReport{Samples: c.Samples})
	}
	best, found := s.Best()
	if found {
		r.Best = &best
		for i, widths := range s.space.seen(best.Candidate) {
			r.Clusters[i].Widths = widths
		}
	}
	r.ByRule = s.namesWinner()
	r.OneWidth, r.Precisions = s.oneWidth(), s.space.Fields[len(s.space.Fields)-1].Precisions
	for f, field := range s.space.Fields[:s.space.Tables()] {
		of := FieldReport{Name: field.Name, Rows: field.Rows, Kept: field.Kept, Full: field.Choices[len(field.Choices)-1]}
		if found {
			if dims := s.space.Dims(best.Candidate); dims != nil {
				of.Dims = dims[f]
			}
			of.Width, of.Kept = best.Candidate.Width(f), s.space.Level(best.Candidate, f).Kept
			if s.space.RowBytes != nil {
				of.Bytes = s.space.tableBytes(best.Candidate, f)
			}
			if precisions := s.space.Precisions(best.Candidate); precisions != nil {
				of.Precision = precisions[f]
			}
		}
		if survey != nil {
			if limits := survey.Limits(f); len(limits) == 1 {
				of.Threshold = limits[0]
			}
			if len(survey.Planted) > f {
				of.Planted = &survey.Planted[f]
			}
			if g := survey.Tables[f].Gram; len(g) > 0 {
				of.EffectiveRank = EffectiveRank(spectrum(g))
			}
		}
		r.Fields = append(r.Fields, of)
	}
	if survey != nil && len(survey.Planted) > 0 && found {
		rho := rankCorrelation(survey.Planted, s.space.Widths(best.Candidate))
		r.PlantedCorrelation = &rho
	}
	if r.Finished {
		r.Trials = s.Trials()
	}
	return r
}

// oneWidth is the uniform candidate with the best score, or the roomiest if none has one.
func (s *Search) oneWidth() *OneWidth {
	var found *OneWidth
	for _, c := range uniforms(s.space, s.limit) {
		widths := s.space.Widths(c)
		if slices.Min(widths) != slices.Max(widths) || s.space.Size(c) > s.limit {
			continue
		}
		one := &OneWidth{Width: widths[0]}
		if precisions := s.space.Precisions(c); precisions != nil {
			one.Precision = precisions[0]
		}
		if at, known := s.byWidths[c]; known && !s.trials[at].Partial && !s.namesWinner() {
			one.Score = &s.trials[at].Score
		}
		if found == nil || one.beats(found) {
			found = one
		}
	}
	return found
}

func (o *OneWidth) beats(other *OneWidth) bool {
	if o.Score == nil {
		return other.Score == nil && cramp(o.Width, o.Precision) < cramp(other.Width, other.Precision)
	}
	return other.Score == nil || o.Score.Merit() > other.Score.Merit()
}

// rankCorrelation is Spearman's: the correlation of the ranks of a and b, where
// equal values share the mean of their ranks. It is 0 when either is constant.
func rankCorrelation(a, b []int) float64 {
	x, y := ranks(a), ranks(b)
	mean := float64(float64(len(a)-1) / 2)
	var xy, xx, yy float64
	for i := range x {
		dx, dy := x[i]-mean, y[i]-mean
		xy, xx, yy = xy+float64(dx*dy), xx+float64(dx*dx), yy+float64(dy*dy)
	}
	if xx == 0 || yy == 0 {
		return 0
	}
	return xy / math.Sqrt(xx*yy)
}

func ranks(v []int) []float64 {
	sorted := slices.Sorted(slices.Values(v))
	r := make([]float64, len(v))
	for i, x := range v {
		lo, _ := slices.BinarySearch(sorted, x)
		hi, _ := slices.BinarySearch(sorted, x+1)
		r[i] = float64(lo+hi-1) / 2
	}
	return r
}
