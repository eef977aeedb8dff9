package intake

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// Without that count, a biased sample would pass for the labels of all scored records.
func TestAFailedWriteKeepsTheCountOfScoredRecords(t *testing.T) {
	config := Defaults
	config.Folder = filepath.Join(t.TempDir(), "feedback")
	noModels := func(use func([]*engine.Model) error) error { return use(nil) }
	f, err := NewFeedback(t.Context(), config, "clicks", nil, noModels, nil, nil, slog.New(slog.DiscardHandler))
	must(t, err)
	records := []record{{text: []byte(`{"label":1`), id: 1}}
	f.clock.note(70, 0, time.Now())
	must(t, os.RemoveAll(config.Folder))
	must(t, os.WriteFile(config.Folder, nil, 0o600))
	if f.store(t.Context(), records, time.Now()) == nil {
		t.Fatal("a file serves as the folder")
	}
	f.clock.note(7, 0, time.Now())
	must(t, os.Remove(config.Folder))
	must(t, f.store(t.Context(), records, time.Now()))
	text, err := os.ReadFile(filepath.Join(config.Folder, f.growing.name))
	must(t, err)
	if !strings.Contains(string(text), `"fathom_requested":77}`) {
		t.Errorf("the file has %s", text)
	}
}

func TestAFileIsCheckedOnceWhenItIsFirstListed(t *testing.T) {
	model, file := new(engine.Model), listed{name: "a", written: 1}
	file.Size = 9
	f := &Feedback{versions: map[*engine.Model]*version{model: {coverage: coverage{read: map[string]progress{"a": {size: 9}}}}}}
	models, listing := []*engine.Model{model}, map[string]listed{"a": file}
	if got := f.changed(models, listing, nil); !slices.Equal(got, []string{"a"}) {
		t.Errorf("the first listing reads %q, although an edit may have kept the size", got)
	}
	if got := f.changed(models, listing, listing); len(got) > 0 {
		t.Errorf("the second listing reads %q again", got)
	}
}
