package ctxtime

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleepEndsWithItsDurationOrItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if slept := Sleep(ctx, time.Second); !slept || time.Since(began) != time.Second {
			t.Errorf("a short sleep returns %t after %s", slept, time.Since(began))
		}
		if slept := Sleep(ctx, time.Hour); slept || time.Since(began) != time.Minute {
			t.Errorf("a sleep beyond the deadline returns %t after %s", slept, time.Since(began))
		}
	})
}
