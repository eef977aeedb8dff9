package cli

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"
)

// interrupts turns signals into a context that ends at the first one; the
// second one ends the process at once.
type interrupts struct {
	ctx    context.Context
	cancel context.CancelCauseFunc

	kill atomic.Pointer[func()]
	// patient says that the command may take long to stop in order. So may one that has called onSecond.
	patient atomic.Bool
}

// interruptGrace is how long a command has to notice Ctrl-C.
const interruptGrace = 3 * time.Second

// overdue ends a command that has not noticed Ctrl-C, or tells the user of a patient one what it waits for.
func (i *interrupts) overdue() {
	if i.patient.Load() || i.kill.Load() != nil {
		fmt.Fprintln(os.Stderr, "fathom: still stopping; press Ctrl-C again to end at once")
		return
	}
	tellError(os.Stderr, errInterrupted)
	os.Exit(exitInterrupted)
}

// newInterrupts returns interrupts nobody has raised yet.
func newInterrupts(ctx context.Context) *interrupts {
	ctx, cancel := context.WithCancelCause(ctx)
	return &interrupts{ctx: ctx, cancel: cancel}
}

// watchInterrupts raises SIGINT and SIGTERM; stop must be called in the end.
func watchInterrupts() (i *interrupts, stop func()) {
	i = newInterrupts(context.Background())
	signals := make(chan os.Signal, 2) // so that a quick second one is not lost
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	go func() {
		for s := range signals {
			if second := i.raise(); second {
				os.Exit(exitInterrupted)
			}
			if s == os.Interrupt {
				time.AfterFunc(interruptGrace, i.overdue)
			}
		}
	}()
	return i, func() {
		signal.Stop(signals)
		close(signals)
		i.cancel(nil)
	}
}

// raise notes one signal. At the second one it calls what onSecond was given
// and returns true.
func (i *interrupts) raise() (second bool) {
	if i.ctx.Err() == nil {
		i.cancel(errInterrupted)
		return false
	}
	if kill := i.kill.Load(); kill != nil {
		(*kill)()
	}
	return true
}

// onSecond has kill called when a second signal comes, just before the process
// exits.
func (i *interrupts) onSecond(kill func()) {
	i.kill.Store(&kill)
}
