//go:build linux && amd64

package arm64

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// Go's compiler fuses a*b+c into one rounding on arm64 but not on amd64, and the transcendental functions of package math
// differ between the two. A last bit rarely shows in a short training, so this test reads the machine code.
func TestOnlyReportsDependOnTheArchitecture(t *testing.T) {
	needBinary(t)
	const module = "github.com/fathom-train/fathom/"
	var (
		differs = regexp.MustCompile(`\sFN?M(ADD|SUB)[SD]\s|CALL math\.(arch)?(?i:exp|log|pow\(|a?sin|a?cos|a?tan|erf|cbrt|hypot|l?gamma)`)
		// What these compute is shown to people, or sizes a cluster, and reaches no model.
		reports = regexp.MustCompile(`^(cmd/cli|cmd/internal/(reporting|platform|analysis/(bench|diagnose)|training/chaos)|deploy|coordinator/(report|internal/cost)|proto/text/show)[./]`)
		// These fuse on purpose, as the vector code of all architectures does.
		fused = regexp.MustCompile(`^compute/(kernel\.FMA\(|gemm\.(chains|tilePortable\(|row\())`)
	)
	code, err := exec.Command("go", "tool", "objdump", "-s", "^"+module, binary).Output()
	if err != nil {
		t.Fatal(err)
	}
	function, intended := "", 0
	for line := range strings.Lines(string(code)) {
		words := strings.Fields(line)
		switch {
		case strings.HasPrefix(line, "TEXT "):
			function = strings.TrimPrefix(words[1], module)
		case !differs.MatchString(line) || reports.MatchString(function):
		case fused.MatchString(function):
			intended++
		default:
			t.Errorf("%s, in %s: %s: write float64(a*b)+c for a*b+c, and use package kernel for exp, log and pow", words[0], function, strings.Join(words[3:], " "))
		}
	}
	if intended == 0 {
		t.Error("no fused instruction was found even in kernel.FMA, so the format of the listing has changed")
	}
}
