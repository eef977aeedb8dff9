package job

import (
	"fmt"
	"io"
	"slices"
)

// Size is what is known of a job's data before they are read; 0: not known.
type Size struct {
	Records int64 // of the training split
	IDs     int64 // rows of all embedding tables
	Waiting int64 // values that min_count leaves without a row
	// Cores and ServerCores are those of a worker and of a server, for the estimate of time.
	Cores, ServerCores int
}

// Needs is what the processes of a job are predicted to need beside the servers' memory, in bytes. Like Memory it is
// an estimate from above.
type Needs struct {
	// ServerDisk is for the snapshots and logs of the fullest server.
	ServerDisk int64
	// Scores is the coordinator's temporary space for an evaluation, and ScoreMemory the memory that goes with it.
	Scores, ScoreMemory int64
	// Export is the temporary space of the process that exports the model.
	Export int64
}

const (
	// A replica has two snapshots and a log of twice their size on disk. A fifth share is for the one that is being
	// written, or for the new shards of a resharding. smallLog is the most that the log of a small shard takes.
	diskShares, smallLog = 5, 640 << 20
	// scoreBytes is a scored record on the coordinator's disk.
	scoreBytes = 16
	// Where nothing else is known, the data are taken to have recordsPerID, and the largest split that is scored to be
	// 1/scoredPart of the training split.
	recordsPerID, scoredPart = 5, 4
)

// Needs predicts them for some servers that have some of the shards among them. With everyFile, as when files are
// followed, the training records are scored too. The job must be valid.
func (j *Job) Needs(size Size, shards, servers int, everyFile bool) (Needs, error) {
	rows, _, err := j.rowsFor(size)
	if err != nil {
		return Needs{}, err
	}
	m, err := j.MemoryFor(size, shards, servers)
	if err != nil {
		return Needs{}, err
	}
	tables, err := j.StoredTables()
	if err != nil {
		return Needs{}, err
	}
	replicas := int64((shards*j.Spec.Cluster.Replicas-1)/servers + 1)
	n := Needs{ServerDisk: diskShares*(m.Rows+m.Counts+m.Dense) + replicas*smallLog}
	for i, t := range tables {
		row := int64(8) // its key
		for _, c := range t.Columns {
			row += 4 * int64(c.Width)
		}
		n.Export += 2 * rows[i] * row // the sorted runs, and the model
	}
	scored := size.Records
	if scored == 0 {
		scored = recordsPerID * (size.IDs + size.Waiting)
	}
	if s := j.Spec.Data.Synthetic; s != nil {
		scored = max(s.ValidRows, s.TestRows)
	} else if !everyFile && !j.Spec.Data.InTime() {
		scored /= scoredPart
	}
	n.Scores, n.ScoreMemory = scoreBytes*scored, scored
	if j.Spec.Data.Weight != "" {
		n.Scores *= 2
	}
	return n, nil
}

// Idle says which workers and servers of a job would have nothing to do, and what to change. records are those of the
// training split, or 0 if they are not known.
func (j *Job) Idle(records int64) (warnings []string) {
	k := j.Spec.Cluster
	if s := j.Spec.Data.Synthetic; s != nil {
		records = s.TrainRows
	}
	lanes, known := j.Spec.Train.Lanes, records > 0
	if slices.Contains(j.Spec.Auto, autoLanes) {
		if !known {
			records = mostLanesRows + 1
		}
		lanes = j.lanesFor(records)
		if j.Spec.From != nil && j.Spec.From.StateHash == "" { // the earlier model has not been read
			lanes = j.withoutFrom().lanesFor(records)
		}
	} else {
		known = true
	}
	switch {
	case k.Workers > lanes:
		warnings = append(warnings, fmt.Sprintf("%d of the %d workers would idle during training, because a step has %s: "+
			"use fewer workers, or raise spec.train.lanes, which changes the model", k.Workers-lanes, k.Workers, lanesText(lanes, known)))
	case !known && k.Workers > leastLanes:
		above := int64(mostLanesRows)
		for n := mostLanes / 2; n >= k.Workers; n /= 2 {
			above /= 2
		}
		warnings = append(warnings, fmt.Sprintf("some of the %d workers would idle during training unless there are more than %s training records, "+
			"because the default of spec.train.lanes follows from their number: --train-rows tells it", k.Workers, group(above)))
	}
	if used := k.Shards * k.Replicas; used < k.PS {
		warnings = append(warnings, fmt.Sprintf("%d of the %d servers would idle, because spec.cluster.shards times replicas is only %d: "+
			"use fewer servers, or more shards, which fathom reshard can give a running job", k.PS-used, k.PS, used))
	}
	return warnings
}

func (j *Job) withoutFrom() *Job {
	s := j.apart()
	s.Spec.From = nil
	return s
}

func lanesText(lanes int, known bool) string {
	switch {
	case !known:
		return fmt.Sprintf("at most %d lanes", lanes)
	case lanes == 1:
		return "one lane"
	}
	return fmt.Sprintf("%d lanes", lanes)
}

// usualServer is the memory of the machines that explainCluster counts.
const usualServer = 64 << 30

// explainCluster reports what cluster the job needs for data of a size, and what would bound its speed.
func (j *Job) explainCluster(w io.Writer, size Size, sized bool) error {
	k := j.Spec.Cluster
	fmt.Fprintf(w, "# cluster: workers %d, servers %d, shards %d, replicas %d; it can use one worker for each of its %d lanes\n",
		k.Workers, k.PS, k.Shards, k.Replicas, j.Spec.Train.Lanes)
	if err := j.explainTime(w, size, sized); err != nil {
		return err
	}
	if !sized {
		fmt.Fprintln(w, "# disks and the least number of servers: --rows N shows them for tables of N rows")
		return nil
	}
	n, err := j.Needs(size, k.Shards, k.PS, false)
	if err != nil {
		return err
	}
	fmt.Fprintf(w, "# disk, predicted: %s on each server, %s of temporary space for the coordinator, %s for an export\n",
		mebibytes(n.ServerDisk), mebibytes(n.Scores), mebibytes(n.Export))
	for servers := k.Replicas; servers <= ShardsMax; servers++ {
		shards := min(shardsPerServer*servers, ShardsMax)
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
	fmt.Fprintf(w, "# servers: the tables do not fit into %d with %d GiB of memory each\n", ShardsMax, usualServer>>30)
	return nil
}
