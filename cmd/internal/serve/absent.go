package serve

import (
	"fmt"
	"strings"

	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// checkAbsent decides whether a request may leave out a column for which no catalog, side table or event log has a value. unread has
// the request's other names. The error completes "the record has".
func checkAbsent(r *engine.Request, c int, unread *request.UnreadNames) error {
	if r.Kind(c) == request.ExtraColumn {
		return nil
	}
	return request.CheckAbsent(&r.Model().Data, r.Columns()[c], unread)
}

// checkColumns refuses the request that was read if a record lacks a column that it must have.
func (d *reader) checkColumns() error {
	for c, record := range d.lacking {
		if record < 0 || d.excused[c] {
			continue
		}
		if err := checkAbsent(d.request, c, &d.unread); err != nil {
			return fmt.Errorf("record %d has %w", record, err)
		}
	}
	return nil
}

// foreignRequest returns an error for a request that has none of the model's columns. Even if training has lacked each of them
// at times, other names in their place are a mistake: all records would get one score, whatever they say.
func foreignRequest(r *engine.Request) error {
	var names []string
	for c, name := range r.Columns() {
		if r.Kind(c) == request.ExtraColumn {
			continue
		}
		namesItems := r.Completes(c) && !r.Model().Supplies(name)
		if r.Count(c) > 0 || namesItems {
			return nil
		}
		names = append(names, name)
	}
	if len(names) == 0 {
		return nil
	}
	return fmt.Errorf("the request has none of the model's columns, which are %s: check their spelling, or set one to null", show.Clip(strings.Join(names, ", "), 200))
}
