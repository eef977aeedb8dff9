package rules

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// module is the prefix of our own import paths.
const module = "github.com/fathom-train/fathom/"

// root is the top folder of the repository.
const root = "../../.."

// folders has the top-level folders from the lowest to the highest. Each imports only those before it.
var folders = []string{"shard", "compute", "proto", "ps", "coordinator", "worker", "deploy", "cmd", "e2e"}

// mustNotLink has what a package must not reach through any chain of imports. A name includes all that lies below it.
var mustNotLink = map[string][]string{
	// Users' services import this one, and should not get a cluster with it.
	"worker/scoring": {"coordinator/store", "coordinator/follower", "ps/replica", "worker/trainer", "github.com/hashicorp/raft", "go.etcd.io", "k8s.io"},
	// A shard's state machine must be a function of its log.
	"ps/fsm": {"proto", "ps/bucket", "google.golang.org/grpc"},
}

// owners has the only packages that may import a library, so that replacing the library changes one place.
var owners = map[string][]string{
	"github.com/hashicorp/raft":      {"ps/replica"},
	"github.com/hashicorp/raft-wal":  {"ps/replica"},
	"go.etcd.io":                     {"coordinator/store"},
	"gocloud.dev":                    {"ps/bucket"},
	"github.com/aws":                 {"ps/bucket"},
	"github.com/Azure":               {"ps/bucket"},
	"cloud.google.com":               {"ps/bucket"},
	"github.com/apache/iceberg-go":   {"worker/dataset"},
	"k8s.io":                         {"deploy/kube"},
	"sigs.k8s.io/controller-runtime": {"deploy/kube/operator/manager"},
	"github.com/spf13/cobra":         {"cmd/cli"},
}

// pure lists the packages whose results may depend on their arguments alone:
// they open no file or connection and read no clock. A name that ends in / means
// the whole folder.
var pure = []string{"shard", "compute/", "ps/wire", "ps/table", "ps/fsm", "proto/job", "coordinator/task", "coordinator/placement", "coordinator/monitor", "coordinator/calibration", "coordinator/follower/chain", "proto/job/cost", "compute/supernet/strategy", "deploy/plan", "deploy/kube/manifest"}

// impureImports must not be imported by a pure package.
var impureImports = []string{
	"net", "net/http", "os", "os/exec", "os/signal", "os/user", "io/ioutil", "log", "log/slog",
	"math/rand", "math/rand/v2", "crypto/rand", "google.golang.org/grpc",
}

// impureExceptions names what a pure package may import all the same, and why.
var impureExceptions = map[string][]string{
	"compute/kernel":        {"os"}, // FATHOM_CPU, read once
	"compute/onnx/onnxtest": {"os"}, // what a test keeps for other runtimes
}

// impureCalls must not be called by a pure package.
var impureCalls = map[string][]string{
	"time": {"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "Tick", "NewTimer", "NewTicker"},
}

// goPackage is what `go list -json` says about a package.
type goPackage struct {
	ImportPath   string
	Dir          string
	GoFiles      []string
	Imports      []string
	Deps         []string
	TestImports  []string
	XTestImports []string
	Error        *struct{ Err string }
}

// name is the package's folder in the repository.
func (p goPackage) name() string { return strings.TrimPrefix(p.ImportPath, module) }

// listPackages lists the packages of this module that have Go files.
func listPackages(t *testing.T) []goPackage {
	t.Helper()
	all, err := packages()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	return all
}

// packages asks go once for all tests. The folders are read here, too: what another process reads,
// the cache of go test does not see.
var packages = sync.OnceValues(func() (all []goPackage, err error) {
	if err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != root && strings.HasPrefix(d.Name(), "."):
			return fs.SkipDir
		case strings.HasSuffix(path, ".go"):
			_, err = os.ReadFile(path)
		}
		return err
	}); err != nil {
		return nil, err
	}
	cmd := exec.Command("go", "list", "-e", "-tags=external", "-json=ImportPath,Dir,GoFiles,Imports,Deps,TestImports,XTestImports,Error", module+"...")
	cmd.Env = append(cmd.Environ(), "GOFLAGS=") // without the tags that hide files
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%w: %s", err, stderr.String())
	}
	for d := json.NewDecoder(bytes.NewReader(out)); ; {
		var p goPackage
		if err := d.Decode(&p); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, err
		}
		if p.Error != nil {
			return nil, fmt.Errorf("%s: %s", p.ImportPath, p.Error.Err)
		}
		all = append(all, p)
	}
})

