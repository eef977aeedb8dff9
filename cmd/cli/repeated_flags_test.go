package cli

import (
	"strings"
	"testing"
)

func TestOnlyDifferentValuesOfOneFlagWarn(t *testing.T) {
	t.Parallel()
	for flags, warns := range map[string]bool{
		"-o text -o json":                         true,
		"--output=text -ojson":                    true,
		"-o json -o json":                         false,
		"--set train.epochs=1 --set train.seed=2": false,
	} {
		_, _, errs := command(t, nil, append([]string{"job", "explain", "absent.yaml"}, strings.Fields(flags)...)...)
		if strings.Contains(errs, "only the last counts") != warns || strings.Contains(errs, "unknown flag") {
			t.Errorf("%s: %s", flags, errs)
		}
	}
}
