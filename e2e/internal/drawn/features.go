package drawn

import (
	"fmt"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/optim"
)

// A choice is one way to use a feature: settings in the form of --set. Nil leaves the feature out.
type choice []string

// features is the one list of what jobs are drawn from. To cover a new feature, add an entry.
//
// A choice that the job's validation refuses together with the earlier ones gives way to the next
// choice of its feature, and a feature with no possible choice is left out. So features that exclude
// many others come first.
var features = [][]choice{
	append(each("spec.model.name=%s", model.Names()), choice{"spec.data.dense=[{name: look, size: 2}]", customNetwork}),
	{{"spec.data.label=null", severalTasks}}, // for the models that can have them
	{nil, nil, nil, {"spec.data.label=null", "spec.data.tasks[0]={name: clicked, type: regression}"}},
	{nil, nil, {"spec.data.dense=[{name: look, size: 2}, {name: cost, column: price, transform: log}]"}},
	{{"spec.model.embedding_dim=4"}},
	{{"spec.model.hidden=[16, 8]"}},
	{nil, nil, nil, // dimension search
		{"spec.search={strategy: uniform, budget: {params: 500}}"},
		{"spec.search={strategy: ladder, budget: {fraction: 0.1}, widths: [0, 2, 4], rows: [0.5, 1], precisions: [int8, int4]}"},
		{"spec.search={strategy: random, generations: 1, population: 4, budget: {params: 250}, rows: [0.5, 1], oov: true}"},
	},
	{nil, // pretrained embeddings
		{"spec.data.fields[1].vectors={file: " + vectorsFile + "}"},
		{"spec.data.fields[1].vectors={file: " + vectorsFile + ", frozen: true}"},
	},
	{nil, // embedding method
		{"spec.embedding.tables=per_field"},
		{"spec.embedding.method=hash", "spec.embedding.buckets=200"},
		{"spec.embedding.method=qr", "spec.embedding.buckets=30", "spec.embedding.remainders=20"},
		{"spec.embedding.method=unified", "spec.embedding.buckets=500", "spec.embedding.chunk_width=2", "spec.embedding.shared_tables=2"},
		{"spec.embedding.tables=per_field", "spec.embedding.fields=[{name: user, method: hash, buckets: 50, width: 2, head: {min_count: 8}}]"},
		{"spec.data.fields[6]={name: seen, separator: '|', share: item}"},
	},
	append(each("spec.embedding.precision=%s", embedding.Precisions()), nil, nil, nil),
	append(each("spec.train.optimizer={name: %s, learning_rate: 0.05}", optim.Names()), nil, nil,
		choice{"spec.train.optimizer={name: adam, learning_rate: 0.02, weight_decay: 0.001, every_row: true}"},
		choice{"spec.train.optimizer={name: adam, learning_rate: 0.02, every_row: true}", "spec.train.average_weights=true"},
		choice{"spec.train.optimizer={name: ftrl, learning_rate: 0.5, l1: 0.001, weight_decay: 0.1}"}),
	{nil, nil, {"spec.embedding.min_count=3"}, {"spec.embedding.min_count=2", "spec.embedding.expire_steps=1000"}, {"spec.embedding.expire_steps=1000"}},
	append(each("spec.data.fields[2].column=%s", []string{"slot", "tier", "member"}), nil), // a timestamp, a decimal or a boolean as a category
	{nil, nil, {"spec.data.negative_rate=0.5"}, {"spec.train.positive_weight=2"}},
	{nil, {"spec.calibration.method=platt"}},
	{nil, nil, nil, {"spec.data.fields[2].statistic=target"}, {"spec.data.fields[0].statistic=count", "spec.data.fields[3].statistic=target"}},
	{nil, // feature transforms
		{"spec.data.fields[4].transform=standard", "spec.data.fields[2]={name: city, column: slot, part: hour}"},
		{"spec.data.fields[4].transform=quantile", "spec.data.fields[4].bins=8", // few rows, for the budgets of searches
			"spec.data.fields[5]={name: age, column: slot, until: shown, type: numeric, transform: quantile, bins: 8}"},
		{"spec.data.fields[4].transform=quantile", "spec.data.fields[4].bins=4", "spec.data.fields[5]={name: age, cross: [city, price], bins: 2}"},
	},
	{nil, nil, {"spec.budget.training=1MB"}, {"spec.train.state_precision=bf16"}, {"spec.train.optimizer.row_wise=true"}},
	append(histories(), nil, nil, nil, nil, nil, nil),
	{nil, withoutRules},
	{nil, nil, {"spec.data.weight=tier"}},
	{nil, nil, {"spec.model.field_scales=true", "spec.model.center_gradients=true"}},
	{nil, {"spec.train.optimizer.version=3"}},
	{nil, {"spec.embedding.count_first=true"}},
}

var withoutRules = []string{"spec.defaults=none", "spec.train.pipeline_depth=1"}

const severalTasks = `spec.data.tasks=[{name: clicked}, {name: bought, given: clicked},
  {name: spent, type: regression, loss: tweedie, weight: 0.5}, {name: grade, type: multiclass, classes: [a, b, c]}]`

const customNetwork = `spec.model.blocks=[{name: all, type: embedding}, {name: user, type: embedding, fields: [user]}, {name: dense, type: dense},
  {name: tower, type: mlp, inputs: [user, dense], hidden: [8]}, {name: gate, type: gate, inputs: [all, tower]}, {name: logit, type: linear, inputs: [gate, tower]}]`

func histories() (all []choice) {
	for _, c := range append(each("spec.model.history=%s", model.HistoryEncoders()), nil) {
		all = append(all, append(c, "spec.data.fields[6]={name: seen, separator: '|', share: item, sequence: history, padding: i3}"))
	}
	return all
}

func each(format string, values []string) (all []choice) {
	for _, v := range values {
		all = append(all, choice{fmt.Sprintf(format, v)})
	}
	return all
}
