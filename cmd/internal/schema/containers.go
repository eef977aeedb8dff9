package schema

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

// A map or a vector may hold measurements, each with a scale of its own. Those become columns, and are then treated like any other.
// What stays together are weighted tags, and the dimensions of an embedding.

// place is where an entry lies. size is 0 in a map.
type place struct {
	column, key string
	size        int
}

// container is what the maps or vectors of a column hold.
type container struct {
	// entries has those of each different text. It is nil if the column has something else.
	entries [][]dataset.Entry
	// size is the length of vectors, and 0 for maps. longest is the most entries of a record.
	size, longest int
	// keys are in the order in which they first occur.
	keys []*keyNumbers
	// records counts those with entries, and uniform those in which several have all the same number.
	records, uniform int
	// repeats says that a record has a key twice.
	repeats bool
	// odd is why the first of oddRecords cannot be read.
	odd        error
	oddRecords int
	// unpacked are the keys that have become columns.
	unpacked []string
}

// keyNumbers describes the numbers of one key.
type keyNumbers struct {
	key                    string
	records, lastText      int
	sum, squares, min, max float64
}

func (k *keyNumbers) mean() float64    { return k.sum / float64(k.records) }
func (k *keyNumbers) scale() float64   { return math.Sqrt(k.squares / float64(k.records)) }
func (k *keyNumbers) largest() float64 { return max(k.max, -k.min) }
func (k *keyNumbers) deviation() float64 {
	return math.Sqrt(max(0, k.squares/float64(k.records)-float64(k.mean()*k.mean())))
}

// parse reads a column as maps, or as vectors of the usual length. It gives up if more than one record in fifty is neither.
func (c *column) parse(vectors bool) *container {
	h := &container{entries: make([][]dataset.Entry, len(c.distinct))}
	lengths, filled := map[int]int{}, 0
	for code, t := range c.distinct {
		entries, err := dataset.ParseEntries(t, vectors)
		if err != nil {
			h.odd = cmp.Or(h.odd, err)
			h.oddRecords += c.occurrences(t)
		}
		h.entries[code] = entries
		if vectors && len(entries) > 0 {
			filled += c.occurrences(t)
			lengths[len(entries)] += c.occurrences(t)
			if lengths[len(entries)] > lengths[h.size] {
				h.size = len(entries)
			}
		}
		// Whichever length turns out to be the usual one, the number of records with another length is at least other.
		if other := filled - lengths[h.size]; h.oddRecords+other > c.present/50 {
			return &container{}
		}
	}
	byKey := map[string]*keyNumbers{}
	for code, entries := range h.entries {
		n := c.occurrences(c.distinct[code])
		if vectors && len(entries) > 0 && len(entries) != h.size {
			h.odd = cmp.Or(h.odd, fmt.Errorf("a vector has %d numbers, and most have %d", len(entries), h.size))
			h.oddRecords += n
			h.entries[code] = nil
		} else if len(entries) > 0 {
			h.add(byKey, code, n)
		}
	}
	if h.oddRecords > c.present/50 || len(h.keys) == 0 {
		return &container{}
	}
	return h
}

// add takes in the entries of a text that n records have.
func (h *container) add(byKey map[string]*keyNumbers, code, n int) {
	entries := h.entries[code]
	h.records += n
	h.longest = max(h.longest, len(entries))
	if len(entries) > 1 && !slices.ContainsFunc(entries, func(e dataset.Entry) bool { return e.Number != entries[0].Number }) {
		h.uniform += n
	}
	for _, e := range entries {
		x := e.Number
		if math.IsNaN(x) || math.IsInf(x, 0) {
			continue
		}
		k := byKey[e.Key]
		if k == nil {
			k = &keyNumbers{key: e.Key, lastText: -1, min: x, max: x}
			byKey[e.Key] = k
			h.keys = append(h.keys, k)
		}
		h.repeats = h.repeats || k.lastText == code
		k.lastText = code
		k.records += n
		k.sum += float64(float64(n) * x)
		k.squares += float64(float64(n) * x * x)
		k.min = min(k.min, x)
		k.max = max(k.max, x)
	}
}

