package schema

import (
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

// The test sets the number of threads, so it runs alone.
func TestTheJobDoesNotDependOnTheCores(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	propose := func(threads int) string {
		runtime.GOMAXPROCS(threads)
		r := rand.New(rand.NewPCG(7, 8))
		tables := table(strings.Fields("label month day shop branch count price refund"), 3*rangeRecords, func(int) []string {
			month, day, shop, count := r.IntN(12), r.IntN(7), r.IntN(300), r.IntN(90)
			positive := r.Float64() < 0.5+0.25*math.Sin(float64(month*day*7))+0.2*math.Sin(float64(shop+count/30))
			return []string{flag(positive), fmt.Sprint("m", month), fmt.Sprint("d", day), fmt.Sprint("s", shop), fmt.Sprint("b", shop),
				fmt.Sprint(count), fmt.Sprint(r.Float64()), fmt.Sprint(indicator(positive) + r.Float64()/2)}
		})
		d, err := New(tables, Options{Data: job.Data{Format: job.FormatCSV}})
		if err != nil {
			t.Fatal(err)
		}
		return string(d.YAML("shop")) + strings.Join(d.Summary(), "\n")
	}
	want := propose(1)
	for _, threads := range []int{3, 64} {
		if got := propose(threads); got != want {
			t.Errorf("%d threads propose\n%s\nand one thread\n%s", threads, got, want)
		}
	}
}
