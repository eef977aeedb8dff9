package job

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/fathom-train/fathom/proto/text"
)

// applySet changes the tree as one --set path=value says, where value is YAML
// and path may have indices, as in spec.data.fields[0].type; the index just
// after the end appends, and the value null takes a member out. Whether the path exists is for the decoder to say, so
// that a wrong name gets the same answer wherever it was written.
func applySet(root *yaml.Node, number int, text string) error {
	path, valueText, ok := strings.Cut(FullPath(text), "=")
	if !ok || path == "" {
		return fmt.Errorf("%q is not of the form path=value, like spec.train.epochs=3", short(text))
	}
	value, err := parseValue(valueText)
	if err != nil {
		return fmt.Errorf("%s: the value is not valid YAML: %w", clip(path), err)
	}
	return putValue(root, number, path, value)
}

// putValue is applySet for a value that has been parsed.
func putValue(root *yaml.Node, number int, path string, value *yaml.Node) error {
	mark(value, -number)
	path, done, err := byIndex(root, path, number, value)
	if done || err != nil {
		return err
	}
	n := root
	var parent *yaml.Node // of n, when n is a member of a mapping
	_, known := rules[path]
	// No value at all is more likely an unset variable of the shell than a wish, and is left to the decoder to refuse.
	takeOut := known && value.ShortTag() == "!!null" && value.Value != ""
	for step := range strings.SplitSeq(path, ".") {
		name, indices, err := splitStep(step)
		if err != nil {
			return fmt.Errorf("%s: %w", clip(path), err)
		}
		parent = n
		if n, err = child(n, name, number); err != nil {
			return fmt.Errorf("%s: %w", clip(path), err)
		}
		if takeOut && n.Kind == 0 { // it is not there, and child has just added it
			parent.Content = parent.Content[:len(parent.Content)-2]
			return nil
		}
		for _, i := range indices {
			if n, err = item(n, i, number); err != nil {
				return fmt.Errorf("%s: %s %w", clip(path), name, err)
			}
			parent = nil
		}
	}
	if parent != nil && n.Kind != 0 && value.ShortTag() == "!!null" {
		at := slices.Index(parent.Content, n)
		parent.Content = slices.Delete(parent.Content, at-1, at+1)
		return nil
	}
	*n = *value
	return nil
}

// FullPath returns an argument of --set with "spec." before its path, if that begins with a section of the spec.
func FullPath(set string) string {
	end := strings.IndexAny(set, ".[=")
	if end > 0 && slices.ContainsFunc(fileMembers(reflect.TypeFor[Spec](), "spec"), func(m member) bool { return m.name == set[:end] }) {
		return "spec." + set
	}
	return set
}

// overrides is the one list of named elements that need not have an element for a path to name it.
const overrides = "spec.embedding.fields"

// namedLists have elements that a path may call by their names, as in spec.data.fields.price.bins.
var namedLists = []string{"spec.data.fields", "spec.data.dense", "spec.data.tasks", "spec.model.blocks", overrides}

// byIndex replaces the name of an element in a path by its index. If the path ends there, a mapping as the value gets that name and
// may be a new element. For null, it removes the element and reports that this is done.
func byIndex(root *yaml.Node, path string, number int, value *yaml.Node) (_ string, done bool, err error) {
	at := slices.IndexFunc(namedLists, func(list string) bool { return strings.HasPrefix(path, list+".") })
	if at < 0 {
		return path, false, nil
	}
	prefix, list := namedLists[at], root
	for step := range strings.SplitSeq(prefix, ".") {
		if list, err = child(list, step, number); err != nil {
			return "", false, fmt.Errorf("%s: %w", clip(path), err)
		}
	}
	own(list, yaml.SequenceNode)
	rest, index, name := path[len(prefix)+1:], -1, ""
	var names []string
	for i, element := range list.Content {
		if n := lookUp(cmp.Or(element.Alias, element), "name"); n != nil {
			names = append(names, n.Value)
			if within(rest, n.Value) && len(n.Value) > len(name) { // names may have dots
				index, name = i, n.Value
			}
		}
	}
	switch {
	case index < 0 && prefix == overrides:
		index, name = len(list.Content), cmp.Or(parentOf(rest), rest)
		name = strings.TrimSuffix(name, ".head")
		if err := applySet(root, number, fmt.Sprintf("%s[%d].name=%q", prefix, index, name)); err != nil {
			return "", false, err
		}
	case index < 0 && value.Kind == yaml.MappingNode:
		index, name = len(list.Content), rest
	case index < 0:
		name, _, _ = strings.Cut(rest, ".")
		hint := fmt.Sprintf("the job lists %s, and %s.%s={} adds one", clip(cmp.Or(strings.Join(names, ", "), "none")), prefix, clip(name))
		if near := text.Nearest(name, names); near != "" {
			hint = "did you mean " + clip(near) + "?"
		}
		return "", false, fmt.Errorf("%s has no element named %q; %s", prefix, short(name), hint)
	}
	if rest == name && value.Kind == yaml.MappingNode && lookUp(value, "name") == nil {
		text := func(s string) *yaml.Node {
			return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: s, Line: -number}
		}
		value.Content = append([]*yaml.Node{text("name"), text(name)}, value.Content...)
	}
	if rest == name && value.ShortTag() == "!!null" && value.Value != "" {
		list.Content = slices.Delete(list.Content, index, index+1)
		return "", true, nil
	}
	return fmt.Sprintf("%s[%d]%s", prefix, index, rest[len(name):]), false, nil
}

