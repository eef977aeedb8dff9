package request

import "github.com/fathom-train/fathom/worker/dataset/internal/schema"

// columnIndex finds the columns of requests. A name that is none of them costs two map look-ups, however many there are.
type columnIndex struct {
	exact  map[string]int
	folded map[string]bool
	// below has the columns that begin with a folded path and a dot.
	below map[string][]int
}

func newColumnIndex(names []string) *columnIndex {
	x := &columnIndex{exact: map[string]int{}, folded: map[string]bool{}, below: map[string][]int{}}
	for c, name := range names {
		folded := string(schema.AppendFolded(nil, []byte(name)))
		x.exact[name], x.folded[folded] = c, true
		for i, r := range folded {
			if r == '.' {
				x.below[folded[:i]] = append(x.below[folded[:i]], c)
			}
		}
	}
	return x
}

// Column finds a column by its name, as those of files are found; -1: there is none.
func (v *Values) Column(name []byte) int {
	if c, ok := v.index.exact[string(name)]; ok {
		return c
	}
	var buf [64]byte
	if v.index.folded[string(schema.AppendFolded(buf[:0], name))] {
		if c, err := schema.FindColumn(v.names, string(name)); err == nil {
			return c
		}
	}
	return -1
}

// Below returns the columns that lie within the object at a path, as device.os lies within device.
func (v *Values) Below(path []byte) []int {
	if len(v.index.below) == 0 {
		return nil
	}
	var buf [64]byte
	return v.index.below[string(schema.AppendFolded(buf[:0], path))]
}
