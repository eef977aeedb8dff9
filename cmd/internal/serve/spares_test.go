package serve

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/artifact/artifacttest"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// publishNeeding publishes a version whose training always had values for some fields.
func publishNeeding(t *testing.T, place, name string, needed ...string) {
	t.Helper()
	var fields []checkpoint.Field
	for _, field := range needed {
		fields = append(fields, checkpoint.Field{Name: field})
	}
	if err := os.Rename(described(t, fields...), filepath.Join(place, name)); err != nil {
		t.Fatal(err)
	}
	if err := artifacttest.SetNewest(t.Context(), place, name); err != nil {
		t.Fatal(err)
	}
}

// wantVersion checks which version answers a record. "" stands for status 400.
func wantVersion(t *testing.T, url, record, want string) {
	t.Helper()
	r, err := http.Post(url, "application/json", strings.NewReader(`{"records": [`+record+`]}`))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	if got := r.Header.Get("Fathom-Model-Version"); got != want || (want == "") != (r.StatusCode == http.StatusBadRequest) {
		t.Errorf("%s to %s: status %d from version %q, want version %q", record, url, r.StatusCode, got, want)
	}
}

func TestAVersionThatNeedsANewColumnBreaksNoClient(t *testing.T) {
	t.Parallel()
	place, registry := t.TempDir(), prometheus.NewRegistry()
	publishNeeding(t, place, "1", "user")
	s, url := serving(t, Config{Models: []Source{{Location: place}}, Registry: registry})
	url += "/v1/predict"
	f := s.models["clicks"]
	const old, updated = `{"user": 17}`, `{"user": 17, "age": 3}`
	for _, name := range []string{"2", "3"} {
		publishNeeding(t, place, name, "user", "age")
		f.look(t.Context(), time.Now())
		wantVersion(t, url, old, "1")
		wantVersion(t, url, updated, name)
		wantVersion(t, url, `{"age": 3}`, "")
		wantVersion(t, url+"?version="+name, old, "")
	}
	if n := gathered(t, registry)["diverted_total"]; n != 2 {
		t.Errorf("%v requests are counted as diverted, want 2", n)
	}
	f.look(t.Context(), time.Now().Add(spareIdle/2))
	wantVersion(t, url, old, "1")
	f.look(t.Context(), time.Now().Add(2*spareIdle))
	if loaded := f.standing.Load().loaded; len(loaded) != 1 {
		t.Errorf("%d versions are loaded after the old clients have gone", len(loaded))
	}
}

func TestAWithdrawnVersionIsNoSpare(t *testing.T) {
	t.Parallel()
	place := t.TempDir()
	publishNeeding(t, place, "1", "user")
	f, url := following(t, place)
	publishNeeding(t, place, "2", "user", "age")
	f.look(t.Context(), time.Now())
	if err := artifact.Withdraw(t.Context(), place, "1", "2"); err != nil {
		t.Fatal(err)
	}
	f.look(t.Context(), time.Now())
	wantVersion(t, url+"/v1/predict", `{"user": 17}`, "")
}

func TestAnArmThatNeedsANewColumnBreaksNoClient(t *testing.T) {
	t.Parallel()
	for _, arm := range []string{"1", "2"} { // either the arm or the current version needs the column
		place := t.TempDir()
		needed := map[string][]string{arm: {"age"}}
		publishNeeding(t, place, "1", needed["1"]...)
		publishNeeding(t, place, "2", needed["2"]...)
		_, url := serving(t, Config{Models: []Source{{Location: place}}, Versions: 2, Split: []string{"1=100"}})
		wantVersion(t, url+"/v1/predict", `{"user": 17}`, map[string]string{"1": "2", "2": "1"}[arm])
	}
}
