package request

import "math"

// Lacks reports whether a record has no value in a kept column. An empty list is a value.
func (s *Sent) Lacks(column, record int) bool { return s.lacks(&s.columns[column], record) }

func (s *Sent) lacks(c *sentColumn, record int) bool {
	items, _, shape := c.record(record)
	if shape != sentOne || len(items) == 0 {
		return shape != sentList && len(items) == 0
	}
	switch x := items[0]; x.kind {
	case valueText:
		return len(s.schema.Normal.Value(new([]byte), x.text)) == 0
	case valueFloat:
		return math.IsNaN(x.float)
	}
	return items[0].kind == valueMissing
}

// lacksAny reports whether some record has no value in a kept column.
func (s *Sent) lacksAny(column int) bool {
	for record := range max(1, len(s.columns[column].records)) {
		if s.Lacks(column, record) {
			return true
		}
	}
	return false
}

// Refill reads a kept column again, for n records. supply either adds the value of a record and returns true, or leaves the one that was sent.
func (v *Values) Refill(column, n int, supply func(record int) (bool, error)) error {
	sent := v.sent.columns[column]
	v.forget(column)
	for record := range n {
		supplied, err := supply(record)
		if err == nil && !supplied {
			err = v.addAgain(column, &sent, record)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// forget is Reset for one kept column.
func (v *Values) forget(column int) {
	v.sent.items -= len(v.sent.columns[column].items)
	if len(v.sent.columns[column].records) > 0 { // Refill still reads them
		v.sent.columns[column] = sentColumn{}
	}
	v.records[column] = 0
	for _, i := range v.readers[column] {
		c := &v.e.Cols[i]
		c.Keys, c.Weights, c.Ends = c.Keys[:0], c.Weights[:0], c.Ends[:0]
	}
	for i, in := range v.e.Schema.Dense {
		if in.Col == column {
			v.dense[i] = v.dense[i][:0]
		}
	}
	for i := range v.ages {
		for k, f := range v.ages[i].columns {
			if f.Col == column {
				v.ages[i].seconds[k] = v.ages[i].seconds[k][:0]
			}
		}
	}
}

func (v *Values) addAgain(column int, from *sentColumn, record int) error {
	items, weights, shape := from.record(record)
	switch {
	case shape == sentList:
		return v.AddList(column, items, nil)
	case len(items) == 0:
		return v.Add(column, Value{})
	case shape == sentWeighted:
		return v.AddList(column, items, weights)
	}
	return v.Add(column, items[0])
}
