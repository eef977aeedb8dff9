package job

import (
	"cmp"
	"math"
	"slices"
)

// The transforms of numeric fields that are fitted on the training split.
const (
	TransformQuantile = "quantile"
	TransformStandard = "standard"
)

// The values of Field.Statistic.
const (
	StatisticCount  = "count"
	StatisticTarget = "target"
)

const (
	// DefaultBins is the number of bins of a quantile field that names none.
	DefaultBins = 48
	binsMax     = 1024
	// edgesMax bounds the edges of all fields together, so that the fitted job stays below textBytesMax.
	edgesMax = 50_000
	// EdgeWeight is what the rows of a number's two edges weigh together. The row that all bins share weighs up to 1.
	EdgeWeight = 0.4
	// StandardMax bounds the size of a standardized value, so that an outlier cannot wreck a step or a score.
	StandardMax = 10
	// crossMax is the most fields in a cross.
	crossMax = 4
)

// TimeParts returns the values of Field.Part.
func TimeParts() []string {
	return []string{"year", "quarter", "month", "week", "day", "yearday", "weekday", "date", "hour", "minute", "second"}
}

// TimeFormats returns the values of Field.TimeFormat.
func TimeFormats() []string {
	return []string{"yyyymmdd", "yyyymmddhh", "yyyymmddhhmm", "yyyymmddhhmmss", "yymmdd", "yymmddhh"}
}

// ExpectsNewValues reports whether values that training has not met say nothing about the data: new combinations
// and new dates come all the time.
func (f Field) ExpectsNewValues() bool { return f.Crossed() || f.Part != "" }

// BinsOf returns how many bins a quantile field with so many edges has as a member of the cross. Each edge begins one.
func (f Field) BinsOf(edges int) int { return min(cmp.Or(f.Bins, edges), edges) }

// Crossed reports whether the field is computed from other fields, and so reads no column.
func (f Field) Crossed() bool { return len(f.Cross) > 0 }

var transformRules = map[string]rule{
	"spec.data.fields[].bins": means("The maximum number of bins of a `quantile` field. In a field with `cross`, the bins of each `quantile` member are merged into at most this many.").
		in(0, binsMax).byDefault("`48`; in a cross, the bins of the member"),
	"spec.data.fields[].edge_weight":          means("What the embeddings of a number's two edges are multiplied by, in a `quantile` field. With a lower weight, the weight decay smooths the curve more. A warm start keeps that of the earlier model.").in(0, 10).byDefault("`0.4`"),
	"spec.data.fields[].transform_by_default": means("Filled in by fathom. It says that the job has left `transform` out, so that a warm start keeps the earlier model's."),
	"spec.data.fields[].edges": means("The edges of the bins of a `quantile` field, in ascending order. Filled in by fathom, and kept when training continues. If you set them, `bins` has no effect.").
		byDefault("quantiles of the training split"),
	"spec.data.fields[].mean": means("What is subtracted from the values of a `standard` field. Filled in by fathom together with `deviation`.").
		byDefault("the mean of the training split"),
	"spec.data.fields[].deviation": means("What the values of a `standard` field are divided by. Filled in by fathom, and kept when training continues.").
		byDefault("the standard deviation of the training split"),
	"spec.data.fields[].part": means("Reads the column as a timestamp and uses [one part of it](features.md#parts-of-a-timestamp), in UTC, as a category.").
		of(append([]string{""}, TimeParts()...)...).byDefault("none: the whole value"),
	"spec.data.fields[].until": means("A second column of times. The number of this numeric field is then [an age](features.md#ages): the seconds from its own column to that one.").
		byDefault("none: the number in the column"),
	"spec.data.fields[].time_format": means("How the digits of a number such as 20260408 make up the time of a field with `part` or `until`.").
		of(append([]string{""}, TimeFormats()...)...).byDefault("numbers count seconds, milliseconds, microseconds or nanoseconds since 1970"),
	"spec.data.fields[].cross": means("The names of 2 to 4 other fields. Each combination of their values is one value of this [cross](features.md#crosses), which reads no column. With `statistic`, one name is enough.").
		byDefault("none"),
	"spec.data.fields[].statistic": means("Replaces each value by a statistic of the training split.\n`count`: how often the value occurs.\n`target`: its smoothed rate of positives.").
		of("", StatisticCount, StatisticTarget).byDefault("none"),
}

