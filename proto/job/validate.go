package job

import (
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/shard"
)

// Validate reports everything that is wrong with a job whose defaults are
// filled in; the error is a *Faults.
func (j *Job) Validate() error {
	var c checker
	c.ranges(j)
	c.name(j.Metadata.Name)
	c.data(&j.Spec.Data)
	c.synthetic(&j.Spec.Data)
	c.fields(&j.Spec.Data)
	c.dense(&j.Spec.Data)
	c.tasks(j)
	c.sequences(j)
	c.retrieval(j)
	c.sideTables(&j.Spec.Data)
	c.events(j)
	c.train(&j.Spec.Train)
	c.scale(&j.Spec.Train)
	c.noise(&j.Spec.Train)
	c.monitor(&j.Spec.Train, &j.Spec.Data)
	c.seeds(j)
	c.cluster(&j.Spec.Cluster)
	c.parts(j)
	c.embedding(j)
	c.vectors(j)
	c.comeAndGo(j)
	c.search(j)
	c.from(j)
	c.updates(j)
	c.calibration(j)
	c.average(j)
	c.fieldScales(j)
	c.clock(&j.Spec.Data)
	c.growth(j)
	c.gate(j.Spec.Gate.Filled())
	c.order(j)
	c.listwise(j)
	c.auto(j)
	if len(c.faults) == 0 {
		// Sizes that only the whole model has, like that of the first layer.
		m, err := j.Network()
		if err == nil {
			c.nested("spec.train", reflect.ValueOf(j.Spec.Train), model.SetCompute(m, j.Spec.Model.Name, j.Spec.Train.Compute))
		}
		c.nested("spec.model", reflect.ValueOf(j.Spec.Model), err)
		if err == nil {
			_, err := j.Embedding()
			c.nested("spec.embedding", reflect.ValueOf(j.Spec.Embedding), err)
			c.freeze(j)
			c.selector(j, m)
			c.vectorsFit(j, m)
			c.held(j)
			c.budget(j)
		}
	}
	if len(c.faults) > 0 {
		return &Faults{List: c.faults}
	}
	return nil
}

// checker collects faults by path.
type checker struct{ faults []Fault }

func (c *checker) fault(path, format string, args ...any) {
	c.faults = append(c.faults, Fault{Path: path, Message: fmt.Sprintf(format, args...)})
}

// ranges checks every value by its rule.
func (c *checker) ranges(file any) {
	walkValues(reflect.ValueOf(file).Elem(), "", func(path string, v reflect.Value) {
		r := rules[pattern(path)]
		if len(r.oneOf) > 0 && !slices.Contains(r.oneOf, v.String()) {
			message := notOneOf(v.String(), r.oneOf)
			if how := notModels[strings.ToLower(v.String())]; how != "" && path == "spec.model.name" {
				message = fmt.Sprintf("%q is not a model of its own: %s", v.String(), how)
			}
			c.fault(path, "%s", message)
		}
		if !r.ranged {
			return
		}
		var x float64
		least, most := r.min, r.max
		switch v.Kind() {
		case reflect.Float32: // the bounds are rounded as the setting was, so that it may be equal to them
			x, least, most = v.Float(), float64(float32(least)), float64(float32(most))
		case reflect.Float64:
			x = v.Float()
		default:
			x = float64(v.Int())
		}
		if !(x >= least && x <= most) { // also refuses NaN
			c.fault(path, "%v is not in [%v, %v]", v.Interface(), number(r.min), number(r.max))
		}
	})
}

// number formats a bound without an exponent as long as it is a whole number.
func number(x float64) string {
	if x == float64(int64(x)) {
		return strconv.FormatInt(int64(x), 10)
	}
	return strconv.FormatFloat(x, 'g', -1, 64)
}

func notOneOf(value string, accepted []string) string {
	accepted = slices.DeleteFunc(slices.Clone(accepted), func(s string) bool { return s == "" })
	if value == "" {
		return "is required: one of " + strings.Join(accepted, ", ")
	}
	if len(accepted) == 1 {
		return fmt.Sprintf("%q is not accepted, only %s is", short(value), accepted[0])
	}
	if near := text.Nearest(value, accepted); near != "" && near != value {
		return fmt.Sprintf("%q is not accepted, did you mean %s? (one of %s)", short(value), near, strings.Join(accepted, ", "))
	}
	return fmt.Sprintf("%q is not accepted: one of %s", short(value), strings.Join(accepted, ", "))
}

var dnsLabel = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)

