package rules

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// wallClock are the files that may use the time of day, and what for. Everything
// else lives on durations, which the clock's being set does not change: Go's times
// carry a monotonic reading that is lost only on the way through a number. A file
// that ends in a slash stands for a folder.
var wallClock = map[string]string{
	"cmd/cli/internal/app/":           "shown to people",
	"cmd/cli/internal/cluster/":       "shown to people",
	"worker/report/":                  "shown to people",
	"worker/report/jobtest/":          "a moment that tests have fixed",
	"cmd/internal/process/expiry.go":  "when a certificate ends, shown",
	"proto/job/timespan/period.go":    "dates in the names of files, not the clock",
	"proto/job/feedback.go":           "times in the names of files, not the clock",
	"worker/publish/history/enter.go": "times in the data, and when a model was trained, shown",
	"cmd/internal/serve/usage.go":     "when a model last answered, for Triton's statistics",
	"cmd/internal/schema/column.go":   "a time in the data, not the clock",
	"cmd/internal/show/tensorboard/":  "when something was told, for TensorBoard",

	"coordinator/checkpoint.go":          "the age of the last checkpoint, when one is made every few minutes; a time to come does not count",
	"coordinator/checkpoint_commit.go":   "when a checkpoint was made",
	"coordinator/checkpoint_resume.go":   "when a checkpoint was made, which only orders those of the same step and so of the same state",
	"coordinator/frontier.go":            "when a job ended, shown",
	"coordinator/judging.go":             "when a job ended, shown",
	"coordinator/control.go":             "created and ended, shown; which ended job is forgotten first",
	"coordinator/decide.go":              "ended, shown",
	"coordinator/queue.go":               "started, shown",
	"coordinator/demand.go":              "when the job ended, for how long its workers' pods are kept",
	"coordinator/lost_majority.go":       "how long lost steps took; a wrong clock changes the wait for servers, but alters no model",
	"coordinator/leader.go":              "when the phase began, shown",
	"coordinator/node_orders.go":         "which job ended last, shown; whether the phase began under another leader, who waits a moment for its workers then",
	"coordinator/checkpoint_position.go": "when the phase began, shown",
	"coordinator/run.go":                 "when the phase began under another leader: since when a worker that is to be replaced stands still",
	"coordinator/status.go":              "seconds of the phase, shown",

	"ps/checkpoint/verify.go":                   "when a file was written, which is only compared for equality",
	"worker/publish/publisher.go":               "when a job began, to tell whether another was published meanwhile; a wrong clock can misjudge that, but alters no model",
	"coordinator/follower/chain/decide.go":      "whether learned dates lie in the future; a wrong clock can give a nightly run status 65, but alters no model",
	"ps/replica/entry.go":                       "raft's note of when an entry was appended, for metrics; unchanged in the log",
	"ps/replica/entrywire.go":                   "likewise, on its way",
	"ps/server.go":                              "a number that tells processes of a server apart; a smaller one waits until the other has fallen silent",
	"worker/agent.go":                           "likewise, of a worker",
	"cmd/internal/schema/delay.go":              "times in the data",
	"worker/data.go":                            "times in the data",
	"worker/learned.go":                         "times in the data",
	"worker/explain/division.go":                "times in the data",
	"worker/dataset/index.go":                   "times in the data",
	"cmd/internal/schema/ages.go":               "times in the data",
	"worker/dataset/internal/encode/times.go":   "times in the data",
	"worker/dataset/internal/encode/delay.go":   "times in the data",
	"proto/job/served.go":                       "the time in the name of a file",
	"worker/dataset/times.go":                   "times in the data",
	"worker/dataset/eventlog/read.go":           "times in the data",
	"worker/dataset/internal/spelling/times.go": "times in the data",
	"worker/dataset/internal/cells/typed.go":    "times in the data",
	"worker/dataset/request/sentfile.go":        "when a request was answered, in its file",
	"worker/dataset/internal/spelling/parts.go": "times in the data, never the present one",
	"proto/identity/source.go":                  "when a certificate ends, shown",
	"cmd/internal/serve/intake/":                "the time of an event that has none, and which events are too new or old to keep; a wrong clock misdates events as a client's would",
	"cmd/internal/serve/shownfile.go":           "when a list was shown, in its log",
	"worker/dataset/catalog.go":                 "times in the data",
	"worker/dataset/eventlog/write.go":          "times in the data",
	"worker/internal/recommend/events/span.go":  "times in the data",
	"worker/scoring/events.go":                  "the times that a caller gives its events",
	"deploy/image/image.go":                     "1970, in place of the time",
}

// The clock may be set while a job trains: nothing that decides reads the time of
// day. It cannot be set for one process of a test, so this holds it.
// Fault T01: clocks are wrong.
// Fault T02: a clock is set during training.
func TestTheTimeOfDayDecidesNothing(t *testing.T) {
	numbers := []string{"Unix", "UnixMilli", "UnixMicro", "UnixNano"}
	used := map[string]bool{}
	top, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range listPackages(t) {
		for _, name := range p.GoFiles {
			path := filepath.Join(p.Dir, name)
			file, err := filepath.Rel(top, path)
			if err != nil {
				t.Fatal(err)
			}
			file = filepath.ToSlash(file)
			if strings.HasSuffix(file, ".pb.go") {
				continue
			}
			fset := token.NewFileSet()
			f, err := parser.ParseFile(fset, path, nil, 0)
			if err != nil {
				t.Fatal(err)
			}
			ast.Inspect(f, func(n ast.Node) bool {
				s, ok := n.(*ast.SelectorExpr)
				if !ok || !slices.Contains(numbers, s.Sel.Name) {
					return true
				}
				for _, entry := range []string{file, filepath.ToSlash(filepath.Dir(file)) + "/"} {
					if wallClock[entry] != "" {
						used[entry] = true
						return true
					}
				}
				t.Errorf("%s: %s is the time of day, which may be set at any moment; decide by durations, or say in wallClock why it does no harm", fset.Position(s.Pos()), s.Sel.Name)
				return true
			})
		}
	}
	for entry := range wallClock {
		if !used[entry] {
			t.Errorf("%s does not use the time of day any more", entry)
		}
	}
}
