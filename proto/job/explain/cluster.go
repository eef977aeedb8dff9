package explain

import (
	"fmt"
	"io"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/job/cost"
	"github.com/fathom-train/fathom/proto/text/show"
)

// usualServer is the memory of the machines that writeCluster counts.
const usualServer = 64 << 30

// writeCluster reports what cluster the job needs for data of a size, and what would bound its speed.
func writeCluster(w io.Writer, j *job.Job, size job.Size, sized bool) error {
	k := j.Spec.Cluster
	fmt.Fprintf(w, "# cluster: workers %d, servers %d, shards %d, replicas %d; it can use one worker for each of its %d lanes\n",
		k.Workers, k.PS, k.Shards, k.Replicas, j.Spec.Train.Lanes)
	if err := writeTime(w, j, size, sized); err != nil {
		return err
	}
	if !sized {
		fmt.Fprintln(w, "# disks and the least number of servers: --rows N shows them for tables of N rows")
		return nil
	}
	n, err := cost.NeedsOf(j, size, k.Shards, k.PS, false)
	if err != nil {
		return err
	}
	fmt.Fprintf(w, "# disk, predicted: %s on each server, %s of temporary space for the coordinator, %s for an export\n",
		mebibytes(n.ServerDisk), mebibytes(n.Scores), mebibytes(n.Export))
	for servers := k.Replicas; servers <= job.ShardsMax; servers++ {
		shards := min(job.ShardsPerServer*servers, job.ShardsMax)
		m, err := j.WithShards(shards).MemoryFor(size, shards, servers)
		if err != nil {
			return err
		}
		if m.Wanted <= usualServer {
			if servers > k.Replicas {
				fmt.Fprintf(w, "# servers: the tables need at least %d with %d GiB of memory each\n", servers, usualServer>>30)
			}
			return nil
		}
	}
	fmt.Fprintf(w, "# servers: the tables do not fit into %d with %d GiB of memory each\n", job.ShardsMax, usualServer>>30)
	return nil
}

// writeIDs reports what the servers hold of values that wait for a row, and of rows that leave.
func writeIDs(w io.Writer, j *job.Job, tables []job.Table, m job.Memory) {
	stay := int64(0)
	for _, t := range tables {
		stay = max(stay, t.ExpireSteps+t.ExpireSteps/8)
	}
	const million, many = 1_000_000, 100_000_000
	exact, sketched := j.WaitingBytes(tables, million)
	switch k := j.Spec.Cluster; {
	case m.Counts > 0 || !slices.ContainsFunc(tables, func(t job.Table) bool { return t.MinCount > 1 }):
	case !sketched:
		fmt.Fprintf(w, "# a value that min_count keeps waiting takes %d bytes instead of a row: %s on one server for every 1,000,000\n",
			exact/million, mebibytes(j.OfServer(exact, k.Shards, k.PS)))
	default:
		bytes, _ := j.WaitingBytes(tables, many)
		fmt.Fprintf(w, "# a value that min_count keeps waiting takes about %.2g bytes instead of a row, if there are many: --waiting N adds them\n",
			float64(bytes)/many)
	}
	if stay > 0 {
		records := show.Grouped(stay * int64(j.Spec.Train.BatchSize))
		if j.LeavesOpen("train.batch_size") {
			records = "so many times batch_size"
		}
		fmt.Fprintf(w, "# rows that can expire are those of the values in the last %s steps, %s records\n", show.Grouped(stay), records)
	}
}
