//go:build !linux

package newfile

import (
	"errors"
	"os"
)

func setDirect(*os.File, bool) error { return errors.ErrUnsupported }

func refusesDirect(error) bool { return false }
