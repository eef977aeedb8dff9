package job

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/shard"
)

// Budget bounds the memory of a model. An empty member means no bound, or in a warm start that of the earlier model.
type Budget struct {
	// Serving is the size of the exported model, a percentage of the size of its tables without a budget, or AutoBudget.
	Serving string `json:"serving,omitempty"`
	// Training is the size of one replica of all tables on the parameter servers.
	Training string `json:"training,omitempty"`
	// Cost is a percentage of what a prediction of the full model costs.
	Cost string `json:"cost,omitempty"`
	// KeepShape makes a warm start continue in the shape of the earlier job's exported model.
	KeepShape bool `json:"keep_shape,omitempty"`
}

// NoBudget lifts a bound that a warm start would take over.
const NoBudget = "none"

// AutoBudget asks for the smallest model that is as good as the full one.
const AutoBudget = "auto"

// servingBytesMin is what the manifest of a model takes at least.
const servingBytesMin = 2000

// regionRowsMin is how many rows a training budget must allow in each region of the keys.
const regionRowsMin = 8

var budgetRules = map[string]rule{
	"spec.budget":                  means("Memory budgets for serving and for training. A warm start keeps those of the earlier model, unless it names others or `none`. See [memory budgets](budgets.md)."),
	"spec.budget.serving":          means("The largest size of the exported model, such as `200MB`, or the largest size of its tables as a percentage of their size without a budget, such as `5%`. Keys, indexes, first-order weights and counts are included. `auto` asks for the smallest model that is as good as the full one. The flag `--budget` sets it. It turns on `spec.checkpoint.at_end`."),
	"spec.budget.cost":             means("The most that a prediction of the exported model may cost, as a percentage of the full model's [estimated CPU time](budgets.md#the-frontier), such as `50%`. Without `serving`, that becomes `auto`."),
	"spec.model.narrow_inputs":     means("Gives fully connected layers no weights for the dimensions that a field lacks. A [search](budgets.md) sets it."),
	"spec.data.logged":             means("The columns that a shrunk model no longer reads, and that the log of its requests keeps. fathom fills them in."),
	"spec.data.logged[]":           means("One column."),
	"spec.data.logged[].name":      means("Its name."),
	"spec.data.logged[].separator": means("The separator of its values."),
	"spec.data.fields[].unused":    means("Keeps the field out of the model, while crosses and the identity of a record can still use it. A [search](budgets.md) sets it."),
	"spec.budget.keep_shape":       means("Makes warm starts [continue in the shape](budgets.md#from-day-to-day) that the search of the earlier model's serving budget has chosen. Without `training`, they also get a training budget for the rows that it has kept. The flag `--keep-shape` sets it."),
	"spec.from.cuts":               means("Filled in by fathom for `spec.budget.keep_shape`. It names the shape that the earlier model is cut to."),
	"spec.from.sifted":             means("Filled in like `cuts`. It says that the servers load only the rows which fit the training budget of that shape."),
	"spec.budget.training":         means("The most memory that one replica of all tables takes on the parameter servers, such as `4GB`, with optimizer state, keys and indexes. When it is used up, the rarest values lose their rows. The flag `--training-budget` sets it."),
	"spec.from.search_rows":        means("Filled in by fathom for a job with a budget. It is the number of rows of the model whose dimension search this job keeps, and tells when a new search is due."),
	"spec.from.search_steps":       means("Filled in like `search_rows`. It is the number of steps that the searched model was trained for."),
	"spec.train.state_precision": means("The format in which the parameter servers store embeddings and their optimizer state, with deterministic stochastic rounding. With `optimizer.every_row`, `bf16` and `int8` need lamb, adam or adamw with `version: 2`.").
		of("", embedding.F32, model.BF16, embedding.Int8).byDefault("`f32`; `int8` with [many ids](defaults.md#the-rules) or `spec.budget.training`, if the optimizer allows it"),
}