var (
	// mapLike matches the start of a map in brackets, or two tags with numbers.
	mapLike = regexp.MustCompile(`^(\{|\[\s*[({]|\[\s*\[\s*['"])|[:=]>?"?-?[\d.]+(e[-+]?\d+)?"?[|;, ]\s*[^\s:=][^:=]*[:=]>?"?-?[\d.]`)
	// sparseLike matches the start of one of Spark's sparse vectors.
	sparseLike = regexp.MustCompile(`^(SparseVector)?\(\d+, ?[\[{]`)
	// timeOfDay has colons too, as in 09:00|17:30.
	timeOfDay = regexp.MustCompile(`\d:0\d`)
)

// container returns what the column's maps or vectors hold. With given, the user has said that they are numbers.
func (c *column) container(given bool) *container {
	if c.held != nil {
		return c.held
	}
	c.held = &container{}
	if c.numeric() || c.present == 0 || c.isTime() || c.isTimeOfDay() {
		return c.held
	}
	isMap := c.shareLike(mapLike) > 0.2 && c.shareLike(timeOfDay) < 0.1
	if h := c.parse(true); h.size > 1 && c.hasVectors(h, given) {
		c.held = h
	} else if isMap || c.shareLike(sparseLike) > 0.5 {
		c.held = c.parse(false)
	}
	return c.held
}

// shareLike returns the share of the first different texts that match a pattern.
func (c *column) shareLike(pattern *regexp.Regexp) float64 {
	first := c.distinct[:min(len(c.distinct), 100)]
	matches := count(first, func(t string) bool { return pattern.MatchString(t[:min(len(t), 200)]) })
	return float64(matches) / float64(len(first))
}

const (
	// A key is frequent in frequentKey of the records, and is like a column in usualKey of them.
	frequentKey, usualKey = 0.02, 0.9
	// scaleRatio is how far the numbers of weighted tags, or the dimensions of an embedding, differ in size.
	scaleRatio = 4
	// plainMax is the largest weight that a model takes as it is.
	plainMax = 10
	// unpackedMax bounds the entries of one column that become columns.
	unpackedMax = 256
)

// measurements returns the keys that are to become columns.
func (h *container) measurements() []*keyNumbers {
	var frequent, usual []*keyNumbers
	var scales []float64
	var varying, covered int
	for _, k := range h.keys {
		if k.min == k.max {
			continue
		}
		varying += k.records
		share := float64(k.records) / float64(h.records)
		if share >= frequentKey && k.records >= often {
			frequent = append(frequent, k)
			scales = append(scales, k.scale())
			covered += k.records
		}
		if share >= usualKey && k.records >= often {
			usual = append(usual, k)
		}
	}
	switch {
	case len(frequent) == 0 || h.repeats || h.size > 0 && h.embedding():
		return nil
	case h.size > 0:
	case 10*h.uniform > 9*h.records: // one-hot features that were normalized
		return nil
	case 5*covered < 4*varying: // tags with a long tail
		frequent = usual
	case len(usual) == 0 && 4*covered < 3*len(frequent)*h.records && slices.Max(scales) < scaleRatio*slices.Min(scales):
		return nil
	}
	slices.SortStableFunc(frequent, func(a, b *keyNumbers) int { return b.records - a.records })
	kept := frequent[:min(len(frequent), unpackedMax)]
	return slices.DeleteFunc(slices.Clone(h.keys), func(k *keyNumbers) bool { return !slices.Contains(kept, k) })
}

// unpack returns the measurements of a column as columns. name gives each key's.
func (c *column) unpack(h *container, name func(key string) string) (columns []*column) {
	texts := map[string][]string{}
	for _, k := range h.measurements() {
		h.unpacked = append(h.unpacked, k.key)
		texts[k.key] = make([]string, len(c.codes))
	}
	for r := 0; r < len(c.codes) && len(texts) > 0; r++ {
		for _, e := range h.entries[c.codes[r]] {
			if to := texts[e.Key]; to != nil && !math.IsNaN(e.Number) {
				to[r] = strconv.FormatFloat(e.Number, 'f', -1, 64)
			}
		}
	}
	for _, key := range h.unpacked {
		entry := newColumn(name(key), "", texts[key])
		entry.records, entry.within = c.records, &place{c.name, key, h.size}
		columns = append(columns, entry)
	}
	return columns
}