// within reports whether a package is one of the named ones, or lies below it.
func within(path string, names ...string) bool {
	path = strings.TrimPrefix(path, module)
	return slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(path+"/", name+"/") })
}

func TestFoldersImportInOneDirection(t *testing.T) {
	for _, p := range listPackages(t) {
		top, _, _ := strings.Cut(p.name(), "/")
		higher := folders[slices.Index(folders, top)+1:]
		for _, path := range slices.Concat(p.Imports, p.TestImports, p.XTestImports) {
			if strings.HasPrefix(path, module) && within(path, higher...) {
				t.Errorf("%s imports %s, but the order of the folders is %v", p.name(), path, folders)
			}
		}
	}
}

func TestPackagesDoNotLinkWhatIsRuledOut(t *testing.T) {
	all := listPackages(t)
	for name, ruledOut := range mustNotLink {
		at := slices.IndexFunc(all, func(p goPackage) bool { return p.name() == name })
		if at < 0 {
			t.Fatalf("there is no package %s", name)
		}
		for _, path := range all[at].Deps {
			if within(path, ruledOut...) {
				t.Errorf("%s links %s", name, path)
			}
		}
	}
}

func TestLibrariesHaveOwners(t *testing.T) {
	for _, p := range listPackages(t) {
		for library, allowed := range owners {
			imported := slices.ContainsFunc(p.Imports, func(path string) bool { return within(path, library) })
			if imported && !within(p.name(), allowed...) {
				t.Errorf("%s imports %s, which is for %v only", p.name(), library, allowed)
			}
		}
	}
}

// A row of the map begins with a top-level folder, and names folders below it.
func TestTheMapOfTheCodeMatchesTheTree(t *testing.T) {
	_, section, _ := strings.Cut(readText(t, "CONTRIBUTING.md"), "## Folders")
	section, _, _ = strings.Cut(section, "\n## ")
	var listed []string
	for _, row := range regexp.MustCompile("(?m)^\\| `([a-z0-9]+)` \\|(.*)").FindAllStringSubmatch(section, -1) {
		listed = append(listed, row[1])
		for _, name := range regexp.MustCompile("`([a-z/]+)`").FindAllStringSubmatch(row[2], -1) {
			if _, err := os.Stat(filepath.Join(root, row[1], name[1])); err != nil {
				t.Errorf("the map names %s/%s: %v", row[1], name[1], err)
			}
		}
	}
	if !slices.Equal(listed, folders) {
		t.Errorf("the map has the rows %v, and the order of the folders is %v", listed, folders)
	}
}

func TestPurePackagesTouchNothingOutside(t *testing.T) {
	isPure := func(name string) bool {
		return slices.ContainsFunc(pure, func(p string) bool {
			return name == p || strings.HasSuffix(p, "/") && strings.HasPrefix(name, p)
		})
	}
	for _, p := range listPackages(t) {
		if !isPure(p.name()) {
			continue
		}
		for _, i := range p.Imports {
			if slices.Contains(impureImports, i) && !slices.Contains(impureExceptions[p.name()], i) {
				t.Errorf("%s is pure but imports %s", p.name(), i)
			}
		}
		for _, name := range p.GoFiles {
			for _, call := range selectors(t, filepath.Join(p.Dir, name), impureCalls) {
				t.Errorf("%s: a pure package uses %s", call.at, call.name)
			}
		}
	}
}

// TestPrometheusStaysInMetricsFiles allows other files to name only the type
// of the registry that they hand down.
func TestPrometheusStaysInMetricsFiles(t *testing.T) {
	const path = "github.com/prometheus/client_golang/prometheus"
	for _, p := range listPackages(t) {
		if within(p.name(), "cmd", "deploy/kube/operator/manager") || !slices.Contains(p.Imports, path) {
			continue
		}
		for _, name := range p.GoFiles {
			if name == "metrics.go" {
				continue
			}
			for _, use := range selectors(t, filepath.Join(p.Dir, name), map[string][]string{path: nil}) {
				if use.name != "prometheus.Registerer" {
					t.Errorf("%s: %s belongs to metrics.go", use.at, use.name)
				}
			}
		}
	}
}

