package source

import (
	"testing"

	"github.com/fathom-train/fathom/worker/dataset/internal/storage"
)

func TestQueriesOfFilesOfOneNameStayApart(t *testing.T) {
	want := map[string]string{"/t/dt=1/a.txt": "dt=1/a.txt", "/t/dt=11/h=1/a.txt": "dt=11/h=1/a.txt", "/t/dt=1/b.txt": "b.txt"}
	var files []storage.File
	for name := range want {
		files = append(files, storage.File{Name: name, Sides: make([]storage.Side, 1)})
	}
	nameSides(files)
	for _, f := range files {
		if f.Sides[0].Of != want[f.Name] {
			t.Errorf("the queries of %s are named after %q", f.Name, f.Sides[0].Of)
		}
	}
}
