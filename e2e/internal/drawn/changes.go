package drawn

import (
	"encoding/json"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
)

// Change is an edit of a job between two days.
type Change struct {
	Sets []string
	// Named is a word of the message that has to announce the change. It is empty if the change must
	// not affect any score.
	Named string
}

// changes is the one list of what changes are drawn from.
func changes(j *job.Job) []Change {
	set := func(named string, sets ...string) Change { return Change{sets, named} }
	return []Change{
		{}, {}, {}, {},
		set("", "spec.train.seed=7", "spec.train.batch_size=64", "spec.train.lanes=1", "spec.train.embedding_init={kind: uniform, scale: 0.5}"),
		set("", "spec.cluster.shards=3", "spec.train.pipeline_depth=0", "spec.train.optimizer.warmup_steps=2"),
		set("", "spec.model.embedding_dim=null", "spec.model.hidden=null"),
		set("", "spec.embedding.expire_steps=5000"),
		set("", "spec.train.optimizer={name: ftrl}"),
		set("", "spec.train.optimizer={name: sgd, momentum: 0.9}"),
		set("", "spec.data.negative_rate=0.25"),
		set("town", "spec.data.fields[2]={name: town, column: city}"),
		set("price", "spec.data.fields[4].transform=none"),
		set("tags", "spec.data.fields[3].pooling=sum"),
		set("extra", "spec.data.fields["+encode(len(j.Spec.Data.Fields))+"]={name: extra, column: seen}"),
		set("missing", "spec.data.missing=[c1]"),
		set("embedding_dim", "spec.model.embedding_dim=6"),
	}
}

// Change draws an edit that is valid for the job. It always lists the fields and the dense inputs in another order.
func (j *Job) Change() Change {
	all := changes(j.Parsed)
	first := Pick(j.Number, len(features), len(all))
	for k := 0; ; k++ { // the empty change is always valid
		c := all[(first+k)%len(all)]
		if edited, err := j.With(c.Sets...); err == nil {
			fields := edited.Spec.Data.Fields
			at := 1 + j.Number%(len(fields)-1)
			c.Sets = append(c.Sets, "spec.data.fields="+encode(slices.Concat(fields[at:], fields[:at])))
			if dense := edited.Spec.Data.Dense; len(dense) > 1 {
				c.Sets = append(c.Sets, "spec.data.dense="+encode(slices.Concat(dense[1:], dense[:1])))
			}
			return c
		}
	}
}

func encode(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return string(text)
}
