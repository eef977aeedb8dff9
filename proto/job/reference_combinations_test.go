package job

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// mainFeatures are tried in pairs. Two that write the same setting are alternatives, and the later one wins.
var mainFeatures = []struct {
	name string
	sets []string
}{
	{"`spec.search`", []string{"spec.search={budget: {fraction: 0.5}}"}},
	{"`order: time`", []string{"spec.data.order=time"}},
	{"`mode: async`", []string{"spec.train.mode=async"}},
	{"several tasks", []string{"spec.data.tasks=[{name: click}, {name: like}]"}},
	{"retrieval", []string{"spec.data.tasks=[{name: next, type: retrieval, item: [item]}]", "spec.data.catalog=[items.csv]"}},
	{"histories", []string{"spec.data.fields[2]={name: seen, sequence: history, share: item}"}},
	{"target statistics", []string{"spec.data.fields[3]={name: rate, column: user, statistic: target}"}},
	{"frozen vectors", []string{"spec.data.fields[1].vectors={file: v.csv, frozen: true}"}},
	{"dense inputs", []string{"spec.data.dense=[{name: price}]"}},
	{"hashing", []string{"spec.embedding.method=hash", "spec.embedding.buckets=100"}},
	{"`min_count`", []string{"spec.embedding.min_count=3"}},
	{"`expire_steps`", []string{"spec.embedding.expire_steps=100"}},
	{"`precision`", []string{"spec.embedding.precision=int8"}},
	{"serving budget", []string{"spec.budget.serving=5%"}},
	{"training budget", []string{"spec.budget.training=1GB"}},
	{"warm start", []string{"spec.from={model: /earlier}"}},
	{"early stopping", []string{"spec.train.early_stopping={}"}},
	{"`restore_best`", []string{"spec.train.restore_best=true"}},
	{"calibration", []string{"spec.calibration.method=platt"}},
	{"`negative_rate`", []string{"spec.data.negative_rate=0.5"}},
	{"`positive_weight`", []string{"spec.train.positive_weight=2"}},
}

// unsupportedTable lists the pairs of main features that validation refuses, although it accepts each alone.
func unsupportedTable(t *testing.T) string {
	base := []string{withPlace, "spec.data.fields=[{name: user}, {name: item}, {name: city}, {name: hour}]"}
	table := "\n## Unsupported combinations\n\nValidation refuses these pairs of main features. The page of a feature has its other limits.\n\n" +
		"| Feature | With | Message |\n|---|---|---|\n"
	for i, a := range mainFeatures {
		mustParse(t, a.name, bare, slices.Concat(base, a.sets)...)
		for _, b := range mainFeatures[i+1:] {
			_, err := Parse("f", []byte(bare), slices.Concat(base, a.sets, b.sets))
			if faults, ok := errors.AsType[*Faults](err); ok {
				f := faults.List[0]
				table += fmt.Sprintf("| %s | %s | `%s`: %s |\n", a.name, b.name, strings.TrimPrefix(pattern(f.Path), "spec."), f.Message)
			} else if err != nil {
				t.Fatal(err)
			}
		}
	}
	return table
}
