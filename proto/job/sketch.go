package job

import (
	"math/bits"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/shard"
)

// A table with many values that wait for a row counts them in a sketch (ps/table/sketch.go). Its size changes the model a
// little, so it follows from the first pass alone, and is stored in the job.

const (
	// A job gets sketches if it has sketchedValues that wait, for its tables with at least sketchedTableValues. Below that,
	// exact counts take less than 8 MB, or a table's take about as much as the smallest sketch.
	sketchedValues, sketchedTableValues = 250_000, 25_000
	// sketchUpdates is for how many updates like the present one a sketch grows at most. Older counts then fade.
	sketchUpdates = 32
	// sketchPart is the part of a training budget that the sketches may take.
	sketchPart = 4
	// lineBytes is what a line takes beside its counters: its key, and its place in the index.
	lineBytes = 21
)

var sketchRules = map[string]rule{
	"spec.embedding.count_first":       means("Lets the workers [decide `min_count` before the first step](embeddings.md#counting-rare-values). It has no effect on a warm start, on shared tables, on histories, and where rows can leave.").byDefault("`false`"),
	"spec.embedding.exact_counts":      means("Counts the values that wait for a row exactly, with about 29 bytes each, also where there are so many that a [sketch](embeddings.md#counting-rare-values) would be used.").byDefault("`false`"),
	"spec.embedding.sketches":          means("The tables whose rare values are counted in a [sketch](embeddings.md#counting-rare-values). fathom fills them in from the data and the earlier model."),
	"spec.embedding.sketches[]":        means("The sketch of one table."),
	"spec.embedding.sketches[].table":  means("The name of the table, without its width."),
	"spec.embedding.sketches[].size":   means("The number of its lines of counters, in units of 1,024.").in(1, shard.PartLinesMax),
	"spec.embedding.sketches[].wanted": means("The number of lines that the values of this job and of the earlier ones call for.").in(0, shard.PartLinesMax*shard.Parts),
}

// linesFor returns the lines of a sketch for so many rare values and so many others. A rare value occurs at most RareCounts
// times, and the others raise their counters further. With these numbers of counters for each, long-tailed values get at most
// 2 % more rows than with exact counts: see TestSketchAdmitsLikeExactCounts in package ps.
func linesFor(minCount, rare, others int64) int64 {
	line := shard.LineFor(uint32(minCount))
	quarters := [][2]int64{{64, 48}, {28, 32}, {10, 32}, {9, 32}, {4, 24}, {3, 24}} // of a counter, by its bits
	each := quarters[min(line.Bits, len(quarters))-1]
	return (rare*each[0] + others*each[1]) / int64(4*line.Counters)
}

// sizeFor rounds lines up to the same number in every part.
func sizeFor(lines int64) int {
	return int(min(max(1, (lines+shard.Parts-1)/shard.Parts), shard.PartLinesMax))
}

// sketchBytes is what the servers hold of a sketch.
func sketchBytes(minCount int64, size int) int64 {
	return int64(size) * shard.Parts * int64(shard.LineFor(uint32(minCount)).Bytes()+lineBytes)
}

// CountClass returns the place in Facts.Rare of the values that occur so often.
func CountClass(occurrences int64) int {
	if occurrences <= RareCounts {
		return int(occurrences) - 1
	}
	return min(bits.Len64(uint64(occurrences-1))+1, CountClasses-1)
}

// tally is how many values a table has, by their CountClass.
type tally [CountClasses]int64

// tallyOf adds up the values that have their rows in a table.
func (j *Job) tallyOf(t *embedding.Table, f Facts) (sum tally) {
	for _, field := range j.ownersOf(t) {
		for class, n := range f.Rare[field][:min(len(f.Rare[field]), CountClasses)] {
			sum[class] += n
		}
	}
	return sum
}

// ownersOf names the fields whose values are the keys of a table. Those that share their rows were counted with them.
func (j *Job) ownersOf(t *embedding.Table) (names []string) {
	for _, i := range t.Fields {
		if i < len(j.Spec.Data.Fields) && j.Spec.Data.Fields[i].Share == "" && j.Spec.Data.Fields[i].Statistic == "" {
			names = append(names, j.Spec.Data.Fields[i].Name)
		}
	}
	return names
}

func (t *tally) all() (n int64) {
	for _, values := range t {
		n += values
	}
	return n
}

// below estimates how many values occur less than so often. Within a class, it takes the number of values that occur at least
// n times to fall as 1/n, as it does under Zipf's law.
func (t *tally) below(count int64) (n int64) {
	if count <= 1 {
		return 0
	}
	last := CountClass(count - 1)
	for _, values := range t[:last] {
		n += values
	}
	if last < RareCounts {
		return n + t[last]
	}
	before := int64(1) << (last - 2) // the most occurrences of the class before
	share := float64(count-1-before) / float64(count-1)
	if last < CountClasses-1 {
		share *= 2 // it ends at twice as many
	}
	return n + int64(share*float64(t[last]))
}

// waiting estimates how many of so many distinct values stay below a count. The tally is from a smaller sample than that number.
func (t *tally) waiting(distinct, count int64) int64 {
	return int64(float64(distinct) * float64(t.below(count)) / float64(max(1, t.all())))
}