func (c *checker) name(name string) {
	if !dnsLabel.MatchString(name) {
		c.fault("metadata.name", "%q is not a name: lower-case letters, digits and '-' inside, at most 63", short(name))
	}
}

// filesMax bounds the file names and globs of a split.
const filesMax = 1 << 16

func (c *checker) data(d *Data) {
	splits := []struct {
		name  string
		files []string
	}{{"train", d.Train}, {"valid", d.Valid}, {"test", d.Test}, {"catalog", d.Catalog}}
	for _, s := range splits {
		path := "spec.data." + s.name
		switch {
		case d.Format == FormatSynthetic && len(s.files) > 0:
			c.fault(path, "format synthetic reads no files: remove it, or change the format")
		case len(s.files) > filesMax:
			c.fault(path, "%d files, at most %d: use a glob", len(s.files), filesMax)
		}
		for i, f := range s.files {
			if _, err := filepath.Match(f, ""); err != nil || f == "" {
				c.fault(at(path, i), "%q is not a file name or glob", short(f))
			}
		}
	}
	if d.Format != FormatSynthetic && len(d.Train) == 0 {
		c.fault("spec.data.train", "is required: list the files to train on")
	}
	f := d.format()
	if !slices.Contains(rules["spec.data.format"].oneOf, d.Format) {
		return // that is reported, and all else depends on it
	}
	if !delimited(f) {
		if d.Header != nil {
			c.fault("spec.data.header", "only %s files can have a header", those(delimited))
		}
		if d.Delimiter != "" {
			c.fault("spec.data.delimiter", "only %s files have a delimiter", those(delimited))
		}
	} else if len(d.Delimiter) != 1 || strings.ContainsAny(d.Delimiter, "\"\r\n") {
		c.fault("spec.data.delimiter", "%q is not one byte other than a quote or a line end", short(d.Delimiter))
	}
	for _, extra := range []struct{ path, column string }{{"spec.data.weight", d.Weight}, {"spec.data.group", d.Group}} {
		switch {
		case extra.column == "":
		case f.Generated:
			if wrong := notGenerated(d, extra.column); wrong != "" {
				c.fault(extra.path, "%s", wrong)
			}
		case extra.column == WeightFile || extra.column == QueryFile:
		case f.Sparse() && extra.path == "spec.data.group":
			c.query(extra.path, extra.column, d)
		case f.Sparse():
			c.fault(extra.path, "format %s has no named columns: remove it, or convert the files", d.Format)
		case f.Columns && extra.column == d.Label:
			c.fault(extra.path, "%q is the label", short(extra.column))
		}
	}
	switch {
	case f.Columns && d.Label == "" && len(d.Tasks) == 0:
		c.fault("spec.data.label", "is required: the column of the label")
	case !f.Columns && d.Label != "":
		c.fault("spec.data.label", "format %s has no column of labels to name: remove it", d.Format)
	}
	c.reading(d)
	c.holdout(d)
	c.identity(d)
}

func (c *checker) synthetic(d *Data) {
	const path = "spec.data.synthetic"
	switch {
	case d.Format != FormatSynthetic:
		if d.Synthetic != nil {
			c.fault(path, "needs format: synthetic, not %s", d.Format)
		}
		return
	case d.Synthetic == nil:
		c.fault(path, "is required by format synthetic; it needs at least train_rows")
		return
	}
}

func (c *checker) train(t *Train) {
	if t.Lanes > t.BatchSize {
		c.fault("spec.train.lanes", "%d lanes cannot share a batch of %d records", t.Lanes, t.BatchSize)
	}
	if t.Mode == ModeAsync {
		if t.PipelineDepth != nil {
			c.fault("spec.train.pipeline_depth", "mode async has no pipeline: remove it; staleness bounds how far lanes are apart")
		}
		if t.ClipNorm > 0 {
			c.fault("spec.train.clip_norm", "mode async applies lanes one by one, so the norm of a step is never known: remove it, or use mode sync")
		}
		if t.NoiseScale > 0 {
			c.fault("spec.train.noise_scale", "mode async applies lanes one by one, so they cannot be compared: remove it, or use mode sync")
		}
		if o := t.Optimizer; o.Layerwise() && o.Granularity != optim.Row {
			c.fault("spec.train.optimizer.granularity", "%s needs all lanes of a step at once, which mode async does not have: use row, or mode sync", o.Granularity)
		}
		if t.Optimizer.EveryRow {
			c.fault("spec.train.optimizer.every_row", "the updates of rows that a step does not reach need steps in order, which mode async does not have: remove it, or use mode sync")
		}
	} else if t.Staleness != nil {
		c.fault("spec.train.staleness", "only mode async has it: remove it; mode sync has pipeline_depth")
	}
}

