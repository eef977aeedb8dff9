package job

import (
	"math"
	"slices"

	"go.yaml.in/yaml/v3"
)

// Source is a job file with the user's overrides written into it. Unlike a Job, it knows which settings were left out, so a
// job that is derived from it gets defaults of its own. Nothing changes a Source.
type Source struct {
	file string
	root *yaml.Node
	// splits is all that remains of the order of the overrides.
	splits splitOverrides
}

// NewSource applies sets of the form path=value to a job file. It fails where Parse does, except
// that it takes the files which earlier releases have stored.
func NewSource(file string, text []byte, sets []string) (*Source, error) {
	d, root, err := newDecoder(file, text, sets)
	if err != nil {
		return nil, err
	}
	withoutFirstDefaults(root)
	if _, _, err := d.parse(cloneTree(root), false); err != nil {
		return nil, err
	}
	s := &Source{file: file, root: root, splits: d.splitOverrides()}
	return s.with(d.unquoted...)
}

// Job fills in the defaults and validates, as Parse does.
func (s *Source) Job() (*Job, error) {
	root := cloneTree(s.root)
	d := decoderOf(s.file, root, nil)
	d.splits = &s.splits
	j, _, err := d.parse(root, false)
	return j, err
}

// Standalone returns a job file that needs no overrides, and whose defaults are still open. It gets the data root and the
// directory of checkpoints unless they are empty, so that it can be stored anywhere.
func (s *Source) Standalone(root, checkpoints string) ([]byte, error) {
	j, err := s.Job()
	if err != nil {
		return nil, err
	}
	var edits []edit
	if root != "" {
		edits = append(edits, edit{"spec.data.root", root})
	}
	if checkpoints != "" {
		edits = append(edits, edit{"spec.checkpoint.dir", checkpoints})
	}
	if j.Spec.From != nil {
		edits = slices.Concat(edits, j.splitEdits(), j.timeEdits())
	}
	whole, err := s.with(edits...)
	if err != nil {
		return nil, err
	}
	return writeTree(whole.root)
}

// edit gives the setting at a path a value. nil takes the setting out.
type edit struct {
	path  string
	value any
}

// set returns the edit as an argument of --set.
func (e edit) set() string { return e.path + "=" + string(encode(e.value)) }

func (e edit) node() (*yaml.Node, error) {
	if text, ok := e.value.(string); ok { // JSON leaves some characters bare that YAML refuses
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Style: yaml.DoubleQuotedStyle, Value: text}, nil
	}
	return parseValue(string(encode(e.value)))
}

// editNumber makes an edit count as an override: its locations are relative to the current directory, and its faults name no line.
const editNumber = math.MaxInt32

// with returns an edited copy.
func (s *Source) with(edits ...edit) (*Source, error) {
	edited := *s
	edited.root = cloneTree(s.root)
	for _, e := range edits {
		value, err := e.node()
		if err == nil {
			err = putValue(edited.root, editNumber, e.path, value)
		}
		if err != nil {
			return nil, fault("%s: %v", e.path, err)
		}
	}
	return &edited, nil
}

// cloneTree returns a copy of a tree whose aliases refer to the copy.
func cloneTree(root *yaml.Node) *yaml.Node {
	copies := map[*yaml.Node]*yaml.Node{}
	var clone func(*yaml.Node) *yaml.Node
	clone = func(n *yaml.Node) *yaml.Node {
		if n == nil || copies[n] != nil {
			return copies[n]
		}
		c := new(*n)
		copies[n] = c
		c.Alias = clone(n.Alias)
		c.Content = slices.Clone(n.Content)
		for i, child := range c.Content {
			c.Content[i] = clone(child)
		}
		return c
	}
	return clone(root)
}
