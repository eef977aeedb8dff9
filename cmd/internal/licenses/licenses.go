// Package licenses has the texts of the licenses of all that is linked into
// fathom, so that the binary, wherever it is copied, carries them.
package licenses

import (
	"bytes"
	"compress/gzip"
	_ "embed"
	"fmt"
	"io"
)

//go:generate go run ./collect

//go:embed licenses.txt.gz
var packed []byte

// Text returns the licenses, each with the modules it is for.
func Text() ([]byte, error) {
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, fmt.Errorf("licenses: %w", err)
	}
	text, err := io.ReadAll(r)
	if err != nil {
		return nil, fmt.Errorf("licenses: %w", err)
	}
	return text, nil
}
