package coordinator

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/fathom-train/fathom/proto/job"
)

// A job that is submitted to a standing cluster gets the numbers of workers, servers and replicas that it does not give
// from the nodes that are there. It gets them when it is accepted, so that a warm start can compare its servers with those
// of the earlier model, and again when its data have been read, because it may have waited for long.

// openSizes says which members of spec.cluster a submitted job has left at 0.
type openSizes struct {
	Workers  bool `json:"workers,omitempty"`
	Servers  bool `json:"servers,omitempty"`
	Replicas bool `json:"replicas,omitempty"`
}

func openSizesOf(spec []byte) (openSizes, error) {
	var submitted job.Job
	err := json.Unmarshal(spec, &submitted)
	k := submitted.Spec.Cluster
	return openSizes{Workers: k.Workers == 0, Servers: k.PS == 0, Replicas: k.PS == 0 && k.Replicas == 0}, err
}

// withDefaultSizes fills in the members that are 0, as for a job file.
func withDefaultSizes(k job.Cluster) job.Cluster {
	return (&job.Job{Spec: job.Spec{Cluster: k}}).WithDefaults().Spec.Cluster
}

// usual is the cluster of a job file that gives no sizes.
var usual = withDefaultSizes(job.Cluster{})

// awaitsSizes reports whether the job is yet to get its sizes for good.
func (e *entry) awaitsSizes() bool {
	return e.submitted.Open != openSizes{} && e.position.Digest == "" && !e.position.Placed
}

// serversThere is the number of servers for a job that gives none. Fewer than the usual number mean a single replica,
// so that is known only once the others have had time to join, and those that are merely away count.
func (l *leader) serversThere(now time.Time) (servers int, known bool) {
	if takers, _ := l.takers(now); len(takers) >= usual.PS {
		return len(takers), true
	}
	for _, n := range l.nodes {
		if n.role == rolePS && !l.draining[n.name] {
			servers++
		}
	}
	if servers == 0 || now.Sub(l.elected) <= min(serverPatience, l.cfg.ReplaceAfter) {
		return usual.PS, false
	}
	return min(servers, usual.PS), true
}

// sized returns the job with the sizes of the cluster, as far as they are open and known.
func (l *leader) sized(j *job.Job, open openSizes, now time.Time) *job.Job {
	s := *j
	k := &s.Spec.Cluster
	if workers := len(l.live(roleWorker, now)); open.Workers && workers > 0 {
		k.Workers = min(workers, processesMax)
	}
	servers, known := l.serversThere(now)
	if !open.Servers || !known {
		return &s
	}
	servers = min(servers, processesMax)
	if open.Replicas {
		k.Replicas = withDefaultSizes(job.Cluster{PS: servers}).Replicas
	}
	k.PS = max(servers, k.Replicas)
	if s.ShardsOpen() && s.Spec.From == nil {
		k.Shards = min(job.ShardsFor(k.PS, 0), s.MostShards())
	}
	return &s
}

// processesMax is the most workers or servers that a job can name.
const processesMax = 1024

// evenShards returns the job with as many shards for each server as for the others, if both numbers are open. A warm start keeps
// its shards, which hold the rows of the earlier model.
func evenShards(j *job.Job, open openSizes) *job.Job {
	k := j.Spec.Cluster
	if !open.Servers || !j.ShardsOpen() || j.Spec.From != nil || k.Shards < k.PS {
		return j
	}
	return j.WithShards(k.Shards / k.PS * k.PS)
}

// singleReplica is the warning for a job that gets fewer replicas than a job file would, or empty.
func singleReplica(j *job.Job, open openSizes) string {
	k := j.Spec.Cluster
	if !open.Replicas || k.Replicas >= usual.Replicas {
		return ""
	}
	return fmt.Sprintf("the cluster has fewer than %d parameter servers, so the job keeps a single replica and does not survive the loss of a server's disk; "+
		"with spec.cluster.ps: %[1]d it waits for more", usual.PS)
}

// relayed decides whether the dense tensors go through the relays on so many servers. The workers that a job asks for may be on their way.
func (l *leader) relayed(r *run, servers int, now time.Time) bool {
	on := *r.job
	on.Spec.Cluster.PS = servers
	on.Spec.Cluster.Workers = max(on.Spec.Cluster.Workers, len(l.live(roleWorker, now)))
	return l.cfg.Relays(&on)
}
