package onnx

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/trained"
)

func TestTransformsAndCrosses(t *testing.T) {
	const fields = `spec.data.fields=[{name: ui, cross: [user, item]}, {name: user}, {name: item}, {name: tags, separator: "|"},
		{name: age, type: numeric, transform: quantile, edges: [0, 1, 10, 40], edge_weight: 1}, {name: age_id, column: age},
		{name: price, type: numeric, transform: standard, mean: 1, deviation: 0.25}, {name: one, column: price, type: numeric, transform: quantile, edges: [1]},
		{name: clicks, type: numeric, transform: bucket}, {name: four, cross: [tags, age, clicks, one], bins: 2}, {name: ua, cross: [user, age]},
		{name: rate, cross: [item, age], statistic: target}, {name: count, cross: [item, age], statistic: count}]`
	for name, settings := range map[string][]string{
		"transforms":          {fields, `spec.data.missing=["-2", "1000"]`},
		"transforms_hash":     {fields, "spec.embedding={method: qr, buckets: 5, remainders: 3}"},
		"transforms_rare":     {fields, "spec.embedding.min_count=2"},
		"transforms_selector": {fields, "spec.embedding.selector={clusters: 3, hidden: 4}"},
		"transforms_alone":    {"spec.data.fields=[{name: age, type: numeric, transform: quantile, edges: [0, 10]}]", "spec.model={name: lr}"},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMade(t, settings...)
			d := m.job.Spec.Data
			d.Train, d.Test = nil, []string{filepath.Join(m.dir, "test.csv")}
			for inputs, o := range map[string]Options{"_keys": {}, "_texts": {Values: &d}} {
				dir := filepath.Join(m.dir, inputs)
				if _, err := Write(t.Context(), dir, trained.Single(m.from, m.job), o); err != nil {
					t.Fatal(err)
				}
				m.compare(t, dir, name+inputs)
			}
		})
	}
}

func TestPartsOfTimes(t *testing.T) {
	records := "seconds,millis,long,short\n,-1,,-1\n-1,,-1,\n"
	for _, day := range []string{"1969-12-31", "1972-02-29", "2000-02-29", "2000-03-01", "2020-12-31", "2021-01-03", "2024-12-30", "2026-08-15", "2068-01-01", "2027-01-04"} {
		at, err := time.Parse(time.DateTime, day+" 23:58:57")
		if err != nil {
			t.Fatal(err)
		}
		records += fmt.Sprintf("%d,%d,%s,%s\n", at.Unix(), at.UnixMilli(), at.Format("20060102150405"), at.Format("06010215"))
	}
	fields := []string{"{name: cross, cross: [seconds_week, short_hour]}"}
	for _, part := range job.TimeParts() {
		for _, c := range [][2]string{{"seconds", `""`}, {"millis", `""`}, {"long", "yyyymmddhhmmss"}, {"short", "yymmddhh"}} {
			fields = append(fields, fmt.Sprintf("{name: %s_%s, column: %[1]s, part: %[2]s, time_format: %s}", c[0], part, c[1]))
		}
	}
	m := newMadeOf(t, records, "spec.data.fields=["+strings.Join(fields, ",")+"]", "spec.model={name: lr}", `spec.data.missing=["-1"]`)
	dir := filepath.Join(m.dir, "onnx")
	if _, err := Write(t.Context(), dir, trained.Single(m.from, m.job), Options{}); err != nil {
		t.Fatal(err)
	}
	m.compare(t, dir, "parts")
}

// The ages are a few seconds, which times as float32 could not tell apart. One is -1, which is missing only as a time.
func TestAges(t *testing.T) {
	const records = `from,to,day,later
1798981500,1798981503000,20270103,20270104
1798981500999,1798981517,20240228,20240301
1798981500,1798981499,19691231,19691231
,1798981500,20270103,
1798981500,-1,-1,20270103
`
	m := newMadeOf(t, records, "spec.model={name: lr}", `spec.data.missing=["-1"]`, `spec.data.fields=[
		{name: bins, column: from, until: to, type: numeric, transform: quantile, edges: [-5, 0, 5, 20]},
		{name: plain, column: from, until: to, type: numeric, transform: log}, {name: hour, column: to, part: hour},
		{name: days, column: day, until: later, time_format: yyyymmdd, type: numeric, transform: standard, mean: 86400, deviation: 86400},
		{name: cross, cross: [bins, hour]}]`)
	dir := filepath.Join(m.dir, "onnx")
	if _, err := Write(t.Context(), dir, trained.Single(m.from, m.job), Options{}); err != nil {
		t.Fatal(err)
	}
	m.compare(t, dir, "ages")
}
