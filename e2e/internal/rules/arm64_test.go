package rules

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Go's compiler fuses a*b+c into one rounding on arm64 but not on amd64, and the transcendental functions of package math
// differ between the two. A last bit rarely shows in a short training, so this test reads the machine code.
func TestOnlyReportsDependOnTheArchitecture(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles fathom and its libraries for arm64")
	}
	t.Parallel()
	binary := filepath.Join(t.TempDir(), "fathom")
	build := exec.Command("go", "build", "-ldflags=-w", "-o", binary, module+"cmd/fathom")
	build.Env = append(build.Environ(), "GOOS=linux", "GOARCH=arm64", "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build for arm64: %v\n%s", err, out)
	}
	var (
		differs = regexp.MustCompile(`\sFN?M(ADD|SUB)[SD]\s|CALL math\.(arch)?(?i:exp|log|pow\(|a?sin|a?cos|a?tan|erf|cbrt|hypot|l?gamma)`)
		// What these compute is shown to people, or sizes a cluster, and reaches no model.
		reports = regexp.MustCompile(`^(cmd/cli|cmd/internal/(show|process|bench|diagnose|chaos)|deploy|worker/report|proto/(job/cost|text/show))[./]`)
		// These fuse on purpose, as the vector code of all architectures does.
		fused = regexp.MustCompile(`^compute/(kernel\.FMA\(|gemm\.(chains|tilePortable\(|row\(|roundByte\(|\(\*(byteTiles|rounding)\)\.\w+Portable\())`)
	)
	code, err := exec.Command("go", "tool", "objdump", "-s", "^"+module, binary).Output()
	if err != nil {
		t.Fatal(err)
	}
	function, intended := "", 0
	for line := range strings.Lines(string(code)) {
		switch {
		case strings.HasPrefix(line, "TEXT "):
			function = strings.TrimPrefix(strings.Fields(line)[1], module)
		case !strings.Contains(line, "\tF") && !strings.Contains(line, "CALL math."): // far quicker than the expression
		case !differs.MatchString(line) || reports.MatchString(function):
		case fused.MatchString(function):
			intended++
		default:
			words := strings.Fields(line)
			t.Errorf("%s, in %s: %s: write float64(a*b)+c for a*b+c, and use package kernel for exp, log and pow", words[0], function, strings.Join(words[3:], " "))
		}
	}
	if intended == 0 {
		t.Error("no fused instruction was found even in kernel.FMA, so the format of the listing has changed")
	}
}
