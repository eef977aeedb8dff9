package newfile

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// setDirect lets writes to a file go past the page cache, or through it again.
func setDirect(f *os.File, direct bool) error {
	flags, err := unix.FcntlInt(f.Fd(), unix.F_GETFL, 0)
	if err != nil {
		return err
	}
	if flags &^= unix.O_DIRECT; direct {
		flags |= unix.O_DIRECT
	}
	_, err = unix.FcntlInt(f.Fd(), unix.F_SETFL, flags)
	return err
}

// refusesDirect reports whether a write may have failed for being direct.
func refusesDirect(err error) bool { return errors.Is(err, unix.EINVAL) }
