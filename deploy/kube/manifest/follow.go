package manifest

import (
	"cmp"
	"strconv"
	"strings"
)

// Follow is a job that is trained on every new file that it names.
type Follow struct {
	// Text is that of a job file, changed by Sets.
	Text string
	Sets []string
	// Models is a URL that the models go to; Keep is how many stay there, 0: as many as usual.
	Models string
	Keep   uint
	// NewOnly: the files that are there at first count as trained on.
	NewOnly bool
}

// Publish is where the model of a job goes that is trained once.
type Publish struct {
	// Models is a URL, empty for none; Keep is how many models stay there, 0: all.
	Models string
	Keep   uint
	// Force publishes the model even if it fails the publishing gate.
	Force bool
	// JobFile is the text that the store keeps beside the model, for later updates.
	JobFile string
}

// args are those of a coordinator that is to publish.
func (p Publish) args() (args []string) {
	if p.Models != "" {
		args = append(args, "--publish", p.Models)
	}
	if p.Keep > 0 {
		args = append(args, "--keep-models", strconv.FormatUint(uint64(p.Keep), 10))
	}
	if p.Force {
		args = append(args, "--force-publish")
	}
	return args
}

// coordinatorMemory is the limit of a coordinator. One that publishes sorts the rows of a model in two
// buffers of 128 MiB, and then comes close to the usual limit.
func (o Options) coordinatorMemory() int64 {
	usual := int64(controlMemory)
	if o.Follow != nil || o.Publish.Models != "" {
		usual *= 2
	}
	return cmp.Or(o.CoordinatorMemory, usual+o.EvaluationMemory)
}

// task are the arguments that tell a coordinator what to train, and where the models go.
func (o Options) task() []string {
	args := append([]string{"--submit", jobPath + "/" + JobFile}, o.Publish.args()...)
	if f := o.Follow; f != nil {
		args = append([]string{"--follow", jobPath + "/" + FollowedFile}, Publish{Models: f.Models, Keep: f.Keep}.args()...)
		if f.NewOnly {
			args = append(args, "--new-only")
		}
		for _, s := range f.Sets {
			args = append(args, "--set", s)
		}
	}
	for i, a := range args {
		args[i] = strings.ReplaceAll(a, "$", "$$") // as Kubernetes reads it, which puts variables in $(NAME)
	}
	return args
}
