// Package cluster has the commands that talk to the coordinators of a running cluster, such as submit,
// status, watch and follow.
package cluster
