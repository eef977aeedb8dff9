package schema

import (
	"bytes"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
)

// YAML returns the job file, with a comment for every guess.
func (d *Draft) YAML(name string) []byte {
	w := &writer{}
	w.line(0, "# A first job, made by fathom init. Change what is wrong; \"fathom job explain\" shows all")
	if d.data.Events != nil {
		w.line(0, "# settings, and \"fathom run\" trains.")
	} else {
		w.line(0, "# settings, \"fathom data inspect\" the data, and \"fathom run\" trains.")
	}
	for _, remark := range d.notes() {
		w.line(0, "# "+comment(remark))
	}
	w.line(0, "apiVersion: "+job.APIVersion)
	w.line(0, "kind: "+job.Kind)
	w.line(0, "metadata:")
	w.line(1, "name: "+quote(name))
	w.line(0, "spec:")
	w.line(1, "data:")
	if d.data.Events != nil {
		d.writeEvents(w)
		return w.b.Bytes()
	}
	w.b.Write(d.Data())
	w.line(1, "model: {name: "+d.modelName()+d.historySetting()+"}")
	if d.minCount > 0 {
		w.line(1, fmt.Sprintf("embedding: {min_count: %d}  # rarer values say nothing about the label", d.minCount))
	}
	d.writeFirstOrder(w)
	w.line(1, "train:")
	w.line(2, "restore_best: true  # keeps the best model; training ends when the validations no longer improve")
	w.line(2, "final_stage: {}  # once the model is scored, it trains on the held-out records too, but never on test files")
	if d.linearPrior > 0 {
		w.line(2, fmt.Sprintf("linear_prior: %v  # no interaction of fields was found; choose again with fathom init as the data grow", d.linearPrior))
	}
	if d.linearPrior > 0 && d.clock != "" {
		w.line(2, "monitor: {metric: auc}  # new ids shift the mean prediction, which the calibration corrects; the log loss would stop too early")
	}
	if d.listwise {
		w.line(2, "listwise: 4  # also learns which record of a group is the positive one")
	}
	w.line(1, "calibration: {method: platt}  # corrects the probabilities on the validation records")
	if h := d.data.Holdout; h != nil && h.Column != "" || slices.ContainsFunc(d.fields, func(f field) bool { return f.Clock }) {
		w.line(1, "updates: {}  # with --from or --follow, ids expire after 120 days and 60 files without a record")
	}
	return w.b.Bytes()
}

// writer writes indented lines.
type writer struct{ b bytes.Buffer }

func (w *writer) line(depth int, text string) {
	w.b.WriteString(strings.Repeat("  ", depth) + text + "\n")
}

// set writes a setting, unless its value is zero or empty.
func (w *writer) set(depth int, key string, value any) {
	if text := setting(key, value); text != "" {
		w.line(depth, text)
	}
}

// explain is set with a comment.
func (w *writer) explain(depth int, key string, value any, why string) {
	if text := setting(key, value); text != "" {
		w.line(depth, text+"  # "+why)
	}
}

// setting returns a key with its value in YAML, or "" if the value is zero or empty.
func setting(key string, value any) string {
	if v := reflect.ValueOf(value); v.IsZero() || v.Kind() == reflect.Slice && v.Len() == 0 {
		return ""
	}
	switch v := value.(type) {
	case string:
		value = quote(v)
	case []string:
		value = list(v)
	}
	return fmt.Sprintf("%s: %v", key, value)
}

