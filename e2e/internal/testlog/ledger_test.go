package main

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/fstest"
)

// stream is what go test -json prints for the package p. Each event is ACTION:TEST or ACTION:TEST:OUTPUT.
func stream(events ...string) io.Reader {
	var text strings.Builder
	for _, e := range events {
		parts := strings.Split(e+":", ":")
		fmt.Fprintf(&text, `{"Action": %q, "Package": %q, "Test": %q, "Output": %q}`+"\n", parts[0], module+"p", parts[1], parts[2])
	}
	return strings.NewReader(text.String())
}

func TestOnlyTheOutputOfFailuresIsShown(t *testing.T) {
	var screen strings.Builder
	events := stream("output:TestA:fine,", "pass:TestA", "output:TestB:wrong,", "fail:TestB", "output:TestC:hangs,", "output::FAIL", "fail:")
	if err := record(events, &screen, io.Discard); err != nil || screen.String() != "wrong,hangs,FAIL" {
		t.Errorf("the screen has %q, and the error is %v", screen.String(), err)
	}
}

func TestACommandThatRunsNoTestFails(t *testing.T) {
	if record(stream("pass:"), io.Discard, io.Discard) == nil {
		t.Error("it has passed")
	}
}

func TestEveryTestPassesOrIsExcused(t *testing.T) {
	source := "func TestMain(m *testing.M) {}\nfunc TestA(t *testing.T) {}\nfunc FuzzB(f *testing.F) {}\n"
	written, err := testsIn(fstest.MapFS{"p/p_test.go": {Data: []byte(source)}})
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ events, list, want, wantOfLong string }{
		"passes in a later step":    {"skip:TestA pass:FuzzB pass:TestA", "", "<nil>", "<nil>"},
		"is only skipped":           {"skip:TestA pass:FuzzB", "", "p TestA has passed in no step", "p TestA was skipped"},
		"hides behind a build tag":  {"pass:TestA", "", "p FuzzB has passed in no step", "<nil>"},
		"skips a subtest":           {"skip:TestA/x pass:TestA pass:FuzzB", "", "p TestA/x has passed in no step", "p TestA/x was skipped"},
		"may skip a subtest":        {"skip:TestA/x pass:TestA pass:FuzzB", "skip p TestA/* No disk.", "<nil>", "<nil>"},
		"is left to the long tier":  {"skip:TestA pass:FuzzB", "long p TestA It is slow.", "<nil>", "p TestA belongs to the long tier"},
		"is listed, but is no more": {"pass:TestA pass:FuzzB", "skip p TestC No disk.", "p TestC does not exist", "<nil>"},
	} {
		var log strings.Builder
		if err := record(stream(strings.Fields(c.events)...), io.Discard, &log); err != nil {
			t.Fatal(err)
		}
		l, err := newLedger(log.String(), c.list)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(l.audit(written)); !strings.HasPrefix(got, c.want) {
			t.Errorf("a test that %s: got %s, want %s", name, got, c.want)
		}
		if got := fmt.Sprint(l.auditLong()); !strings.HasPrefix(got, c.wantOfLong) {
			t.Errorf("a test that %s, in the long tier: got %s, want %s", name, got, c.wantOfLong)
		}
	}
}

func TestAnExcuseNeedsAReason(t *testing.T) {
	if _, err := newLedger("", "skip p TestA\n"); err == nil {
		t.Error("it was accepted")
	}
}
