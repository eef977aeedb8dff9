package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/proto/version"
)

// measurement is one line of a benchmark's output.
type measurement struct {
	Bench   string `json:"bench"`
	Case    string `json:"case"`
	Threads int    `json:"threads"`
	Unit    string `json:"unit"`
	// Min, Median and Max are over the N repeats, by wall time.
	Min    float64 `json:"min"`
	Median float64 `json:"median"`
	Max    float64 `json:"max"`
	N      int     `json:"n"`
	// CPUSeconds and WallSeconds are of all repeats together.
	CPUSeconds  float64 `json:"cpu_seconds"`
	WallSeconds float64 `json:"wall_seconds"`
	// PerCPU is the median with CPU time in the place of wall time: the rate for
	// each CPU second, or, of a unit that is a time, the CPU time.
	PerCPU float64 `json:"per_cpu"`
	// Others is how many cores other processes used meanwhile (median over the
	// repeats); absent where the system does not tell.
	Others *float64 `json:"others,omitempty"`
	Fathom string   `json:"fathom"`
	CPU    string   `json:"cpu"` // code path of the kernels
	// Extra holds what belongs to some benchmarks only.
	Extra map[string]float64 `json:"extra,omitempty"`
}

// bencher measures and reports one kind.
type bencher struct {
	Options
	kind    string
	version version.Info
	table   []measurement // not shown yet
}

// benchCase says what is measured and how a repeat becomes a number.
type benchCase struct {
	name    string
	threads int
	// each tells that every thread does the rounds, instead of one.
	each bool
	// prepare, which may be nil, is called before every repeat and outside the clock.
	prepare func(rounds int) error
	unit    string
	// work is how many units (of a rate: GB, rows, samples) one round does, by all
	// threads together.
	work float64
	// perItem makes the number a time: nanoseconds for each unit of work.
	perItem bool
	extra   map[string]float64
}

// repeat is one timed stretch of a measurement; its work is counted in rounds.
type repeat struct{ work, wall, cpu, others float64 }

// othersResolution is the least time over which the system's count of busy
// processors, in hundredths of a second, tells anything.
const othersResolution = 0.1

// worked is the wall time that the repeat would have taken on processors of its
// own: on a busy machine the wall time says little about the next repeat's.
func (r repeat) worked(threads int) float64 {
	if r.cpu <= 0 { // too short, or not known on this system
		return r.wall
	}
	return min(r.wall, r.cpu/float64(threads))
}

// clock is a moment of a measurement.
type clock struct {
	wall time.Time
	cpu  float64 // seconds this process has used
	busy float64 // seconds all processors have worked, NaN when unknown
}

// readClock reads the wall time last, so that reading the others is not timed.
func readClock() (c clock) {
	c.busy = machineBusySeconds()
	c.cpu = control.CPUSeconds()
	c.wall = time.Now()
	return c
}

// since returns the repeat from an earlier moment to now.
func (c clock) since(work float64) repeat {
	wall := time.Since(c.wall).Seconds()
	r := repeat{work: work, wall: wall, cpu: control.CPUSeconds() - c.cpu}
	r.others = othersUsed(machineBusySeconds()-c.busy, r)
	return r
}

// othersUsed is how many cores others used while all processors worked busy
// seconds; NaN when that is not known well enough.
func othersUsed(busy float64, r repeat) float64 {
	if r.wall < othersResolution {
		return math.NaN()
	}
	return math.Max(0, (busy-r.cpu)/r.wall)
}

// measure reports what repeats finds.
func (b *bencher) measure(ctx context.Context, c benchCase, round func(thread, round int) error) error {
	all, err := b.repeats(ctx, c, round)
	if err != nil {
		return err
	}
	return b.report(c, all)
}