func (d *Draft) writeFiles(w *writer) {
	w.explain(2, "root", d.root, "relative file names start here")
	w.line(2, "format: "+d.data.Format)
	w.set(2, "train", d.data.Train)
	w.set(2, "valid", d.data.Valid)
	w.set(2, "test", d.data.Test)
	d.writeSideTables(w)
	if h := d.data.Holdout; h != nil {
		w.line(2, "# Held out "+d.holdout+".")
		if h.Updates > 0 {
			w.line(2, "# Updates with --from or --follow come after these times, and hold out a random share.")
		}
		w.line(2, fmt.Sprintf("holdout: {%s}", holdout(h)))
	}
	if delay := d.data.LabelDelay; delay != nil {
		w.line(2, fmt.Sprintf("label_delay: {days: %v, column: %s}  # younger records wait for their labels", delay.Days, quote(delay.Column)))
	}
	if d.data.Format == job.FormatCSV && d.data.Delimiter != "," {
		w.set(2, "delimiter", d.data.Delimiter)
	}
	w.set(2, "encoding", d.data.Encoding)
	w.set(2, "quotes", d.data.Quotes)
	w.set(2, "decimal", d.data.Decimal)
	w.set(2, "date_order", d.data.DateOrder)
	if d.data.Header != nil && !*d.data.Header {
		w.line(2, "header: false  # columns are named by their number, from 0")
	}
	w.explain(2, "width", d.data.Width, "a file to score has this many columns, or lacks the label")
	w.set(2, "missing", d.data.Missing)
}

// mapping is the entries of a YAML mapping, in their order.
type mapping []string

// set adds an entry, unless its value is zero or empty.
func (m *mapping) set(key string, value any) {
	if text := setting(key, value); text != "" {
		*m = append(*m, text)
	}
}

func (m mapping) String() string { return strings.Join(m, ", ") }

func holdout(h *job.Holdout) (m mapping) {
	m.set("valid", h.Valid)
	m.set("test", h.Test)
	m.set("group", h.Group)
	m.set("column", h.Column)
	m.set("valid_from", h.ValidFrom)
	m.set("test_from", h.TestFrom)
	m.set("updates", h.Updates)
	return m
}

func (d *Draft) writeLabel(w *writer) {
	if d.hasTasks() {
		d.writeTasks(w)
		return
	}
	if d.label != nil {
		w.line(2, fmt.Sprintf("label: %s  # found %s", quote(d.label.name), d.label.why))
	}
	w.explain(2, "positive_label", d.data.PositiveLabel, "all else is negative")
}

func (d *Draft) writeFields(w *writer) {
	w.line(2, "fields:")
	for _, f := range d.fields {
		if !f.left {
			w.line(3, fmt.Sprintf("- {%s}  # %s", settings(f.Field), comment(f.why)))
		}
	}
	for _, f := range d.fields {
		if f.left {
			w.line(3, fmt.Sprintf("# left out: %s: %s", quote(f.Name), comment(f.why)))
		}
	}
}

// settings are those of a field that are given.
func settings(f job.Field) mapping {
	m := mapping{"name: " + quote(f.Name)}
	m.set("cross", f.Cross)
	for _, s := range []struct{ name, value string }{{"column", f.Column}, {"until", f.Until}, {"key", f.Key}, {"weights", f.Weights}, {"type", f.Type}, {"transform", f.Transform}, {"part", f.Part}, {"time_format", f.TimeFormat},
		{"separator", f.Separator}, {"pooling", f.Pooling}, {"forms", f.Forms}, {"statistic", f.Statistic}, {"sequence", f.Sequence}, {"padding", f.Padding}, {"share", f.Share},
		{"scoring_value", f.ScoringValue}} {
		m.set(s.name, s.value)
	}
	m.set("value_weight", f.ValueWeight)
	m.set("size", f.Size)
	m.set("max_values", f.MaxValues)
	m.set("pair", f.Pair)
	m.set("without_keys", f.WithoutKeys)
	if f.Pooling == job.PoolingTFIDF {
		m.set("common_words", f.CommonWords)
	}
	m.set("min_count", f.MinCount)
	m.set("bins", f.Bins)
	if f.Transform == job.TransformQuantile {
		m.set("edge_weight", f.EdgeWeight)
	}
	m.set("clock", f.Clock)
	m.set("fold_span", f.FoldSpan)
	m.set("unused", f.Unused)
	return m
}

