package source

import (
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/arrowipc"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// openArrow finds the record batches of an Arrow IPC file or stream, and the columns of
// the schema.
func openArrow(f File, d job.Data, s *schema.Schema) (_ Source, err error) {
	defer f.guard(&err)
	file, err := f.Open()
	if err != nil {
		return nil, err
	}
	defer file.Close()
	in := &watched{ReaderAt: file}
	data, err := arrowipc.Open(in, file.Size())
	if err != nil {
		return nil, in.blame(f.Path, f.Bad("not a readable Arrow IPC file or stream: %v", err))
	}
	data.Extensions = d.Rules >= job.RulesPortable
	var all []column
	for _, c := range data.Columns {
		all = append(all, column{name: c.Name, parent: c.Parent, typ: c.Type, declared: c.Declared(data.Extensions), depth: c.Depth()})
	}
	t, columns, err := newTable(f, d, s, data, all)
	if err != nil {
		return nil, err
	}
	t.readers.New = func() any { return data.Reader(columns) }
	return t, nil
}
