//go:build unix && !linux

package local

import "syscall"

// childAttributes puts a child into a process group of its own. The child itself watches its parent: see ParentVariable.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true}
}

// easeTimers does nothing: only Linux has such a setting.
func easeTimers() (restore func()) { return func() {} }
