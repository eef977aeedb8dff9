package report

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/supernet/strategy"
	"github.com/fathom-train/fathom/proto/text/show"
)

// searchLines is the search's part of the summary: what every field got, and what else there is for
// the same bytes.
func (r *Result) searchLines() []string {
	s := r.Search
	if s == nil || s.Best == nil {
		return nil
	}
	lines := fieldTable(s)
	share := 100 * float64(s.Bytes(*s.Best)) / float64(max(1, 4*s.FullParameters))
	lines = append(lines, fmt.Sprintf("embeddings %s, %.1f %% of the full width's in float32", show.Bytes(s.Bytes(*s.Best)), share),
		fmt.Sprintf("search   %d candidates scored, %d of them on a part only", s.Scored, s.Screened))
	if super, search := s.CPUSeconds["supernet"], s.CPUSeconds["search"]; super > 0 && search > 0 {
		lines = append(lines, fmt.Sprintf("         %.1f CPU-seconds, %.2f of the supernet's", search, search/super),
			fmt.Sprintf("         %.1f candidates per CPU-second, %.2f blocks pulled for each", float64(s.Scored)/search, float64(s.Passes)/float64(max(1, s.Scored))))
	}
	for _, v := range r.verdicts() {
		lines = append(lines, show.Wrap(v, 80)...)
	}
	return append(lines, "")
}

// judgedBy names the metric that ranks the candidates.
func judgedBy(s *strategy.Report) string {
	metric, _ := s.Best.Score.Judged()
	return MetricTitle(metric)
}

// meritUnit names what the differences between candidates are given in.
func meritUnit(s *strategy.Report) string {
	if m, _ := eval.MetricNamed(s.Best.Score.Metric); m.Less {
		return "relative " + judgedBy(s)
	}
	return judgedBy(s)
}

// fieldTable is what every field got.
func fieldTable(s *strategy.Report) []string {
	rows, align := [][]string{{"field", "rows", "kept", "dimension"}}, "lrrr"
	for _, f := range s.Fields {
		rows = append(rows, []string{f.Name, show.Grouped(uint64(f.Rows)), show.Grouped(uint64(f.Kept)), fmt.Sprintf("%d of %d", f.Width, f.Full)})
	}
	if len(s.Precisions) > 0 {
		align += "lr"
		rows[0] = append(rows[0], "precision", "bytes")
		for i, f := range s.Fields {
			precision := f.Precision
			if f.Width == 0 {
				precision = "-"
			}
			rows[1+i] = append(rows[1+i], precision, show.Bytes(f.Bytes))
		}
	}
	return show.Columns(align, rows)
}

// ExplainSearch says in words why every field got what it got, and has tables of what less of each
// would cost.
func (r *Result) ExplainSearch() []string {
	s := r.Search
	var lines []string
	for i := range s.Fields {
		lines = append(lines, show.Wrap(r.explainField(i), 80)...)
	}
	lines = append(lines, "")
	for _, v := range append(r.verdicts(), r.comparedNotes()...) {
		lines = append(lines, show.Wrap(v, 80)...)
	}
	lines = append(lines, lossLines(s)...)
	for _, t := range clusterTables(s) {
		lines = append(lines, "", "records of every cluster, and how many dimensions of a field they see:")
		lines = append(lines, show.Columns("lr"+strings.Repeat("r", len(t[0])-2), t)...)
	}
	if s.PlantedCorrelation != nil {
		lines = append(lines, "", fmt.Sprintf("rank correlation of the dimensions found and planted: %.3f", *s.PlantedCorrelation))
	}
	return lines
}

// lossLines reports what the validation loses when only one field gets less, in the
// supernet and in the winner, as far as the search has scored that.
func lossLines(r *strategy.Report) (lines []string) {
	bases := []strategy.Candidate{r.Largest}
	if r.Best.Candidate != r.Largest {
		bases = append(bases, r.Best.Candidate)
	}
	for i, base := range bases {
		of, scored := trialOf(r, base)
		if !scored {
			continue
		}
		for part, less := range lessOf(r) {
			for _, m := range []struct {
				name string
				loss func(of, less strategy.Trial) float64
			}{{meritUnit(r) + " lost", strategy.Lost}, {"log loss gained", strategy.LogLossGained}} {
				if table := lossTable(r, of, part*len(r.Fields), m.loss); table != nil {
					title := fmt.Sprintf("%s, in 0.0001, when in the %s only this field %s", m.name, []string{"supernet", "winner"}[i], less)
					lines = append(append(lines, "", title), table...)
				}
			}
		}
	}
	if lines == nil {
		return []string{"", "What narrower fields would cost is not measured: use seed_sensitivity or a tolerance."}
	}
	return lines
}

// lossTable has a line for every such field, and a column for every width, or with first behind
// the widths for every level of rows, that of was scored with, all else being equal. There
// are several tables when the columns do not fit a terminal, none when there are none.
func lossTable(r *strategy.Report, of strategy.Trial, first int, loss func(of, less strategy.Trial) float64) (lines []string) {
	cells := map[int][]string{}
	name, cell := 0, 0
	for f, field := range r.Fields {
		name = max(name, len([]rune(show.Clip(field.Name, clusterName))))
		for w := 0; first+f < of.Candidate.Fields() && w < of.Candidate.Width(first+f); w++ {
			if s, scored := trialOf(r, of.Candidate.With(first+f, w)); scored {
				if cells[w] == nil {
					cells[w] = make([]string, len(r.Fields))
				}
				cells[w][f] = fmt.Sprint(int(math.Round(1e4 * loss(of, s))))
				cell = max(cell, len(cells[w][f]))
			}
		}
	}
	all := slices.Sorted(maps.Keys(cells))
	slices.Reverse(all)
	for beside := range slices.Chunk(all, (80-name)/(cell+2)) {
		rows := [][]string{{"field"}}
		for _, w := range beside {
			rows[0] = append(rows[0], fmt.Sprint(w))
		}
		for f, field := range r.Fields {
			row := []string{show.Clip(field.Name, clusterName)}
			for _, w := range beside {
				row = append(row, cells[w][f])
			}
			if strings.Join(row[1:], "") != "" {
				rows = append(rows, row)
			}
		}
		lines = append(lines, show.Columns("l"+strings.Repeat("r", len(beside)), rows)...)
	}
	return lines
}

// lessOf says what the blocks of a candidate's numbers are about, when one is smaller.
func lessOf(r *strategy.Report) []string {
	all := []string{"is narrowed to", "keeps its rows of level"}
	if len(r.Precisions) == 0 {
		return all
	}
	var names []string
	for i, p := range r.Precisions {
		names = append(names, fmt.Sprintf("%d %s", i+1, p))
	}
	return append(all[:r.Largest.Fields()/len(r.Fields)-1], "is stored as ("+strings.Join(names, ", ")+")")
}

func trialOf(r *strategy.Report, c strategy.Candidate) (strategy.Trial, bool) {
	for _, t := range r.Trials {
		if t.Candidate == c {
			return t, true
		}
	}
	return strategy.Trial{}, false
}
