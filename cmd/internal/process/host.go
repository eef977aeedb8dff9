package process

import (
	"context"
	"errors"
)

// runWithHost runs a component and, unless host is nil, the node whose process it shares. The host needs the component, so the end
// of ctx stops the host first. If one of the two ends by itself, the other is stopped.
func runWithHost(ctx context.Context, c Component, host func(context.Context) error) (ofComponent, ofHost error) {
	if host == nil {
		return runUntil(ctx, c), nil
	}
	serving, stopServing := context.WithCancel(context.WithoutCancel(ctx))
	hosting, stopHosting := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() {
		defer stopHosting()
		ended <- runUntil(serving, c)
	}()
	ofHost = host(hosting)
	stopServing()
	return <-ended, ofHost
}

// runUntil runs a component until ctx ends, which is no error.
func runUntil(ctx context.Context, c Component) error {
	err := c.Run(ctx)
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}
