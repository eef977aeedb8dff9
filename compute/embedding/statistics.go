package embedding

import (
	"fmt"
	"iter"
	"slices"

	"github.com/fathom-train/fathom/shard"
)

// A field with a statistic has no row per value. It has a few rows with fixed keys, and their weights are
// computed from how many negative and positive training records had the value. These numbers are rows of
// counter tables. Each training record belongs to one fold, and is trained on the counts of the other folds,
// so that its own label never reaches its input. With a clock the folds are periods, and it is trained on the earlier ones.
//
//	keys = p.CounterKeys(keys, samples)        // by counter table
//	p.Expand(&seen, samples)                   // the fixed keys in the place of the values
//	p.Weigh(seen, samples, counters, folds)    // once the counters are pulled

const (
	// Folds is the number of folds.
	Folds = 8
	// Period is added to a fold that is a period.
	Period = Folds + 1
	// CounterWidth is that of a row of counters: the negatives and the positives of each fold in turn.
	CounterWidth = 2 * Folds
	// CounterColumn names the only column of a counter table.
	CounterColumn = "counts"
	// TotalKey is the key of the row that counts all records: the second number of SplitMix64.
	TotalKey shard.Key = 0x6e789e6aa1b965f4
)

// Counter is a table of counters. Its id is its place in Plan.Counters plus the number of Plan.Tables.
type Counter struct {
	Name string
	// Statistics are the fields that read it. All have the same values, and the first one counts them.
	Statistics []Statistic
	// ExpireSteps is after how many steps without its value a row leaves; 0: it stays.
	ExpireSteps int64

	outcome outcome
}

// Statistic is what a field with a statistic takes from one counter.
type Statistic struct {
	Field int
	// Kind is Count or Target.
	Kind string
	// Rows are the keys that the field looks up in the embedding tables.
	Rows []shard.Key
	// At is the place of the first among all rows of the field.
	At int
}

// statistic enters a field that has one.
func (b *builder) statistic(field int, f FieldName) error {
	p, outcomes := b.plan, f.Labels.outcomes(f.Statistic)
	for k, o := range outcomes {
		name, rows := f.Counter+o.suffix, statisticRows(f.Statistic, len(outcomes))
		if _, taken := b.named[name]; taken {
			return fmt.Errorf("tables: the counts of field %s would be in a table called %s, like that of a field: give that field another name", f.Name, name)
		}
		at := slices.IndexFunc(p.Counters, func(c Counter) bool { return c.Name == name })
		if at < 0 {
			at, p.Counters = len(p.Counters), append(p.Counters, Counter{Name: name, ExpireSteps: b.spec.ExpireSteps, outcome: o})
		}
		s := Statistic{Field: field, Kind: f.Statistic, At: k * rows}
		for i := range rows {
			s.Rows = append(s.Rows, shard.NewHasher(f.Name+o.suffix).Int(int64(i)))
		}
		p.Counters[at].Statistics = append(p.Counters[at].Statistics, s)
	}
	return nil
}

// StatisticsOf yields the statistics of a field in the order of their rows, with the places of their tables in Counters.
func (p *Plan) StatisticsOf(field int) iter.Seq2[*Statistic, int] {
	return func(yield func(*Statistic, int) bool) {
		for c := range p.Counters {
			for i := range p.Counters[c].Statistics {
				if s := &p.Counters[c].Statistics[i]; s.Field == field && !yield(s, c) {
					return
				}
			}
		}
	}
}

// StatisticOf returns the first of StatisticsOf; nil if there is none.
func (p *Plan) StatisticOf(field int) (s *Statistic, counter int) {
	for s, counter := range p.StatisticsOf(field) {
		return s, counter
	}
	return nil, -1
}

// Only returns the plan for samples that have only one of the fields. The tables keep their ids.
func (p *Plan) Only(field int) *Plan {
	only := *p
	only.Fields, only.Counters, only.sequences = p.Fields[field:field+1], nil, sequences{}
	for s, c := range p.StatisticsOf(field) {
		only.Counters = append(only.Counters, make([]Counter, c+1-len(only.Counters))...)
		only.Counters[c].Statistics = []Statistic{{Kind: s.Kind, Rows: s.Rows, At: s.At}}
	}
	return &only
}

// CounterKeys returns, by counter table, TotalKey and then the keys of each of its fields in the order
// of the occurrences. It reuses dst.
func (p *Plan) CounterKeys(dst [][]shard.Key, s Samples) [][]shard.Key {
	dst = slices.Grow(dst[:0], len(p.Counters))[:len(p.Counters)]
	for c := range dst {
		keys := append(dst[c][:0], TotalKey)
		for _, of := range p.Counters[c].Statistics {
			for entry := of.Field; entry < s.N*len(p.Fields); entry += len(p.Fields) {
				keys = append(keys, s.Keys[s.Offsets[entry]:s.Offsets[entry+1]]...)
			}
		}
		dst[c] = keys
	}
	return dst
}

