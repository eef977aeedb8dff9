package dataset

import (
	"slices"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// paddingNotices names the histories of a record batch that are filled up with an id, as other trainers need them.
func paddingNotices(s *schema.Schema, r *cells.Records) (all []Notice) {
	for _, fields := range s.Sequences {
		f := &s.Fields[fields[0]]
		if id := paddingOf(r.Rec.Column(1+f.Col), f.Separator); len(s.Normal.Value(new([]byte), []byte(id))) > 0 && !f.Numeric && f.Padding == f.Hash.Missing() {
			padded := func(history string) bool {
				events, _ := encode.SplitEvents(history, f.Separator)
				return slices.Contains(events, id)
			}
			all = append(all, noticeAtFirst(f, r, padded, "its histories look padded with the id at one end of this one, which is read as an ordinary event: "+
				"remove the padding, or name that id in the field's setting padding"))
		}
	}
	return all
}

// paddingOf returns the id that is repeated at an end of many histories and occurs nowhere else, if all are equally long.
func paddingOf(a arrow.Array, separator string) string {
	var histories [][]string
	for row := 0; row < a.Len(); row += max(1, a.Len()/(2*hintRows)) {
		events, _ := encode.SplitEvents(cells.Shown(a, row), separator)
		if len(events) == 0 {
			continue
		}
		if histories = append(histories, events); len(events) != len(histories[0]) || len(events) < 3 {
			return ""
		}
	}
	runs, id := map[string]int{}, ""
	for _, h := range histories {
		for _, end := range [][]string{h[:2], h[len(h)-2:]} {
			if end[0] == end[1] {
				if runs[end[0]]++; runs[end[0]] > runs[id] {
					id = end[0]
				}
			}
		}
	}
	inside := func(h []string) bool {
		h = slices.Compact(h)
		return len(h) > 2 && slices.Contains(h[1:len(h)-1], id)
	}
	if runs[id] < hintRows/4 || slices.ContainsFunc(histories, inside) {
		return ""
	}
	return id
}
