package bucket

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
)

// These tests are of what all stores share. Only those of a store that hangs shorten its timeouts, so that a busy machine
// cannot make the others give up. e2e/internal/stores has emulators of all three stores.
func TestMain(m *testing.M) {
	pauseMin, pauseMax = time.Millisecond, 5*time.Millisecond
	for name, v := range map[string]string{"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test", "AWS_EC2_METADATA_DISABLED": "true",
		"AWS_CONFIG_FILE": os.DevNull, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull} {
		os.Setenv(name, v)
	}
	os.Exit(m.Run())
}

// fault answers a request in place of the store, which is next.
type fault func(w http.ResponseWriter, r *http.Request, next http.Handler)

// faulty is an S3-compatible server whose bucket "b" has content under the key "a".
type faulty struct {
	*Store
	location              Location
	log                   bytes.Buffer
	fault                 atomic.Pointer[fault]
	left                  atomic.Int64 // requests that meet the fault
	requests, connections atomic.Int64
}

var content = func() []byte {
	b := make([]byte, 300<<10)
	rand.NewChaCha8([32]byte{}).Read(b)
	return b
}()

// servers gives each its own client, also where a port is used again.
var servers atomic.Int64

func newFaulty(t *testing.T) *faulty {
	t.Helper()
	backend := s3mem.New()
	if err := backend.CreateBucket("b"); err != nil {
		t.Fatal(err)
	}
	if _, err := backend.PutObject("b", "a", map[string]string{}, bytes.NewReader(content), int64(len(content)), nil); err != nil {
		t.Fatal(err)
	}
	s, next := &faulty{}, gofakes3.New(backend).Server()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.requests.Add(1); s.left.Add(-1) >= 0 {
			(*s.fault.Load())(w, r, next)
		} else {
			next.ServeHTTP(w, r)
		}
	}))
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			s.connections.Add(1)
		}
	}
	server.Start()
	t.Cleanup(server.Close)
	s.connect(t, server.URL)
	return s
}

func (s *faulty) connect(t *testing.T, endpoint string) {
	t.Helper()
	var err error
	if s.location, err = Parse(fmt.Sprintf("s3://b?region=r%d&use_path_style=true&endpoint=%s", servers.Add(1), endpoint)); err != nil {
		t.Fatal(err)
	}
	if s.Store, err = Connect(t.Context(), s.location, slog.New(slog.NewTextHandler(&s.log, nil))); err != nil {
		t.Fatal(err)
	}
}

const always = 1 << 30

func (s *faulty) fail(times int64, f fault) {
	s.fault.Store(&f)
	s.left.Store(times)
}

func hang(_ http.ResponseWriter, r *http.Request, _ http.Handler) {
	io.Copy(io.Discard, r.Body)
	<-r.Context().Done()
}

func answerWith(status int, code string) fault {
	return func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		io.Copy(io.Discard, r.Body)
		w.WriteHeader(status)
		fmt.Fprintf(w, "<Error><Code>%s</Code><Message>the reason</Message></Error>", code)
	}
}

// breakOff sends the first n bytes of an answer, and then does what follows.
func breakOff(n int, then func(*http.Request)) fault {
	return func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		whole := httptest.NewRecorder()
		next.ServeHTTP(whole, r)
		maps.Copy(w.Header(), whole.Header())
		w.WriteHeader(whole.Code)
		w.Write(whole.Body.Next(n))
		http.NewResponseController(w).Flush()
		then(r)
		panic(http.ErrAbortHandler)
	}
}

func readAll(ctx context.Context, s *Store, key string) error {
	r, err := s.Read(ctx, key)
	if err != nil {
		return err
	}
	defer r.Close()
	got, err := io.ReadAll(r)
	if err == nil && !bytes.Equal(got, content) {
		return fmt.Errorf("read %d other bytes", len(got))
	}
	return err
}

var calls = map[string]func(context.Context, *Store) error{
	"stat":   func(ctx context.Context, s *Store) error { _, err := s.Stat(ctx, "a"); return err },
	"read":   func(ctx context.Context, s *Store) error { return readAll(ctx, s, "a") },
	"delete": func(ctx context.Context, s *Store) error { return s.Delete(ctx, "a") },
	"list": func(ctx context.Context, s *Store) error {
		for _, err := range s.List(ctx, "") {
			return err
		}
		return errors.New("nothing is listed")
	},
	"write": func(ctx context.Context, s *Store) error {
		if err := s.Write(ctx, "new", 8<<20, func(w io.Writer) error { _, err := w.Write(content); return err }); err != nil {
			return err
		}
		return readAll(ctx, s, "new")
	},
}

