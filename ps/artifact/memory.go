package artifact

import "github.com/fathom-train/fathom/ps/internal/machine"

// MemoryLimit returns the bytes in which this process has to fit the artifacts that it loads, according to its
// control group and the machine; 0 when neither tells.
func MemoryLimit() uint64 { return machine.Memory() }
