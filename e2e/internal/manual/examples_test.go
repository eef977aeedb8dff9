//go:build linux

package manual

import (
	_ "embed"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

const root = "../../.."

func TestMain(m *testing.M) { os.Exit(process.Main(m)) }

// notRun has the pages whose first example this test does not run, each with the reason. Every other page must have one.
var notRun = map[string]string{
	"kubernetes.md":    "e2e/kubernetes runs its commands on a cluster",
	"object-stores.md": "e2e/internal/stores runs its commands against emulators",
	"README.md":        "it is the index",
	"operator.md":      "e2e/kubernetes runs the operator on a cluster",
	"upgrading.md":     "e2e/kubernetes upgrades a cluster",
	"new-items.md":     "e2e/internal/interop runs its SQL in DuckDB",
	"shop.md":          "e2e/serving tests its requests, and deploy/python/tests its SQL",
	"python.md":        "deploy/python/tests runs its examples",
	"lakehouse.md":     "needs a bucket and a catalog, so .ci/writers reads such tables",
	"go.md":            "worker/scoring has its example as a test",
	"architecture.md":  "it is no guide",
	"cli.md":           "it is a reference",
	"glossary.md":      "it is a reference",
	"faq.md":           "it is a reference",
	"tutorial.md":      "it has a test of its own",
}

// slowPages begin with an example that trains several models, or a large one. The long tier runs those.
var slowPages = []string{"benchmarks.md", "budgets.md", "models.md", "recommender.md", "tuning.md"}

// thin leaves every tenth record of the tutorial's data, which is enough for the many later trainings, and keeps all days.
const thin = `awk 'NR % 10 == 1' clicks.csv > tenth.csv && mv tenth.csv clicks.csv`

// colleagues goes on with the standing cluster.
//
//go:embed testdata/colleagues.sh
var colleagues string

// tutorialFiles returns a directory with the data, the job and the first model of the tutorial.
func tutorialFiles(t *testing.T) string {
	dir := t.TempDir()
	steps := examples(t, "docs/tutorial.md")
	search := slices.IndexFunc(steps, func(step string) bool { return strings.Contains(step, "--budget") })
	run(t, dir, steps[:search]...)
	return dir
}

func TestTheTutorialWorksAsPrinted(t *testing.T) {
	t.Parallel()
	steps := examples(t, "docs/tutorial.md")
	// The last step trains several models, and the page shows none of its output.
	last := len(steps) - 1
	steps[last] = thin + "\n" + strings.TrimSpace(steps[last]) + " --set train.epochs=2"
	checkOutputs(t, "docs/tutorial.md", run(t, t.TempDir(), steps...))
}

// The examples of the README and the guides work as printed, and so does the first one of every other page, in the directory that the tutorial leaves.
func TestExamplesOfTheManualRun(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	whole := tutorialFiles(t)
	tutorial := t.TempDir()
	copyInto(t, tutorial, whole+"/.")
	run(t, tutorial, thin)

	for _, page := range guides(t) {
		if filepath.Dir(page) != "docs/guides" { // the others do not continue the tutorial
			continue
		}
		t.Run(filepath.Base(page), func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			copyInto(t, dir, whole+"/.")
			checkOutputs(t, page, run(t, dir, examples(t, page)...))
		})
	}
	t.Run("README.md", func(t *testing.T) {
		t.Parallel()
		dir := t.TempDir()
		copyInto(t, dir, filepath.Join(tutorial, "clicks.csv"), filepath.Join(tutorial, "new.csv"), filepath.Join(root, "deploy"))
		// With all of their records, the quickstarts would take longer than the other examples together.
		const fewer = " --set spec.data.synthetic.train_rows=10000 --set spec.data.synthetic.valid_rows=3000 --set spec.data.synthetic.test_rows=3000"
		recipe, err := exec.Command("make", "-C", root, "--dry-run", "--silent", "--old-file=build", "quickstart").Output()
		if err != nil {
			t.Fatal(err)
		}
		run(t, dir, strings.ReplaceAll(strings.Join(examples(t, "README.md"), "\n"), "make quickstart", strings.TrimSpace(string(recipe))+fewer))
	})
	t.Run("a standing cluster", func(t *testing.T) {
		t.Parallel()
		dir := t.TempDir()
		copyInto(t, dir, tutorial+"/.")
		all := examples(t, "docs/operations.md")
		first := slices.IndexFunc(all, func(block string) bool { return strings.Contains(block, "--checkpoint-dir") })
		run(t, dir, all[first], all[first+1], colleagues, `kill $(jobs -p)`)
	})
	pages, err := filepath.Glob(filepath.Join(root, "docs/*.md"))
	if err != nil || len(pages) <= len(notRun) {
		t.Fatalf("found the pages %v: %v", pages, err)
	}
	for _, page := range pages {
		if name := filepath.Base(page); notRun[name] == "" && (tier.IsLong() || !slices.Contains(slowPages, name)) {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				dir := t.TempDir()
				copyInto(t, dir, tutorial+"/.")
				if name == "onnx.md" { // the export needs all values that the tutorial's model has trained on
					copyInto(t, dir, filepath.Join(whole, "clicks.csv"))
				}
				checkOutputs(t, "docs/"+name, run(t, dir, examples(t, "docs/"+name)[0]))
			})
		}
	}
}

