//go:build !unix

package export

import "os"

// mapFile reads the whole file where there is no code to map it.
func mapFile(f *os.File) ([]byte, error) { return os.ReadFile(f.Name()) }

func unmap([]byte) error { return nil }

func mapMemory(n int) ([]byte, error) { return make([]byte, n), nil }
