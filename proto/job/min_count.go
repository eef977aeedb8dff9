package job

import "github.com/fathom-train/fathom/compute/embedding"

// A job gets a min_count for one of two reasons. The rule knows only how often values occur, so it drops the very rarest ones,
// and only to save memory. fathom init also has the labels of a sample. Where these show that rare values carry no signal, it
// writes the higher MinCountForSilent into the job, which replaces the rule like any setting that a job writes.

const (
	// rareRowsMax is how many rows of rare values cost too little to matter.
	rareRowsMax = 100_000
	// MinCountForSilent lies between the first two, and saves the rows of at least silentValuesLeast values of a sample.
	silentCountLeast, silentCountMost, silentValuesLeast = 10, 100, 50_000
)

// MinCountForSilent returns the min_count for data whose values say nothing about the label if they occur up to so many times.
// values is the number of those in the sample that has shown it. The result is 0 if the default should decide.
func MinCountForSilent(occurrences int64, values int) int {
	count := int(min(silentCountMost, occurrences/3)) // a sample shows the frequencies only roughly
	if count < silentCountLeast || values < silentValuesLeast {
		return 0
	}
	return count
}

var minCountRule = defaultRule{autoMinCount, cases{
	{"The job has hashing, or embedding settings for single fields.", "None"},
	{"The job has a training budget.", "As in the next row, but at least 2"},
	{otherwise, "The least count, up to 5, that leaves at most 100,000 rows for values with fewer than 5 occurrences. `fathom init` writes a count of 10 to 100 into the job if such values carry no signal."},
}, "Most values of a large log are too rare to learn a row of their own.", func(r resolver) any {
	if len(r.Data.Fields) > embedding.TablesMax/2 {
		return r.minCount(1)
	}
	return r.minCount(r.leastCount())
}}

var retrievalMinCount = override{autoMinCount, cases{{"The job has a training budget, and neither hashing nor embedding settings for single fields.", "2"}},
	func(r resolver) any { return r.minCount(1) }}

// minCount returns the setting for a job that should have at least this count.
func (r resolver) minCount(count int) any {
	if r.Embedding.Method != embedding.Rows || len(r.Embedding.Fields) > 0 {
		return nil
	}
	if r.Budget.TrainingBytes() > 0 {
		count = max(count, 2)
	}
	return only(count > 1, count)
}

// leastCount returns the lowest min_count that leaves at most rareRowsMax rows of rare values. Before the values are counted,
// it guesses from the records.
func (r resolver) leastCount() int {
	var values [RareCounts]int64 // by their occurrences
	counted := false
	for _, f := range r.Data.Fields {
		counted = counted || len(r.Rare[f.Name]) > 0
		if f.Statistic != "" || f.Share != "" || f.Unused { // these have no rows of their own
			continue
		}
		for i, n := range r.Rare[f.Name][:min(len(r.Rare[f.Name]), RareCounts)] {
			values[i] += n
		}
	}
	if !counted && r.Records > 1_000_000 {
		return RareCounts + 1
	}
	var rows int64
	for count := RareCounts; count > 0; count-- {
		if rows += values[count-1]; rows > rareRowsMax {
			return count + 1
		}
	}
	return 1
}

const (
	// countFirstRecords is from how many records on the workers count before the first step. A smaller job loses little by counting
	// on the servers, which hand their counts on to its updates.
	countFirstRecords = 100_000
	// Every worker then holds the keys of all rows, and up to four bytes for each different value.
	countFirstRows, countFirstValues = 1_000_000, 100_000_000
)

var countFirstRule = defaultRule{autoCountFirst, cases{
	{"The job has a `min_count`, and trains from scratch on 100,000 to 20 million records, not in time order. " +
		"It has at most a million rows and 100 million values.", "`true`"},
}, "A row then learns from its first occurrence, and the rare values never reach the servers.", func(r resolver) any {
	var values int64
	for _, n := range r.Values {
		values += n
	}
	suits := r.Records >= countFirstRecords && r.Records <= largeRecords && !r.is(kindTimeOrder|kindAsync)
	fits := values > 0 && values <= countFirstValues && r.rows() <= countFirstRows
	return r.job.rowsComeAndGo() && r.job.mayCountFirst() && suits && fits
}}

// mayCountFirst reports whether embedding.count_first has an effect. A warm start and a training budget need the servers' counts, and
// the workers leave values out only while they index whole rows.
func (j *Job) mayCountFirst() bool {
	return j.Spec.From == nil && j.Spec.Budget.TrainingBytes() == 0 && j.readsWholeRows()
}

// countsFirst reports whether the workers decide the min_count of a table. Its keys must be the values of one field, as the records have them.
func (j *Job) countsFirst(t *embedding.Table) bool {
	if !j.Spec.Embedding.CountFirst || !j.mayCountFirst() || t.MinCount <= 1 || t.ExpireSteps > 0 || len(t.Fields) != 1 {
		return false
	}
	f := j.Spec.Data.ResolvedFields()[t.Fields[0]]
	return f.byValue() && f.Statistic == "" && f.Sequence == ""
}