// TestOnlyMainExits keeps os.Exit and the environment at the edge.
func TestOnlyMainExits(t *testing.T) {
	wanted := map[string][]string{"os": {"Exit", "Getenv", "LookupEnv", "Environ", "Setenv"}, "log": {"Fatal", "Fatalf", "Fatalln"}}
	for _, p := range listPackages(t) {
		if strings.HasPrefix(p.name(), "cmd/") || p.name() == "e2e/internal/testlog" || p.name() == "e2e/internal/tier" || p.name() == "e2e/internal/hold" {
			continue
		}
		for _, name := range p.GoFiles {
			for _, use := range selectors(t, filepath.Join(p.Dir, name), wanted) {
				if p.name() == "compute/kernel" && (use.name == "os.Getenv" || use.name == "os.LookupEnv") {
					continue // FATHOM_CPU
				}
				if p.name() == "e2e/process" && use.name == "os.Setenv" {
					continue // the mark that a test's processes inherit
				}
				if (p.name() == "ps/bucket" || p.name() == "worker/dataset/internal/iceberg") && use.name == "os.Getenv" {
					continue // the addresses and credentials of clouds and catalogs, which no job may carry
				}
				t.Errorf("%s: %s belongs to cmd/", use.at, use.name)
			}
		}
	}
}

// use is one selector of an imported package.
type use struct {
	at   string // file:line
	name string // package.Name
}

// selectors finds the uses of the named identifiers of imported packages in a
// file; no names means all of the package's.
func selectors(t *testing.T, file string, wanted map[string][]string) []use {
	t.Helper()
	fset := token.NewFileSet()
	f, err := parser.ParseFile(fset, file, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	local := map[string][]string{} // name in this file -> identifiers
	for _, spec := range f.Imports {
		path, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			t.Fatal(err)
		}
		names, ok := wanted[path]
		if !ok {
			continue
		}
		as := path[strings.LastIndex(path, "/")+1:]
		if spec.Name != nil {
			as = spec.Name.Name
		}
		local[as] = names
	}
	var found []use
	ast.Inspect(f, func(n ast.Node) bool {
		s, ok := n.(*ast.SelectorExpr)
		if !ok {
			return true
		}
		x, ok := s.X.(*ast.Ident)
		if !ok || x.Obj != nil {
			return true
		}
		if names, ok := local[x.Name]; ok && (names == nil || slices.Contains(names, s.Sel.Name)) {
			pos := fset.Position(s.Pos())
			found = append(found, use{fmt.Sprintf("%s:%d", filepath.Base(filepath.Dir(file))+"/"+filepath.Base(file), pos.Line), x.Name + "." + s.Sel.Name})
		}
		return true
	})
	return found
}

// topLevel is everything that may lie in the root of the repository.
var topLevel = []string{
	"go.mod", "go.sum", "README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md", "LICENSE", "Makefile",
	"cmd", "ps", "worker", "coordinator", "shard", "proto", "compute", "deploy", "e2e", "docs",
}

func TestTopLevelIsFixed(t *testing.T) {
	for name := range strings.FieldsSeq(git(t, "ls-tree", "--name-only", "HEAD")) {
		if !strings.HasPrefix(name, ".") && !slices.Contains(topLevel, name) {
			t.Errorf("%s does not belong in the root of the repository", name)
		}
	}
}

// git runs a command in the repository and returns its output. Outside a clone, it skips the test.
func git(t *testing.T, args ...string) string {
	t.Helper()
	_, noProgram := exec.LookPath("git")
	_, noClone := os.Stat(root + "/.git")
	if noProgram != nil || noClone != nil {
		t.Skip("needs git and a clone of the repository")
	}
	cmd := exec.Command("git", append([]string{"-C", root}, args...)...)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("git %v: %v", args, err)
	}
	return string(out)
}

// TestDataHaveOneSyntaxForNumbers: by Go's own, an id such as 1042_88213 is a number.
func TestDataHaveOneSyntaxForNumbers(t *testing.T) {
	for _, p := range listPackages(t) {
		others := []string{"cmd/internal/schema", "cmd/internal/predict", "worker/explain", "worker/internal/recommend/events"}
		reads := strings.HasPrefix(p.name(), "worker/dataset") || slices.Contains(others, p.name())
		if !reads || p.name() == "worker/dataset/internal/decimal" {
			continue
		}
		for _, name := range p.GoFiles {
			for _, use := range selectors(t, filepath.Join(p.Dir, name), map[string][]string{"strconv": {"ParseFloat"}}) {
				t.Errorf("%s: read the numbers of data with package decimal", use.at)
			}
		}
	}
}
