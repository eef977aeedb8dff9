//go:build race

package network

// raceEnabled is true when the race detector, which allocates, is on.
const raceEnabled = true
