// Package explain writes what fathom job explain prints: a job with its defaults and their reasons, and estimates of its
// steps, memory, disks and time.
package explain

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
)

// Write prints the job as a job file of its own in which the defaults are marked. The estimates follow as comments.
// The job must be valid.
func Write(w io.Writer, j *job.Job, given job.Given, size job.Size) error {
	var b bytes.Buffer
	if err := write(&b, j, given, size); err != nil {
		return fmt.Errorf("explain job: %w", err)
	}
	_, err := w.Write(b.Bytes())
	return err
}

func write(b *bytes.Buffer, j *job.Job, given job.Given, size job.Size) error {
	if s := j.Spec.Data.Synthetic; s != nil {
		size.Records = s.TrainRows
	}
	j, err := j.ForIDs(size.IDs)
	if err != nil {
		return err
	}
	p := j.Preview(given, size)
	fmt.Fprintf(b, "# job %s, resolved; values marked \"default\" were not given\n", j.Metadata.Name)
	if err := p.WriteYAML(b); err != nil {
		return err
	}
	b.WriteString("# the network as blocks; --network prints only this, to be pasted over spec.model and edited:\n")
	if err := writeNetwork(b, p.Job, "#   "); err != nil {
		return err
	}
	writeReasons(b, p.Reasons())
	return writeSummary(b, p.Job, size, j.Idle(size.Records))
}

func writeReasons(w io.Writer, reasons []job.Reason) {
	if len(reasons) > 0 {
		fmt.Fprintln(w, "# the defaults and their reasons; those with ~ are guesses until the data are read, and are not in the job above:")
	}
	for _, r := range reasons {
		mark := " "
		if r.Guessed {
			mark = "~"
		}
		fmt.Fprintf(w, "# %s %s: %s\n#       %s\n", mark, r.Path, r.Value, r.Why)
	}
}

func writeSummary(w io.Writer, j *job.Job, size job.Size, idle []string) error {
	t, trainRows := j.Spec.Train, size.Records
	switch {
	case j.Spec.Data.InTime():
		fmt.Fprintf(w, "# steps: every training file is scored, then trained on in records / %s steps, rounded up; fathom data inspect lists the files\n", show.Grouped(int64(t.BatchSize)))
	case trainRows > 0:
		fmt.Fprintf(w, "# steps: %s per epoch, %s in all; %s records in batches of %s, each in %d lanes\n",
			show.Grouped(j.StepsPerEpoch(trainRows)), show.Grouped(j.Steps(trainRows)), show.Grouped(trainRows), show.Grouped(int64(t.BatchSize)), t.Lanes)
	case len(j.Spec.Auto) > 0:
		fmt.Fprintf(w, "# steps: known once the records are counted, as are the settings above that depend on them; --train-rows N shows what they will be\n")
	default:
		fmt.Fprintf(w, "# steps: known once the records are counted; records / %s per epoch, rounded up, and %d epochs\n",
			show.Grouped(int64(t.BatchSize)), t.Epochs)
	}
	if j.Growth().Doublings > 0 && trainRows > 0 {
		if err := j.Sequence(trainRows).Check(); err != nil {
			return err
		}
		var stages []string
		for _, s := range j.BatchStages(trainRows) {
			stages = append(stages, show.Grouped(s.Steps)+" steps of "+show.Grouped(int64(s.Batch)))
		}
		fmt.Fprintf(w, "# the batch grows: %s\n", strings.Join(stages, ", "))
	}
	if j.Spec.Search != nil && trainRows > 0 {
		writeSupernet(w, j, trainRows)
	}
	if t.ScaleRule != job.ScaleNone {
		rows, dense := t.Optimizers()
		fmt.Fprintf(w, "# scaled from batches of %s: rate %g, weight decay %g of the rows; %g, %g of the network\n",
			show.Grouped(int64(t.BaseBatchSize)), rows.LearningRate, rows.WeightDecay, dense.LearningRate, dense.WeightDecay)
	}
	tables, err := j.Tables()
	if err != nil {
		return err
	}
	network, err := j.DenseParameters()
	if err != nil {
		return err
	}
	fmt.Fprintf(w, "# parameters: %s of the network, and %s\n", show.Grouped(network), perRow(tables))

	assumed := size
	assumed.IDs = cmp.Or(size.IDs, 1_000_000)
	rows, known, err := j.RowsFor(assumed)
	if err != nil {
		return err
	}
	all := int64(0)
	for _, n := range rows {
		all += n
	}
	of := "at most " + show.Grouped(all)
	if !known {
		of = "every " + show.Grouped(all)
	}
	if !known && size.IDs > 0 {
		of = show.Grouped(all)
	}
	m, err := j.MemoryFor(assumed, j.Spec.Cluster.Shards, j.Spec.Cluster.PS)
	if err != nil {
		return err
	}
	counts := ""
	if m.Counts > 0 {
		counts = mebibytes(m.Counts) + " for the values that wait for a row, "
	}
	fmt.Fprintf(w, "# memory of one server, predicted: %s for %s rows of %d bytes, %s%s for the network, %s for the process; give it %s\n",
		mebibytes(m.Rows), of, m.Row, counts, mebibytes(m.Dense), mebibytes(m.Process), mebibytes(m.Wanted))
	if !known && size.IDs > 0 && all > size.IDs {
		fmt.Fprintf(w, "# of these rows, %s are beyond the %s of --rows: they belong to count and target encodings, or to tables of a fixed size\n",
			show.Grouped(all-size.IDs), show.Grouped(size.IDs))
	}
	writeIDs(w, j, tables, m)
	if err := writeCluster(w, j, size, known || size.IDs > 0); err != nil {
		return err
	}
	for _, warning := range idle {
		fmt.Fprintln(w, "# warning: "+warning)
	}
	if len(j.Spec.Auto) > 0 {
		fmt.Fprintf(w, "# digest: %s until the records are counted, then that of the job with all values\n", j.Digest())
		return nil
	}
	fmt.Fprintf(w, "# digest: %s\n", j.Digest())
	return nil
}

// writeSupernet reports the steps before the winner's, and what soft thresholds can come
// to in them: Adam moves s by the learning rate per step, from job.SoftStart to 0.
func writeSupernet(w io.Writer, j *job.Job, trainRows int64) {
	steps := j.Supernet().Steps(trainRows)
	fmt.Fprintf(w, "# supernet: %s steps before them\n", show.Grouped(steps))
	if p := j.Spec.Search.Pruning; p != nil && p.Kind == job.Soft {
		s := min(0, job.SoftStart+float64(float64(p.LearningRate)*float64(steps)))
		fmt.Fprintf(w, "# soft thresholds: up to about %.2g, where s has risen from %d to %.1f; when that is small beside the weights, nothing is pruned: raise spec.search.pruning.learning_rate\n",
			kernel.Sigmoid(float32(s)), job.SoftStart, s)
	}
}

// perRow reports the parameters of the tables' rows.
func perRow(tables []job.Table) string {
	least, most := 0, 0
	for i, t := range tables {
		width := 0
		for _, c := range t.Columns {
			width += c.Width
		}
		if i == 0 || width < least {
			least = width
		}
		most = max(most, width)
	}
	switch {
	case len(tables) == 1:
		return fmt.Sprintf("%d per row of the table", most)
	case least == most:
		return fmt.Sprintf("%d per row of the %d tables", most, len(tables))
	}
	return fmt.Sprintf("%d to %d per row of the %d tables", least, most, len(tables))
}

func mebibytes(n int64) string {
	if n < 1<<20 {
		return "less than 1 MiB"
	}
	return show.Grouped((n+1<<19)>>20) + " MiB"
}
