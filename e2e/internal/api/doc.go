// Package api has the test that programs written against a release of fathom still compile.
package api
