package schema

import (
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/request"
)

// The columns of a server's logged lists that name the list and the place in it.
const (
	listColumn  = request.AnsweredPrefix + "request"
	placeColumn = request.AnsweredPrefix + "position"
)

// ofAnswer reports whether a server has logged the column, and does not give it to a ranker.
func (c *column) ofAnswer() bool {
	return strings.HasPrefix(c.name, request.AnsweredPrefix) && !strings.HasPrefix(c.name, request.RetrievalPrefix)
}

// groupLists makes each logged list a group, unless the user has said otherwise.
func (d *Draft) groupLists(columns []*column, types map[string]string) {
	if d.data.Group == "" && types[listColumn] == "" && columnNamed(columns, listColumn) != nil && columnNamed(columns, placeColumn) != nil {
		d.data.Group = listColumn
	}
}

// followRetrieval keeps a ranker near the retrieval model whose findings it reads. It is trained on the few items that were shown,
// and then judges many lower ones. A straight line goes on to their values, while the outermost bin would lump them together.
func (d *Draft) followRetrieval() {
	found := false
	for i := range d.fields {
		f := &d.fields[i]
		if f.left || f.given || f.Type != typeNumeric || !strings.HasPrefix(f.Name, request.RetrievalPrefix) || d.isCrossed(f.Name) {
			continue
		}
		f.Transform = job.TransformStandard
		f.Bins = 0
		found = true
	}
	for i, f := range d.fields {
		if found && !f.left && !f.given && (f.Name == job.HistoryItems || f.Name == job.HistoryActions) {
			d.fields[i] = field{Name: f.Name, of: f.of}.leave("the retrieval model has read it; --type %s=categorical keeps it", f.Name)
		}
	}
}

// isCrossed reports whether a cross needs the bins of a field.
func (d *Draft) isCrossed(name string) bool {
	return slices.ContainsFunc(d.fields, func(f field) bool { return !f.left && slices.Contains(f.Cross, name) })
}
