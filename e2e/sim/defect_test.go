package sim

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

// defect is a piece of the system's code, and what stands there if it has the
// defect. The system is built with all of them, by an overlay of the changed
// files, so that the code needs no switches for tests; the environment names the one
// that acts.
type defect struct {
	name, file, code, instead string
}

// defectVariable names the defect that acts.
const defectVariable = "FATHOM_SIM_DEFECT"

var defects = append([]defect{
	{"a copy of a push is applied once more", "ps/fsm/apply.go",
		"\tif status != Accepted {\n\t\ts.recycle(c)\n",
		`	if status == Duplicate && c.push.ID.Step == s.model.version && defect("a copy of a push is applied once more") {
		for _, r := range c.push.Rows {
			r.Grads = append(make([]float32, 0, len(r.Keys)*r.Width), r.Grads...)
			r.Spread()
			s.model.tables[s.model.tableIndex(r.Table)].table.UpdateRows(nil, r.Keys, r.Counts, r.Grads, s.model.open())
		}
	}
	if status != Accepted {
		s.recycle(c)
`},
	{"a copy of a lane of mode async is applied once more", "ps/fsm/apply.go",
		"\tif status != Accepted {\n\t\ts.recycle(c)\n",
		`	if status == Duplicate && s.model.schema.Async && defect("a copy of a lane of mode async is applied once more") {
		for _, r := range c.push.Rows {
			r.Grads = append(make([]float32, 0, len(r.Keys)*r.Width), r.Grads...)
			r.Spread()
			s.model.tables[s.model.tableIndex(r.Table)].table.UpdateRows(nil, r.Keys, r.Counts, r.Grads, s.model.open())
		}
	}
	if status != Accepted {
		s.recycle(c)
`},
	{"lanes of mode async get further ahead than they may", "proto/job/steps.go",
		"\t\treturn *j.Spec.Train.Staleness\n",
		`		if defect("lanes of mode async get further ahead than they may") {
			return *j.Spec.Train.Staleness + 3
		}
		return *j.Spec.Train.Staleness
`},
	{"a snapshot lacks the pushes that wait", "ps/fsm/view.go",
		"\t\tv.chunks = append(v.chunks, c.cmd)\n",
		`		if !defect("a snapshot lacks the pushes that wait") {
			v.chunks = append(v.chunks, c.cmd)
		}
`},
	{"a pull is answered from the newest state", "ps/fsm/lookup.go",
		"\tm.lookup(version, m.images[len(m.images)-int(behind):], req, to)\n",
		`	if defect("a pull is answered from the newest state") {
		behind = 0
	}
	m.lookup(version, m.images[len(m.images)-int(behind):], req, to)
`},
	{"a row that leaves is gone from the versions before, too", "ps/fsm/expire.go",
		"\tif len(rows) > 0 {\n",
		"\tif len(rows) > 0 && !defect(\"a row that leaves is gone from the versions before, too\") {\n"},
	{"a push without an answer is taken for done", "ps/client/remote.go",
		"\treturn r.invoke(ctx, route, i, place, method, req, reply, attemptTimeout)\n",
		`	if method == proto.ParameterServer_Push_FullMethodName && defect("a push without an answer is taken for done") {
		_ = r.invoke(ctx, route, i, place, method, req, reply, attemptTimeout)
		return nil
	}
	return r.invoke(ctx, route, i, place, method, req, reply, attemptTimeout)
`},
	{"a push is acknowledged before a majority has it", "ps/replica/propose.go",
		"\tclose(queue)\n",
		`	close(queue)
	if submitErr == nil && defect("a push is acknowledged before a majority has it") {
		return make([]fsm.Result, len(cmds)), nil
	}
`},
	{"a push is acknowledged that its sum does not have", "ps/replica/combine.go",
		"\tresults, err := c.join(together, to, id, both)\n",
		`	if defect("a push is acknowledged that its sum does not have") {
		both = pushes
	}
	results, err := c.join(together, to, id, both)
`},
	{"memory is used again before a push is applied", "ps/replica/reuse.go",
		"\tif u.kept || !u.done || u.users != 0 {\n",
		"\tif u.kept || (!u.done || u.users != 0) && !defect(\"memory is used again before a push is applied\") {\n"},
	{"a replica misses an entry", "ps/replica/adapter.go",
		"\tresult := a.state.Apply(l.Index, l.Data)\n",
		`	if l.Index%41 == 0 && !a.leads() && defect("a replica misses an entry") {
		return fsm.Result{}
	}
	result := a.state.Apply(l.Index, l.Data)
`},
	{"flipped bits in the log are not seen", "ps/replica/entry.go",
		"\tif checksum(l) != want {\n",
		"\tif checksum(l) != want && !defect(\"flipped bits in the log are not seen\") {\n"},
	{"a deposed leader goes on sending in its old term", "ps/replica/term.go",
		"return term < t.term()",
		`return term < t.term() && !defect("a deposed leader goes on sending in its old term")`},
}, skipped()...)

