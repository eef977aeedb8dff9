package request

import (
	"errors"
	"slices"
)

// Lookup is a catalog or a side table, from which records get the values that they lack. It is safe for concurrent use.
type Lookup struct {
	// Key is the records' column with the keys.
	Key string
	// Columns has, for each column of the table, the column of the records that it fills. That may be empty.
	Columns []string
	// Rows returns the row for the key of each of n records, or -1.
	Rows func(n int, key func(record int) string) []int
	// Prefetch may be nil. It brings rows into the processor's cache, and skips negative ones.
	Prefetch func(rows []int)
	// Add adds the value in a row and a column of the table to a column of v.
	Add func(v *Values, to, row, from int) error
}

// lookup is a Lookup for the records of a request.
type lookup struct {
	*Lookup
	// key is the column with the keys, and to has the column that each column of the table fills, or -1.
	key int
	to  []int
}

// LookUp lets Complete use some tables, before those that it has already. Call it after Reset and before the first value. A table
// whose key is no column of the records is ignored.
func (v *Values) LookUp(tables ...*Lookup) {
	var added []lookup
	for _, table := range tables {
		l := lookup{Lookup: table, key: v.Column([]byte(table.Key)), to: make([]int, len(table.Columns))}
		if l.key < 0 {
			continue
		}
		v.KeepAlso(l.key)
		for from, name := range table.Columns {
			if l.to[from] = v.Column([]byte(name)); l.to[from] == l.key {
				l.to[from] = -1
			}
			v.KeepAlso(l.to[from])
		}
		added = append(added, l)
	}
	v.lookups = append(added, v.lookups...)
}

// LooksUp reports whether the records have a key by which Complete fills a column.
func (v *Values) LooksUp(column int) bool { return v.looksUp(column, v.lookups) }

func (v *Values) looksUp(column int, among []lookup) bool {
	for i, l := range among {
		if slices.Contains(l.to, column) && (v.Count(l.key) > 0 || v.looksUp(l.key, among[:i])) {
			return true
		}
	}
	return false
}

// ValuesMax limits the values of a request. The context is repeated for every candidate, and a key stands for a whole row, so a
// small request could otherwise exhaust the memory. Complete counts them after every countedEvery records.
const ValuesMax, countedEvery = 1 << 23, 256

// ErrTooManyValues is the error of records that have too many values to be completed.
var ErrTooManyValues = errors.New("the request has too many values: send fewer records")

// Complete gives n records the values of their keys' rows in place of missing ones. It counts the records that keep a missing value
// because a table lacks their key, and names the column of one such key.
func (v *Values) Complete(n int) (unlisted int, keyColumn string, err error) {
	var lacking map[int]bool
	for i, l := range v.lookups {
		if v.Count(l.key) == 0 || n == 0 {
			continue
		}
		if v.sent.Bytes() > SentBytesMax {
			return 0, "", ErrTooManyValues
		}
		rows := l.rowsOf(v)
		if l.Prefetch != nil {
			l.Prefetch(rows)
		}
		for from, to := range l.to {
			if to < 0 || !v.sent.lacksAny(to) {
				continue
			}
			own, records := v.sent.columns[to], max(len(rows), v.Count(to))
			wantedLater := slices.ContainsFunc(v.lookups[i+1:], func(later lookup) bool { return later.key == to || slices.Contains(later.to, to) })
			if v.sent.only != nil && !wantedLater {
				v.sent.only[to] = false
			}
			err := v.Refill(to, records, func(record int) (bool, error) {
				row := rows[record%len(rows)]
				switch {
				case (record+1)%countedEvery == 0 && v.Total(n) > ValuesMax:
					return false, ErrTooManyValues
				case !v.sent.lacks(&own, record) || row == noKey:
					return false, nil
				case row == noRow:
					if lacking == nil {
						lacking = map[int]bool{}
					}
					lacking[record], keyColumn = true, l.Key
					if records == 1 { // the context
						unlisted = n
					}
					return false, nil
				}
				return true, l.Add(v, to, row, from)
			})
			if err != nil {
				return 0, "", err
			}
		}
	}
	v.lookups = nil
	return max(unlisted, len(lacking)), keyColumn, nil
}

// These stand for the row of a record whose key is not in the table, or is missing.
const noRow, noKey = -1, -2

// rowsOf returns the row of each key that was sent. A key in the context is sent once.
func (l *lookup) rowsOf(v *Values) []int {
	key := func(record int) string { return v.sent.view(l.key, record) }
	rows := l.Rows(v.Count(l.key), key)
	for record, row := range rows {
		if row == noRow && key(record) == "" {
			rows[record] = noKey
		}
	}
	return rows
}
