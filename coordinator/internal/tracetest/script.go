// Package tracetest runs text traces, so that a change of behavior is reviewed as a diff.
//
// A trace is one file. Each line that begins at the margin is a command, or with # a comment. The indented lines below a command
// are what the code under test did in response. They are compared with what it does now, and the flag -update rewrites them.
// To add a case, write only its commands, run the test with -update, and read what was filled in.
package tracetest

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
)

var update = flag.Bool("update", false, "rewrite the output in the traces")

const indent = "  "

// Script is a trace that is being played.
type Script struct {
	// Dir is an empty folder, which the output calls $DIR.
	Dir string

	t      *testing.T
	path   string
	played strings.Builder
	quiet  bool
}

// Commands has what each command does with the words that follow it.
type Commands map[string]func(args []string)

// Each runs a subtest for every trace in a folder, on simulated time.
func Each(t *testing.T, dir string, test func(*testing.T, *Script)) {
	paths, err := filepath.Glob(filepath.Join(dir, "*.txt"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("%s has no traces (error: %v)", dir, err)
	}
	for _, path := range paths {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".txt"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				test(t, &Script{Dir: t.TempDir(), t: t, path: path})
			})
		})
	}
}

// Printf adds a line to the output of the command under way.
func (s *Script) Printf(format string, a ...any) {
	if s.quiet {
		return
	}
	line := strings.ReplaceAll(fmt.Sprintf(format, a...), s.Dir, "$DIR")
	s.played.WriteString(indent + line + "\n")
}

// Quietly drops the output of a function, such as one that only leads to the state of interest.
func (s *Script) Quietly(f func()) {
	s.quiet = true
	f()
	s.quiet = false
}

// Play runs the commands of the trace, calls react after each, and then checks the output.
func (s *Script) Play(commands Commands, react func()) {
	text, err := os.ReadFile(s.path)
	if err != nil {
		s.t.Fatal(err)
	}
	defer func() {
		if s.t.Failed() {
			s.t.Logf("%s has played as follows:\n%s", s.path, &s.played)
		}
	}()
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, indent) {
			continue
		}
		s.played.WriteString(strings.TrimSpace(line) + "\n")
		words := strings.Fields(strings.ReplaceAll(line, "$DIR", s.Dir))
		if len(words) == 0 || strings.HasPrefix(line, "#") {
			continue
		}
		command, ok := commands[words[0]]
		if !ok {
			s.t.Fatalf("there is no command %q", words[0])
		}
		command(words[1:])
		react()
	}
	s.check(string(text))
}

// check names the first line that differs from the file, or with -update rewrites the file.
func (s *Script) check(text string) {
	if *update {
		if err := os.WriteFile(s.path, []byte(s.played.String()), 0o644); err != nil {
			s.t.Fatal(err)
		}
		return
	}
	const end = "(the end of the trace)"
	got := strings.Split(s.played.String()+end, "\n")
	want := strings.Split(text+end, "\n")
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			s.t.Fatalf("%s:%d differs; run the test with -update, and read git diff\n got: %s\nwant: %s", s.path, i+1, got[i], want[i])
		}
	}
}