func parseValue(text string) (*yaml.Node, error) {
	if len(text) > textBytesMax {
		return nil, fmt.Errorf("more than %d bytes", textBytesMax)
	}
	var doc yaml.Node
	if err := yaml.Unmarshal([]byte(text), &doc); err != nil {
		return nil, err
	}
	if doc.Kind == 0 || len(doc.Content) == 0 {
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null"}, nil
	}
	return doc.Content[0], nil
}

// mark gives the nodes of a tree the position of their --set.
func mark(n *yaml.Node, line int) {
	n.Line = line
	for _, c := range n.Content {
		mark(c, line)
	}
}

// splitStep splits "fields[0]" into its name and indices.
func splitStep(step string) (name string, indices []int, err error) {
	name, rest, indexed := strings.Cut(step, "[")
	if name == "" {
		return "", nil, fmt.Errorf("a name is missing in the path")
	}
	for indexed {
		var number string
		var closed bool
		number, rest, closed = strings.Cut(rest, "]")
		i, err := strconv.Atoi(number)
		if !closed || err != nil || i < 0 {
			return "", nil, fmt.Errorf("%q is not an index like [0]", short("["+number))
		}
		indices = append(indices, i)
		if rest == "" {
			break
		}
		if rest[0] != '[' {
			return "", nil, fmt.Errorf("expected a '.' before %q", short(rest))
		}
		rest = rest[1:]
	}
	return name, indices, nil
}

// own makes a node that a --set changes independent of the anchor it refers to,
// and an absent value an empty one of the given kind.
func own(n *yaml.Node, kind yaml.Kind) {
	if n.Kind == yaml.AliasNode {
		line, column, target := n.Line, n.Column, n.Alias
		*n = *target
		n.Anchor, n.Line, n.Column = "", line, column
		n.Content = append([]*yaml.Node(nil), target.Content...)
		for i, c := range n.Content {
			copied := *c
			n.Content[i] = &copied
		}
	}
	if n.Kind == 0 || n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null" {
		*n = yaml.Node{Kind: kind, Line: n.Line, Column: n.Column}
	}
}

func child(n *yaml.Node, name string, number int) (*yaml.Node, error) {
	own(n, yaml.MappingNode)
	if n.Kind != yaml.MappingNode {
		return nil, fmt.Errorf("%s lies in %s, not in a mapping", clip(name), describe(n))
	}
	for i := 0; i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == name {
			return n.Content[i+1], nil
		}
	}
	key := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: name, Line: -number}
	value := &yaml.Node{Line: -number}
	n.Content = append(n.Content, key, value)
	return value, nil
}

func item(n *yaml.Node, i, number int) (*yaml.Node, error) {
	own(n, yaml.SequenceNode)
	if n.Kind != yaml.SequenceNode {
		return nil, fmt.Errorf("is %s, not a list", describe(n))
	}
	if i > len(n.Content) {
		return nil, fmt.Errorf("has %d items: [%d] is the first free index", len(n.Content), len(n.Content))
	}
	if i == len(n.Content) {
		n.Content = append(n.Content, &yaml.Node{Line: -number})
	}
	return n.Content[i], nil
}
