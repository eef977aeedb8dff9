// Package rules tests the source tree itself: its import layers, its uses of the time of day, the links of the manual, the
// machine code for arm64, the style of added lines and the numbers that should not grow. It imports nothing of fathom, so
// `make quick` can always run it.
package rules
