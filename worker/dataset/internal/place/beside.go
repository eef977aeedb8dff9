package place

import (
	"context"
	"errors"
	"slices"
	"strings"
)

// SideSuffixes end the names of the files that LightGBM keeps beside a data file.
var SideSuffixes = []string{".weight", ".query", ".init"}

// withoutSides leaves out the files that only describe another one.
func withoutSides(files []File) []File {
	names := map[string]bool{}
	for _, f := range files {
		names[f.at.Path] = true
	}
	return slices.DeleteFunc(files, func(f File) bool {
		return slices.ContainsFunc(SideSuffixes, func(suffix string) bool {
			data, is := strings.CutSuffix(f.at.Path, suffix)
			return is && names[data]
		})
	})
}

// Side is a column that lies in a file of its own.
type Side struct {
	Column string
	// Name is where it was looked for. Version and Plain are empty if it is not there.
	Name, Version string
	Plain         *Content
	// Needed says that the data are trained on.
	Needed bool
}

// Beside looks for the file that has the name of another with a suffix.
func (f *Files) Beside(ctx context.Context, of File, suffix string) (side Side, err error) {
	at := of.at
	at.Path += suffix
	side.Name = at.Name()
	var found []match
	if of.Remote() {
		found, err = f.findObjects(ctx, at)
	} else {
		found, err = findLocal(of.fence, at)
	}
	if errors.Is(err, ErrPattern) { // it is not there, so its name was taken for a pattern
		return side, nil
	}
	if err != nil || len(found) != 1 || found[0].at.Path != at.Path {
		return side, err
	}
	file := found[0].File
	file.Name, file.fence, file.Named = side.Name, of.fence, true
	contents, err := f.Prepare(ctx, []File{file}, Text{})
	if err != nil {
		return side, err
	}
	side.Version, side.Plain = file.Version, contents[0]
	return side, nil
}