// Fault P16: an object store hangs, is overloaded or is gone.
func TestEveryCallBearsAFaultAndEndsInAnOutage(t *testing.T) {
	t.Parallel()
	start, done := make(chan struct{}), make(chan struct{})
	cases := []struct {
		name  string
		times int64
		fault fault
		want  string // in the error, or else in the log
	}{
		{"hangs once", 1, hang, "nothing came for 1s"},
		{"503 five times", 5, answerWith(503, "SlowDown"), "503"},
		{"429 once", 1, answerWith(429, "TooManyRequests"), "429"},
		{"hangs", always, hang, "nothing came for 1s"},
		{"503", always, answerWith(503, "SlowDown"), "503"},
	}
	for name, call := range calls {
		for _, c := range cases {
			s := newFaulty(t)
			// Loading the credentials takes processor time, which must not count against the short timeouts.
			if _, err := s.Stat(t.Context(), "a"); err != nil {
				t.Fatal(err)
			}
			if strings.HasPrefix(c.name, "hangs") {
				s.stall = time.Second
			}
			if c.name == "hangs" {
				s.patience = 6 * time.Second
			}
			go func() { // they only wait
				defer func() { done <- struct{}{} }()
				<-start // setting up the other stores takes processor time
				s.fail(c.times, c.fault)
				began := time.Now()
				err := call(t.Context(), s.Store)
				if c.times != always && err != nil || c.times == always && (err == nil || !strings.Contains(err.Error(), c.want) || errors.Unwrap(err) != nil) {
					t.Errorf("%s, the store %s: %v", name, c.name, err)
				}
				if log := s.log.String(); strings.Count(log, "\n") > 1+int(time.Since(began)/warnEvery) || !strings.Contains(log, c.want) {
					t.Errorf("%s, the store %s: the log should have one warning in %v:\n%s", name, c.name, warnEvery, log)
				}
			}()
		}
	}
	close(start)
	for range len(calls) * len(cases) {
		<-done
	}
}

func TestARefusalIsNeitherRepeatedNorTakenForAbsence(t *testing.T) {
	t.Parallel()
	for name, call := range calls {
		s := newFaulty(t)
		s.fail(always, answerWith(403, "AccessDenied"))
		err := call(t.Context(), s.Store)
		if !errors.Is(err, fs.ErrPermission) || errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), "403") || s.requests.Load() > 2 {
			t.Errorf("%s: %v, after %d requests", name, err, s.requests.Load())
		}
	}
}

// S3 answers 403 for a missing key to a role whose right to list is bound to a prefix.
func TestAMissingKeyBehindA403(t *testing.T) {
	t.Parallel()
	s := newFaulty(t)
	s.fail(always, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if r.URL.Query().Has("prefix") {
			next.ServeHTTP(w, r)
		} else {
			answerWith(403, "AccessDenied")(w, r, next)
		}
	})
	if err := readAll(t.Context(), s.Store, "missing"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing key: %v", err)
	}
	if err := readAll(t.Context(), s.Store, "a"); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("a key that is there: %v", err)
	}
}

func TestAnswersThatBreakOff(t *testing.T) {
	t.Parallel()
	hangUp, stand := func(*http.Request) {}, func(r *http.Request) { <-r.Context().Done() }
	for name, then := range map[string]func(*http.Request){"hangs up": hangUp, "stands still": stand} {
		s := newFaulty(t)
		if _, err := s.Stat(t.Context(), "a"); err != nil { // loads the credentials
			t.Fatal(err)
		}
		if name == "stands still" {
			s.stall = 3 * time.Second
		}
		s.fail(2, breakOff(100<<10, then))
		if err := readAll(t.Context(), s.Store, "a"); err != nil || s.requests.Load() != 1+3 {
			t.Errorf("the store %s twice: %v, after %d requests", name, err, s.requests.Load())
		}
	}
	s := newFaulty(t)
	s.fail(1, breakOff(1000, func(*http.Request) {
		if err := s.Write(t.Context(), "a", 8<<20, func(w io.Writer) error { _, err := w.Write(make([]byte, len(content))); return err }); err != nil {
			t.Error(err)
		}
	}))
	if err := readAll(t.Context(), s.Store, "a"); !errors.Is(err, ErrChanged) {
		t.Errorf("the object is replaced in between: %v", err)
	}
	s.fail(always, breakOff(0, hangUp))
	if err := readAll(t.Context(), s.Store, "a"); err == nil || !strings.Contains(err.Error(), "given up") || !strings.Contains(err.Error(), "unexpected EOF") {
		t.Errorf("every answer breaks off: %v", err)
	}
}

