package tune

import (
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
)

// This file says what is tried, and in which order. A recipe lists changes of the job: name=value sets a setting, and
// name*factor multiplies the value that it has in the job, or by default.

// knob is a setting that is varied.
type knob struct {
	name, path string
	// whole says that its values are integers.
	whole bool
	// alone says that other defaults follow from it, which must be written out to stay as they are.
	alone bool
}

// knobs are applied in this order, because the defaults of later ones follow from earlier ones.
var knobs = []knob{
	{name: "model", path: "spec.model.name"},
	{name: "dim", path: "spec.model.embedding_dim", whole: true},
	{name: "hidden", path: "spec.model.hidden", whole: true},
	{name: "dropout", path: "spec.model.dropout"},
	{name: "decay", path: "spec.train.optimizer.weight_decay", alone: true},
	{name: "rate", path: "spec.train.optimizer.learning_rate", alone: true},
	{name: "dense_rate", path: "spec.train.dense_optimizer.learning_rate", alone: true},
}

// baselines are the first trials.
var baselines = []string{"", "model=lr", "model=fm"}

// openings follow. They are far apart, because an ensemble gains most from good members that differ.
var openings = []string{
	"model=dnn",
	"dim*2 dropout=0.2",
	"model=dnn dim*2 dense_rate*0.5",
	"model=dcnv2",
	"dense_rate*0.4",
	"model=dnn hidden*2 decay*0.4",
	"decay*3",
	"model=ipnn dropout=0.1",
}

// moves are then applied in turn to the best few trials so far.
var moves = []string{
	"decay*2", "dim*2", "rate*0.5", "decay*0.5", "dropout=0.3", "dense_rate*0.4", "model=dcnv2", "hidden*2", "rate*2",
	"dropout=0.1", "model=deepfm", "dim*0.5", "dense_rate*2", "model=dnn", "hidden*0.5", "model=finalmlp",
}

// modelsFor returns the models that take the place of those above in a job with several outputs or with retrieval, and nil for any other job.
// A recipe whose model is not in it keeps that of the job.
func modelsFor(j *job.Job) map[string]string {
	if j.Spec.Data.Retrieval() != nil {
		return map[string]string{model.TwoTower: model.TwoTower}
	}
	if j.Head().Width == 1 {
		return nil
	}
	return map[string]string{"dnn": model.SharedBottom, "dcnv2": "mmoe", "ipnn": "ple"}
}

const (
	// parents is how many of the best trials are changed by moves.
	parents = 3
	// factorMax bounds the product of the factors of a setting, and factorMaxWhole that of a size.
	factorMax, factorMaxWhole = 100, 4
	// EnsembleSize is the default of the largest number of members.
	EnsembleSize = 8
)
