package serve

import (
	"fmt"
	"net/http"

	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// completion gives the records of a request for scores the catalog's values of their items, so that a caller sends only ids.
// It is nil without a catalog.
type completion struct {
	request *engine.Request
	items   *engine.Catalog
	// id is the request's column with the items' ids.
	id int
	// places has the item of each record that was looked up, or -1. unlisted counts the ids that the catalog lacks.
	places   map[int]int
	unlisted int
}

func newCompletion(q *engine.Request, items *engine.Catalog) *completion {
	if items == nil {
		return nil
	}
	id := q.Column([]byte(items.Columns[0]))
	if id < 0 {
		return nil
	}
	return &completion{request: q, items: items, id: id}
}

// hasIDs reports whether the request names items.
func (c *completion) hasIDs() bool { return c != nil && c.request.Count(c.id) > 0 }

// has reports whether the catalog has a column of the request.
func (c *completion) has(column int) bool {
	return c != nil && column != c.id && c.items.Column(c.request.Columns()[column]) >= 0
}

// fill adds the catalog's values to a column until it has n records. Those of unlisted items are missing, and whole is then false.
func (c *completion) fill(column, n int) (whole bool, err error) {
	from := c.items.Column(c.request.Columns()[column])
	whole = true
	for record := c.request.Count(column); record < n && err == nil; record++ {
		if item := c.placeOf(record); item >= 0 {
			err = c.items.Give(c.request, column, item, from)
		} else {
			whole = false
			err = c.request.Add(column, request.Value{})
		}
	}
	return whole, err
}

// warn tells the client of the items that the catalog lacks.
func (c *completion) warn(h http.Header) {
	if c != nil && c.unlisted > 0 {
		h.Set(warningHeader, fmt.Sprintf("the catalog lacks the item of %d of the records, so their other columns are missing", c.unlisted))
	}
}

func (c *completion) placeOf(record int) int {
	if item, known := c.places[record]; known {
		return item
	}
	id := c.request.Sent().Text(c.id, record)
	item, listed := c.items.Place(id)
	if !listed {
		item = -1
	}
	if !listed && id != "" {
		c.unlisted++
	}
	if c.places == nil {
		c.places = map[int]int{}
	}
	c.places[record] = item
	return item
}
