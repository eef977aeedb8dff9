package source

import (
	"math"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/parquet"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// openParquet reads the footer and finds the columns of the schema.
func openParquet(f File, d job.Data, s *schema.Schema) (_ Source, err error) {
	defer f.guard(&err)
	file, err := f.Open()
	if err != nil {
		return nil, err
	}
	defer file.Close()
	in := &watched{ReaderAt: file}
	var mapping []parquet.Mapped
	if f.Found.Table != nil {
		mapping = f.Found.Table.Mapping
	}
	data, err := parquet.OpenMapped(in, file.Size(), mapping)
	if err != nil {
		return nil, in.blame(f.Path, f.Bad("not a readable Parquet file: %v", err))
	}
	if d.Rules >= job.RulesPortable {
		data.UseWriterTypes()
	}
	var all []column
	for _, c := range data.Columns {
		all = append(all, column{name: c.Name, parent: c.Parent, typ: c.Type(), declared: c.Declared(), typeName: c.Unsupported})
	}
	t, columns, err := newTable(f, d, s, data, all)
	if err != nil {
		return nil, err
	}
	live := liveRows{data, f.Plain.Deleted}
	if live.deleted != nil {
		if t.rows = live; live.NumRows()+int64(live.deleted.GetCardinality()) != data.NumRows() || data.NumRows() > math.MaxUint32 {
			return nil, f.Bad("its deletion vector does not fit its %d rows: the table is damaged", data.NumRows())
		}
	}
	// The first rules took the 16 bytes of a UUID as they are.
	t.readers.New = func() any {
		r := data.Reader(columns, t.rules >= job.RulesNormal)
		r.Distant = f.Plain.Distant
		if live.deleted != nil {
			return liveReader{live, r}
		}
		return r
	}
	return t, nil
}
