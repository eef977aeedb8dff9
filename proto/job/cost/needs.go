package cost

import "github.com/fathom-train/fathom/proto/job"

// Needs is what the processes of a job are predicted to need beside the servers' memory, in bytes. Like job.Memory it is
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

// NeedsOf predicts the needs of a job for some servers that have some of the shards among them. With everyFile, as when files are
// followed, the training records are scored too. The job must be valid.
func NeedsOf(j *job.Job, size job.Size, shards, servers int, everyFile bool) (Needs, error) {
	rows, _, err := j.RowsFor(size)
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
