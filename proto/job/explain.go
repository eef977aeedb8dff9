package job

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/fathom-train/fathom/compute/kernel"
)

// Explain writes the job with everything that was left out, as a job file of
// its own in which values that are not given are marked, and then, as
// comments, what the job comes to: steps, parameters, memory and its cluster. trainRows is 0
// when it is not known; synthetic data tell it themselves. The job must be valid.
func (j *Job) Explain(w io.Writer, given Given, trainRows int64) error {
	return j.ExplainFor(w, given, Size{Records: trainRows})
}

// ExplainFor is Explain for data of which the ids may be known, too.
func (j *Job) ExplainFor(w io.Writer, given Given, size Size) error {
	if j.Spec.Data.Format == FormatSynthetic {
		size.Records = j.Spec.Data.Synthetic.TrainRows
	}
	j, err := j.ForIDs(size.IDs)
	if err != nil {
		return fmt.Errorf("explain job: %w", err)
	}
	idle := j.Idle(size.Records)
	j, m := j.withStateFor(size.IDs+size.Waiting).marked(given, size.Records)
	var b bytes.Buffer
	fmt.Fprintf(&b, "# job %s, resolved; values marked \"default\" were not given\n", j.Metadata.Name)
	encoder := yaml.NewEncoder(&b)
	encoder.SetIndent(2)
	if err := encoder.Encode(m.node(reflect.ValueOf(j).Elem(), "")); err != nil {
		return fmt.Errorf("explain job: %w", err)
	}
	b.WriteString("# the network as blocks; --network prints only this, to be pasted over spec.model and edited:\n")
	if err := j.writeNetwork(&b, "#   "); err != nil {
		return fmt.Errorf("explain job: %w", err)
	}
	m.writeReasons(&b, j)
	if err := j.summary(&b, size, idle); err != nil {
		return fmt.Errorf("explain job: %w", err)
	}
	_, err = w.Write(b.Bytes())
	return err
}

// marks reports what is written behind a value that was not given.
type marks struct {
	given  Given
	byRows []string // what follows from the rows
	rows   string   // which ones
	// ruled is what the recipe decides, and pending the part of that for which the data must be read first.
	ruled, pending []string
}

// of is the mark of the value at a path that was not given.
func (m marks) of(path string) string {
	if m.open(path) {
		return m.rows
	}
	return "default"
}

// open reports whether a value, or a part of it, follows from the rows.
func (m marks) open(path string) bool {
	return slices.ContainsFunc(m.byRows, func(setting string) bool { return within("spec."+setting, path) })
}

