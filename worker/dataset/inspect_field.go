package dataset

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/normal"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/tokens"
)

const (
	inspectTop     = 10
	topTracked     = 1 << 13
	valueBytesMax  = 64
	missingValue   = "(missing)"
	inspectNotText = "(the value)"
)

// fieldStats collects what FieldReport tells, in bounded memory.
type fieldStats struct {
	stored        string
	rows, missing int64
	values        int64
	keys          keySample
	top           map[shard.Key]*ValueCount

	min, max, sum float64
	numbers       int64
}

// add takes in an encoded column.
func (t *fieldStats) add(f *schema.Field, s *schema.Schema, c *encode.Column, bad []bool, a arrow.Array) {
	if t.top == nil {
		t.stored = cells.StoredType(a.DataType()).String()
		t.top = make(map[shard.Key]*ValueCount)
		t.min, t.max = math.Inf(1), math.Inf(-1)
	}
	c.WriteOut()
	missing := f.Hash.Missing()
	for r := range a.Len() {
		if bad[r] {
			continue
		}
		t.rows++
		lo, hi := c.Span(r)
		var texts []string
		for i, k := range c.Keys[lo:hi] {
			t.keys.add(k)
			v := t.top[k]
			if v == nil {
				if texts == nil {
					texts = shownTexts(f, s.Normal, a, r)
				}
				v = &ValueCount{Value: valueName(f, k, texts, i, s.DateOrder)}
				t.track(k, v)
			}
			v.Count++
			if k == missing {
				t.missing++
			} else {
				t.values++
			}
		}
		if f.Until != nil {
			t.age(f, c, r)
		} else if f.Numeric {
			t.number(f, a, r)
		}
	}
}

// valueName returns how a key is shown: the i-th value of a row that has it,
// but a numeric field shows what became of the value.
func valueName(f *schema.Field, k shard.Key, texts []string, i int, dateOrder string) string {
	switch {
	case k == f.Hash.Missing() || i >= len(texts):
		return missingValue
	case k == f.Hash.Value():
		return inspectNotText
	case f.Until != nil: // no text has its bucket
		return inspectNotText
	case f.Part != "":
		return PartText(job.Field{Part: f.Part, TimeFormat: f.TimeFormat}, texts[i], dateOrder)
	case f.Transform == schema.TransformBucket:
		v, err := decimal.Parse(texts[i], 64)
		if err == nil {
			return strconv.FormatFloat(schema.Bucket(v), 'f', -1, 64)
		}
	}
	return texts[i]
}

// track makes room for one more value by forgetting the rarer half: a value
// that is frequent stays.
func (t *fieldStats) track(k shard.Key, v *ValueCount) {
	if len(t.top) >= topTracked {
		counts := make([]int64, 0, len(t.top))
		for _, v := range t.top {
			counts = append(counts, v.Count)
		}
		slices.Sort(counts)
		median := counts[len(counts)/2]
		maps.DeleteFunc(t.top, func(_ shard.Key, v *ValueCount) bool { return v.Count <= median })
	}
	t.top[k] = v
}

// number takes in the value of a numeric field.
func (t *fieldStats) number(f *schema.Field, a arrow.Array, r int) {
	texts := encode.ValueTexts(f, a, r)
	if len(texts) == 0 {
		return
	}
	v, err := decimal.Parse(texts[0], 64)
	if err == nil && !math.IsNaN(v) {
		t.count(v)
	}
}

// age takes in the seconds of a field with Until. No column has them, so they are known only before a transform.
func (t *fieldStats) age(f *schema.Field, c *encode.Column, r int) {
	if c.Keys[r] == f.Hash.Value() && f.Transform != schema.TransformLog {
		t.count(float64(c.Weights[r]))
	}
}

func (t *fieldStats) count(v float64) {
	t.min, t.max = min(t.min, v), max(t.max, v)
	t.sum += v
	t.numbers++
}

// shownTexts returns the values of a row as they are understood, one for each key.
func shownTexts(f *schema.Field, n *normal.Normalizer, a arrow.Array, r int) []string {
	var buf []byte
	texts := encode.ValueTexts(f, a, r)
	known := texts[:0]
	for _, t := range texts {
		if v := n.Value(&buf, []byte(t)); len(v) > 0 && !f.Words {
			known = append(known, string(v[:min(len(v), valueBytesMax)]))
		}
	}
	if f.Words {
		var terms tokens.Terms
		encode.SetTerms(&terms, f, string(n.Value(&buf, []byte(strings.Join(texts, " ")))))
		known = terms.Texts
	}
	if over := len(known) - f.ValuesMax; over > 0 && f.KeepLast {
		return known[over:]
	}
	return known
}

// report sums up.
func (t *fieldStats) report(f *schema.Field) FieldReport {
	rep := FieldReport{Name: f.Name, Column: f.Column, Type: schema.TypeCategorical, Stored: t.stored}
	rep.Distinct, rep.DistinctExact = t.keys.distinct()
	rep.Missing = float64(t.missing) / float64(max(t.rows, 1))
	rep.ValuesPerRow = float64(t.values) / float64(max(t.rows-t.missing, 1))
	if f.Words {
		rep.Type = job.TypeText
	}
	if f.Numeric {
		rep.Type = schema.TypeNumeric
		if t.numbers > 0 {
			mean := t.sum / float64(t.numbers)
			rep.Min, rep.Max, rep.Mean = &t.min, &t.max, &mean
		}
		if f.Transform == schema.TransformBucket {
			rep.Type = fmt.Sprintf("%s (bucket)", schema.TypeNumeric)
		}
	}
	for _, v := range t.top {
		rep.Top = append(rep.Top, *v)
	}
	slices.SortFunc(rep.Top, func(a, b ValueCount) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Value, b.Value))
	})
	rep.Top = rep.Top[:min(len(rep.Top), inspectTop)]
	return rep
}
