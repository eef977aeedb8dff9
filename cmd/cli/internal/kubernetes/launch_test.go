package kubernetes

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/deploy/kube/launch"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/report/jobtest"
)

func TestEverySettingHasItsFlag(t *testing.T) {
	var cmd cobra.Command
	new(launchFlags).add(&cmd)
	var without []string
	for field := range reflect.TypeFor[job.Launch]().Fields() {
		if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); cmd.Flag(strings.ReplaceAll(name, "_", "-")) == nil {
			without = append(without, name)
		}
	}
	if !slices.Equal(without, []string{"suspend", "deadline_minutes", "recover_after_minutes", "keep_cluster", "schedule", "serve"}) {
		t.Errorf("only the operator would obey %v", without)
	}
}

// Why an image cannot be pulled is long; it is told once, though other pods change.
func TestPodLinesTellAReasonOnce(t *testing.T) {
	var out strings.Builder
	table := newPodTable(&out, func() time.Time { return jobtest.Start })
	const long = `rpc error: failed to pull "registry.example/fathom:v1"`
	for ready, reason := range []string{"ErrImagePull", "ErrImagePull", "ImagePullBackOff"} {
		for range 2 {
			table.show(launch.State{Components: []launch.Component{{Name: "etcd", Want: 3, Ready: ready, Text: "starting"}, {Name: "ps", Want: 3, Text: "small-ps-0: " + reason + ": " + long}}})
		}
	}
	wantLines := "03:04:05 etcd 0/3, ps 0/3 small-ps-0: ErrImagePull: " + long + "\n" +
		"03:04:05 etcd 1/3, ps 0/3 small-ps-0: ErrImagePull\n03:04:05 etcd 2/3, ps 0/3 small-ps-0: ImagePullBackOff\n"
	if out.String() != wantLines {
		t.Errorf("got\n%swant\n%s", out.String(), wantLines)
	}
}
