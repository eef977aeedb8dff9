package rules

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// faults has what the letters of the faults stand for, and how many faults each letter has. A fault
// is "// Fault D07: a write hangs." in the comment of the test that shows it, or the beginning of a
// schedule's name in e2e/sim/named_test.go.
var faults = map[string]struct {
	what string
	has  int
}{
	"K": {"processes that are killed", 25},
	"Z": {"processes that stand still (SIGSTOP)", 8},
	"N": {"network", 19},
	"D": {"disks", 24},
	"M": {"messages", 9},
	"T": {"clocks", 5},
	"R": {"memory, files and processors", 12},
	"P": {"data", 22},
	"E": {"the coordinators' store", 12},
	"U": {"Kubernetes", 5},
	"H": {"hostile peers", 16},
}

var (
	faultLine   = regexp.MustCompile(`^// Fault ([A-Z][0-9]{2}): `)
	faultOfName = regexp.MustCompile(`^\t+(?:t\.Run\()?"((?:[A-Z][0-9]{2} )+)`)
)

// Every fault has a test: a number that is missing was lost with its test.
func TestEveryFaultHasATest(t *testing.T) {
	t.Parallel()
	shown := map[string]bool{}
	err := filepath.WalkDir(root, func(path string, e os.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		b, err := os.ReadFile(path)
		var above []string // in the comment that the line follows
		for line := range strings.Lines(string(b)) {
			switch m := faultLine.FindStringSubmatch(line); {
			case m != nil:
				above = append(above, m[1])
			case strings.HasPrefix(line, "func Test"), strings.HasPrefix(line, "func Fuzz"):
				for _, id := range above {
					shown[id] = true
				}
				above = nil
			case !strings.HasPrefix(line, "//"):
				if above != nil {
					t.Errorf("%s: the faults %v stand above no test", path, above)
				}
				above = nil
			}
			if filepath.Base(path) == "named_test.go" {
				if m := faultOfName.FindStringSubmatch(line); m != nil {
					for id := range strings.FieldsSeq(m[1]) {
						shown[id] = true
					}
				}
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for letter, f := range faults {
		for n := range f.has {
			id := fmt.Sprintf("%s%02d", letter, n+1)
			if !shown[id] {
				t.Errorf("no test shows fault %s (%s)", id, f.what)
			}
			delete(shown, id)
		}
	}
	for id := range shown {
		t.Errorf("fault %s is not counted in faults", id)
	}
}

var (
	fenced   = regexp.MustCompile("(?ms)^```.*?^```$")
	link     = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading  = regexp.MustCompile(`(?m)^#+ (.+)$`)
	named    = regexp.MustCompile(`<a id="([^"]+)"></a>`)
	unlinked = regexp.MustCompile(`[^a-z0-9 _-]`) // what an anchor leaves out of its heading
)

// Links between the pages lead to files and headings that exist.
func TestLinksOfThePagesResolve(t *testing.T) {
	t.Parallel()
	pages := map[string]string{} // text by path
	err := filepath.WalkDir(root, func(path string, e os.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".md" {
			return err
		}
		b, err := os.ReadFile(path)
		pages[path] = fenced.ReplaceAllString(string(b), "")
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	anchors := func(page string) map[string]bool {
		all := map[string]bool{}
		for _, m := range heading.FindAllStringSubmatch(page, -1) {
			all[strings.ReplaceAll(unlinked.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-")] = true
		}
		for _, m := range named.FindAllStringSubmatch(page, -1) {
			all[m[1]] = true
		}
		return all
	}
	for path, text := range pages {
		for _, m := range link.FindAllStringSubmatch(text, -1) {
			file, anchor, _ := strings.Cut(m[1], "#")
			if strings.Contains(file, "://") {
				continue
			}
			to := path
			if file != "" {
				to = filepath.Join(filepath.Dir(path), file)
			}
			if _, err := os.Stat(to); err != nil {
				t.Errorf("%s links to %s: %v", path, m[1], err)
			} else if anchor != "" && !anchors(pages[to])[anchor] {
				t.Errorf("%s links to %s, and there is no such heading", path, m[1])
			}
		}
	}
}
