package checkpoint

import (
	"context"
	"path"
	"strings"
)

// pinName is the file that pins the checkpoint in its folder. Since it lies there, the pin holds for every cluster and
// every later job, and ends when somebody deletes the folder.
const pinName = "pinned"

// Pin makes Prune, Retire and Delete leave a checkpoint alone.
func Pin(ctx context.Context, b Bucket, name string) error {
	return WriteFile(ctx, b, path.Join(name, pinName), []byte("This checkpoint stays until somebody deletes it with fathom checkpoint delete.\n"))
}

// Unpin undoes Pin. The checkpoint need not be pinned.
func Unpin(ctx context.Context, b Bucket, name string) error {
	return b.Delete(ctx, path.Join(name, pinName))
}

// pins is a set of the folders of pinned checkpoints.
type pins map[string]bool

// pinsAmong finds the pins in a listing of files.
func pinsAmong(files []string) pins {
	pinned := pins{}
	for _, file := range files {
		if path.Base(file) == pinName {
			pinned[path.Dir(file)] = true
		}
	}
	return pinned
}

// cover reports whether a file lies within a pinned checkpoint.
func (p pins) cover(file string) bool {
	for folder := range p {
		if strings.HasPrefix(file, folder+"/") {
			return true
		}
	}
	return false
}
