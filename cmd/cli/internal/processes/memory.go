package processes

import (
	"errors"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps"
	"github.com/fathom-train/fathom/ps/machine"
)

// memoryLimit is the --memory-limit flag: bytes, with a unit if wanted, or a
// share of what the machine or its container has. The zero value is the default.
type memoryLimit struct {
	text  string
	bytes uint64
}

// limit returns the bytes; 0 is no limit.
func (m *memoryLimit) limit() uint64 {
	if m.text == "" {
		return ps.DefaultMemoryLimit()
	}
	return m.bytes
}

// String, Set and Type make memoryLimit a pflag.Value.
func (m *memoryLimit) String() string { return m.text }

// Type is the flag's placeholder in the help.
func (m *memoryLimit) Type() string { return "bytes" }

var errMemory = errors.New(`want bytes such as 8GiB or 512MiB, a share such as 40%, or "none"`)

// Set reads a limit.
func (m *memoryLimit) Set(s string) error {
	bytes, ok := job.ParseBytes(s, machine.Memory())
	if !ok && s != "none" {
		return errMemory
	}
	m.text, m.bytes = s, bytes
	return nil
}
