//go:build !darwin

package machine

import (
	"fmt"
	"os"
)

// installed returns the bytes of the machine's memory.
func installed() (uint64, error) {
	text, err := os.ReadFile("/proc/meminfo")
	if err != nil {
		return 0, err
	}
	var kib uint64
	_, err = fmt.Sscanf(string(text), "MemTotal: %d kB", &kib)
	return kib << 10, err
}