func (j *Job) summary(w io.Writer, size Size, idle []string) error {
	t, trainRows := j.Spec.Train, size.Records
	switch {
	case j.Spec.Data.InTime():
		fmt.Fprintf(w, "# steps: every training file is scored, then trained on in records / %s steps, rounded up; fathom data inspect lists the files\n", group(int64(t.BatchSize)))
	case trainRows > 0:
		fmt.Fprintf(w, "# steps: %s per epoch, %s in all; %s records in batches of %s, each in %d lanes\n",
			group(j.StepsPerEpoch(trainRows)), group(j.Steps(trainRows)), group(trainRows), group(int64(t.BatchSize)), t.Lanes)
	case len(j.Spec.Auto) > 0:
		fmt.Fprintf(w, "# steps: known once the records are counted, as are the settings above that depend on them; --train-rows N shows what they will be\n")
	default:
		fmt.Fprintf(w, "# steps: known once the records are counted; records / %s per epoch, rounded up, and %d epochs\n",
			group(int64(t.BatchSize)), t.Epochs)
	}
	if j.Growth().Doublings > 0 && trainRows > 0 {
		if err := j.Sequence(trainRows).Check(); err != nil {
			return err
		}
		var stages []string
		for _, s := range j.BatchStages(trainRows) {
			stages = append(stages, group(s.Steps)+" steps of "+group(int64(s.Batch)))
		}
		fmt.Fprintf(w, "# the batch grows: %s\n", strings.Join(stages, ", "))
	}
	if j.Spec.Search != nil && trainRows > 0 {
		j.explainSupernet(w, trainRows)
	}
	if t.ScaleRule != ScaleNone {
		rows, dense := t.Optimizers()
		fmt.Fprintf(w, "# scaled from batches of %s: rate %g, weight decay %g of the rows; %g, %g of the network\n",
			group(int64(t.BaseBatchSize)), rows.LearningRate, rows.WeightDecay, dense.LearningRate, dense.WeightDecay)
	}
	tables, err := j.Tables()
	if err != nil {
		return err
	}
	network, err := j.DenseParameters()
	if err != nil {
		return err
	}
	fmt.Fprintf(w, "# parameters: %s of the network, and %s\n", group(network), perRow(tables))

	assumed := size
	assumed.IDs = cmp.Or(size.IDs, 1_000_000)
	rows, known, err := j.rowsFor(assumed)
	if err != nil {
		return err
	}
	all := int64(0)
	for _, n := range rows {
		all += n
	}
	of := "at most " + group(all)
	if !known {
		of = "every " + group(all)
	}
	if !known && size.IDs > 0 {
		of = group(all)
	}
	m, err := j.MemoryFor(assumed, j.Spec.Cluster.Shards, j.Spec.Cluster.PS)
	if err != nil {
		return err
	}
	counts := ""
	if m.Counts > 0 {
		counts = mebibytes(m.Counts) + " for the values that wait for a row, "
	}
	fmt.Fprintf(w, "# memory of one server, predicted: %s for %s rows of %d bytes, %s%s for the network, %s for the process; give it %s\n",
		mebibytes(m.Rows), of, m.Row, counts, mebibytes(m.Dense), mebibytes(m.Process), mebibytes(m.Wanted))
	if !known && size.IDs > 0 && all > size.IDs {
		fmt.Fprintf(w, "# of these rows, %s are beyond the %s of --rows: they belong to count and target encodings, or to tables of a fixed size\n",
			group(all-size.IDs), group(size.IDs))
	}
	j.explainIDs(w, tables, m)
	if err := j.explainCluster(w, size, known || size.IDs > 0); err != nil {
		return err
	}
	for _, warning := range idle {
		fmt.Fprintln(w, "# warning: "+warning)
	}
	if len(j.Spec.Auto) > 0 {
		fmt.Fprintf(w, "# digest: %s until the records are counted, then that of the job with all values\n", j.Digest())
		return nil
	}
	fmt.Fprintf(w, "# digest: %s\n", j.Digest())
	return nil
}

// explainSupernet reports the steps before the winner's, and what soft thresholds can come
// to in them: Adam moves s by the learning rate per step, from softStart to 0.
func (j *Job) explainSupernet(w io.Writer, trainRows int64) {
	steps := j.Supernet().Steps(trainRows)
	fmt.Fprintf(w, "# supernet: %s steps before them\n", group(steps))
	if p := j.Spec.Search.Pruning; p != nil && p.Kind == Soft {
		s := min(0, softStart+float64(float64(p.LearningRate)*float64(steps)))
		fmt.Fprintf(w, "# soft thresholds: up to about %.2g, where s has risen from %d to %.1f; when that is small beside the weights, nothing is pruned: raise spec.search.pruning.learning_rate\n",
			kernel.Sigmoid(float32(s)), softStart, s)
	}
}

// perRow reports the parameters of the tables' rows.
func perRow(tables []Table) string {
	least, most := 0, 0
	for i, t := range tables {
		width := 0
		for _, c := range t.Columns {
			width += c.Width
		}
		if i == 0 || width < least {
			least = width
		}
		most = max(most, width)
	}
	switch {
	case len(tables) == 1:
		return fmt.Sprintf("%d per row of the table", most)
	case least == most:
		return fmt.Sprintf("%d per row of the %d tables", most, len(tables))
	}
	return fmt.Sprintf("%d to %d per row of the %d tables", least, most, len(tables))
}

