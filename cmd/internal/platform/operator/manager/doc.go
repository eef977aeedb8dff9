// Package manager runs the operator under controller-runtime, which watches the resources, queues them and elects a
// leader. That library takes minutes to compile, so tests of other things leave it out with the build tag nooperator.
package manager

import "log/slog"

// Options say how the operator's process runs.
type Options struct {
	// Namespaces are watched.
	Namespaces []string
	// Health is the HTTP address of /healthz; empty: none.
	Health string
	Log    *slog.Logger
}
