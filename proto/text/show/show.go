// Package show writes numbers and tables for people: what all commands print looks alike.
package show

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/fathom-train/fathom/proto/text"
)

// Grouped writes an integer with a comma between thousands: 1,234,567.
func Grouped[T uint64 | int64 | int](n T) string {
	digits := strconv.FormatUint(uint64(n), 10)
	var b strings.Builder
	for i, d := range digits {
		if i > 0 && (len(digits)-i)%3 == 0 {
			b.WriteByte(',')
		}
		b.WriteRune(d)
	}
	return b.String()
}

// Bytes writes a number of bytes with a binary unit: 12.3 MiB.
func Bytes[T uint64 | int64](n T) string {
	if n < 1024 {
		return fmt.Sprintf("%d B", n)
	}
	v := float64(n)
	for _, unit := range []string{"KiB", "MiB", "GiB"} {
		if v /= 1024; v < 1024 {
			return fmt.Sprintf("%.1f %s", v, unit)
		}
	}
	return fmt.Sprintf("%.1f TiB", v/1024)
}

// Percent writes a share as a percentage with three digits: 12.3%. It never rounds to 0% or 100%.
func Percent(share float64) string {
	switch {
	case share > 0 && share < 0.001:
		return "below 0.1%"
	case share < 1 && share > 0.999:
		return "above 99.9%"
	}
	return fmt.Sprintf("%.3g%%", 100*share)
}

// Seconds writes a duration the way people say it: 4.2s, 3m07s, 2h05m.
func Seconds(s float64) string {
	switch {
	case s < 0 || math.IsNaN(s) || s > 1e9:
		return "?"
	case s < 60:
		return fmt.Sprintf("%.1fs", s)
	}
	d := time.Duration(s * float64(time.Second)).Round(time.Second)
	if d < time.Hour {
		return fmt.Sprintf("%dm%02ds", int(d.Minutes()), int(d.Seconds())%60)
	}
	return fmt.Sprintf("%dh%02dm", int(d.Hours()), int(d.Minutes())%60)
}

// Rate writes samples per second.
func Rate(perSecond float64) string {
	if perSecond <= 0 || math.IsNaN(perSecond) || math.IsInf(perSecond, 0) {
		return "-"
	}
	return Grouped(uint64(math.Round(perSecond)))
}

// Clip shortens a line to at most width characters.
func Clip(line string, width int) string {
	r := []rune(line)
	if len(r) <= width {
		return line
	}
	if width < 1 {
		return ""
	}
	return string(r[:width-1]) + "…"
}

// Columns aligns rows: align has one letter for each column, l for words and r
// for numbers. Cells may be text of users: a row stays a line.
func Columns(align string, rows [][]string) []string {
	widths := make([]int, len(align))
	for _, r := range rows {
		for i := range r {
			r[i] = text.Line(r[i])
			widths[i] = max(widths[i], len([]rune(r[i])))
		}
	}
	lines := make([]string, len(rows))
	for n, r := range rows {
		var b strings.Builder
		for i, cell := range r {
			if i > 0 {
				b.WriteString("  ")
			}
			pad := strings.Repeat(" ", widths[i]-len([]rune(cell)))
			if align[i] == 'r' {
				b.WriteString(pad + cell)
			} else {
				b.WriteString(cell + pad)
			}
		}
		lines[n] = strings.TrimRight(b.String(), " ")
	}
	return lines
}

// Finite is v, or 0 where JSON has no number for it.
func Finite(v float64) float64 {
	if math.IsNaN(v) || math.IsInf(v, 0) {
		return 0
	}
	return v
}

// Times says how often something happened: once, 2 times.
func Times(n int) string {
	if n == 1 {
		return "once"
	}
	return fmt.Sprintf("%d times", n)
}

// Wrap breaks a line between words so that no part has more than width characters; a
// longer word is cut.
func Wrap(line string, width int) (parts []string) {
	const indent = "  "
	for len([]rune(line)) > width {
		r := []rune(line)
		at := strings.LastIndexByte(string(r[:width+1]), ' ')
		if at <= len(indent) {
			return append(parts, Clip(line, width))
		}
		parts = append(parts, strings.TrimRight(line[:at], " "))
		line = indent + strings.TrimLeft(line[at:], " ")
	}
	return append(parts, line)
}
