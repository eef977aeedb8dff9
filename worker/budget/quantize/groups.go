package quantize

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/trained"
)

// Group is the tables that have one Form: those of a field, or all where fields share them. Heads are in none: they keep
// their precision.
type Group struct {
	Field  string
	Tables []int
	// Splits says that it is one table with a plain row for every value, so that it can get a head.
	Splits bool
}

// Groups lists those of a model.
func Groups(j *job.Job, plan *embedding.Plan) (all []Group) {
	e, fields := j.Spec.Embedding, j.Spec.Data.ResolvedFields()
	for t, of := range plan.Tables {
		if of.EmbeddingWidth() == 0 || of.Head {
			continue
		}
		name := ""
		if f := fields[of.Fields[0]]; e.Tables == embedding.PerField && e.SharedTables == 0 {
			name = cmp.Or(f.Share, f.Name)
		}
		i := slices.IndexFunc(all, func(g Group) bool { return g.Field == name })
		if i < 0 {
			i, all = len(all), append(all, Group{Field: name})
		}
		g := &all[i]
		g.Tables = append(g.Tables, t)
		g.Splits = len(g.Tables) == 1 && of.RowsMax == 0 && !of.ComesAndGoes() && (name != "" || len(plan.Tables) == 1) &&
			!slices.ContainsFunc(of.Fields, func(f int) bool {
				parts := plan.Fields[f]
				return len(parts) > 1 || len(parts[0].Dims) > 0 || of.OOV || fields[f].Vectors != nil
			})
	}
	return all
}

func groupOf(j *job.Job, plan *embedding.Plan, field string) Group {
	all := Groups(j, plan)
	return all[slices.IndexFunc(all, func(g Group) bool { return g.Field == field })]
}

// EachVector calls f for the embeddings in tables of a model, by ascending key in each.
func EachVector(ctx context.Context, a *artifact.Artifact, tables []int, f func(table int, k shard.Key, vector []float32)) error {
	for _, t := range tables {
		s := a.Manifest.Tables[t].Schema
		at, width := trained.VectorIn(s)
		err := a.Scan(ctx, t, func(keys []shard.Key, weights []float32) error {
			for i, k := range keys {
				f(t, k, weights[i*s.Width()+at:][:width])
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// What can share a scale, as in int4/dimension. Rows are in the order of their hashes, so that any block of them is like all.
const (
	ByDimension = "dimension"
	ByTable     = "table"
)

// ParseForms reads settings of the form [FIELD=]PRECISION[/AXIS], and measures the scales that they ask for.
func ParseForms(ctx context.Context, a *artifact.Artifact, j *job.Job, settings []string) (forms []Form, err error) {
	plan, err := j.Embedding()
	if err != nil {
		return nil, err
	}
	for _, s := range settings {
		at := strings.LastIndex(s, "=") // names of fields may have one
		field := s[:max(0, at)]
		precision, axis, _ := strings.Cut(s[at+1:], "/")
		switch {
		case !slices.Contains(embedding.Precisions(), precision):
			return nil, fmt.Errorf("%q is not accepted: one of %s", precision, strings.Join(embedding.Precisions(), ", "))
		case axis != "" && (axis != ByDimension && axis != ByTable || !embedding.SharesScales(precision)):
			return nil, fmt.Errorf("%q: int8, int4, int3 and int2 can be followed by /%s or /%s", s, ByDimension, ByTable)
		}
		forms = append(forms, Form{Field: field, Precision: precision})
		for _, g := range Groups(j, plan) {
			if axis == "" || field != "" && g.Field != field {
				continue
			}
			var sizes embedding.Magnitudes
			if err := EachVector(ctx, a, g.Tables, func(_ int, _ shard.Key, v []float32) { sizes.Add(v, 1) }); err != nil {
				return nil, err
			}
			forms = append(forms, Form{Field: g.Field, Precision: precision, Scales: sizes.Scales(precision, axis == ByDimension)})
		}
	}
	_, err = InForms(j, forms)
	return forms, err
}
