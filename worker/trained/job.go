package trained

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/table"

	"github.com/fathom-train/fathom/proto/version"
)

// About describes a job's model, whose tables in the given phase are those of
// the servers. trained is as in servedJob.
func About(j *job.Job, trained []byte, tables []table.Schema, phase uint32) (artifact.About, error) {
	about := artifact.About{Program: version.Read().Fathom, Name: j.Metadata.Name, SpecDigest: j.Digest(), Scores: []checkpoint.Score{}}
	j, err := servedJob(j, trained, tables, phase)
	if err != nil {
		return about, err
	}
	if err := sameTables(j, tables); err != nil {
		return about, err
	}
	about.Job = j.JSON()
	if about.Precision, err = PrecisionOf(j); err != nil {
		return about, err
	}
	about.Tensors, err = TensorsOf(j)
	return about, err
}

// PrecisionOf is artifact.About.Precision of a job.
func PrecisionOf(j *job.Job) (string, error) {
	tables, err := j.StoredTables()
	if err != nil {
		return "", err
	}
	var each []string
	for _, t := range tables {
		each = append(each, t.Precision)
	}
	switch {
	case slices.ContainsFunc(each, func(p string) bool { return p != each[0] }):
		return strings.Join(each, " "), nil
	case len(each) == 0 || each[0] == embedding.F32:
		return "", nil
	}
	return each[0], nil
}

// TensorsOf lists the dense tensors of a job's model.
func TensorsOf(j *job.Job) ([]artifact.Tensor, error) {
	net, err := j.Network()
	if err != nil {
		return nil, err
	}
	var all []artifact.Tensor
	for _, p := range append(net.Params(), j.SelectorParams()...) {
		all = append(all, artifact.Tensor{Name: p.Name, Shape: p.Shape, Running: p.Kind == model.Running})
	}
	return all, nil
}

// servedJob is the job that a model with the given tables is of: without a search,
// the cluster and the places of files on this machine. trained is the job of a search's
// winner, empty when the coordinator or the checkpoint has not told it.
func servedJob(j *job.Job, trained []byte, tables []table.Schema, phase uint32) (_ *job.Job, err error) {
	switch {
	case len(trained) > 0:
		j, err = job.FromJSON(trained)
	case j.Spec.Search != nil && phase == 0:
		err = fault.Input(fmt.Errorf("job %s has only its supernet so far, which is not a model to serve: export it when the winner is trained", j.Metadata.Name))
	case j.Spec.Search != nil:
		j, err = winnerOf(j, tables)
	}
	if err != nil {
		return nil, err
	}
	served := *j.WithoutInt8()
	served.Spec.Data.Root, served.Spec.Data.CacheBytes = "", 0
	served.Spec.Model.FixedBatchNorm = false                                       // only training differs
	served.Spec.Embedding.Sketches, served.Spec.Embedding.ExactCounts = nil, false // it has no counts
	served.Spec.Cluster, served.Spec.Checkpoint, served.Spec.Gate = job.Cluster{}, job.Checkpoint{}, nil
	served.Spec.Updates = nil                              // its rows have no ages
	if from := served.Spec.From.Published(); from != nil { // which model it was, not where it lay
		served.Spec.From = &job.From{StateHash: from.StateHash, Schedule: from.Schedule}
	}
	served = served.WithDefaults()
	return &served, nil
}

// winnerOf reads the job of a search's winner out of the names of its tables: checkpoints
// of earlier versions do not have it.
func winnerOf(j *job.Job, tables []table.Schema) (*job.Job, error) {
	fields, err := j.Tables()
	if err != nil {
		return nil, err
	}
	widths, dims := make([]int, len(fields)), make([][]int, len(fields))
	for i, f := range fields {
		if at := embeddingTable(f.Name, tables); at >= 0 {
			_, widths[i] = VectorIn(tables[at])
			dims[i], _ = embedding.DimsOf(f.Name, tables[at].Name)
		}
	}
	return j.Retrain(widths, dims)
}

// embeddingTable finds the table that has the embeddings of a field after a search,
// -1 if they have the width 0.
func embeddingTable(field string, tables []table.Schema) int {
	return slices.IndexFunc(tables, func(t table.Schema) bool {
		_, w := VectorIn(t)
		_, single := embedding.DimsOf(field, t.Name)
		return w > 0 && (single || t.Name == field || t.Name == fmt.Sprintf("%s.%d", field, w))
	})
}

// sameTables wants the tables of a job to be the given ones.
func sameTables(j *job.Job, tables []table.Schema) error {
	want, err := j.StoredTables()
	if err != nil {
		return err
	}
	if len(want) != len(tables) {
		return fmt.Errorf("the model has %d tables, its job %d", len(tables), len(want))
	}
	for i, t := range want {
		same := func(a job.Column, b table.Column) bool { return a.Name == b.Name && a.Width == b.Width }
		if t.Name != tables[i].Name || !slices.EqualFunc(t.Columns, tables[i].Columns, same) {
			return fmt.Errorf("table %d of the model is %q with columns %v, its job has %q with %v", i, tables[i].Name, tables[i].Columns, t.Name, t.Columns)
		}
	}
	return nil
}

// sameTensors wants the dense tensors of a job's model to be the given ones.
func sameTensors(j *job.Job, tensors []artifact.Tensor) error {
	want, err := TensorsOf(j)
	if err != nil {
		return err
	}
	if got, want := fmt.Sprint(tensors), fmt.Sprint(want); got != want {
		return fmt.Errorf("its dense tensors are %s, its job has %s", show.Clip(got, 400), show.Clip(want, 400))
	}
	return nil
}

// VectorIn is where the embedding stands in the rows of a table; of width 0: they have none.
func VectorIn(s table.Schema) (at, width int) {
	for _, c := range s.Columns {
		if c.Name == model.Embedding {
			return at, c.Width
		}
		at += c.Width
	}
	return at, 0
}