// monitor checks what validations decide about.
func (c *checker) monitor(t *Train, d *Data) {
	for _, part := range []struct {
		path  string
		given bool
	}{{"spec.train.plateau", t.Plateau != nil}, {"spec.train.early_stopping", t.EarlyStopping != nil}, {"spec.train.restore_best", t.RestoreBest}} {
		if part.given && !d.validates() {
			c.fault(part.path, "needs validation data to decide by: add spec.data.valid")
		}
	}
	if t.RestoreBest && t.Mode == ModeAsync {
		c.fault("spec.train.restore_best", "mode async does not go back: remove it, or train in mode sync")
	}
	if p := t.Plateau; p != nil && !(p.Factor > 0 && p.Factor < 1) {
		c.fault("spec.train.plateau.factor", "%v does not lower the learning rates: choose one between 0 and 1", p.Factor)
	}
	metric, _ := eval.MetricNamed(t.Monitor.Metric)
	if grouped := metric.Grouped || metric.Name == eval.NDCG && d.Retrieval() == nil; grouped && d.Group == "" {
		c.fault("spec.train.monitor.metric", "%s needs groups: name their column in spec.data.group", metric.Name)
	}
	if m := t.Monitor; m.MinEpochs > max(0, t.Epochs) {
		c.fault("spec.train.monitor.min_epochs", "%d is more than the %d epochs there are", m.MinEpochs, t.Epochs)
	}
}

func (c *checker) scale(t *Train) {
	if t.ScaleRule == ScaleNone && t.BaseBatchSize != 0 {
		c.fault("spec.train.base_batch_size", "needs a scale_rule: one of %s", strings.Join(ScaleRules()[1:], ", "))
	}
	if t.ScaleRule == ScaleCowClip && t.Optimizer.Name != optim.CowClip {
		c.fault("spec.train.scale_rule", "cowclip is for rows whose optimizer is cowclip; optimizer.name is %s", t.Optimizer.Name)
	}
}

func (c *checker) noise(t *Train) {
	if t.NoiseScale > 0 && t.packs() {
		c.fault("spec.train.noise_scale", "would measure the rounding of spec.train.transfer bf16, too: leave one of them out")
	}
	if t.NoiseScale > 0 && t.Lanes < 2 {
		c.fault("spec.train.noise_scale", "the noise shows between lanes: set spec.train.lanes to 2 or more")
	}
	if t.NoiseScale > 0 && t.Optimizer.EveryRow {
		c.fault("spec.train.noise_scale", "rates by noise and spec.train.optimizer.every_row exclude each other: what a row missed could not be computed later")
	}
}

// held reports dense tensors that no shard can hold, or whose gradients it cannot take.
func (c *checker) held(j *Job) {
	if len(c.faults) > 0 {
		return
	}
	if err := j.checkDense(j.Spec.Cluster.Shards, j.Spec.Train.Lanes); err != nil {
		c.fault("spec.model.hidden", "%v", err)
	}
}

// checkDense is shard.CheckDense of the job's network. That the job has none is reported elsewhere.
func (j *Job) checkDense(shards, lanes int) error {
	dense, err := j.Dense()
	if err != nil {
		return nil
	}
	sizes := make([]int, len(dense))
	for i, d := range dense {
		sizes[i] = d.Size
	}
	return shard.CheckDense(sizes, shards, lanes, 1+j.Depth())
}

// freeze checks that there is something left to train and something to freeze.
func (c *checker) freeze(j *Job) {
	f := j.Spec.Train.Freeze
	if f == nil {
		return
	}
	if n, err := j.FreezableLayers(); err == nil && f.Active > n {
		c.fault("spec.train.freeze.active", "%d layers, the network has %d that can be frozen", f.Active, n)
	}
}

func (c *checker) cluster(k *Cluster) {
	switch {
	case k.Replicas%2 == 0:
		c.fault("spec.cluster.replicas", "%d: must be 1, 3 or 5; an even number survives no more than the odd one below", k.Replicas)
	case k.Replicas > k.PS:
		c.fault("spec.cluster.replicas", "%d replicas need as many servers, ps is %d", k.Replicas, k.PS)
	}
}

