package distill

import (
	"fmt"
	"os"
	"strconv"
)

func knob(n string, d float64) float64 {
	if v, err := strconv.ParseFloat(os.Getenv("K_"+n), 64); err == nil {
		return v
	}
	return d
}
func debug(f string, a ...any) {
	if os.Getenv("K_V") != "" {
		fmt.Fprintf(os.Stderr, f+"\n", a...)
	}
}