// sketchesFor returns the sketches of a job for its training split. A warm start has those of the earlier model already.
func (j *Job) sketchesFor(f Facts) (all []embedding.Sketch) {
	plan, err := j.Embedding()
	if err != nil || !j.maySketch() { // Validate reports the error
		return nil
	}
	lines, waiting := map[string]int64{}, map[string]int64{}
	var names []string
	var total int64
	growth := j.countsGrowth(f.Records)
	for i := range plan.Tables {
		t := &plan.Tables[i]
		if t.MinCount <= 1 {
			continue
		}
		name := embedding.WithoutWidth(t.Name)
		values := j.tallyOf(t, f)
		if _, known := lines[name]; !known {
			names = append(names, name)
		}
		rare := values.below(min(t.MinCount, RareCounts+1))
		lines[name] += linesFor(t.MinCount, rare, values.all()-rare)
		waiting[name] += growth * values.below(t.MinCount)
		total += growth * values.below(t.MinCount)
	}
	for _, name := range names {
		if s, has := j.sketchNamed(name); has {
			all = append(all, grown(s, lines[name]))
		} else if total >= sketchedValues && waiting[name] >= sketchedTableValues {
			size := sizeFor(growth * lines[name])
			all = append(all, embedding.Sketch{Table: name, Size: size, Wanted: min(growth*lines[name], int64(size)*shard.Parts)})
		}
	}
	return all
}

// countsGrowth is about how many times the values of its own records a job counts. A warm start from a checkpoint takes over
// the exact counts of the earlier records.
func (j *Job) countsGrowth(records int64) int64 {
	if j.Spec.From == nil || j.Spec.Train.Optimizer.Since == 0 {
		return 1
	}
	return min(1+j.Spec.Data.sampledRecords()/max(1, records), sketchUpdates)
}

// grown returns the sketch of an update whose own values call for so many lines. It only ever doubles: each line then hands its
// counts to two new ones, while any other size would mix the counts of several.
func grown(s embedding.Sketch, lines int64) embedding.Sketch {
	s.Wanted = max(s.Wanted, min(s.Wanted+lines, sketchUpdates*lines, shard.PartLinesMax*shard.Parts))
	for 2*s.Wanted > 3*int64(s.Size)*shard.Parts && 2*s.Size <= shard.PartLinesMax {
		s.Size *= 2
	}
	return s
}

func (j *Job) sketchNamed(name string) (embedding.Sketch, bool) {
	e := &j.Spec.Embedding
	i := slices.IndexFunc(e.Sketches, func(s embedding.Sketch) bool { return s.Table == name })
	if i < 0 || e.ExactCounts {
		return embedding.Sketch{}, false
	}
	return e.Sketches[i], true
}

// Sketches reports whether some table may count its rare values in a sketch.
func (j *Job) Sketches() bool {
	return len(j.Spec.Embedding.Sketches) > 0 && !j.Spec.Embedding.ExactCounts
}

// maySketch reports whether the job gets sketches if its data call for them. Generated data have no first pass that would tell.
func (j *Job) maySketch() bool {
	return j.FollowsRules() && !j.Spec.Embedding.ExactCounts && j.Spec.Data.Format != FormatSynthetic
}

// giveSketches sets the sizes of the tables' sketches. They are halved until they fit their part of a training budget. A
// table whose sketch would vanish counts exactly, and the budget then evicts its counts like rows.
func (j *Job) giveSketches(tables []Table) {
	if !j.Sketches() {
		return
	}
	budget := j.Spec.Budget.TrainingBytes()
	for halvings := 0; ; halvings++ {
		var bytes int64
		for i := range tables {
			t := &tables[i]
			if s, has := j.sketchNamed(embedding.WithoutWidth(t.Name)); has && t.MinCount > 1 {
				t.Sketch = max(0, s.Size) >> halvings
				bytes += sketchBytes(t.MinCount, t.Sketch)
			}
		}
		if budget == 0 || bytes <= budget/sketchPart {
			return
		}
	}
}

// SizeOf estimates the rows that a job gets from its training split, and the values that wait for one in the end.
func (j *Job) SizeOf(f Facts) (Size, error) {
	plan, err := j.Resolve(f).Embedding()
	if err != nil {
		return Size{}, err
	}
	size := Size{Records: f.Records}
	for i := range plan.Tables {
		t := &plan.Tables[i]
		if t.RowsMax > 0 { // the job tells these itself
			continue
		}
		var distinct int64
		for _, field := range j.ownersOf(t) {
			distinct += f.Values[field]
		}
		values := j.tallyOf(t, f)
		waiting := values.waiting(distinct, t.MinCount)
		size.IDs += distinct - waiting + int64(len(t.Common))
		size.Waiting += waiting
	}
	return size, nil
}

// countBytes predicts what the values that wait for a row take on all servers, in one replica.
func (j *Job) countBytes(tables []Table, rows, waiting int64) (bytes int64) {
	var minCount, counting int64
	for _, t := range tables {
		if t.MinCount > 1 {
			minCount = max(minCount, t.MinCount)
			counting++
			bytes += sketchBytes(t.MinCount, t.Sketch)
		}
	}
	switch {
	case j.Sketches():
		return bytes
	case waiting < sketchedValues || !j.maySketch():
		return waiting * waitingBytes
	case minCount == 0: // the data have yet to decide it
		minCount = RareCounts + 1
		counting = int64(len(j.Spec.Data.Fields))
	}
	rare := waiting
	if minCount > RareCounts+1 {
		rare = waiting * 9 / 10 // as in a long tail
	}
	rounding := min(counting, waiting/sketchedTableValues) / 2
	return sketchBytes(minCount, sizeFor(linesFor(minCount, rare, waiting-rare+rows))+int(rounding))
}
