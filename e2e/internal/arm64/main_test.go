//go:build linux && amd64 && external

package arm64

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/fathom-train/fathom/e2e/process"
)

// binary is fathom for arm64.
var binary = os.Getenv("FATHOM_TEST_ARM64")

// emulatedEnv has a regular expression. A process of fathom whose arguments match it becomes the emulated binary, so that
// `fathom run` can start a cluster of both architectures.
const emulatedEnv = "FATHOM_TEST_EMULATED"

func TestMain(m *testing.M) {
	if which := os.Getenv(emulatedEnv); which != "" && regexp.MustCompile(which).MatchString(strings.Join(os.Args[1:], " ")) {
		qemu, err := exec.LookPath("qemu-aarch64")
		if err == nil {
			err = syscall.Exec(qemu, append([]string{qemu, binary}, os.Args[1:]...), os.Environ())
		}
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(process.Main(m))
}

// emulated is the environment in which the commands that match run on arm64.
func emulated(commands string) []string { return []string{emulatedEnv + "=^(" + commands + ")"} }

func needBinary(t *testing.T) {
	if binary == "" {
		t.Skip("run .ci/arm64 for these tests")
	}
}
