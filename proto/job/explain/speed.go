package explain

import (
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/job/cost"
	"github.com/fathom-train/fathom/proto/text/show"
)

// writeSpeed reports how fast the job would train, what bounds that, and what would make it faster.
func writeSpeed(w io.Writer, j *job.Job, m cost.Machines, records int64) error {
	k := j.Spec.Cluster
	speed, err := cost.StepOf(j, m, k.Workers, k.PS, k.Shards)
	if err != nil {
		return err
	}
	largerWorkers, largerServers := m, m
	largerWorkers.Cores *= 2
	largerServers.ServerCores *= 2
	var gains []string
	for _, more := range []struct {
		what                     string
		machines                 cost.Machines
		workers, servers, shards int
	}{
		{"twice the workers", m, 2 * k.Workers, k.PS, k.Shards},
		{"twice a worker's cores", largerWorkers, k.Workers, k.PS, k.Shards},
		{"twice the servers", m, k.Workers, 2 * k.PS, max(k.Shards, 2*k.PS)},
		{"twice a server's cores", largerServers, k.Workers, k.PS, k.Shards},
	} {
		then, err := cost.StepOf(j, more.machines, more.workers, more.servers, more.shards)
		if err != nil {
			return err
		}
		if gain := speed.Seconds / then.Seconds; gain >= cost.WorthGain {
			gains = append(gains, fmt.Sprintf("%s (%.1f times as fast)", more.what, gain))
		}
	}
	if len(gains) == 0 {
		gains = append(gains, fmt.Sprintf("nothing, because twice the machines or the cores of one role would gain less than %.0f %%", 100*(cost.WorthGain-1)))
	}
	fmt.Fprintf(w, "# speed, estimated for workers on machines of %s, servers of %s and 10 Gbit/s: at most %s records a second, bound by %s\n",
		coresText(m.Cores), coresText(m.ServerCores), threeDigits(speed.RecordsPerSecond), speed.Bound)
	fmt.Fprintf(w, "# CPU time of a step, estimated: %.1f ms on the busiest worker, %.1f ms on the busiest server\n", 1000*speed.WorkerCPU, 1000*speed.ServerCPU)
	fmt.Fprintf(w, "# assumed: disks that write %.0f MB/s and sync in %.1f ms, and round trips of %.1f ms\n", m.Disk/1e6, 1000*cost.SyncSeconds, 1000*m.RoundTrip)
	fmt.Fprintf(w, "# disk bandwidth that a server needs at this speed, estimated: %s MB/s\n", threeDigits(math.Ceil(speed.DiskBytes/speed.Seconds/1e6)))
	fmt.Fprintf(w, "# traffic between all processes, estimated: %s\n", trafficText(j, speed, records))
	fmt.Fprintf(w, "# what to add: %s\n", strings.Join(gains, ", or "))
	return nil
}

// trafficText has the traffic of all epochs too, if the number of training records is known.
func trafficText(j *job.Job, step cost.Step, records int64) string {
	perRecord := step.TrafficBytes / float64(j.Spec.Train.BatchSize)
	text := threeDigits(perRecord) + " bytes a record"
	if records > 0 {
		text += ", and " + mebibytes(int64(perRecord*float64(records)*float64(j.Spec.Train.Epochs))) + " in all steps"
	}
	return text
}

func coresText(n int) string {
	if n == 1 {
		return "1 core"
	}
	return fmt.Sprint(n, " cores")
}

func threeDigits(x float64) string {
	unit := int64(1)
	for x/float64(unit) >= 1000 {
		unit *= 10
	}
	return show.Grouped(unit * int64(math.Round(x/float64(unit))))
}
