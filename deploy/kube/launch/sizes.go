package launch

import (
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fathom-train/fathom/deploy/kube/manifest"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
)

// ServerStorage returns the size of the servers' volumes of a launched job, by pool. Kubernetes does not let it change.
func (c *Cluster) ServerStorage(ctx context.Context, job string) (map[string]string, error) {
	sets, err := list[set](ctx, c, statefulSets, job)
	sizes := map[string]string{}
	for _, s := range sets {
		if labels := s.Metadata.Labels; labels[componentLabel] == "ps" && len(s.Spec.VolumeClaimTemplates) > 0 {
			sizes[labels[manifest.PoolLabel]] = s.Spec.VolumeClaimTemplates[0].Spec.Resources.Requests["storage"]
		}
	}
	return sizes, err
}

// Shards returns how many shards a launched job has, where that is not what j would begin with: its servers need
// memory for the shards that there are. If no coordinator tells, it is the number that the job was launched with.
func (c *Cluster) Shards(ctx context.Context, j *job.Job, dial Dialer) (int, error) {
	shards := j.Spec.Cluster.Shards
	spec, _, err := c.Launched(ctx, j.Metadata.Name)
	if err != nil || spec == nil {
		return shards, err
	}
	before, err := job.FromJSON(spec)
	if err != nil || before.Spec.Cluster.Shards == shards {
		return shards, nil // CheckChange reports a job that cannot be read
	}
	shards = before.Spec.Cluster.Shards
	// A cluster may be launched again because its coordinators are down, so their silence is no error.
	_ = c.Reach(ctx, j.Metadata.Name, dial, func(control control.API) error {
		s, err := control.Status(ctx, "")
		if err != nil {
			return err
		}
		running, err := job.FromJSON(s.GetSpec())
		if err == nil {
			shards = running.Spec.Cluster.Shards
		}
		return err
	})
	return shards, context.Cause(ctx)
}

// HasVolumes reports whether a job has been launched with volumes, which may be all that is left of it.
func (c *Cluster) HasVolumes(ctx context.Context, job string) (bool, error) {
	sets, err := list[set](ctx, c, statefulSets, job)
	if err != nil || len(sets) > 0 {
		return len(sets) > 0, err
	}
	volumes, err := list[claim](ctx, c, claims, job)
	if apierrors.IsForbidden(err) {
		return false, nil
	}
	return slices.ContainsFunc(volumes, func(v claim) bool { return v.Metadata.DeletionTimestamp == nil }), err
}

// inOnePod reports whether a job is launched with manifest.Options.OnePod.
func (c *Cluster) inOnePod(ctx context.Context, job string) (bool, error) {
	o, err := c.at(configMaps).Get(ctx, manifest.JobConfig(job), metav1.GetOptions{})
	if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
		return false, nil
	}
	return err == nil && o.GetLabels()[manifest.OnePodLabel] != "", c.explain("look at the launched job", err)
}
