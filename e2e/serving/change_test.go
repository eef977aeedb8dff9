//go:build linux

package serving

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/process"
)

// place is a folder of models, of which the link newest names one.
type place struct {
	t   *testing.T
	dir string
}

// publish copies a model into the place, which names it from then on.
func (p place) publish(name string, m trained, change func(dir string)) {
	p.t.Helper()
	dir := filepath.Join(p.dir, name)
	if err := os.CopyFS(dir, os.DirFS(m.dir)); err != nil {
		p.t.Fatal(err)
	}
	change(dir)
	link := filepath.Join(p.dir, "next")
	if err := os.Symlink(name, link); err != nil {
		p.t.Fatal(err)
	}
	if err := os.Rename(link, filepath.Join(p.dir, "newest")); err != nil {
		p.t.Fatal(err)
	}
}

func whole(string) {}

// A new model takes over while many ask, a damaged one never does, and there is a way back: every request has the
// scores of the model that its answer names.
func TestModelsChangeUnderLoad(t *testing.T) {
	t.Parallel()
	first, second := model(t, 0), model(t, 1)
	p := place{t, t.TempDir()}
	p.publish("1", first, whole)
	s := serve(t, "--model", "clicks="+p.dir)

	stop := make(chan struct{})
	var asking sync.WaitGroup
	for name, ask := range protocols {
		for from := range 4 {
			asking.Go(func() {
				for {
					select {
					case <-stop:
						return
					case <-time.After(5 * time.Millisecond): // to share the processors with others
					}
					if _, err := s.check(ask, from, from+50, first, second); err != nil {
						t.Errorf("%s: %v", name, err)
						return
					}
				}
			})
		}
	}
	// answers waits until a model answers.
	answers := func(what string, m trained) {
		t.Helper()
		s.until(what, func() bool {
			hash, err := s.check((*server).predict, 0, 1, first, second)
			return err == nil && hash == m.hash
		})
	}
	answers("the first model answers", first)
	p.publish("2", second, whole)
	answers("the second model answers", second)
	p.publish("3", first, func(dir string) {
		path := filepath.Join(dir, "table-0000.arrow")
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		text[len(text)/2] ^= 1
		write(t, path, string(text))
	})
	var status struct {
		Models []struct{ Error string }
	}
	s.until("the third model is refused", func() bool {
		r, err := s.web.Get(s.scheme + s.http + "/v1/models")
		return err == nil && read(r, &status) == nil && status.Models[0].Error != ""
	})
	for name, ask := range protocols {
		if hash, err := s.check(ask, 0, 10, second); err != nil {
			t.Errorf("%s: model %s has answered: %v", name, hash, err)
		}
	}
	process.CLI(t, 0, "store", "back", p.dir, "3")
	process.CLI(t, 0, "store", "back", p.dir, "2")
	answers("the first model answers again", first)

	close(stop)
	asking.Wait()
	if err := s.Cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	s.Wait(limit)
	if log := s.Stderr.String(); !strings.Contains(log, "table-0000.arrow") {
		t.Errorf("the log does not say which file is damaged:\n%s", log)
	}
}
