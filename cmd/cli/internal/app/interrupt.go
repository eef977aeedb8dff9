package app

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
	Ctx    context.Context
	cancel context.CancelCauseFunc

	kill atomic.Pointer[func()]
	// Patient says that the command may take long to stop in order. So may one that has called OnSecond.
	Patient atomic.Bool
}

// interruptGrace is how long a command has to notice Ctrl-C.
const interruptGrace = 3 * time.Second

// overdue ends a command that has not noticed Ctrl-C, or tells the user of a patient one what it waits for.
func (i *interrupts) overdue() {
	if i.Patient.Load() || i.kill.Load() != nil {
		fmt.Fprintln(os.Stderr, "fathom: still stopping; press Ctrl-C again to end at once")
		return
	}
	TellError(os.Stderr, ErrInterrupted)
	os.Exit(ExitInterrupted)
}

// NewInterrupts returns interrupts nobody has raised yet.
func NewInterrupts(ctx context.Context) *interrupts {
	ctx, cancel := context.WithCancelCause(ctx)
	return &interrupts{Ctx: ctx, cancel: cancel}
}

// WatchInterrupts raises SIGINT and SIGTERM; stop must be called in the end.
func WatchInterrupts() (i *interrupts, stop func()) {
	i = NewInterrupts(context.Background())
	signals := make(chan os.Signal, 2) // so that a quick second one is not lost
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	go func() {
		for s := range signals {
			if second := i.Raise(); second {
				os.Exit(ExitInterrupted)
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

// Raise notes one signal. At the second one it calls what OnSecond was given
// and returns true.
func (i *interrupts) Raise() (second bool) {
	if i.Ctx.Err() == nil {
		i.cancel(ErrInterrupted)
		return false
	}
	if kill := i.kill.Load(); kill != nil {
		(*kill)()
	}
	return true
}

// OnSecond has kill called when a second signal comes, just before the process
// exits.
func (i *interrupts) OnSecond(kill func()) {
	i.kill.Store(&kill)
}
