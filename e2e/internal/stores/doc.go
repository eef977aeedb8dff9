// Package stores tests fathom against emulators of S3, Google Cloud Storage and Azure that others have written.
// .ci/stores starts them and runs these tests, which have the build tag external.
package stores