// guides returns the pages that the manual's index lists as such.
func guides(t *testing.T) (pages []string) {
	t.Helper()
	index, err := os.ReadFile(filepath.Join(root, "docs/README.md"))
	if err != nil {
		t.Fatal(err)
	}
	list, _, _ := strings.Cut(string(index), "## Reference")
	for _, link := range regexp.MustCompile(`\((\S+\.md)\)`).FindAllStringSubmatch(list, -1) {
		pages = append(pages, "docs/"+link[1])
	}
	return pages
}

func TestTheGuidesCanBeReadInAnHour(t *testing.T) {
	words := 0
	for _, page := range guides(t) {
		text, err := os.ReadFile(filepath.Join(root, page))
		if err != nil {
			t.Fatal(err)
		}
		words += len(strings.Fields(string(text)))
	}
	if words == 0 || words > 10_000 {
		t.Errorf("the guides have %d words, want at most 10,000: move details to the reference", words)
	}
}

var (
	shellBlock = regexp.MustCompile("(?ms)^```sh\n(.*?)^```$")
	// The tests are running already, and the test binary is fathom.
	goCommand   = regexp.MustCompile(`(?m)^([A-Z_]+=\S+ )*(go (build|test) .*?(&&|$)|make test$)`)
	outputBlock = regexp.MustCompile("(?ms)^```(?:text|json|yaml) output\n(.*?)^```$")
)

// checkOutputs fails unless the examples of a page have printed every line of its blocks that are marked as output.
func checkOutputs(t *testing.T, page, printed string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, page))
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range outputBlock.FindAllStringSubmatch(string(text), -1) {
		for line := range strings.Lines(block[1]) {
			if !strings.Contains(printed, strings.TrimSpace(line)) {
				t.Fatalf("%s shows the output %q, but its examples print:\n%s", page, line, printed)
			}
		}
	}
}

// examples returns the shell examples of a page.
func examples(t *testing.T, page string) (blocks []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, page))
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range shellBlock.FindAllStringSubmatch(string(text), -1) {
		blocks = append(blocks, goCommand.ReplaceAllString(m[1], ""))
	}
	if len(blocks) == 0 {
		t.Fatalf("%s has no shell example", page)
	}
	return blocks
}

func copyInto(t *testing.T, dir string, paths ...string) {
	t.Helper()
	if out, err := exec.Command("cp", append([]string{"-R", "-t", dir}, paths...)...).CombinedOutput(); err != nil {
		t.Fatalf("cp: %v: %s", err, out)
	}
}

// run runs examples in one shell, word for word, in a network of their own. Only root can make one. For others they get a
// loopback address of their own, because other programs may listen on localhost's ports.
func run(t *testing.T, dir string, examples ...string) (stdout string) {
	t.Helper()
	script := strings.Join(examples, "\n")
	if !enterNetwork(t) {
		host, _ := process.Loopback(t)
		script = strings.NewReplacer("localhost", host, "127.0.0.1", host, "fathom serve ", "fathom serve --listen "+host+":8080 --grpc "+host+":8081 ").Replace(script)
	}
	bin := filepath.Join(dir, "bin")
	if err := os.MkdirAll(bin, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(process.Binary(t), filepath.Join(bin, "fathom")); err != nil && !os.IsExist(err) {
		t.Fatal(err)
	}
	// curl exits with 0 after an error of the server, unless it is told otherwise.
	cmd := exec.Command("bash", "-exo", "pipefail", "-c", `curl() { command curl --fail --noproxy '*' "$@"; }`+"\n"+script+"\nwait")
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.WaitDelay = time.Second // after a failure, a server in the background still has the output open
	p := process.Start(t, cmd)
	t.Cleanup(func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }) // usually nothing is left
	if code := p.Wait(2 * process.Limit); code != 0 {
		t.Fatalf("exit code %d\n%s\n%s", code, process.Tail(p.Stdout.String(), 2000), process.Tail(p.Stderr.String(), 4000))
	}
	return p.Stdout.String()
}

// One set of flags means that a package is compiled once, for the first run, the tests and the Python package.
func TestAllBuildsShareTheirFlags(t *testing.T) {
	for file, times := range map[string]int{"docs/install.md": 2, "Makefile": 1, "deploy/python/hatch_build.py": 1, ".ci/run": 1} {
		text, err := os.ReadFile(filepath.Join(root, file))
		if err != nil {
			t.Fatal(err)
		}
		for _, flag := range []string{"CGO_ENABLED", "s3only,nooperator", "-trimpath", "-gcflags=all=-dwarf=false"} {
			if strings.Count(string(text), flag) < times {
				t.Errorf("%s compiles without %s", file, flag)
			}
		}
	}
}
