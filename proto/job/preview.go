package job

import (
	"io"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/text/show"
)

// Preview is a job with the defaults that it would get for data of a given size.
type Preview struct {
	// Job has the settings that depend on more than that size still open.
	Job   *Job
	given Given
	// ruled has the settings that the job has left open, and pending the ones among them for which the data must be read first.
	ruled, pending []string
	// ruledMark is written behind a value that a rule has set.
	ruledMark string
}

// Preview works out the defaults for data of a size, whose records are 0 if they are unknown. The job must be valid.
func (j *Job) Preview(given Given, size Size) *Preview {
	j = j.withStateFor(size.IDs + size.Waiting).without(autoShared) // the file that is written spells out both optimizers
	p := &Preview{Job: j, given: given, ruled: j.Spec.Auto, ruledMark: "default"}
	if size.Records > 0 {
		uncertain := []string{autoSample, autoMinDelta, autoFMFields, autoFMScale, rowOptimizer + autoDecay, autoBiasRate, autoBiasInit, autoCountFirst}
		allUncertain := j.Spec.From != nil || j.Spec.Data.InTime() || j.Spec.Data.VectorsOpen()
		p.ruledMark = "default for " + show.Grouped(size.Records) + " records"
		p.Job = j.ForRows(size.Records)
		allUncertain = allUncertain || p.Job.Spec.Train.Optimizer.Counts() // that depends on the values of the fields
		p.Job.Spec.Auto = slices.DeleteFunc(slices.Clone(p.ruled), func(path string) bool { return !allUncertain && !slices.Contains(uncertain, path) })
	}
	p.pending = append(slices.Clone(p.Job.Spec.Auto), "auto")
	return p
}

// WriteYAML writes a job file in which every default is marked. What is not certain yet stays out of it, so that it trains
// the same model as the original.
func (p *Preview) WriteYAML(w io.Writer) error {
	encoder := yaml.NewEncoder(w)
	encoder.SetIndent(2)
	return encoder.Encode(p.node(reflect.ValueOf(p.Job).Elem(), ""))
}

// Reason says why a rule has given a setting its value.
type Reason struct {
	// Path is below spec, and Value is JSON.
	Path, Value, Why string
	// Guessed says that the value may change once the data are read.
	Guessed bool
}

// Reasons lists the rules that have set something.
func (p *Preview) Reasons() (all []Reason) {
	for _, rule := range recipe {
		v := valueAt(reflect.ValueOf(&p.Job.Spec), rule.path)
		plain := rule.path == autoCompute && v.String() == model.F32
		if slices.Contains(p.ruled, rule.path) && !isZero(v) && !plain {
			all = append(all, Reason{rule.path, clip(string(encode(v.Interface()))), rule.why, slices.Contains(p.pending, rule.path)})
		}
	}
	return all
}

// leavesOut reports whether the job file lacks a setting. An empty one is needed if it overrides a rule.
func (p *Preview) leavesOut(path string, empty bool) bool {
	below := strings.TrimPrefix(path, "spec.")
	overrides := p.given[path] && hasRule(below)
	return slices.Contains(p.pending, below) || empty && !overrides
}

// markOf returns the mark of the value at a path that was not given.
func (p *Preview) markOf(path string) string {
	if p.isRuled(path) {
		return p.ruledMark
	}
	return "default"
}

// isRuled reports whether the job has left a value, or a part of it, to the rules.
func (p *Preview) isRuled(path string) bool {
	return slices.ContainsFunc(p.ruled, func(setting string) bool { return within("spec."+setting, path) })
}

// node returns the YAML of the value at a path, with a mark at what was not given.
func (p *Preview) node(v reflect.Value, path string) *yaml.Node {
	if v.Kind() == reflect.Pointer {
		v = v.Elem()
	}
	if v.Kind() != reflect.Struct {
		return plainNode(v)
	}
	n := &yaml.Node{Kind: yaml.MappingNode}
	for _, m := range members(v.Type()) {
		field, here := v.Field(m.index), join(path, m.name)
		if p.leavesOut(here, omitted(v.Type().Field(m.index), field)) {
			continue
		}
		key := &yaml.Node{Kind: yaml.ScalarNode, Value: m.name}
		value := plainNode(field)
		if fields, ok := field.Interface().([]Field); ok {
			value = fieldNodes(fields)
		}
		switch isDefault := !p.given[here]; {
		case isDefault && (value.Kind == yaml.ScalarNode || value.Style == yaml.FlowStyle):
			value.LineComment = p.markOf(here)
		case isDefault && !p.isRuled(here):
			key.LineComment = "default"
		case m.typ != reflect.TypeFor[[]Field]():
			value = p.node(field, here)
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
