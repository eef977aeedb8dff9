package schema

import (
	"bytes"
	"fmt"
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
	w.line(1, "train:")
	w.line(2, "restore_best: true  # keeps the best model; training ends when the validations no longer improve")
	w.line(2, "final_stage: {}  # once the model is scored, it trains on the held-out records too, but never on test files")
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

func (d *Draft) writeFiles(w *writer) {
	if d.root != "" {
		w.line(2, "root: "+quote(d.root)+"  # relative file names start here")
	}
	w.line(2, "format: "+d.data.Format)
	for _, s := range []struct {
		name  string
		files []string
	}{{"train", d.data.Train}, {"valid", d.data.Valid}, {"test", d.data.Test}} {
		if len(s.files) > 0 {
			w.line(2, s.name+": "+list(s.files))
		}
	}
	d.writeSideTables(w)
	if h := d.data.Holdout; h != nil {
		w.line(2, "# Held out "+d.holdout+".")
		if h.Updates > 0 {
			w.line(2, "# Updates with --from or --follow come after these times, and hold out a random share.")
		}
		w.line(2, "holdout: "+holdout(h))
	}
	if delay := d.data.LabelDelay; delay != nil {
		w.line(2, fmt.Sprintf("label_delay: {days: %v, column: %s}  # younger records wait for their labels", delay.Days, quote(delay.Column)))
	}
	if d.data.Format == job.FormatCSV && d.data.Delimiter != "" && d.data.Delimiter != "," {
		w.line(2, "delimiter: "+quote(d.data.Delimiter))
	}
	for _, s := range [][2]string{{"encoding", d.data.Encoding}, {"quotes", d.data.Quotes}, {"decimal", d.data.Decimal}, {"date_order", d.data.DateOrder}} {
		if s[1] != "" {
			w.line(2, s[0]+": "+quote(s[1]))
		}
	}
	if d.data.Header != nil && !*d.data.Header {
		w.line(2, "header: false  # columns are named by their number, from 0")
	}
	if d.data.Width > 0 {
		w.line(2, fmt.Sprintf("width: %d  # a file to score has this many columns, or lacks the label", d.data.Width))
	}
	if len(d.data.Missing) > 0 {
		w.line(2, "missing: "+list(d.data.Missing))
	}
}

func holdout(h *job.Holdout) string {
	var parts []string
	add := func(name, value string) {
		if value != "" && value != "0" {
			parts = append(parts, name+": "+value)
		}
	}
	text := func(v string) string {
		if v == "" {
			return ""
		}
		return quote(v)
	}
	add("valid", fmt.Sprint(h.Valid))
	add("test", fmt.Sprint(h.Test))
	add("group", text(h.Group))
	add("column", text(h.Column))
	add("valid_from", text(h.ValidFrom))
	add("test_from", text(h.TestFrom))
	add("updates", fmt.Sprint(h.Updates))
	return "{" + strings.Join(parts, ", ") + "}"
}

func (d *Draft) writeLabel(w *writer) {
	if d.hasTasks() {
		d.writeTasks(w)
		return
	}
	if d.label != nil {
		w.line(2, fmt.Sprintf("label: %s  # found %s", quote(d.label.name), d.label.why))
	}
	if d.data.PositiveLabel != "" {
		w.line(2, fmt.Sprintf("positive_label: %s  # all else is negative", quote(d.data.PositiveLabel)))
	}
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
func settings(f job.Field) string {
	parts := []string{"name: " + quote(f.Name)}
	if f.Crossed() {
		parts = append(parts, "cross: "+list(f.Cross))
	}
	for _, s := range []struct{ name, value string }{{"column", f.Column}, {"until", f.Until}, {"key", f.Key}, {"weights", f.Weights}, {"type", f.Type}, {"transform", f.Transform}, {"part", f.Part}, {"time_format", f.TimeFormat},
		{"separator", f.Separator}, {"pooling", f.Pooling}, {"forms", f.Forms}, {"statistic", f.Statistic}, {"sequence", f.Sequence}, {"padding", f.Padding}, {"share", f.Share},
		{"scoring_value", f.ScoringValue}} {
		if s.value != "" {
			parts = append(parts, s.name+": "+quote(s.value))
		}
	}
	if f.Size != 0 {
		parts = append(parts, fmt.Sprint("size: ", f.Size))
	}
	if f.MaxValues != 0 {
		parts = append(parts, fmt.Sprint("max_values: ", f.MaxValues))
	}
	if len(f.Pair) > 0 {
		parts = append(parts, "pair: "+list(f.Pair))
	}
	if len(f.WithoutKeys) > 0 {
		parts = append(parts, "without_keys: "+list(f.WithoutKeys))
	}
	if f.Pooling == job.PoolingTFIDF && f.CommonWords != "" {
		parts = append(parts, "common_words: "+quote(f.CommonWords))
	}
	if f.MinCount != 0 {
		parts = append(parts, fmt.Sprint("min_count: ", f.MinCount))
	}
	if f.Bins != 0 {
		parts = append(parts, "bins: "+strconv.Itoa(f.Bins))
	}
	if f.EdgeWeight != 0 && f.Transform == job.TransformQuantile {
		parts = append(parts, fmt.Sprint("edge_weight: ", f.EdgeWeight))
	}
	if f.Clock {
		parts = append(parts, "clock: true")
	}
	if f.FoldSpan != 0 {
		parts = append(parts, fmt.Sprint("fold_span: ", f.FoldSpan))
	}
	if f.Unused {
		parts = append(parts, "unused: true")
	}
	return strings.Join(parts, ", ")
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
	if len(d.data.MissingIsNegative) > 0 {
		w.line(2, "missing_is_negative: "+list(d.data.MissingIsNegative)+"  # as after a left join")
	}
	if d.data.Weight != "" {
		w.line(2, "weight: "+quote(d.data.Weight)+"  # how much each record counts")
	}
	if d.data.Group != "" {
		w.line(2, "group: "+quote(d.data.Group)+"  # records are ranked within these groups")
	}
	if d.data.ShuffleRunRows != 0 {
		w.line(2, fmt.Sprintf("shuffle_run_rows: %d  # keeps most groups together", d.data.ShuffleRunRows))
	}
	d.writeDense(w)
	d.writeFields(w)
	return w.b.Bytes()
}

// tableRoles names the columns that are more than features.
func (d *Draft) tableRoles() string {
	var roles []string
	add := func(role, column string) {
		if column != "" {
			roles = append(roles, role+": "+quote(column))
		}
	}
	add("time column", d.clock)
	add("group", d.data.Group)
	add("weight", d.data.Weight)
	for _, f := range d.fields {
		if !f.left && f.ScoringValue != "" {
			add("position", f.Name)
		}
	}
	return strings.Join(roles, ", ")
}

// Summary says in a few lines what was guessed.
func (d *Draft) Summary() (lines []string) {
	if d.data.Events != nil {
		lines = []string{"event log with " + d.roles(), "repeats: " + d.repeatsRemark()}
		if d.repeats < repeatsMin && d.returns >= returnsMin {
			lines = append(lines, fmt.Sprintf(`returns: %.1f%% go back to an item within one visit; requests with "seen": "allow" list such items too`, 100*d.returns))
		}
		lines = append(lines, d.actionLines()...)
	}
	for _, l := range d.labels {
		lines = append(lines, l.summary()...)
	}
	if roles := d.tableRoles(); roles != "" {
		lines = append(lines, roles)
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