// skips are defects in which a function returns at once. Each has a test that must find it.
var skips = []struct{ name, file, head, result, test string }{
	{"a late block stays with its worker", "coordinator/task/evaluation.go", "now time.Time) (late []int) {", "nil", "WorkerHangsInEveryEvaluation"},
	{"memory is used again while the log has it", "ps/replica/reuse.go", "(cmds [][]byte) [][]byte {", "cmds", "TestSimulation$"},
	{"workers are not told of lost steps", "coordinator/recompute.go", "(sum uint64) {", "0", "SoleReplica"},
	{"steps without a log are never saved", "ps/replica/unlogged.go", "save() error {", "nil", "SoleReplica"},
	{"a follower waits for all servers", "coordinator/majority.go", "makesDo(now time.Time) bool {", "false", "OnAMajority"},
	{"a rollback spares the descendants", "ps/artifact/lineage.go", "place, name, instead string) error {", "nil", "OutlivesItsStore"},
	{"published models are not verified", "worker/finish/damage.go", "(found map[string]error, err error) {", "nil, nil", "OutlivesItsStore"},
	{"checkpoints are not verified", "ps/checkpoint/verify.go", "location string) (err error) {", "nil", "OutlivesItsStore"},
	{"an outage is bad input", "ps/bucket/passing.go", "seen bool) bool {", "false", "WaitsForItsVolume"},
	{"a job replaces the one that overtook it", "worker/publish/successor.go", "(was string, err error) {", `"", nil`, "OverlappingPublishers"},
}

func skipped() (all []defect) {
	for _, s := range skips {
		all = append(all, defect{s.name, s.file, s.head, fmt.Sprintf("%s\nif defect(%q) { return %s }", s.head, s.name, s.result)})
	}
	return all
}

// shownBy has the kind of fault that brings a rare defect to light: only schedules with it are tried.
var shownBy = map[string]string{
	"flipped bits in the log are not seen":             "flip",
	"a deposed leader goes on sending in its old term": "split",
}

func root(t *testing.T) string {
	t.Helper()
	dir, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// overlay writes the files with the defects and what tells go about them.
func overlay(t *testing.T, dir string) string {
	replace := map[string]string{}
	code := map[string]string{}
	for _, d := range defects {
		path := filepath.Join(root(t), d.file)
		if code[path] == "" {
			b, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			code[path] = string(b)
		}
		if n := strings.Count(code[path], d.code); n != 1 {
			t.Fatalf("%s: %q stands there %d times, want once", d.file, d.code, n)
		}
		code[path] = strings.Replace(code[path], d.code, d.instead, 1)
		folder := filepath.Dir(path)
		code[filepath.Join(folder, "defect_overlay.go")] = fmt.Sprintf(
			"package %s\n\nimport \"os\"\n\nfunc defect(name string) bool { return os.Getenv(%q) == name }\n", filepath.Base(folder), defectVariable)
	}
	for path, text := range code {
		to := filepath.Join(dir, strings.ReplaceAll(strings.TrimPrefix(path, root(t)), "/", "_"))
		if err := os.WriteFile(to, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		replace[path] = to
	}
	b, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(file, b, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// TestDefectsHaveTheirPlace fails when code has changed under a defect.
func TestDefectsHaveTheirPlace(t *testing.T) { overlay(t, t.TempDir()) }

// TestDefectsAreFound shows that the simulation would find what it looks for:
// with each defect one of the schedules that CI runs fails, and without any none does.
func TestDefectsAreFound(t *testing.T) {
	tier.Long(t)
	dir := t.TempDir()
	binary := filepath.Join(dir, "sim.test")
	build := exec.Command("go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-o", binary, "-overlay", overlay(t, dir), "./e2e/sim")
	build.Dir = root(t)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build: %v\n%s", err, out)
	}
	run := func(t *testing.T, name, tests string, flags ...string) (fails bool, out string) {
		// One schedule at a time: a second one would go on after the first has failed.
		c := exec.Command(binary, "-test.run", tests, "-test.timeout", "30m", "-test.parallel=1", "-sim.one")
		c.Args = append(c.Args, flags...)
		if kind := shownBy[name]; kind != "" {
			if err := checkKind(kind); err != nil { // the refused flag would pass for a defect that was found
				t.Fatalf("%q: %v", kind, err)
			}
			c.Args = append(c.Args, "-sim.with="+kind)
		}
		c.Env = append(os.Environ(), defectVariable+"="+name)
		b, err := c.CombinedOutput()
		return err != nil, string(b)
	}
	if fails, out := run(t, "", "TestSimulation$|TestAsyncSimulation$", "-sim.seeds=10"); fails {
		t.Fatalf("without a defect:\n%s", out)
	}
	for _, d := range defects {
		t.Run(d.name, func(t *testing.T) {
			t.Parallel()
			tests := "TestSimulation$"
			if strings.Contains(d.name, "mode async") {
				tests = "TestAsyncSimulation$"
			}
			if strings.Contains(d.name, "leaves") {
				tests = "TestSimulationOfDriftingIds$"
			}
			for _, s := range skips {
				if s.name == d.name {
					tests = s.test
				}
			}
			if fails, out := run(t, d.name, tests); fails {
				t.Logf("found: %s", firstFailure(out))
				return
			}
			t.Errorf("%s does not find it", tests)
		})
	}
}

// firstFailure is the line that says what is wrong.
func firstFailure(out string) string {
	for line := range strings.Lines(out) {
		line = strings.TrimSpace(line)
		context := strings.Contains(line, "duplicates ") || strings.Contains(line, "undisturbed: model")
		if strings.Contains(line, "_test.go:") && !context || strings.HasPrefix(line, "panic:") {
			return fmt.Sprintf("%.200s", line)
		}
	}
	return "?"
}
