//go:build unix && !linux

package local

import (
	"errors"
	"os"
	"syscall"
)

// childAttributes puts a child into a process group of its own. The child itself watches its parent: see ParentVariable.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true}
}

// easeTimers does nothing: only Linux has such a setting.
func easeTimers() (restore func()) { return func() {} }

// newMemory fails: only Linux has files in memory without a name.
func newMemory() (*os.File, error) { return nil, errors.ErrUnsupported }
