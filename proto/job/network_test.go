package job

import (
	"strings"
	"testing"
)

const tasksJob = `apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: tasks}
spec:
  data:
    format: csv
    train: [train.csv]
    tasks: [{name: click}, {name: spent, type: regression}]
    fields: [{name: user}, {name: "no: 1, #2"}]
    dense: [{name: text, size: 3}]
`

const tasksNetwork = `  model:
    embedding_dim: 4
    blocks:
      - {name: all, type: embedding, fields: [user, "no: 1, #2"]}
      - {name: text, type: dense}
      - {name: deep, type: mlp, inputs: [all, text], hidden: [5]}
      - {name: a, type: linear, inputs: [deep], task: click}
      - {name: b, type: linear, inputs: [deep], task: spent}
`

func TestFaultsOfNetworksAndTasksSayWhere(t *testing.T) {
	for set, want := range map[string]string{
		"model.blocks[2]={name: deep, type: add, inputs: [all, text]}": "spec.model.blocks[2]: block deep (add of all [2 x 4] and text [3]): the sizes must be equal",
		"model.blocks[2]={name: deep, type: fm, inputs: [all, text]}":  "all vectors must have the same length",
		"model.blocks[2].inputs=[a]":                                   `spec.model.blocks[2].inputs: block deep reads "a", which is none of the blocks above it (all, text)`,
		"model.blocks[2].inputs=[all]":                                 "job.yaml:15:9: spec.model.blocks[1]: nothing reads block text",
		"model.blocks[2].type=mpl":                                     `spec.model.blocks[2].type: "mpl" is not accepted`,
		"model.blocks[2].hidden=[0]":                                   "spec.model.blocks[2].hidden[0]: 0 is not in",
		"model.blocks[3].hidden=[2]":                                   "spec.model.blocks[3].hidden: block type linear does not have this setting",
		"model.blocks[3].outputs=2":                                    "block a has the shape [2], and task click needs [1]",
		"model.blocks[3].name=deep.0":                                  "another block has a tensor deep.0.weight",
		"model.blocks[4].task=null":                                    "no block computes task spent",
		"model.blocks[0].fields=[user]":                                `no block reads "no: 1, #2"`,
		"model.blocks[0].fields=[usr]":                                 `there is no "usr" in spec.data.fields`,
		"model={name: deepfm}":                                         "spec.model.name: model deepfm has one output, and the tasks need 2",
		"model={name: esmm}":                                           "given: click",
		"data.tasks[0].given=spent":                                    `spec.data.tasks[0].given: "spent" is none of the binary tasks above`,
		"data.tasks[1].type=multiclass":                                "spec.data.tasks[1].classes: list the 2 to 1000 labels",
		"data.tasks[1].power=1.5":                                      "spec.data.tasks[1].power: only the loss tweedie",
		"data.fields[0].column=spent":                                  "the model would see the answer",
		"data.dense[0].column=click":                                   "the model would see the answer",
		"data.label=click":                                             "spec.data.label: does not go with spec.data.tasks",
		"train.monitor={metric: rmse, task: click}":                    "no monitored task has the metric rmse",
	} {
		if _, err := Parse("job.yaml", []byte(tasksJob+tasksNetwork), []string{"spec." + set}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v\nwant %s", set, err, want)
		}
	}
}