// repeats runs rounds: some to warm up and to see how many fill a repeat, then the
// repeats. Only as many processors are used as the case says.
func (b *bencher) repeats(ctx context.Context, c benchCase, round func(thread, round int) error) ([]repeat, error) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(c.threads))
	parallel.SetThreads(c.threads)
	defer parallel.SetThreads(1)
	goroutines := 1
	if c.each {
		goroutines = c.threads
	}
	one := func(rounds int) (repeat, error) {
		if err := ctx.Err(); err != nil {
			return repeat{}, err
		}
		if c.prepare != nil {
			if err := c.prepare(rounds); err != nil {
				return repeat{}, err
			}
		}
		start := readClock()
		errs := make([]error, goroutines)
		parallel.For(goroutines, goroutines, func(_, thread int) {
			for i := range rounds {
				if err := round(thread, i); err != nil {
					errs[thread] = err
					return
				}
			}
		})
		return start.since(float64(rounds)), errors.Join(errs...)
	}
	rounds := 1
	for tries := 0; ; tries++ {
		r, err := one(rounds)
		if err != nil {
			return nil, err
		}
		worked := r.worked(c.threads)
		if tries > 0 && worked >= b.RepTime.Seconds()/2 || b.Quick {
			break
		}
		rounds = roundsFor(b.RepTime, worked, rounds)
	}
	all := make([]repeat, b.Reps)
	for i := range all {
		var err error
		if all[i], err = one(rounds); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// roundsFor returns how many rounds fill a repeat, when so many took some
// seconds. It grows tenfold at most, as short times are not known well.
func roundsFor(repTime time.Duration, took float64, rounds int) int {
	n := repTime.Seconds() / max(took, 1e-9) * float64(rounds)
	return int(math.Ceil(min(max(n, 1), 10*float64(rounds))))
}

// report turns repeats into a measurement and shows it.
func (b *bencher) report(c benchCase, all []repeat) error {
	m := measurement{Bench: b.kind, Case: c.name, Threads: c.threads, Unit: c.unit, N: len(all),
		Fathom: b.version.String(), CPU: b.version.CPU, Extra: c.extra}
	var values, perCPU, others []float64
	number := func(work, seconds float64) float64 {
		if c.perItem {
			return show.Finite(1e9 * seconds / work)
		}
		return show.Finite(work / seconds)
	}
	for _, r := range all {
		values = append(values, number(r.work*c.work, r.wall))
		perCPU = append(perCPU, number(r.work*c.work, r.cpu))
		if !math.IsNaN(r.others) {
			others = append(others, r.others)
		}
		m.CPUSeconds += r.cpu
		m.WallSeconds += r.wall
	}
	m.Min, m.Max = slices.Min(values), slices.Max(values)
	m.Median, m.PerCPU = eval.Median(values), eval.Median(perCPU)
	if o := eval.Median(others); !math.IsNaN(o) {
		m.Others = &o
	}
	return b.emit(m)
}

// emit prints the measurement, or keeps it for the table at the end.
func (b *bencher) emit(m measurement) error {
	if !b.JSON {
		b.table = append(b.table, m)
		return nil
	}
	for _, v := range []*float64{&m.Min, &m.Median, &m.Max, &m.CPUSeconds, &m.WallSeconds, &m.PerCPU, m.Others} {
		if v != nil {
			*v = significant(*v)
		}
	}
	for k, v := range m.Extra {
		m.Extra[k] = significant(v)
	}
	return json.NewEncoder(b.Out).Encode(m)
}

// endTable shows the measurements of one kind to people.
func (b *bencher) endTable() error {
	if len(b.table) == 0 {
		return nil
	}
	rows := [][]string{{b.kind, "threads", "unit", "median", "min", "max", "per cpu s", "others", ""}}
	for _, m := range b.table {
		others := "-"
		if m.Others != nil {
			others = fmt.Sprintf("%.2f", *m.Others)
		}
		var extra []string
		for _, k := range slices.Sorted(maps.Keys(m.Extra)) {
			extra = append(extra, k+" "+short(m.Extra[k]))
		}
		rows = append(rows, []string{m.Case, strconv.Itoa(m.Threads), m.Unit, short(m.Median), short(m.Min), short(m.Max),
			short(m.PerCPU), others, strings.Join(extra, ", ")})
	}
	_, err := fmt.Fprint(b.Out, strings.Join(show.Columns("lrlrrrrrl", rows), "\n"), "\n\n")
	return err
}

// significant rounds to six digits, more than any of this is good for.
func significant(v float64) float64 {
	r, err := strconv.ParseFloat(strconv.FormatFloat(show.Finite(v), 'g', 6, 64), 64)
	if err != nil {
		panic(fmt.Sprintf("fathom: BUG: %v", err))
	}
	return r
}

// short writes a number for a table: three digits, thousands in groups.
func short(v float64) string {
	switch {
	case math.Abs(v) >= 1000:
		return show.Grouped(int64(math.Round(v)))
	case math.Abs(v) >= 100, v == math.Trunc(v):
		return fmt.Sprintf("%.0f", v)
	case math.Abs(v) >= 10:
		return fmt.Sprintf("%.1f", v)
	}
	return fmt.Sprintf("%.2f", v)
}

// machineBusySeconds returns how long all processors together have worked since
// the start of the system, NaN where it does not tell.
func machineBusySeconds() float64 {
	b, err := os.ReadFile("/proc/stat")
	if err != nil {
		return math.NaN()
	}
	var user, nice, system, idle, iowait, irq, softirq, steal float64
	if n, _ := fmt.Sscanf(string(b), "cpu %f %f %f %f %f %f %f %f", &user, &nice, &system, &idle, &iowait, &irq, &softirq, &steal); n < 7 { // steal may be missing
		return math.NaN()
	}
	return (user + nice + system + irq + softirq + steal) / 100 // of USER_HZ, which Linux fixes at 100 for programs
}
