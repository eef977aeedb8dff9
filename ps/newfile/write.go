package newfile

import (
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/fathom-train/fathom/ps/internal/durable"
)

// Write writes a file: either all of it or nothing.
func Write(path string, write func(io.Writer) error) (err error) {
	f, err := Create(filepath.Dir(path), ".result-")
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	defer func() {
		if err != nil {
			f.Close()           // the first error says it all
			os.Remove(f.Name()) // likewise
			err = fmt.Errorf("write %s: %w", path, err)
		}
	}()
	if err = write(f); err != nil {
		return err
	}
	return durable.Publish(f, path, nil)
}
