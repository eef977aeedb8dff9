// Package api tests by their types that programs written against a release still compile, and that fathom compiles for macOS.
package api
