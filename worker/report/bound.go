package report

import (
	"fmt"

	"github.com/fathom-train/fathom/proto/text/show"
)

// busyShare is the share of the training's time that a process must use one core for to be called the bound.
const busyShare = 0.25

// boundLines name the role whose processes have used the most CPU time each, and what to add. The result does not know the
// machines, so that role is the bound only if they are alike. If neither role was busy, more processors would gain nothing.
func (r *Result) boundLines() []string {
	k := r.Cluster
	worker := r.CPUSeconds["worker"] / float64(max(1, k.Workers))
	server := r.CPUSeconds["ps"] / float64(max(1, k.PS))
	if worker == 0 || server == 0 {
		return nil
	}
	if max(worker, server) < busyShare*r.TrainSeconds {
		return []string{
			"bound    the network or the disks, which the steps have waited for",
			fmt.Sprintf("         (training %s, CPU of a worker %s, a server %s)", show.Seconds(r.TrainSeconds), show.Seconds(worker), show.Seconds(server)),
		}
	}
	role, advice := "workers", "add workers, up to one for each lane, or give them more cores"
	if server > worker {
		role, advice = "servers", fmt.Sprintf("give the servers more cores, or use more than %d of them", k.PS)
	}
	return []string{
		fmt.Sprintf("bound    the %s, on equal machines (CPU of a worker %s, a server %s)", role, show.Seconds(worker), show.Seconds(server)),
		"         " + advice,
	}
}
