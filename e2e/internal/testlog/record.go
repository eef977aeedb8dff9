package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

const module = "github.com/fathom-train/fathom/"

// test names a test or a subtest. Package is its folder.
type test struct{ Package, Test string }

func (t test) String() string { return t.Package + " " + t.Test }

// top returns the test function that a subtest belongs to.
func (t test) top() test {
	t.Test, _, _ = strings.Cut(t.Test, "/")
	return t
}

// event is a line of go test -json.
type event struct {
	test
	Action  string
	Elapsed float64
	Output  string `json:",omitempty"`
}

// record writes the result of each test to the log. The screen gets a line for each package, and the output of the tests
// that have failed or never ended.
func record(from io.Reader, screen, log io.Writer) error {
	output := map[string][]event{} // by package
	ended := 0
	lines := bufio.NewScanner(from)
	lines.Buffer(nil, 1<<24)
	for lines.Scan() {
		var e event
		if json.Unmarshal(lines.Bytes(), &e) != nil { // such as the command that make prints
			fmt.Fprintln(screen, lines.Text())
			continue
		}
		e.Package = strings.TrimPrefix(e.Package, module)
		switch e.Action {
		case "build-output":
			fmt.Fprint(screen, e.Output)
		case "output":
			if !strings.HasPrefix(e.Output, "=== ") {
				output[e.Package] = append(output[e.Package], e)
			}
		case "pass", "skip", "fail":
			if e.Test == "" {
				show(screen, e, output[e.Package])
				delete(output, e.Package)
				continue
			}
			if e.Action != "fail" {
				output[e.Package] = slices.DeleteFunc(output[e.Package], func(line event) bool { return line.test == e.test })
			}
			ended++
			if err := json.NewEncoder(log).Encode(e); err != nil {
				return err
			}
		}
	}
	if ended == 0 {
		return errors.Join(lines.Err(), errors.New("no test has run: check the names in the command"))
	}
	return lines.Err()
}

// show prints the end of a package, as go test does.
func show(screen io.Writer, end event, output []event) {
	switch end.Action {
	case "pass":
		fmt.Fprintf(screen, "ok  \t%s\t%.3fs\n", end.Package, end.Elapsed)
	case "fail":
		for _, line := range output {
			fmt.Fprint(screen, line.Output)
		}
		if len(output) > longOutput {
			repeatMessages(screen, output)
		}
	}
}

// longOutput is from how many lines on the logs of processes hide what a test has said.
const longOutput = 50

// repeatMessages prints the first messages of each failed test again, because CI may keep only the end of its output.
func repeatMessages(screen io.Writer, output []event) {
	said := map[test]int{}
	for _, line := range output {
		if strings.Contains(line.Output, "_test.go:") && said[line.test] < 5 {
			said[line.test]++
			fmt.Fprintf(screen, "%s: %.300s\n", line.Test, strings.TrimSpace(line.Output))
		}
	}
}