// A proxy or a web server in front of the store answers with pages that the library cannot read.
func TestAnswersThatAreNoXML(t *testing.T) {
	t.Parallel()
	page := func(status int) fault {
		return func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
			w.WriteHeader(status)
			io.WriteString(w, "<html><head><meta charset=utf-8></head><p>Sorry</html>")
		}
	}
	s := newFaulty(t)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for status, want := range map[int]error{404: fs.ErrNotExist, 403: fs.ErrPermission} {
		s.fail(always, page(status))
		if err := readAll(ctx, s.Store, "a"); !errors.Is(err, want) {
			t.Errorf("%d: %v", status, err)
		}
	}
	s.fail(always, page(200))
	if err := calls["list"](ctx, s.Store); err == nil || !strings.Contains(err.Error(), "given up") {
		t.Errorf("200: %v", err)
	}
}

func TestTheCallersDeadlineKeepsTheCause(t *testing.T) {
	t.Parallel()
	s := newFaulty(t)
	ctx, cancel := context.WithCancel(t.Context())
	s.fail(always, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if s.requests.Load() > 1 {
			cancel()
		}
		answerWith(503, "SlowDown")(w, r, next)
	})
	if _, err := s.Stat(ctx, "a"); !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "503") {
		t.Error(err)
	}
}

func TestAStoreThatWasNeverReachedIsToldAtOnce(t *testing.T) {
	t.Parallel()
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, 0)
	server.StartTLS()
	defer server.Close()
	for name, call := range calls {
		s := &faulty{}
		s.connect(t, server.URL)
		if err := call(t.Context(), s.Store); err == nil || !strings.Contains(err.Error(), "given up after 3 attempts") || !strings.Contains(err.Error(), "SSL_CERT_DIR") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestOneConnectionServesAllWhoConnect(t *testing.T) {
	t.Parallel()
	s := newFaulty(t)
	for range 20 {
		again, err := Connect(t.Context(), s.location.Under("folder"), slog.Default())
		if err == nil {
			err = readAll(t.Context(), again, "a")
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if n := s.connections.Load(); n != 1 {
		t.Errorf("%d connections", n)
	}
}

// withoutKeys leaves the credentials to the rest of the chain.
func withoutKeys(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "")
}

func TestARotatedFileOfCredentialsIsReadAgain(t *testing.T) {
	withoutKeys(t)
	defer func(usual time.Duration) { rereadEvery = usual }(rereadEvery)
	rereadEvery = 0
	file := filepath.Join(t.TempDir(), "credentials")
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", file)
	s := newFaulty(t)
	for _, key := range []string{"FIRST", "SECOND"} {
		if err := os.WriteFile(file, []byte("[default]\naws_access_key_id="+key+"\naws_secret_access_key=test\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		s.fail(1, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if !strings.Contains(r.Header.Get("Authorization"), key) {
				t.Errorf("signed with %s, want %s", r.Header.Get("Authorization"), key)
			}
			next.ServeHTTP(w, r)
		})
		if _, err := s.Stat(t.Context(), "a"); err != nil {
			t.Fatal(err)
		}
	}
}

func TestCredentialsOfARoleAreKeptAndAHungRequestForThemIsRepeated(t *testing.T) {
	withoutKeys(t)
	var asked atomic.Int64
	tokens := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if asked.Add(1) == 1 {
			io.Copy(io.Discard, r.Body)
			<-t.Context().Done()
		}
		fmt.Fprintf(w, `<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>a</AccessKeyId><SecretAccessKey>b</SecretAccessKey>
<SessionToken>c</SessionToken><Expiration>%s</Expiration></Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`, time.Now().Add(time.Hour).UTC().Format(time.RFC3339))
	}))
	t.Cleanup(tokens.Close)
	token := filepath.Join(t.TempDir(), "token")
	t.Setenv("AWS_ENDPOINT_URL_STS", tokens.URL)
	t.Setenv("AWS_ROLE_ARN", "arn:aws:iam::123456789012:role/test")
	t.Setenv("AWS_WEB_IDENTITY_TOKEN_FILE", token)
	s := newFaulty(t)
	s.stall = 3 * time.Second
	if _, err := s.Stat(t.Context(), "a"); err == nil || errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), "no credentials for S3") {
		t.Errorf("without the file of the token: %v", err)
	}
	if err := os.WriteFile(token, []byte("token"), 0o600); err != nil {
		t.Fatal(err)
	}
	for range 5 {
		if _, err := s.Stat(t.Context(), "a"); err != nil {
			t.Fatal(err)
		}
	}
	if n := asked.Load(); n != 2 {
		t.Errorf("%d requests for credentials, want one that hangs and one more", n)
	}
}

func TestErrorsShowNoSignatureAndNoControlCharacter(t *testing.T) {
	got := describe(errors.New("Get \"https://account.example/box/a?sv=1&sig=SECRET\": \x1b[2J\nrefused"))
	if strings.Contains(got, "SECRET") || strings.ContainsAny(got, "\x1b\n") || !strings.Contains(got, "box/a") {
		t.Errorf("%q", got)
	}
}
