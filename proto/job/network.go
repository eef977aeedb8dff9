package job

import (
	"strings"

	"github.com/fathom-train/fathom/compute/model"
)

// Network builds the job's model for its fields, dense inputs and tasks.
func (j *Job) Network() (model.Graphed, error) {
	if !j.Spec.Model.NarrowInputs {
		return j.network(nil)
	}
	plan, err := j.Embedding()
	if err != nil {
		return nil, err
	}
	return j.network(plan.Used())
}

func (j *Job) network(used []bool) (model.Graphed, error) {
	sig := model.Signature{Used: used}
	fields, crossed := j.Spec.Data.ResolvedFields(), map[string]bool{}
	for _, f := range fields {
		for _, name := range f.Cross {
			crossed[name] = true
		}
	}
	for _, f := range fields {
		sig.Fields = append(sig.Fields, model.Port{Name: f.Name, Optional: crossed[f.Name], Unused: f.Unused, Sequence: f.Sequence, Share: f.Share, Item: j.Spec.Data.ofItem(f.Name)})
	}
	for _, in := range j.Spec.Data.Dense {
		sig.Dense = append(sig.Dense, model.Port{Name: in.Name, Size: in.Size, Item: j.Spec.Data.ofItem(in.Name)})
	}
	head, err := model.NewHead(j.Spec.Data.Tasks)
	if err != nil {
		return nil, err
	}
	for _, o := range head.Outputs[:len(j.Spec.Data.Tasks)] {
		sig.Tasks = append(sig.Tasks, model.Port{Name: o.Name, Size: o.Size, Item: head.Retrieval != nil})
	}
	return model.Build(j.Spec.Model, sig)
}

// defaultModel is the model of a job that names none.
func (j *Job) defaultModel() string {
	switch tasks := j.Spec.Data.Tasks; {
	case len(j.Spec.Model.Blocks) > 0:
		return model.Custom
	case j.Spec.Data.Retrieval() != nil:
		return model.TwoTower
	case len(tasks) > 1 || len(tasks) == 1 && tasks[0].Type == model.Multiclass:
		return model.SharedBottom
	}
	return "deepfm"
}

// blockRules describes the settings of blocks. The types and what each takes come from package model.
func blockRules() map[string]rule {
	const path = "spec.model.blocks[]"
	var names []string
	types, takers := "What the block computes.", map[string][]string{}
	for _, t := range model.BlockTypes() {
		names, types = append(names, t.Name), types+"\n`"+t.Name+"`: "+t.Doc
		for _, setting := range t.Settings {
			takers[setting] = append(takers[setting], "`"+t.Name+"`")
		}
	}
	all := map[string]rule{
		"spec.model.blocks": means("[Your own network](networks.md), as a list of blocks that each read earlier ones (`custom`)."),
		path:                means("One block. A setting that only some types have lists them in parentheses."),
		path + ".name":      means("The name by which later blocks refer to it. The names of its tensors begin with it.").mustBeGiven(),
		path + ".type":      means(types).of(names...).mustBeGiven(),
		path + ".inputs":    means("The names of the blocks that it reads. A type that has one input concatenates several."),
		path + ".task":      means("The task whose logits this block computes.").byDefault("the last block computes those of a single task"),
	}
	for setting, r := range map[string]rule{
		"fields":         means("The names of the fields or dense inputs in the group").byDefault("all"),
		"column":         means("Which of a value's up to three separate embeddings is read").of(append([]string{""}, model.EmbeddingColumns()...)...).byDefault("`embedding`"),
		"field_aware":    means("Gives every value one embedding for each other field"),
		"last":           means("How many of the newest events are read").in(0, model.EventsMax).byDefault("`50`"),
		"match":          means("Reads only the events that have the candidate's value in this field").byDefault("all events"),
		"no_softmax":     means("Leaves the attention weights unnormalized, as the paper on DIN does"),
		"hidden":         means("The sizes of the hidden layers"),
		"outputs":        means("The size of the result").in(0, model.HiddenWidthMax).byDefault("`1`; an `mlp` ends with its last hidden layer"),
		"no_bias":        means("Leaves out the bias"),
		"dropout":        means("The dropout probability of the hidden units or of the attention weights"),
		"batch_norm":     means("Applies batch normalization to every hidden layer"),
		"tower":          means("The same as `spec.model.tower`").of(append([]string{""}, model.Towers()...)...).byDefault("`mlp`"),
		"tower_width":    means("The same as `spec.model.tower_width`").in(0, model.HiddenWidthMax).byDefault("`400`"),
		"norm_placement": means("The same as `spec.model.norm_placement`").of(append([]string{""}, model.NormPlacements()...)...),
		"layers":         means("The number of layers").in(0, model.CrossLayersMax).byDefault("`1`"),
		"low_rank":       means("The rank of the experts that replace the weight matrix").in(0, model.LowRankMax).byDefault("the full matrix"),
		"experts":        means("The number of these experts").in(0, model.ExpertsMax).byDefault("`1`"),
		"attention_dim":  means("The total size of all heads, or the hidden size of the attention network").in(0, model.AttentionDimMax).byDefault("the length of the input's vectors; `32` for `target_attention`"),
		"heads":          means("The number of heads").in(0, model.HeadsMax).byDefault("`1`"),
		"residual":       means("Adds the input to the result"),
		"scale":          means("Divides the attention scores by the square root of the head size"),
		"layer_norm":     means("Applies layer normalization to the result"),
		"factor":         means("What the result is multiplied by").in(0, 1000).byDefault("`1`"),
		"output_dropout": means("The dropout probability of the result"),
	} {
		r.doc += " (" + strings.Join(takers[setting], ", ") + ")."
		all[path+"."+setting] = r
	}
	return all
}