// parts has the model, the optimizers and the distribution check themselves.
func (c *checker) parts(j *Job) {
	t := &j.Spec.Train
	c.nested("spec.model", reflect.ValueOf(j.Spec.Model), j.Spec.Model.Validate())
	c.nested("spec.train.optimizer", reflect.ValueOf(t.Optimizer), t.Optimizer.Validate())
	if t.Optimizer.ExcludeVectors {
		c.fault("spec.train.optimizer.exclude_vectors", "rows are no tensors of a network: move it to spec.train.dense_optimizer")
	}
	if t.DenseOptimizer != nil && *t.DenseOptimizer != t.Optimizer {
		const path = "spec.train.dense_optimizer"
		c.nested(path, reflect.ValueOf(*t.DenseOptimizer), t.DenseOptimizer.Validate())
		switch d := *t.DenseOptimizer; {
		case d.Name != d.Dense().Name:
			c.fault(path+".name", "%s is for rows: use %s for the network", d.Name, d.Dense().Name)
		case d.Counts():
			c.fault(path+".version", "%d is for rows: use %d for the network", d.Version, optim.DefaultVersion)
		case d.EveryRow:
			c.fault(path+".every_row", "a network has no rows: every step updates all of it")
		case d.RowWise:
			c.fault(path+".row_wise", "a network has no rows: remove it")
		case d.Granularity != d.Dense().Granularity:
			c.fault(path+".granularity", "every tensor of a network is a layer: remove it")
		}
	}
	if t.Optimizer.Counts() && t.roundsState() {
		c.fault("spec.train.state_precision", "the rows of optimizer version %d are small in float32 already: remove it, or use version %d", optim.CountingVersion, optim.DefaultVersion)
	}
	c.nested("spec.train.embedding_init", reflect.ValueOf(t.EmbeddingInit), t.EmbeddingInit.Validate())
}

// embedding checks what needs no model.
func (c *checker) embedding(j *Job) {
	const path = "spec.embedding"
	var names []string
	for _, f := range j.Spec.Data.Fields {
		names = append(names, f.Name)
	}
	c.nested(path, reflect.ValueOf(j.Spec.Embedding), j.Spec.Embedding.Validate(names))
	if j.Spec.Train.Optimizer.Granularity == optim.Field && j.Spec.Embedding.Tables != embedding.PerField {
		c.fault("spec.train.optimizer.granularity", "field needs a table per field: set spec.embedding.tables to per_field")
	}
	for i, own := range j.Spec.Embedding.Fields {
		for _, f := range j.Spec.Data.Fields {
			if f.Name == own.Name && f.Share != "" {
				c.fault(at(path+".fields", i)+".name", "field %s has no rows of its own: set those of %s", f.Name, f.Share)
			}
		}
	}
}

// nested turns another package's joined errors about a value into faults of one path
// each. Such an error names its field first, after the context it may have; of several
// fields the first that is given is at fault.
func (c *checker) nested(path string, of reflect.Value, err error) {
	if err == nil {
		return
	}
	if joined, ok := err.(interface{ Unwrap() []error }); ok && strings.Contains(err.Error(), "\n") {
		for _, e := range joined.Unwrap() {
			c.nested(path, of, e)
		}
		return
	}
	message := err.Error()
	if m, found := firstNamed(of.Type(), message); found != nil {
		message = found[4]
		if i, err := strconv.Atoi(found[2]); err == nil && m.typ.Elem().Kind() == reflect.Struct {
			c.nested(join(path, m.name)+found[1], of.Field(m.index).Index(i), errors.New(message))
			return
		}
		path = join(path, firstGiven(of, append([]string{m.name}, strings.Split(found[3], ", ")[1:]...))) + found[1]
	}
	for _, f := range c.faults {
		if within(f.Path, path) {
			return // its rule said it already
		}
	}
	c.fault(path, "%s", message)
}

// firstNamed finds the field that a message names first. found has the message from there on, the index in and without its
// brackets, the further fields, and the rest.
func firstNamed(of reflect.Type, message string) (first member, found []string) {
	for _, m := range members(of) {
		if !strings.Contains(message, m.name) {
			continue
		}
		named := regexp.MustCompile(`(?:^|: )` + m.name + `(\[(\d+)\])?((?:, [a-z_0-9]+)*):? (.+)$`)
		if match := named.FindStringSubmatch(message); match != nil && (found == nil || len(match[0]) > len(found[0])) {
			first, found = m, match
		}
	}
	return first, found
}

// firstGiven is the first of some fields of a value that is not zero, or else the first.
func firstGiven(of reflect.Value, names []string) string {
	for _, name := range names {
		if m, ok := memberNamed(of.Type(), name); ok && !isZero(of.Field(m.index)) {
			return name
		}
	}
	return names[0]
}
