// Package processes has the commands that are long-running servers: etcd, coordinator, ps, worker and
// serve. It also has certs, which makes their certificates.
package processes