// Expand overwrites seen with the samples as Keys, Gather and Scatter take them: a field with a statistic has
// the keys of its rows, with weights of zero until Weigh sets them, and the events are selected. The two must not share memory.
func (p *Plan) Expand(seen *Samples, s Samples) {
	rows, most := make([][]shard.Key, len(p.Fields)), len(s.Keys)
	for _, c := range p.Counters {
		for _, of := range c.Statistics {
			if most += s.N * len(of.Rows); of.At == 0 {
				rows[of.Field] = slices.Clip(of.Rows)
			} else {
				rows[of.Field] = append(rows[of.Field], of.Rows...)
			}
		}
	}
	keys, weights, offsets := slices.Grow(seen.Keys[:0], most), slices.Grow(seen.Weights[:0], most), append(seen.Offsets[:0], 0)
	entry, before := 0, make([][2]int32, len(p.ordered))
	for range s.N {
		for f, fixed := range rows {
			for _, k := range fixed {
				keys, weights = append(keys, k), append(weights, 0)
			}
			lo, hi := s.Offsets[entry], s.Offsets[entry+1]
			if p.HasSequences() && p.ordered[f] {
				if p.pooled[f] {
					before[f] = s.eventsOf(entry, before[f])
				}
				lo, hi = before[f][0], before[f][1]
			}
			for o := lo; fixed == nil && o < hi; o++ {
				keys, weights = append(keys, s.Keys[o]), append(weights, s.Weights[o])
			}
			offsets = append(offsets, int32(len(keys)))
			entry++
		}
	}
	seen.N, seen.Keys, seen.Weights, seen.Offsets = s.N, keys, weights, offsets
	p.selectEvents(&seen.Events, s)
}

// TallyOf sums a row of counters over all folds.
func TallyOf(row []float32) Tally { return tallyWithout(row, Folds) }

// tallyWithout sums the folds that a record of a fold may see.
func tallyWithout(row []float32, fold uint8) (t Tally) {
	end := uint8(Folds)
	if fold >= Period {
		end = fold - Period
	}
	for f := range end {
		if f != fold {
			t.Negatives, t.Positives = t.Negatives+float64(row[2*f]), t.Positives+float64(row[2*f+1])
		}
	}
	// Rounded, so that whoever keeps only these sums as float32 computes the same.
	return Tally{float64(float32(t.Negatives)), float64(float32(t.Positives))}
}

// Weigh sets the weights that Expand has left open. counters are the rows of CounterKeys. folds has the fold
// that each sample must not see; without them the samples see all.
func (p *Plan) Weigh(seen, s Samples, counters []TableRows, folds []uint8) {
	for c, rows := range counters {
		row := func(occurrence int) []float32 { return rows.Values[int(rows.Index[occurrence])*CounterWidth:] }
		next := 1
		for _, of := range p.Counters[c].Statistics {
			var formulas [Period + Folds]Formula
			var made [len(formulas)]bool
			for i := range s.N {
				entry, fold := i*len(p.Fields)+of.Field, uint8(Folds)
				if len(folds) > 0 {
					fold = folds[i]
				}
				if !made[fold] {
					formulas[fold], made[fold] = NewFormula(of.Kind, tallyWithout(row(0), fold)), true
				}
				weights := seen.Weights[int(seen.Offsets[entry])+of.At:][:len(of.Rows)]
				for _, w := range s.Weights[s.Offsets[entry]:s.Offsets[entry+1]] {
					formulas[fold].Add(weights, tallyWithout(row(next), fold), w)
					next++
				}
			}
		}
	}
}

// Tally adds the samples to the Grads of the counters, which the servers add to the rows.
func (p *Plan) Tally(counters []TableRows, s Samples, labels []float32, folds []uint8) {
	p.TallyWeighted(counters, s, labels, nil, folds)
}

// TallyWeighted is Tally with the weights of the samples, which may be empty. If a sample has several labels, the first counts.
func (p *Plan) TallyWeighted(counters []TableRows, s Samples, labels, weights []float32, folds []uint8) {
	for c, rows := range counters {
		next, counter := 1, &p.Counters[c]
		for i, fold := range folds {
			entry, label, weight := i*len(p.Fields)+counter.Statistics[0].Field, labels[i*(len(labels)/len(folds))], float32(1)
			values := rows.Index[next:][:s.Offsets[entry+1]-s.Offsets[entry]]
			if next += len(values); label != label {
				continue
			}
			if len(weights) > 0 {
				weight = weights[i]
			}
			positive := float32(weight * counter.outcome.positive(label))
			count := func(row int32) {
				to := rows.Grads[int(row)*CounterWidth+2*int(fold%Period):]
				to[0], to[1] = to[0]+(weight-positive), to[1]+positive
			}
			count(rows.Index[0])
			for _, row := range values {
				count(row)
			}
		}
	}
}

// Resolve does Expand and Weigh for scoring, for callers that do not mind another pull. pull fills in the rows
// of ascending keys.
func (p *Plan) Resolve(s Samples, pull func(table int, keys []shard.Key, values []float32) error) (seen Samples, err error) {
	if !p.Expands() {
		return s, nil
	}
	counters := make([]TableRows, len(p.Counters))
	for c, keys := range p.CounterKeys(nil, s) {
		different := slices.Compact(slices.Sorted(slices.Values(keys)))
		counters[c].Values = make([]float32, len(different)*CounterWidth)
		if err := pull(len(p.Tables)+c, different, counters[c].Values); err != nil {
			return seen, err
		}
		for _, k := range keys {
			at, _ := slices.BinarySearch(different, k)
			counters[c].Index = append(counters[c].Index, int32(at))
		}
	}
	p.Expand(&seen, s)
	p.Weigh(seen, s, counters, nil)
	return seen, nil
}
