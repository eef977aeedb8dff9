// Package kubernetes has the commands that start and operate a cluster on Kubernetes, such as launch,
// manifest, scale and operator.
package kubernetes