// transform checks the settings that belong to one transform.
func (c *checker) transform(path string, f Field) {
	quantile := f.Transform == TransformQuantile
	if f.Bins != 0 && !quantile && !f.Crossed() {
		c.fault(path+".bins", "only a cross and a field with transform: quantile have bins")
	}
	switch {
	case len(f.Edges) > 0 && !quantile:
		c.fault(path+".edges", "only a field with transform: quantile has edges")
	case len(f.Edges) > binsMax+1:
		c.fault(path+".edges", "%d edges, at most %d", len(f.Edges), binsMax+1)
	default:
		for i, e := range f.Edges {
			if !finite32(e) || i > 0 && e <= f.Edges[i-1] {
				c.fault(at(path+".edges", i), "%v: edges must be finite, and each larger than the one before as a 32-bit float", e)
				break
			}
		}
	}
	switch {
	case f.Mean == 0 && f.Deviation == 0:
	case f.Transform != TransformStandard:
		c.fault(path+".transform", "only a field with transform: standard has a mean and a deviation")
	case !finite32(f.Mean):
		c.fault(path+".mean", "%v is not a finite number", f.Mean)
	case !finite32(f.Deviation) || f.Deviation <= 0:
		c.fault(path+".deviation", "must be above 0; leave out both mean and deviation to have them fitted")
	}
	if f.Part != "" && (f.Type != "categorical" || f.Separator != "" || f.Vectors != nil) {
		c.fault(path+".part", "a part of a timestamp is one category: remove type, separator and vectors")
	}
	if f.TimeFormat != "" && f.Part+f.Until == "" {
		c.fault(path+".time_format", "only a field with part or until has a time_format")
	}
	if f.Statistic != "" && f.Type != "categorical" {
		c.fault(path+".statistic", "statistics are those of categories: remove type, or name a quantile field in cross")
	}
}

// transforms checks what concerns the transforms of all fields.
func (c *checker) transforms(d *Data) {
	edges := 0
	for i, f := range d.Fields {
		if f.Transform == TransformQuantile {
			edges += cmp.Or(len(f.Edges), f.Bins+1)
		}
		if f.Part != "" && d.format().Sparse() {
			c.fault(at("spec.data.fields", i)+".part", "%s files have no timestamps", d.Format)
		}
	}
	if edges > edgesMax {
		c.fault("spec.data.fields", "the quantile fields have up to %d edges together, at most %d: set fewer bins, or use transform: standard for some", edges, edgesMax)
	}
}

func finite32(x float32) bool { return math.Abs(float64(x)) <= math.MaxFloat32 }

// cross checks a field that combines others.
func (c *checker) cross(path string, d *Data, f Field) {
	if f.Column != "" || f.Type != "categorical" || f.Part != "" || f.Separator != "" || f.Forms != "" || f.Share != "" || f.Vectors != nil {
		c.fault(path+".cross", "a cross is a category that reads no column: remove column, type, part, separator, forms, share and vectors")
	}
	if n := len(f.Cross); n > crossMax || n == 1 && f.Statistic == "" {
		c.fault(path+".cross", "a cross has 2 to %d fields, not %d; one is enough only with a statistic", crossMax, n)
		return
	}
	for i, name := range f.Cross {
		path := at(path+".cross", i)
		switch k := fieldNamed(d.Fields, name); {
		case k < 0:
			c.noField(path, d, f, name)
		case slices.Index(f.Cross, name) < i:
			c.fault(path, "field %s is in the cross already", name)
		case d.Fields[k].Crossed() || d.Fields[k].Statistic != "":
			c.fault(path, "field %s is a cross or a statistic itself: name the fields that it is made of", name)
		case !d.Fields[k].byValue() && d.Fields[k].Transform != TransformQuantile:
			c.fault(path, "field %s is a number without bins: give it transform: quantile", name)
		}
	}
}
