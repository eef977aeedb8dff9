package serve

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestADamagedTableCacheIsBuiltAgain(t *testing.T) {
	model := filepath.Join(t.TempDir(), "1")
	write(t, model, "1", constant{step: 1, rows: 100_000}, 0.3)
	c := Config{Models: []Source{{Location: model}}, TableCache: t.TempDir()}
	cut := func(refill bool) {
		files, err := filepath.Glob(c.TableCache + "/*")
		if err != nil || len(files) != 1 {
			t.Fatal(files, err)
		}
		info, err := os.Stat(files[0])
		if err = errors.Join(err, os.Chmod(files[0], 0o600), os.Truncate(files[0], 4096)); err == nil && refill {
			err = os.Truncate(files[0], info.Size())
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	s, url := serving(t, c)
	_, _, want := ask(t, url)
	for i, body := range []string{`{"records": [{"page": "c"}]}`, `{"records": [{"page": "d"}], "strict": true}`, `{"records": [{"page": "e"}]}`} {
		cut(i == 2)
		if code, answer := posted(s, "/v1/predict", body); code != http.StatusServiceUnavailable || s.Ready() == nil {
			t.Errorf("%s: status %d, %s; ready: %v", body, code, answer, s.Ready())
		}
		s.models["clicks"].look(t.Context(), time.Now())
		if _, _, got := ask(t, url); got != want || s.Ready() != nil {
			t.Errorf("the score is %v, want %v; ready: %v", got, want, s.Ready())
		}
	}
}
