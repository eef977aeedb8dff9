package serve

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// writeItems writes a table whose ages are multiplied by a factor.
func writeItems(t *testing.T, file string, rows int, factor float64) {
	text := "sku,tags,age\n"
	for row := range rows {
		text += fmt.Sprintf("%d,a,%v\n", row, float64(1+row%9)*factor)
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func serveItems(t *testing.T, plain *Server, file string, force bool) *Server {
	s, err := New(t.Context(), Config{Listen: "127.0.0.1:0", GRPC: "127.0.0.1:0", Models: plain.Models, Catalog: []string{file}, ForceCatalog: force, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.close() })
	return s
}

func scoreOfAnItem(s *Server) string {
	_, answer := posted(s, "/v1/predict", `{"records": [{"user": 17, "sku": 5}]}`)
	return answer
}

func withSideTable(t *testing.T) *Server {
	file := filepath.Join(t.TempDir(), "trained.csv")
	writeItems(t, file, 100, 1)
	return clicks(t, "spec.data.side_tables=[{files: ["+file+"], key: sku}]")
}

func TestABrokenTableLeavesTheOldRowsInService(t *testing.T) {
	file := filepath.Join(t.TempDir(), "items.csv")
	for name, plain := range map[string]*Server{"catalog": clicks(t), "side table": withSideTable(t)} {
		writeItems(t, file, 100, 1)
		s := serveItems(t, plain, file, false)
		before := scoreOfAnItem(s)
		update := func(rows int, factor float64) error {
			writeItems(t, file, rows, factor)
			files, err := s.models["clicks"].catalogFiles(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			return s.models["clicks"].updateCatalogs(t.Context(), files)
		}
		for _, err := range []error{update(100, 100), update(10, 2)} {
			if err == nil || !strings.Contains(err.Error(), "the "+name+" "+file) || scoreOfAnItem(s) != before {
				t.Errorf("a broken %s changes the score, or gets %v", name, err)
			}
		}
		if err := update(300, 1.03); err != nil || scoreOfAnItem(s) == before {
			t.Errorf("a sound %s is not loaded: %v", name, err)
		}
	}
}

func TestAServerBeginsWithTheModelsOwnRowsInPlaceOfBrokenOnes(t *testing.T) {
	file := filepath.Join(t.TempDir(), "items.csv")
	plain := withSideTable(t)
	writeItems(t, file, 100, 100)
	s := serveItems(t, plain, file, false)
	if said := *s.models["clicks"].catalogError.Load(); scoreOfAnItem(s) != scoreOfAnItem(plain) || !strings.Contains(said, "another unit") {
		t.Errorf("the table is in service, or the server says %q", said)
	}
	if scoreOfAnItem(serveItems(t, plain, file, true)) == scoreOfAnItem(plain) {
		t.Error("a forced table is not in service")
	}
}