// unpackAll returns the columns, each followed by the measurements in its maps or vectors.
func (d *Draft) unpackAll(columns []*column, types map[string]string) (all []*column) {
	for _, c := range columns {
		all = append(all, c)
		if kind := types[c.name]; d.isLabel(c) || d.hasRole(c) || kind != "" && kind != typeNumeric {
			continue
		}
		h := c.container(types[c.name] == typeNumeric)
		if h.odd != nil {
			d.warn("%d of the records looked at have an odd value in %s: %v; correct them, or set max_bad_records", h.oddRecords, quote(c.name), h.odd)
		}
		if entries := c.unpack(h, func(key string) string { return d.freeName(c.name + "." + key) }); len(entries) > 0 {
			d.findLeaks(entries, types)
			all = append(all, entries...)
		}
	}
	return all
}

// rest returns the keys that have not become columns, and their largest number.
func (h *container) rest() (keys []*keyNumbers, largest float64) {
	for _, k := range h.keys {
		if !slices.Contains(h.unpacked, k.key) {
			keys = append(keys, k)
			largest = max(largest, k.largest())
		}
	}
	return keys, largest
}

// hasTags reports whether a column has values with weights. In genre:12|genre:7, the numbers are a part of the values.
func (c *column) hasTags() bool {
	keys, largest := c.container(false).rest()
	return len(keys) > 0 && largest < weightMax && !c.held.repeats
}

// tagFields returns the field of the entries that have not become columns, if there are any.
func (h *container) tagFields(f field) []field {
	keys, largest := h.rest()
	if len(keys) == 0 || h.size > 0 {
		return nil
	}
	f.Weights, f.WithoutKeys, f.Pooling = job.WeightsPlain, h.unpacked, "sum"
	f.why = fmt.Sprintf("lists of values with weights of up to %.4g", largest)
	if largest > plainMax {
		f.Weights = job.WeightsLog
	}
	f.MaxValues = h.maxValues()
	return []field{f}
}

// maxValues is the max_values of the field with the entries that have not become columns.
func (h *container) maxValues() int { return roomFor(h.longest - len(h.unpacked)) }

// placeEntries makes the fields of unpacked columns read their maps and vectors. pairs has the members of lists of structs.
func (d *Draft) placeEntries(pairs map[string][]string) {
	for i := range d.fields {
		f := &d.fields[i]
		if f.of == nil || f.Crossed() {
			continue
		}
		if f.of.within != nil {
			f.Column, f.Key, f.Size = f.of.within.column, f.of.within.key, f.of.within.size
		}
		switch pair := pairs[cmp.Or(f.Column, f.Name)]; {
		case pair == nil:
		case f.Key+f.Weights != "":
			f.Pair = pair
		default: // a key occurs twice, or these are events
			f.Column, f.why = f.of.name+"."+pair[0], "lists of pairs, whose numbers are not read"
		}
	}
}

var (
	shortened    = regexp.MustCompile(`^\w*\(?\[[-+\d.e,\s]+(\.\.\.|…)`)
	commaNumbers = regexp.MustCompile(`^[\[{]?([^:=|;,]+[:=] ?)?-?\d+,\d+([|;] ?| )([^:=|;,]+[:=] ?)?-?\d+,\d+([|;, \]}]|$)|^\{.*[:=] ?-?\d+,\d+[;}]`)
)

// unreadable says why a column seems to have maps or vectors that cannot be read, and is empty otherwise.
func (c *column) unreadable() string {
	switch {
	case c.numeric() || c.present == 0:
	case c.shareLike(shortened) > 0.5:
		return "its vectors were printed with an ellipsis, so numbers are lost: write them as lists, or to Parquet"
	case c.shareLike(commaNumbers) > 0.5 && !c.list() && !c.json:
		return "its numbers seem to have decimal commas: write them with points"
	}
	return ""
}
