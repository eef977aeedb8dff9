package leak

import (
	"cmp"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/internal/numbering"
)

// Measured is what the inputs of a job say about the labels of one task.
type Measured struct {
	// Explained has what each field and dense input explains alone. It lacks those for which nothing was measured, and times
	// such as the hour, which explain much on the day of a storm.
	Explained map[string]Explained
	// Dependent says that the labels depend on some input, beyond chance. Scrambled labels do not.
	Dependent bool
}

const (
	// dependentSigmas is low, because small days need the power. Scrambled labels then seem to depend on a field about once in 200 times.
	dependentSigmas = 2.5
	// dependentBins is how many bins of a number that test has, for the same reason.
	dependentBins = 4
)

// InSample measures a raw sample of some data, by task. A job without tasks has the task "". Of several values in a record, the first counts.
func InSample(raw []*dataset.Batch, d job.Data, timeColumn string) map[string]Measured {
	labels := labelsIn(raw, d)
	inputs := inputsOf(d)
	bound := math.Sqrt(dependentSigmas*dependentSigmas + float64(2*kernel.Ln(float64(len(inputs)))))
	type result struct {
		explained Explained
		dependent bool
	}
	results := make([][]result, len(inputs))
	each(len(inputs), func(i int) {
		groups, cells := inputs[i].divide(raw)
		for _, l := range labels {
			results[i] = append(results[i], result{l.explainedBy(groups), l.dependence(cells) > bound})
		}
	})
	all := map[string]Measured{}
	for k, l := range labels {
		m := Measured{Explained: map[string]Explained{}}
		for i, in := range inputs {
			m.Dependent = m.Dependent || results[i][k].dependent
			if e := results[i][k].explained; e.size > 0 && in.column != timeColumn && !in.part {
				m.Explained[in.name] = e
			}
		}
		all[l.name] = m
	}
	return all
}

// labelsIn returns those of each task.
func labelsIn(raw []*dataset.Batch, d job.Data) (all []*Label) {
	tasks := d.Tasks
	if len(tasks) == 0 {
		tasks = []job.Task{{}}
	}
	weights, hashes := inRecords(raw, func(b *dataset.Batch, r int) float64 { return float64(b.Weight(r)) }), inRecords(raw, hashOfInputs)
	var truth []float32
	for _, b := range raw {
		truth = append(truth, b.Truth(0, b.N)...)
	}
	for k, task := range tasks {
		outcomes := Coded{Values: max(2, len(task.Classes))}
		var numbers []float64
		for record := range slices.Chunk(truth, len(tasks)) {
			switch y := record[k]; {
			case y != y:
				outcomes.Codes = append(outcomes.Codes, -1)
			case task.Type == model.Regression:
				outcomes.Codes = append(outcomes.Codes, int32(len(numbers)))
				numbers = append(numbers, float64(y))
			default:
				outcomes.Codes = append(outcomes.Codes, int32(y))
			}
		}
		outcomes.Values = max(outcomes.Values, len(numbers))
		l := NewLabel(task.Name, outcomes, nil, numbers)
		l.weigh(weights, hashes)
		all = append(all, l)
	}
	return all
}

func hashOfInputs(b *dataset.Batch, r int) (hash uint64) {
	for i := b.Offsets[r*b.Fields]; i < b.Offsets[(r+1)*b.Fields]; i++ {
		hash = random.Word(hash^uint64(b.Keys[i]), uint64(math.Float32bits(b.Weights[i])))
	}
	for _, x := range b.DenseOf(r, r+1) {
		hash = random.Word(hash, uint64(math.Float32bits(x)))
	}
	return hash
}

// input is a field that reads a column, or a dense input. It has either a key or a number in each record.
type input struct {
	name, column string
	// part says that it is a part of a time, such as the hour.
	part   bool
	key    func(b *dataset.Batch, record int) shard.Key
	number func(b *dataset.Batch, record int) float64
}

func inputsOf(d job.Data) (all []input) {
	for place, f := range slices.DeleteFunc(d.ResolvedFields(), job.Field.Crossed) {
		in := input{name: f.Name, column: cmp.Or(f.Column, f.Name), part: f.Part != ""}
		key := func(b *dataset.Batch, r int) shard.Key { return b.Values(r, place)[0] }
		if f.Type == "numeric" {
			missing := shard.NewHasher(f.KeyName()).Missing()
			in.number = func(b *dataset.Batch, r int) float64 {
				if key(b, r) == missing {
					return math.NaN()
				}
				return float64(b.Weights[b.Offsets[r*b.Fields+place]])
			}
		} else {
			in.key = key
		}
		all = append(all, in)
	}
	width := 0
	for _, in := range d.Dense {
		at := width
		number := func(b *dataset.Batch, r int) float64 { return float64(b.DenseOf(r, r+1)[at]) }
		all = append(all, input{name: in.Name, column: cmp.Or(in.Column, in.Name), number: number})
		width += max(1, in.Size)
	}
	return all
}

// divide returns the groups of a sample's records for explainedBy, and the cells for dependence.
func (in input) divide(raw []*dataset.Batch) (groups, cells Coded) {
	if in.number != nil {
		numbers := inRecords(raw, in.number)
		order := ascending(numbers)
		return binned(numbers, order, groupsMax-1), binned(numbers, order, dependentBins)
	}
	keys := inRecords(raw, in.key)
	numbered := numbering.Borrow()
	defer numbered.Return()
	cells = codedBy(numbered, len(keys), func(r int) uint64 { return uint64(keys[r]) })
	return mostFrequent(cells), cells
}

// inRecords returns a value of each record of a sample.
func inRecords[T any](raw []*dataset.Batch, value func(b *dataset.Batch, record int) T) (all []T) {
	records := 0
	for _, b := range raw {
		records += b.N
	}
	all = slices.Grow(all, records)
	for _, b := range raw {
		for r := range b.N {
			all = append(all, value(b, r))
		}
	}
	return all
}
