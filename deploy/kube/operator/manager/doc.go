// Package manager runs the operator under controller-runtime, which queues the resources and elects a
// leader. That library takes minutes to compile, so tests of other things leave it out with the build tag nooperator.
package manager

import "log/slog"

// Options say how the operator's process runs.
type Options struct {
	// Namespaces are watched.
	Namespaces []string
	// Health is the HTTP address of /healthz; empty: none.
	Health string
	// Metrics is the HTTP address of /metrics; empty: none.
	Metrics string
	// Lease is the name of the lease in the operator's namespace.
	Lease string
	Log   *slog.Logger
}
