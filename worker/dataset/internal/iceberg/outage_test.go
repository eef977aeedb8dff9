package iceberg

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

type transportFunc func(*http.Request) (*http.Response, error)

func (f transportFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// simulate runs a test in simulated time, in a process that has never asked a catalog. No request leaves the process.
func simulate(t *testing.T, send transportFunc, test func(t *testing.T)) {
	usual := http.DefaultTransport
	http.DefaultTransport = send
	defer func() { http.DefaultTransport = usual }()
	contacts.Clear()
	tokens.Clear()
	synctest.Test(t, test)
}

// answerOf serves as a table, a configuration and a token.
func answerOf(status int, retryAfter string) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Retry-After", retryAfter)
	w.WriteHeader(status)
	io.WriteString(w, `{"access_token": "t", `+table[1:])
	return w.Result(), nil
}

var withLogin = []string{"URI=http://127.0.0.1:1", "CREDENTIAL=id:secret"}

func TestAShortOutageIsWaitedForWithGrowingPauses(t *testing.T) {
	for _, failing := range []string{"/oauth/tokens", "/config", "/tables/clicks"} {
		for _, status := range []int{http.StatusTooManyRequests, http.StatusServiceUnavailable} {
			var end time.Time
			refused := 0
			simulate(t, func(r *http.Request) (*http.Response, error) {
				if strings.HasSuffix(r.URL.Path, failing) && time.Now().Before(end) {
					refused++
					return answerOf(status, "")
				}
				return answerOf(http.StatusOK, "")
			}, func(t *testing.T) {
				end = time.Now().Add(30 * time.Second)
				if err := load(t, withLogin...); err != nil || refused != 8 {
					t.Errorf("%d at %s: %d requests are refused (error: %v)", status, failing, refused, err)
				}
			})
		}
	}
}

func TestRetryAfterIsObeyedAlsoByTheNextLoad(t *testing.T) {
	// Simulated time begins with the year 2000.
	for header, want := range map[string][]time.Duration{
		"90":                            {0, 90 * time.Second, 180 * time.Second},
		"86400":                         {0, retryAfterMax, 2 * retryAfterMax},
		"Sat, 01 Jan 2000 00:02:00 GMT": {0, 2 * time.Minute, 2 * time.Minute},
	} {
		var began time.Time
		var asked []time.Duration
		simulate(t, func(*http.Request) (*http.Response, error) {
			asked = append(asked, time.Since(began))
			return answerOf(http.StatusTooManyRequests, header)
		}, func(t *testing.T) {
			began = time.Now()
			for range 2 {
				if err := load(t, withLogin...); !errors.As(err, new(Outage)) {
					t.Fatalf("%s: %v is no outage", header, err)
				}
			}
			if !slices.Equal(asked[:len(want)], want) {
				t.Errorf("%s: the requests come after %v, want %v", header, asked, want)
			}
		})
	}
}

func TestAnUnknownHostIsAMistakeUntilItHasAnswered(t *testing.T) {
	known := false
	simulate(t, func(*http.Request) (*http.Response, error) {
		if known {
			return answerOf(http.StatusOK, "")
		}
		return nil, &net.DNSError{IsNotFound: true}
	}, func(t *testing.T) {
		for _, answered := range []bool{false, true} {
			known = answered
			if err := load(t, withLogin...); (err == nil) != answered {
				t.Fatalf("known: %v, error: %v", known, err)
			}
			known = false
			began := time.Now()
			outage, ok := errors.AsType[Outage](load(t))
			if waited := time.Since(began); !ok || outage.Misaddressed == answered || waited >= patience != answered {
				t.Errorf("answered before: %v, the result after %v: %#v", answered, waited, outage)
			}
		}
	})
}
