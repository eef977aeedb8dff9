// Package api tests by their types that programs written against a released worker/scoring still compile, and that fathom compiles for macOS.
package api
