package job

import (
	"encoding/json"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// A short job is one whose missing settings come from a job that is proposed for its data. A file asks for that by leaving out
// apiVersion, and the sections of spec may then stand at its top. Kubernetes requires apiVersion, so a resource asks for it by
// leaving out the format or the features. Complete treats both alike.

// proposedSettings are those that a proposal takes in and may spell otherwise. A label can become a task, and a folder three splits.
var proposedSettings = []string{"root", "train", "valid", "test", "catalog", "side_tables", "label", "positive_label"}

// IsShort reports whether a job file is a short job.
func IsShort(text []byte) bool {
	root, err := parseTree("", text)
	return err == nil && root.Kind == yaml.MappingNode && lookUp(root, "apiVersion") == nil
}

// IsShortResource reports whether the JSON of a Kubernetes resource is a short job.
func IsShortResource(text []byte) bool {
	var given Job
	if json.Unmarshal(text, &given) != nil {
		return false
	}
	d := &given.Spec.Data
	needsFeatures := d.Format != FormatSynthetic && d.Events == nil
	return d.Format == "" || needsFeatures && len(d.Fields)+len(d.Dense) == 0
}

// Complete returns the whole job that a short one stands for, and the sets that are still to be applied to it. propose gets what the
// short job says, with a data root that is relative to the current directory, and returns the text of a whole job.
func Complete(file string, text []byte, sets []string, propose func(given *Job) ([]byte, error)) (whole []byte, rest []string, err error) {
	root, err := parseShort(file, text)
	if err != nil {
		return nil, nil, err
	}
	var early []string // the others address fields that may not be there yet
	for _, set := range sets {
		path, _, _ := strings.Cut(FullPath(set), "=")
		addresses := func(prefix string) bool { return strings.HasPrefix(path, prefix) }
		if !slices.ContainsFunc([]string{"spec.data.fields.", "spec.data.fields[", "spec.data.dense."}, addresses) {
			early = append(early, set)
		}
		if !slices.ContainsFunc(proposedSettings, func(name string) bool { return within(path, "spec.data."+name) }) {
			rest = append(rest, set)
		}
	}
	given, err := decodeShort(file, root, early)
	if err != nil {
		return nil, nil, err
	}
	proposal, err := propose(given)
	if err != nil {
		return nil, nil, err
	}
	merged, err := parseTree(file, proposal)
	if err != nil {
		return nil, nil, err
	}
	mark(merged, 0) // a fault has a position only if it is in the user's file
	root, err = parseShort(file, text)
	if err != nil {
		return nil, nil, err
	}
	yield(merged, root, given)
	overlay(merged, root, "")
	if whole, err = writeTree(merged); err != nil {
		return nil, nil, err
	}
	_, _, err = decoderOf(file, merged, rest).parse(merged, false)
	return whole, rest, err
}

// parseShort returns the tree of a short job, with its sections below spec.
func parseShort(file string, text []byte) (*yaml.Node, error) {
	root, err := parseTree(file, text)
	if err != nil || lookUp(root, "spec") != nil {
		return root, err
	}
	spec := &yaml.Node{Kind: yaml.MappingNode}
	top := []*yaml.Node{{Kind: yaml.ScalarNode, Tag: "!!str", Value: "spec"}, spec}
	for section := range slices.Chunk(root.Content, 2) {
		if _, ok := memberNamed(reflect.TypeFor[Job](), section[0].Value); ok {
			top = append(top, section...)
		} else {
			spec.Content = append(spec.Content, section...)
		}
	}
	root.Content = top
	return root, nil
}

// decodeShort returns what a short job gives, without defaults.
func decodeShort(file string, root *yaml.Node, sets []string) (*Job, error) {
	d := decoderOf(file, root, sets)
	d.resource(root)
	var j Job
	d.decode(root, reflect.ValueOf(&j).Elem(), "")
	if data := j.Spec.Data; len(data.Train) == 0 && data.Format != FormatSynthetic && len(d.faults) == 0 {
		d.add(Fault{Path: "spec.data.train", Message: "is required: the shortest job is data: {train: FILE}"})
	}
	if len(d.faults) > 0 {
		return nil, d.sorted()
	}
	if j.Spec.Data.Root == "" && j.Spec.Data.Format == FormatSynthetic {
		return &j, nil
	}
	j.Spec.Data.Root = d.beside("spec.data.root", j.Spec.Data.Root)
	return &j, nil
}

// beside returns a location as it is seen from the current directory. One in the file is relative to the file.
func (d *decoder) beside(path, location string) string {
	if d.given[path].set > 0 || filepath.IsAbs(location) || strings.Contains(location, "://") {
		return location
	}
	return filepath.Join(filepath.Dir(d.file), location)
}

// yield removes from a proposal what would contradict the short job, and from that what the proposal has taken in.
func yield(proposal, short *yaml.Node, given *Job) {
	spec, data := lookUp(proposal, "spec"), given.Spec.Data
	remove(lookUp(lookUp(short, "spec"), "data"), proposedSettings...)
	if len(data.Fields)+len(data.Dense) > 0 {
		remove(lookUp(spec, "data"), "fields", "dense")
		remove(lookUp(spec, "model"), "history")
	}
	if len(data.Tasks) > 0 {
		remove(lookUp(spec, "data"), "label", "positive_label", "tasks")
		remove(spec, "model")
	}
	if m := given.Spec.Model; m.Name != "" || len(m.Blocks) > 0 {
		remove(lookUp(spec, "model"), "name")
	}
	if given.Async() || given.Spec.Data.InTime() {
		remove(spec, "train", "calibration") // their rules know what such a job allows
	}
}

// overlay writes the settings of one mapping over those of another. A section keeps the settings that are not named.
func overlay(base, over *yaml.Node, path string) {
	for setting := range slices.Chunk(over.Content, 2) {
		name, value := setting[0].Value, setting[1]
		section := path == "" || path == "spec" || join(path, name) == "spec.data.events"
		if old := lookUp(base, name); section && old != nil && old.Kind == yaml.MappingNode && value.Kind == yaml.MappingNode {
			overlay(old, value, join(path, name))
			continue
		}
		remove(base, name)
		base.Content = append(base.Content, setting...)
	}
}

// lookUp returns a member of a mapping, or nil. The mapping may be nil.
func lookUp(mapping *yaml.Node, name string) *yaml.Node {
	if mapping == nil || mapping.Kind != yaml.MappingNode {
		return nil
	}
	for member := range slices.Chunk(mapping.Content, 2) {
		if member[0].Value == name {
			return member[1]
		}
	}
	return nil
}

// remove takes members out of a mapping, which may be nil.
func remove(mapping *yaml.Node, names ...string) {
	for _, name := range names {
		if value := lookUp(mapping, name); value != nil {
			at := slices.Index(mapping.Content, value)
			mapping.Content = slices.Delete(mapping.Content, at-1, at+1)
		}
	}
}