// group writes a number with commas.
func group(n int64) string {
	s := fmt.Sprint(n)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

func mebibytes(n int64) string {
	if n < 1<<20 {
		return "less than 1 MiB"
	}
	return group((n+1<<19)>>20) + " MiB"
}

// node returns the YAML of the value at a path, with a mark at what was not given.
func (k marks) node(v reflect.Value, path string) *yaml.Node {
	if v.Kind() == reflect.Pointer {
		v = v.Elem()
	}
	if v.Kind() != reflect.Struct {
		return plainNode(v)
	}
	n := &yaml.Node{Kind: yaml.MappingNode}
	for _, m := range members(v.Type()) {
		field, here := v.Field(m.index), join(path, m.name)
		if k.leavesOut(here, omitted(v.Type().Field(m.index), field)) {
			continue
		}
		key := &yaml.Node{Kind: yaml.ScalarNode, Value: m.name}
		value := plainNode(field)
		if fields, ok := field.Interface().([]Field); ok {
			value = fieldNodes(fields)
		}
		switch isDefault := !k.given[here]; {
		case isDefault && (value.Kind == yaml.ScalarNode || value.Style == yaml.FlowStyle):
			value.LineComment = k.of(here)
		case isDefault && !k.open(here):
			key.LineComment = "default"
		case m.typ != reflect.TypeFor[[]Field]():
			value = k.node(field, here)
		}
		n.Content = append(n.Content, key, value)
	}
	return n
}

// omitted reports whether a field is left out, as it is in JSON.
func omitted(f reflect.StructField, v reflect.Value) bool {
	tag := f.Tag.Get("json")
	return strings.HasSuffix(tag, ",omitempty") && isZero(v) || strings.HasSuffix(tag, ",omitzero") && v.IsZero()
}

// plainNode returns the YAML of a value without marks.
func plainNode(v reflect.Value) *yaml.Node {
	if v.Kind() == reflect.Pointer {
		v = v.Elem()
	}
	var n yaml.Node
	switch v.Kind() {
	case reflect.Struct:
		n.Kind = yaml.MappingNode
		for _, m := range members(v.Type()) {
			if field := v.Field(m.index); !omitted(v.Type().Field(m.index), field) {
				n.Content = append(n.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: m.name}, plainNode(field))
			}
		}
	case reflect.Slice:
		n.Kind = yaml.SequenceNode
		if v.Type().Elem().Kind() != reflect.Struct {
			n.Style = yaml.FlowStyle
		}
		for i := range v.Len() {
			n.Content = append(n.Content, plainNode(v.Index(i)))
		}
	case reflect.String:
		n.SetString(v.String())
		if n.ShortTag() == "!!str" && looksOtherwise(v.String()) {
			n.Style = yaml.DoubleQuotedStyle
		}
	default:
		// Numbers, booleans and Defaults: JSON's shortest form is YAML too.
		n.Kind, n.Value = yaml.ScalarNode, strings.Trim(string(encode(v.Interface())), `"`)
	}
	return &n
}

// looksOtherwise reports whether a plain scalar of this text would not be a string.
func looksOtherwise(s string) bool {
	n := yaml.Node{Kind: yaml.ScalarNode, Value: s}
	return n.ShortTag() != "!!str"
}

// fieldNodes lists fields one per line, without what is the default in each.
func fieldNodes(fields []Field) *yaml.Node {
	n := &yaml.Node{Kind: yaml.SequenceNode}
	for _, f := range fields {
		short := f
		v, s := reflect.ValueOf(f), reflect.ValueOf(&short).Elem()
		for _, m := range members(v.Type())[1:] { // all but the name
			without := f
			reflect.ValueOf(&without).Elem().Field(m.index).SetZero()
			if reflect.DeepEqual(reflect.ValueOf(without.withDefaults()).Field(m.index).Interface(), v.Field(m.index).Interface()) {
				s.Field(m.index).SetZero()
			}
		}
		line := plainNode(s)
		line.Style = yaml.FlowStyle
		n.Content = append(n.Content, line)
	}
	return n
}
