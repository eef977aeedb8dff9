package replica

import (
	"log/slog"

	"github.com/fathom-train/fathom/ps/newfile"
	"github.com/fathom-train/fathom/ps/table"
)

// SpillDir is a directory in which views keep their copies of changed rows.
type SpillDir string

// Create implements table.Disk with a file that has no name, so that a crash leaves nothing behind.
func (dir SpillDir) Create() (table.DiskFile, error) {
	return newfile.Scratch(string(dir))
}

// Failed implements table.Disk.
func (dir SpillDir) Failed(err error) {
	slog.Warn("a snapshot keeps its copies of changed rows in memory", "directory", string(dir), "error", err)
}
