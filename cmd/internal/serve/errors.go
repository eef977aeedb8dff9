package serve

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fathom-train/fathom/cmd/internal/serve/intake"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// failure is an error with an HTTP status.
type failure struct {
	status int
	error
}

func (f failure) Unwrap() error { return f.error }

// fail answers with an error. An error without a status is the client's fault: 400.
func fail(w http.ResponseWriter, err error) {
	f := failure{status: http.StatusBadRequest}
	errors.As(err, &f)
	if errors.Is(err, engine.ErrBusy) || errors.Is(err, intake.ErrRate) {
		f.status = http.StatusTooManyRequests
		w.Header().Set("Retry-After", "1")
	}
	if errors.Is(err, engine.ErrDamaged) || errors.Is(err, intake.ErrBacklog) || errors.Is(err, intake.ErrNotDurable) {
		f.status = http.StatusServiceUnavailable
	}
	if errors.As(err, new(*engine.Fault)) {
		f.status = http.StatusInternalServerError
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(f.status)
	w.Write(errorText(err.Error())) // a lost client needs no answer
}

func errorText(text string) []byte {
	return append(marshal(map[string]string{"error": text}), '\n')
}

// complaints receives the error log of net/http. Panics are logged as errors, and refused certificates as warnings, at
// most one a second. Everything else, such as probes that connect and send nothing, is logged at debug level.
type complaints struct {
	log  *slog.Logger
	last atomic.Pointer[time.Time] // time of the last warning; nil: never
}

func (c *complaints) Write(line []byte) (int, error) {
	if bytes.HasPrefix(line, []byte("http: panic serving")) {
		c.log.Error("a request has met a bug in fathom", "error", strings.TrimSpace(string(line)))
		return len(line), nil
	}
	level, now := slog.LevelDebug, time.Now()
	last := c.last.Load()
	if bytes.Contains(line, []byte("certificate")) && (last == nil || now.Sub(*last) > logEvery) && c.last.CompareAndSwap(last, &now) {
		level = slog.LevelWarn
	}
	c.log.Log(context.Background(), level, "refused a connection", "error", strings.TrimSpace(string(line)))
	return len(line), nil
}

// withErrors counts error responses and converts plain-text ones to JSON. Those come from net/http (unknown paths
// and methods) and from package identity (certificates).
func withErrors(next http.Handler, failed *prometheus.CounterVec) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(&errorWriter{ResponseWriter: w, request: r, failed: failed}, r)
	})
}

// statusClientLeft is what proxies count for a client that has not waited for its answer.
const statusClientLeft = 499

type errorWriter struct {
	http.ResponseWriter
	request *http.Request
	failed  *prometheus.CounterVec
	// plain: the body is the text of an error.
	plain bool
}

// Unwrap lets http.ResponseController find what it needs.
func (w *errorWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *errorWriter) WriteHeader(status int) {
	if status >= http.StatusBadRequest {
		counted := status
		if status == http.StatusBadRequest && w.request.Context().Err() != nil {
			counted = statusClientLeft
		}
		w.failed.WithLabelValues(strconv.Itoa(counted)).Inc()
		if h := w.Header(); strings.HasPrefix(h.Get("Content-Type"), "text/plain") {
			w.plain = true
			h.Set("Content-Type", "application/json")
		}
	}
	w.ResponseWriter.WriteHeader(status)
}

func (w *errorWriter) Write(b []byte) (int, error) {
	if !w.plain {
		return w.ResponseWriter.Write(b)
	}
	text := strings.TrimSpace(string(b))
	if text == "404 page not found" {
		text = "there is no " + w.request.URL.Path + ": ask for scores at /v1/predict or /v2/models/NAME/infer"
	}
	_, err := w.ResponseWriter.Write(errorText(text))
	return len(b), err
}
