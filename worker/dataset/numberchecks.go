package dataset

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
	"github.com/fathom-train/fathom/worker/dataset/request"
)

// NumberCheck compares the numbers of a field or a dense input with those of training. Updates, scoring and servers share it.
type NumberCheck struct {
	Name, Column   string
	called, remedy string
	// misfit says how some numbers differ, or nothing. It is nil if nothing was fitted.
	misfit func([]float32) string
	// missing is the share of the training records without a number, and 1 if that is unknown.
	missing float64
	// grows marks a time, which outgrows what was fitted.
	grows bool
	// field is the place among the fields that read a column, with the key of a missing number. It is -1 for a dense input.
	field  int
	absent shard.Key
	// input is the place of a dense input, at that of its first number, and size how many it has.
	input, at, size int
	// zeroIsRare says that at most half of the numbers were 0 in training, as far as that is known.
	zeroIsRare bool
}

// NumberChecks returns those of a trained model's data. missing has the share of missing values in training by field, and may be nil.
func NumberChecks(d job.Data, missing map[string]float64) (all []NumberCheck) {
	const rescale = "set mean and deviation in the job, or train from scratch"
	time := (&job.Job{Spec: job.Spec{Data: d}}).TimeColumn()
	for i, f := range slices.DeleteFunc(slices.Clone(d.Fields), job.Field.Crossed) {
		f.Clock = f.Clock || f.Part+f.Until == "" && cmp.Or(f.Column, f.Name) == time
		if f.Type != "numeric" || f.Sequence != "" || f.Clock && f.Unused {
			continue
		}
		c := NumberCheck{Name: f.Name, Column: cmp.Or(f.Column, f.Name), called: "field " + f.Name, remedy: rescale, missing: 1, field: i, absent: shard.NewHasher(f.KeyName()).Missing()}
		c.grows = f.Until == "" && (f.Clock || spelling.Parse(f.Forms).Dated())
		if share, known := missing[f.Name]; known && f.ScoringValue == "" && !f.Unused {
			c.missing = share
		}
		c.zeroIsRare = f.ScoringValue == "" && !f.Unused && (2*len(f.Edges) > f.Bins && f.Bins > 0 || zeroIsRare(f.Mean, f.Deviation))
		if len(f.Edges) > 0 && !f.Clock { // every new day lies beyond the clock's edges
			c.misfit = binMisfit(f)
			c.remedy = "change bins to fit the edges again, or train from scratch (a counter outgrows any bins, and so does a time without until)"
		} else if f.Deviation != 0 {
			c.misfit = scaleMisfit(f.Mean, f.Deviation)
		}
		all = append(all, c)
	}
	at := 0
	for k, in := range d.Dense {
		c := NumberCheck{Name: in.Name, Column: cmp.Or(in.Column, in.Name), called: "dense input " + in.Name, remedy: rescale, missing: 1, field: -1, input: k, at: at, size: max(in.Size, 1)}
		c.zeroIsRare = in.Size > 1 || zeroIsRare(in.Trained.Mean, in.Trained.Deviation)
		if was := in.Trained; was.Deviation != 0 {
			c.missing = float64(was.Missing)
			c.misfit = scaleMisfit(was.Mean, was.Deviation)
		}
		if in.Size > 1 {
			c.remedy = "train from scratch"
		} else if in.Deviation != 0 {
			c.misfit = scaleMisfit(in.Mean, in.Deviation)
		}
		at += cmp.Or(in.Size, 1)
		all = append(all, c)
	}
	return all
}

// ScoringChecks are the NumberChecks, and a check for each other column that only counts its missing values. Sparse formats leave
// zeros out, and the model of an event log fills in its columns, so these get no further checks.
func ScoringChecks(d job.Data, missing map[string]float64) []NumberCheck {
	all := NumberChecks(d, missing)
	if d.Events != nil || job.FormatNamed(d.Format).Sparse() {
		return all
	}
	checked := map[string]bool{}
	for _, c := range all {
		checked[c.Column] = true
	}
	for i, f := range slices.DeleteFunc(slices.Clone(d.Fields), job.Field.Crossed) {
		column := cmp.Or(f.Column, f.Name)
		share, known := missing[f.Name]
		if !known || checked[column] || f.Type == "numeric" || f.Unused || f.ScoringValue != "" {
			continue
		}
		checked[column] = true
		all = append(all, NumberCheck{Name: f.Name, Column: column, called: "field " + f.Name, missing: share, field: i, absent: shard.NewHasher(f.KeyName()).Missing()})
	}
	return all
}

// zeroIsRare holds for any numbers whose mean is more than their deviation away from 0.
func zeroIsRare(mean, deviation float32) bool { return deviation > 0 && max(mean, -mean) > deviation }

