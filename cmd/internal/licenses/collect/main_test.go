package main

import (
	"bytes"
	"os"
	"testing"

	"github.com/fathom-train/fathom/cmd/internal/licenses"
)

// The cache of tests does not see what collect's commands read: go.sum stands for it.
func TestTheBinaryHasTheLicensesOfWhatIsLinkedIntoIt(t *testing.T) {
	if testing.Short() {
		t.Skip("downloads the modules of the full build")
	}
	if _, err := os.ReadFile("../../../../go.sum"); err != nil {
		t.Fatal(err)
	}
	want, err := collect()
	if err != nil {
		t.Fatal(err)
	}
	got, err := licenses.Text()
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, want) {
		t.Errorf("the modules or their licenses have changed: go generate ./cmd/internal/licenses, and commit what it writes")
	}
	for _, text := range []string{"github.com/hashicorp/raft v", "Mozilla Public License", "Go and its standard library", "Apache License", "MIT License"} {
		if !bytes.Contains(got, []byte(text)) {
			t.Errorf("lacks %q", text)
		}
	}
}
