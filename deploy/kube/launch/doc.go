// Package launch brings a job's objects into a Kubernetes cluster and looks
// after them there: it applies what package manifest renders, waits, says what
// is wrong, and scales, suspends, restarts, upgrades, recovers and deletes.
//
// It owns the objects that carry the labels of the job, and no others. What it
// writes it writes by server-side apply in the name "fathom", so that fields
// that belong to somebody else are never overwritten unasked. Tender runs
// in the cluster, as a part of the coordinators: StatefulSets and Jobs repair what
// they own, but wait for ever for the pods of a node that is lost. The command line
// and the operator share the rest.
//
// The dynamic client and this package's own few structs stand in for typed
// clients, which take minutes to compile.
package launch