// firstOf returns the first number of a vector. It is 0 only if all are, and otherwise next to it.
func firstOf(vector []float32) float32 {
	if vector[0] == 0 && slices.ContainsFunc(vector, func(x float32) bool { return x != 0 }) {
		return math.SmallestNonzeroFloat32
	}
	return vector[0]
}

// numberOf returns that of a record in a RawSample, or NaN.
func (c *NumberCheck) numberOf(b *Batch, r int) float32 {
	if c.field < 0 {
		return firstOf(b.DenseOf(r, r+1)[c.at:][:c.size])
	}
	if at, end := b.Offsets[r*b.Fields+c.field], b.Offsets[r*b.Fields+c.field+1]; at < end && b.Keys[at] != c.absent {
		return b.Weights[at]
	}
	return float32(math.NaN())
}

// InSample returns the numbers of a RawSample, with NaN for missing ones.
func (c NumberCheck) InSample(sample []*Batch) (numbers []float32) {
	records := 0
	for _, b := range sample {
		records += b.N
	}
	numbers = slices.Grow(numbers, records)
	for _, b := range sample {
		for r := range b.N {
			numbers = append(numbers, c.numberOf(b, r))
		}
	}
	return numbers
}

// Taken returns the number of one of the records that Values.Take has given, or NaN.
func (c NumberCheck) Taken(v *request.Values, record int) float32 {
	if c.field < 0 {
		if vector := v.TakenVector(c.input, record); vector != nil {
			return firstOf(vector)
		}
	} else if number, ok := v.TakenNumber(c.field, record); ok {
		return number
	}
	return float32(math.NaN())
}

const (
	// presentDrop is the share of the numbers that may be lost, as in the publishing gate.
	presentDrop = 0.3
	// scoredValues is how many different numbers it takes to judge their size. The candidates of one user may all have the same.
	scoredValues = 10
	// emptyRecords is how many records without a value it takes to call a column empty.
	emptyRecords = 100
)

// Scored says what is wrong with the numbers of records that are scored, or nothing.
func (c NumberCheck) Scored(numbers []float32) string {
	present := slices.DeleteFunc(slices.Clone(numbers), func(x float32) bool { return x != x })
	n := float64(len(numbers))
	missing := 1 - float64(len(present))/n
	chance := 4 * math.Sqrt(c.missing*(1-c.missing)/n)
	if n >= scoredValues && missing-c.missing > max(presentDrop*(1-c.missing), 0.05, chance) {
		return fmt.Sprintf("%s is missing in %s of the records, and was in %s in training: check the column, and the join that fills it", c.called, show.Percent(missing), show.Percent(c.missing))
	}
	if c.misfit == nil || c.grows || len(present) < driftNumbers || len(slices.Compact(slices.Sorted(slices.Values(present)))) < scoredValues {
		return ""
	}
	if how := c.misfit(present); how != "" {
		return fmt.Sprintf("%s differs from training: %s; check the column's unit, and if the change is real, train from scratch", c.called, how)
	}
	return ""
}

// Emptied reports whether many records all lack a value that most had in training.
func (c NumberCheck) Emptied(numbers []float32) bool {
	return c.missing <= 0.5 && len(numbers) >= emptyRecords && !slices.ContainsFunc(numbers, func(x float32) bool { return x == x })
}

// Zeros says that all numbers are 0, as after a failed join, or nothing. The records must be those of many users, because the
// candidates of a new one may rightly have only zeros.
func (c NumberCheck) Zeros(numbers []float32) string {
	zeros := 0
	for _, x := range numbers {
		if x == 0 {
			zeros++
		} else if x == x {
			return ""
		}
	}
	if !c.zeroIsRare || zeros < driftNumbers {
		return ""
	}
	return fmt.Sprintf("%s has only zeros, which it did not in training: check the column, and the join that fills it", c.called)
}

// OfManyUsers reports whether a RawSample may be of many users: no category has one value in all of its records, as a user's id would.
func OfManyUsers(d job.Data, sample []*Batch) bool {
	for i, f := range slices.DeleteFunc(slices.Clone(d.Fields), job.Field.Crossed) {
		keys := map[shard.Key]bool{}
		for _, b := range sample {
			for r := 0; r < b.N && len(keys) < 2; r++ {
				for _, k := range b.Keys[b.Offsets[r*b.Fields+i]:b.Offsets[r*b.Fields+i+1]] {
					keys[k] = true
				}
			}
		}
		if len(keys) == 1 && f.Type != "numeric" && f.Part+f.ScoringValue == "" && !keys[shard.NewHasher(f.KeyName()).Missing()] {
			return false
		}
	}
	return true
}
