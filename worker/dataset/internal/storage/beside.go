package storage

import (
	"context"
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
	// Of tells the data file from the others of its split, and is the same wherever they are copied to.
	Of string
	// Needed says that the data are trained on.
	Needed bool
}

// Beside looks for the file that has the name of another with a suffix.
func (f *Files) Beside(ctx context.Context, of File, suffix string) (side Side, err error) {
	at := of.at
	at.Path += suffix
	side.Name = at.Name()
	file, err := f.stat(of.allowlist.Around(ctx), at)
	if err != nil || file == nil {
		return side, err
	}
	file.Name, file.Named = side.Name, true
	contents, err := f.Prepare(ctx, []File{*file}, Text{})
	if err != nil {
		return side, err
	}
	side.Version, side.Plain = file.Version, contents[0]
	return side, nil
}