// ParseBytes reads a size such as 200MB or 512MiB, or a share of the whole such as 40%.
func ParseBytes(s string, whole uint64) (_ uint64, ok bool) {
	number := strings.TrimRight(s, "kKMGTiB% ")
	unit := strings.TrimSpace(s[len(number):])
	factor, known := map[string]float64{"": 1, "B": 1, "kB": 1e3, "KB": 1e3, "MB": 1e6, "GB": 1e9, "TB": 1e12,
		"KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30, "TiB": 1 << 40, "%": float64(whole)}[unit]
	n, err := strconv.ParseFloat(number, 64)
	bytes := n * factor
	if unit == "%" {
		bytes /= 100
	}
	if !known || err != nil || !(n > 0) || bytes >= 1<<62 || unit == "%" && n > 100 {
		return 0, false
	}
	return uint64(bytes), true
}

// Serves reports whether the exported model has a budget.
func (b Budget) Serves() bool { return b.Serving != "" && b.Serving != NoBudget }

// CostShare is the bound of a prediction's cost as a share of the full model's, or 0 without a valid one.
func (b Budget) CostShare() float64 {
	if n, _ := ParseBytes(b.Cost, 1e6); strings.HasSuffix(b.Cost, "%") {
		return float64(n) / 1e6
	}
	return 0
}

// TrainingBytes is the budget of the parameter servers, or 0 without one.
func (b Budget) TrainingBytes() int64 {
	n, _ := ParseBytes(b.Training, 0)
	return int64(n)
}

// Any reports whether there is a budget. Both kinds go by how often values occur, so the servers then count that.
func (b Budget) Any() bool { return b.Serves() || b.TrainingBytes() > 0 }

// ShardMap divides the keys among the job's shards.
func (j *Job) ShardMap() shard.Map {
	if j.Spec.Budget.TrainingBytes() > 0 {
		return shard.EvenRegions(j.Spec.Cluster.Shards)
	}
	if j.Sketches() {
		return shard.EvenParts(j.Spec.Cluster.Shards)
	}
	return shard.Even(j.Spec.Cluster.Shards)
}

// MostShards is the largest number of shards that the job can have.
func (j *Job) MostShards() int {
	if j.Spec.Budget.TrainingBytes() > 0 {
		return shard.Regions
	}
	return ShardsMax
}

// stateOf returns the format in which the servers store a table with these columns, or "" for float32. Rounding would
// change frozen vectors and stop counts, and the steps that a row has missed could not be replayed exactly.
func (j *Job) stateOf(columns []Column) string {
	state := j.Spec.Train.StatePrecision
	if j.Spec.Budget.TrainingBytes() > 0 {
		state = cmp.Or(state, embedding.Int8)
	}
	if state == embedding.F32 || slices.ContainsFunc(columns, func(c Column) bool { return c.Frozen || replays(c.Optimizer) || c.Optimizer.Counts() }) {
		return ""
	}
	return state
}

// replays reports whether rows go through the steps that they have missed one by one.
func replays(o optim.Config) bool { return o.EveryRow && !o.InBlocks() }

// roundsState reports whether the job itself asks for rows of fewer bits on the servers.
func (t *Train) roundsState() bool { return cmp.Or(t.StatePrecision, embedding.F32) != embedding.F32 }

// budgetDefaults fills in what a serving budget needs: the checkpoint that is exported, and tables that tell the fields apart.
func (j *Job) budgetDefaults() {
	if j.Spec.Budget.CostShare() > 0 && j.Spec.From == nil {
		setDefault(&j.Spec.Budget.Serving, AutoBudget)
	}
	if !j.Spec.Budget.Serves() {
		return
	}
	j.Spec.Checkpoint.AtEnd = true
	if len(j.Spec.Data.Fields) <= embedding.TablesMax/2 && j.Spec.Train.Optimizer.Granularity != optim.Table {
		setDefault(&j.Spec.Embedding.Tables, embedding.PerField)
	}
}

// keepBudgets takes over the budgets of the earlier model that the job leaves out, with what belongs to them.
func (j *Job) keepBudgets(before *Job) {
	s, was := &j.Spec, &before.Spec
	s.Budget = Budget{cmp.Or(s.Budget.Serving, was.Budget.Serving), cmp.Or(s.Budget.Training, was.Budget.Training), cmp.Or(s.Budget.Cost, was.Budget.Cost), s.Budget.KeepShape || was.Budget.KeepShape}
	if s.Budget.CostShare() > 0 {
		setDefault(&s.Budget.Serving, AutoBudget)
	}
	if was.Budget.Training != "" {
		setDefault(&s.Embedding.MinCount, was.Embedding.MinCount)
	}
	// After a model in float32 the rule decides, because the tables may have grown since: see WithRowsBefore.
	if was.Train.roundsState() && !replays(s.Train.Optimizer) && j.inherits(autoState) {
		s.Train.StatePrecision = was.Train.StatePrecision
	}
	if was.From != nil {
		s.From.SearchRows, s.From.SearchSteps = was.From.SearchRows, was.From.SearchSteps
	}
	j.budgetDefaults()
}

const (
	// rowsHeadroom is how many rows a found shape may hold for each that its search has kept. New values need room until they
	// have shown how often they come, and the servers know only frequencies, while the search has also seen the weights.
	rowsHeadroom = 4
	// shapeBytesMin is the least budget of a shape. Below that, evicting rows saves nothing that matters.
	shapeBytesMin = 4 << 20
	// evictedRowBytes is what a budget charges for a row beyond its own memory, which is the difference to table.budgetedIndexBytes.
	evictedRowBytes = 8 + 24 - indexBytesPerRow
)

// BudgetForRows returns the training budget with which a warm start continues in a shape whose search has kept so many rows of
// each field. It is empty if that job cannot have one.
func (j *Job) BudgetForRows(next *Job, kept map[string]int64) string {
	budgeted := j.apart()
	budgeted.Spec.Budget.Training = "1TB"
	tables, err := budgeted.StoredTables()
	frozen := slices.ContainsFunc(next.Spec.Data.Begun(), func(f Field) bool { return f.Vectors.Frozen })
	if err != nil || frozen || max(j.Spec.Cluster.Shards, next.Spec.Cluster.Shards) > shard.Regions {
		return ""
	}
	fields, bytes, least := j.Spec.Data.ResolvedFields(), int64(0), int64(shapeBytesMin)
	for _, t := range tables {
		row, err := budgeted.rowBytes(t)
		if err != nil {
			return ""
		}
		f := fields[t.Fields[0]]
		if f.Statistic == "" || t.Columns[0].Name == embedding.CounterColumn { // the rows of a statistic are its counts
			bytes += rowsHeadroom * kept[f.Name] * (row + evictedRowBytes)
		}
		least = max(least, 4*regionRowsMin*shard.Regions*row)
	}
	return fmt.Sprintf("%dMiB", (max(bytes, least)+1<<20-1)>>20)
}

// A search is due when the model has so many times the rows, or has had so many times the steps.
const dueRows, dueSteps = 2, 4

// SearchDue says if the widths of a search are outdated for a model with so many rows and steps, and is otherwise empty.
func (f *From) SearchDue(rows, steps uint64) string {
	if f.SearchRows == 0 || f.SearchSteps == 0 || rows < dueRows*f.SearchRows && steps < dueSteps*f.SearchSteps {
		return ""
	}
	return fmt.Sprintf("a new search is due, because the model has %.1f times the rows and %.1f times the training that its dimensions were chosen for: "+
		"train on recent data with --budget or spec.search, and without --from", float64(rows)/float64(f.SearchRows), float64(steps)/float64(f.SearchSteps))
}

// budget checks the budgets and the format of the servers' rows.
func (c *checker) budget(j *Job) {
	b := j.Spec.Budget
	c.unused(j)
	if b.KeepShape && !b.Serves() && j.Spec.From == nil {
		c.fault("spec.budget.keep_shape", "a shape is found by the search of a serving budget: add one, such as --budget auto")
	}
	if t := &j.Spec.Train; t.roundsState() && replays(t.Optimizer) {
		c.fault("spec.train.state_precision", "%s goes with spec.train.optimizer.every_row only for lamb, adam and adamw with version: 2, because other optimizers replay missed steps exactly: "+
			"use one of these, or leave one of the two settings out", t.StatePrecision)
	}
	if bytes, ok := ParseBytes(b.Serving, math.MaxInt64/4); b.Serves() && !ok && b.Serving != AutoBudget {
		c.fault("spec.budget.serving", "%q is neither a size such as 200MB or 1GiB, nor a percentage such as 5%%, nor auto", short(b.Serving))
	} else if ok && bytes < servingBytesMin {
		c.fault("spec.budget.serving", "%s leaves no room for tables, because no model fits into less than %s bytes: raise it, or give a percentage, which bounds only the tables", short(b.Serving), show.Grouped(servingBytesMin))
	}
	if b.Cost != "" && b.Cost != NoBudget && b.CostShare() == 0 {
		c.fault("spec.budget.cost", "%q is not a percentage such as 50%%", short(b.Cost))
	}
	const path = "spec.budget.training"
	if b.Training == "" || b.Training == NoBudget {
		return
	}
	memory, _ := j.MemoryPerServer(make([]int64, embedding.TablesMax)) // what is wrong with the tables is reported elsewhere
	switch least := max(1, regionRowsMin*shard.Regions*memory.Row); {
	case b.TrainingBytes() < least:
		c.fault(path, "%q is not a size of at least %s bytes, such as 500MB or 4GiB", short(b.Training), show.Grouped(least))
	case j.Spec.Cluster.Shards > j.MostShards():
		c.fault("spec.cluster.shards", "a job with %s has at most %d shards", path, j.MostShards())
	case slices.ContainsFunc(j.Spec.Data.Begun(), func(f Field) bool { return f.Vectors.Frozen }):
		c.fault(path, "frozen vectors are never evicted, so the budget could not be kept: make them trainable, or bound the other fields with spec.embedding.expire_steps")
	}
}
