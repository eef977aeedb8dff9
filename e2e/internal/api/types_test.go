package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Compiling for macOS would take minutes, nearly all of them for the libraries.
func TestTheProgramTypeChecksForMacOS(t *testing.T) {
	if testing.Short() {
		t.Skip("reads the source of all libraries")
	}
	t.Parallel()
	checked := typeCheck(t, target{root: "../../..", pattern: "./cmd/fathom", env: []string{"GOOS=darwin", "GOARCH=arm64"}, bodies: true})
	if !slices.ContainsFunc(checked, func(p *types.Package) bool { return path(p) == "ps/replica" }) {
		t.Errorf("the check has not reached the parameter server, but only %v", checked)
	}
}

// target selects packages and a platform, as for go build.
type target struct {
	root, pattern, tags string
	env                 []string
	// bodies includes fathom's function bodies. Of libraries, only the declarations are ever checked.
	bodies bool
}

// importer has the packages that are checked already, by their paths.
type importer map[string]*types.Package

func (known importer) Import(path string) (*types.Package, error) {
	for _, path := range []string{path, "vendor/" + path} {
		if p := known[path]; p != nil {
			return p, nil
		}
	}
	return nil, fmt.Errorf("go list has not named %s", path)
}

// typeCheck returns fathom's own packages. It reads source, so it is quick even with an empty build cache.
func typeCheck(t *testing.T, of target) (own []*types.Package) {
	cmd := exec.Command("go", "list", "-C", of.root, "-tags="+of.tags, "-deps", "-json=ImportPath,Dir,GoFiles", of.pattern)
	cmd.Env = slices.Concat(cmd.Environ(), of.env, []string{"CGO_ENABLED=0"})
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	known := importer{"unsafe": types.Unsafe}
	set := token.NewFileSet()
	for listed := json.NewDecoder(bytes.NewReader(out)); listed.More(); {
		var p struct {
			ImportPath, Dir string
			GoFiles         []string
		}
		if err := listed.Decode(&p); err != nil {
			t.Fatal(err)
		}
		if p.ImportPath == "unsafe" {
			continue
		}
		files := make([]*ast.File, len(p.GoFiles))
		for i, name := range p.GoFiles {
			if files[i], err = parser.ParseFile(set, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution); err != nil {
				t.Fatal(err)
			}
		}
		ours := strings.HasPrefix(p.ImportPath, module)
		config := types.Config{Importer: known, IgnoreFuncBodies: !ours || !of.bodies}
		checked, err := config.Check(p.ImportPath, set, files, nil)
		if err != nil {
			t.Fatal(err)
		}
		known[p.ImportPath] = checked
		if ours && len(files) > 0 {
			own = append(own, checked)
		}
	}
	return own
}
