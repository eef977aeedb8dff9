package discovery

import (
	"context"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// Present fails unless the files that the data name are there. Nothing of them is read.
func Present(ctx context.Context, d job.Data) error {
	in := source.QuietFiles()
	defer in.Close() // read only
	for _, s := range namedFiles(d) {
		if _, err := source.Find(ctx, in, d, s.setting, s.patterns); err != nil {
			return err
		}
	}
	return nil
}

// fileSetting is a setting below spec.data that names files.
type fileSetting struct {
	setting  string
	patterns []string
}

// namedFiles returns all such settings, the training split first.
func namedFiles(d job.Data) []fileSetting {
	all := []fileSetting{{schema.SplitNames[0], d.Train}, {schema.SplitNames[1], d.Valid}, {schema.SplitNames[2], d.Test}, {"catalog", d.Catalog}}
	for i, t := range d.SideTables {
		if _, _, copied := d.CopyOf(i); !copied {
			all = append(all, fileSetting{source.SideTableSetting(i), t.Files})
		}
	}
	for i, f := range d.Fields {
		if f.Vectors != nil {
			all = append(all, fileSetting{source.VectorsSetting(i), []string{f.Vectors.File}})
		}
	}
	return all
}

// CountTestFiles returns how many test files the data name. Nothing of them is read.
func CountTestFiles(ctx context.Context, d job.Data) (int, error) {
	in := source.QuietFiles()
	defer in.Close() // read only
	files, err := source.Find(ctx, in, d, schema.SplitNames[2], d.Test)
	return len(files), err
}