// plain matches texts that mean themselves in YAML, except a few words.
var plain = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_./-]*$`)

// words are plain, but YAML reads them as something else.
var words = regexp.MustCompile(`(?i)^(y|n|yes|no|on|off|true|false|null)$`)

// quote writes a text for YAML, in quotes where it needs them: YAML knows all escapes of
// Go.
func quote(s string) string {
	if plain.MatchString(s) && !words.MatchString(s) {
		return s
	}
	return strconv.Quote(s)
}

func list(texts []string) string {
	quoted := make([]string, len(texts))
	for i, t := range texts {
		quoted[i] = quote(t)
	}
	return "[" + strings.Join(quoted, ", ") + "]"
}

// comment keeps what users wrote in one line of printable text.
func comment(s string) string {
	q := quote(s)
	if strings.HasPrefix(q, `"`) {
		q = strings.ReplaceAll(q[1:len(q)-1], `\"`, `"`)
	}
	return q
}

// Data returns spec.data as it stands in the job.
func (d *Draft) Data() []byte {
	w := &writer{}
	d.writeFiles(w)
	d.writeLabel(w)
	w.explain(2, "missing_is_negative", d.data.MissingIsNegative, "as after a left join")
	w.explain(2, "weight", d.data.Weight, "how much each record counts")
	w.explain(2, "group", d.data.Group, "records are ranked within these groups")
	w.explain(2, "shuffle_run_rows", d.data.ShuffleRunRows, "keeps most groups together")
	d.writeDense(w)
	d.writeFields(w)
	return w.b.Bytes()
}

// tableRoles names the columns that are more than features.
func (d *Draft) tableRoles() (roles mapping) {
	roles.set("time column", d.clock)
	roles.set("group", d.data.Group)
	roles.set("weight", d.data.Weight)
	for _, f := range d.fields {
		if !f.left && f.ScoringValue != "" {
			roles.set("position", f.Name)
		}
	}
	return roles
}

// Summary says in a few lines what was guessed.
func (d *Draft) Summary() (lines []string) {
	if d.data.Events != nil {
		lines = []string{"event log with " + d.roles().String(), "repeats: " + d.repeatsRemark()}
		if d.repeats < repeatsMin && d.returns >= returnsMin {
			lines = append(lines, fmt.Sprintf(`returns: %.1f%% go back to an item within one visit; requests with "seen": "allow" list such items too`, 100*d.returns))
		}
		lines = append(lines, d.actionLines()...)
	}
	for _, l := range d.labels {
		lines = append(lines, l.summary()...)
	}
	if roles := d.tableRoles(); len(roles) > 0 {
		lines = append(lines, roles.String())
	}
	var numbers, categories, texts, made, vectors, left []string
	for _, in := range d.data.Dense {
		vectors = append(vectors, quote(in.Name))
	}
	for _, f := range d.fields {
		switch name := quote(f.Name); {
		case f.left:
			left = append(left, fmt.Sprintf("left out %s: %s", name, f.why))
		case f.Unused:
		case f.Crossed() || f.Statistic != "":
			made = append(made, name)
		case f.Type == typeNumeric:
			numbers = append(numbers, name)
		case f.Type == typeText:
			texts = append(texts, name)
		default:
			categories = append(categories, name)
		}
	}
	const most = 8
	for _, kind := range []struct {
		what  string
		names []string
	}{{"numbers", numbers}, {"categories", categories}, {"texts", texts}, {"crosses and statistics", made}, {"vectors", vectors}} {
		if len(kind.names) > 0 {
			lines = append(lines, kind.what+": "+some(kind.names, most))
		}
	}
	if len(texts) > 0 {
		lines = append(lines, "texts: a model with free text cannot be exported to ONNX; --type COLUMN=drop leaves a column out")
	}
	if len(left) > most {
		left = append(left[:most], fmt.Sprintf("left out %d more; the job says why", len(left)-most))
	}
	lines = append(lines, left...)
	if len(d.data.Valid) > 0 {
		lines = append(lines, "validation split: "+some(d.data.Valid, 2))
	}
	if len(d.data.Test) > 0 {
		lines = append(lines, "test split: "+some(d.data.Test, 2))
	}
	if d.data.Holdout != nil && len(d.data.Test) > 0 {
		lines = append(lines, "validation records are held out "+d.holdout)
	} else if d.data.Holdout != nil {
		lines = append(lines, "validation and test records are held out "+d.holdout)
	}
	return append(lines, d.notes()...)
}
