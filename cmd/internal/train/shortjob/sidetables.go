package shortjob

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained"
)

// takeNewerTables moves the files without a label from the training files of an update to the side tables whose columns they have.
// dir is the working directory of the earlier run.
func takeNewerTables(ctx context.Context, dir string, given *job.Data) error {
	earlier, err := trained.OpenLazily(ctx, dir)
	if err != nil {
		return err
	}
	defer earlier.Close() // read only
	d := earlier.Members[0].Job.Spec.Data
	var unlabelled []string
	for _, file := range given.Train {
		one, err := dataset.Fit(ctx, d.Only("data.train", file))
		if err != nil {
			return err
		}
		labels, err := dataset.ColumnsAmong(ctx, one, d.LabelColumns()...)
		if err != nil {
			return err
		}
		if len(labels) == 0 {
			unlabelled = append(unlabelled, file)
		}
	}
	d, unused, err := dataset.WithNewerTables(ctx, d, unlabelled)
	if err != nil || len(unused) == len(unlabelled) {
		return err
	}
	given.Train = slices.DeleteFunc(given.Train, func(file string) bool { return slices.Contains(unlabelled, file) && !slices.Contains(unused, file) })
	for _, t := range d.SideTables {
		t.Digest = ""
		given.SideTables = append(given.SideTables, t)
	}
	return nil
}
