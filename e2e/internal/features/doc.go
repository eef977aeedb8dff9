// Package features tests searches, tasks, retrieval and other features of jobs with real processes. Together with the
// tests of package e2e, they would come near the timeout of go test.
package features
