package process

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
)

type runFunc func(context.Context) error

func (f runFunc) Run(ctx context.Context) error { return f(ctx) }

func waitForEnd(ctx context.Context) error {
	<-ctx.Done()
	return nil
}

func TestAGuestServesUntilItsHostHasStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		stop()
		guestStopped := false
		guest := func(ctx context.Context) error {
			<-ctx.Done()
			guestStopped = true
			return ctx.Err()
		}
		host := func(ctx context.Context) error {
			<-ctx.Done()
			synctest.Wait()
			if guestStopped {
				return errors.New("the guest has stopped first")
			}
			return nil
		}
		if err := errors.Join(runWithHost(ctx, runFunc(guest), host)); err != nil {
			t.Error(err)
		}
	})
}

func TestGuestAndHostFailTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broken := errors.New("broken")
		fail := func(context.Context) error { return broken }
		if ofGuest, ofHost := runWithHost(t.Context(), runFunc(fail), waitForEnd); ofGuest != broken || ofHost != nil {
			t.Errorf("a guest fails: %v and %v", ofGuest, ofHost)
		}
		if ofGuest, ofHost := runWithHost(t.Context(), runFunc(waitForEnd), fail); ofGuest != nil || ofHost != broken {
			t.Errorf("a host fails: %v and %v", ofGuest, ofHost)
		}
	})
}
