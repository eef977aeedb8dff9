package job

import (
	"bytes"
	"fmt"
	"reflect"

	"go.yaml.in/yaml/v3"
)

// Edit returns the text of a job file with sets of the form path=value written into it. Comments are kept, and texts that
// a file would take for numbers or dates are quoted. It does not check the job; Parse does.
func Edit(file string, text []byte, sets []string) ([]byte, error) {
	root, err := parseTree(file, text)
	if err != nil {
		return nil, err
	}
	for i, s := range sets {
		if err := applySet(root, i+1, s); err != nil {
			return nil, fault("%v", err)
		}
	}
	decoded := cloneTree(root)
	d := decoderOf(file, decoded, nil)
	d.decode(decoded, reflect.ValueOf(new(Job)).Elem(), "")
	quoted, err := (&Source{file: file, root: root}).with(d.unquoted...)
	if err != nil {
		return nil, err
	}
	return writeTree(quoted.root)
}

func writeTree(root *yaml.Node) (_ []byte, err error) {
	var edited bytes.Buffer
	e := yaml.NewEncoder(&edited)
	e.SetIndent(2)
	if err = e.Encode(root); err == nil {
		err = e.Close()
	}
	if err != nil {
		return nil, fmt.Errorf("write the job: %w", err)
	}
	return edited.Bytes(), nil
}

// Setting returns the value at a path such as spec.model.hidden, as JSON. It returns "" if the job has none.
func (j *Job) Setting(path string) string { return leaves(j).values[path] }
