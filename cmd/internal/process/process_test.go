package process

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/fathom-train/fathom/proto/identity"
)

func get(t *testing.T, url string) string {
	t.Helper()
	reply, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer reply.Body.Close()
	text, err := io.ReadAll(reply.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// buffer may be read while a process writes.
type buffer struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (b *buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.Write(p)
}

func (b *buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.String()
}

// plain are the options of a server without credentials that prints to out and errs.
func plain(out, errs io.Writer) Options {
	return Options{Role: identity.PS, Name: "ps-0", Metrics: "127.0.0.1:0", Out: out, Err: errs,
		Credentials: func(*slog.Logger) (*identity.Source, error) { return nil, nil }}
}

// componentFunc is a component made of its Run.
type componentFunc func(ctx context.Context) error

func (f componentFunc) Run(ctx context.Context) error { return f(ctx) }

func TestProcessServesItsEndpointUntilItIsStopped(t *testing.T) {
	var out, errs buffer
	ctx, stop := context.WithCancel(t.Context())
	running := make(chan string)
	ended := make(chan error)
	go func() {
		ended <- Run(ctx, plain(&out, &errs), func(p *Process) (Component, []string, error) {
			p.Log.Info("opened", "shards", 2)
			return componentFunc(func(ctx context.Context) error {
				running <- "http://" + p.MetricsAddress
				<-ctx.Done()
				return ctx.Err()
			}), []string{"listen", "here"}, nil
		})
	}()
	base := <-running
	if want := fmt.Sprintf("ready role=ps name=ps-0 listen=here metrics=%s\n", strings.TrimPrefix(base, "http://")); out.String() != want {
		t.Errorf("announced %q, want %q", out.String(), want)
	}
	if got := get(t, base+"/healthz"); got != "ok\n" {
		t.Errorf("health %q", got)
	}
	if got := get(t, base+"/logs"); !strings.Contains(got, "msg=opened node=ps-0 shards=2") || got != errs.String() {
		t.Errorf("logs %q, standard error %q", got, errs.String())
	}
	if got := get(t, base+"/metrics"); !strings.Contains(got, "go_goroutines") || !strings.Contains(got, "process_cpu_seconds_total") {
		t.Errorf("metrics:\n%s", got)
	}
	follower, err := http.Get(base + "/logs?follow=1")
	if err != nil {
		t.Fatal(err)
	}
	defer follower.Body.Close()
	stop()
	if err := <-ended; err != nil {
		t.Errorf("an orderly stop returned %v", err)
	}
	if !strings.Contains(errs.String(), "msg=stopped") {
		t.Errorf("log:\n%s", errs.String())
	}
}

func TestProcessThatFails(t *testing.T) {
	boom := errors.New("boom")
	for name, build := range map[string]func(*Process) (Component, []string, error){
		"to build": func(*Process) (Component, []string, error) { return nil, nil, boom },
		"to run": func(*Process) (Component, []string, error) {
			return componentFunc(func(context.Context) error { return boom }), nil, nil
		},
	} {
		if err := Run(t.Context(), plain(io.Discard, io.Discard), build); !errors.Is(err, boom) || !strings.Contains(err.Error(), "ps ps-0: ") {
			t.Errorf("%s: error %v", name, err)
		}
	}
}

func TestProcessWhoseMetricsPortIsTaken(t *testing.T) {
	e, err := openEndpoint("127.0.0.1:0", newServedLogs(1), nil)
	if err != nil {
		t.Fatal(err)
	}
	stopServing := Serve(e.server, e.listener)
	defer stopServing()
	o := plain(io.Discard, io.Discard)
	o.Metrics = e.advertised
	if err := Run(t.Context(), o, nil); err == nil || !strings.Contains(err.Error(), e.advertised) {
		t.Errorf("error %v", err)
	}
}
