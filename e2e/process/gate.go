package process

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"
)

// gateOf names a directory beside the working directory of a run, which exists while the test holds the workers. A worker
// that starts meanwhile would do the steps that the test waits for, and many more on a busy machine, before the test has
// seen it. So it waits until the gate has a file with its pid.
func gateOf(workdir string) string { return workdir + ".gate" }

// waitAtGate is called by a worker that starts. It ends with the test at the latest, which removes the gate.
func waitAtGate() {
	at := slices.Index(os.Args[:len(os.Args)-1], "--credentials") // WORKDIR/credentials/NAME
	if at < 0 {
		return
	}
	exists := func(path string) bool {
		_, err := os.Stat(path)
		return err == nil
	}
	gate := gateOf(filepath.Dir(filepath.Dir(os.Args[at+1])))
	for exists(gate) && !exists(filepath.Join(gate, strconv.Itoa(os.Getpid()))) {
		time.Sleep(5 * time.Millisecond)
	}
}
