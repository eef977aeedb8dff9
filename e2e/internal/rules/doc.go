// Package rules tests the source tree itself: its import layers, its uses of the time of day, the links of the manual, the
// machine code for arm64 and the style of added lines. It imports nothing of fathom, so `make quick` can always run it.
package rules
