package report

import (
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
)

// Sweep is the outcome of a job that was trained with several seeds: the content
// of its result.json.
type Sweep struct {
	Job string `json:"job"`
	// Metrics holds the mean and the standard deviation over the seeds of the
	// scores of every split that was evaluated.
	Metrics map[string]Spread `json:"metrics"`
	Seeds   []Seed            `json:"seeds"`
	// CPUSeconds are of all processes, by role, from their start to their end; those
	// of a seed's result are what servers and workers spent on its job.
	CPUSeconds map[string]float64 `json:"cpu_seconds"`
	Restarts   map[string]int     `json:"restarts,omitempty"`
	// Profile is there when the run was profiled.
	Profile *Profile `json:"profile,omitempty"`
}

// Spread is a score over several seeds. The deviations are those of a sample,
// with one less than the number of seeds in the denominator; 0 for one seed.
type Spread struct {
	AUC              Measure `json:"auc"`
	AUCDeviation     Measure `json:"auc_deviation"`
	LogLoss          float64 `json:"logloss"`
	LogLossDeviation float64 `json:"logloss_deviation"`
	// GAUC is there when the job has groups.
	GAUC          float64 `json:"gauc,omitempty"`
	GAUCDeviation float64 `json:"gauc_deviation,omitempty"`
	// Values are the means of the other metrics, by name.
	Values          map[string]float64 `json:"values,omitempty"`
	ValueDeviations map[string]float64 `json:"value_deviations,omitempty"`
}

// Seed is the result with one seed.
type Seed struct {
	Seed   uint64  `json:"seed"`
	Result *Result `json:"result"`
}

// NewSweep sums up the results of a job's seeds, which are in their order.
func NewSweep(j *job.Job, results []*Result) *Sweep {
	s := &Sweep{Job: j.Metadata.Name, Metrics: map[string]Spread{}}
	for i, r := range results {
		s.Seeds = append(s.Seeds, Seed{j.Spec.Train.Seeds[i], r})
	}
	for _, split := range splitOrder {
		var auc, loss, gauc []float64
		values := map[string][]float64{}
		for _, r := range results {
			if q, ok := r.Metrics[split]; ok {
				auc, loss, gauc = append(auc, float64(q.AUC)), append(loss, q.LogLoss), append(gauc, q.GAUC)
				for name, v := range q.Values {
					values[name] = append(values[name], v)
				}
			}
		}
		if len(auc) == 0 {
			continue
		}
		var m Spread
		mean, deviation := meanDeviation(auc)
		m.AUC, m.AUCDeviation = Measure(mean), Measure(deviation)
		m.LogLoss, m.LogLossDeviation = meanDeviation(loss)
		m.GAUC, m.GAUCDeviation = meanDeviation(gauc)
		for name, all := range values {
			if m.Values == nil {
				m.Values, m.ValueDeviations = map[string]float64{}, map[string]float64{}
			}
			m.Values[name], m.ValueDeviations[name] = meanDeviation(all)
		}
		s.Metrics[split] = m
	}
	return s
}

// meanDeviation returns the mean and the standard deviation of a sample.
func meanDeviation(values []float64) (mean, deviation float64) {
	n := float64(len(values))
	for _, v := range values {
		mean += v / n
	}
	if n < 2 {
		return mean, 0
	}
	for _, v := range values {
		deviation += (v - mean) * (v - mean) / (n - 1)
	}
	return mean, math.Sqrt(deviation)
}

// sizeLine reports the parameters of the first seed's model, and the speed of all:
// per second of processor time of all processes, evaluations included.
func (s *Sweep) sizeLine() string {
	parameters := uint64(0)
	for _, t := range s.Seeds[0].Result.Tables {
		parameters += t.Parameters
	}
	samples, cpu := 0.0, 0.0
	for _, one := range s.Seeds {
		samples += one.Result.SamplesPerSecond * one.Result.TrainSeconds
	}
	for _, spent := range s.CPUSeconds {
		cpu += spent
	}
	line := show.Grouped(parameters) + " parameters"
	if cpu > 0 {
		line += ", " + show.Rate(samples/cpu) + " samples per second of processor time"
	}
	return line
}

// scoreLines have the scores of every seed, and their means.
func (s *Sweep) scoreLines() []string {
	metric := s.Seeds[0].Result.Headline()
	rows := [][]string{{"seed", "split", metric, "log loss", "epochs", "model"}}
	for _, one := range s.Seeds {
		seed, epochs, model := fmt.Sprint(one.Seed), fmt.Sprint(len(one.Result.Epochs)), one.Result.ModelHash
		for _, split := range splitOrder {
			if q, ok := one.Result.Metrics[split]; ok {
				rows = append(rows, []string{seed, split, q.Cell(metric), fmt.Sprintf("%.4f", q.LogLoss), epochs, model})
				seed, epochs, model = "", "", ""
			}
		}
	}
	for _, split := range splitOrder {
		if m, ok := s.Metrics[split]; ok && metric == "auc" { // taskLines has the others
			rows = append(rows, []string{"all", split,
				fmt.Sprintf("%s +- %s", m.AUC, m.AUCDeviation), fmt.Sprintf("%.4f +- %.4f", m.LogLoss, m.LogLossDeviation), "", ""})
		}
	}
	lines := slices.Concat([]string{fmt.Sprintf("%s: done with %d seeds", s.Job, len(s.Seeds)), ""}, show.Columns("llllrl", rows), s.taskLines())
	if note := s.Seeds[0].Result.finalNote(); note != "" {
		lines = append(lines, show.Wrap(note, 80)...)
	}
	return lines
}

// WriteSummary writes the sweep for people, in lines of at most 80 characters.
func (s *Sweep) WriteSummary(w io.Writer) {
	lines := s.scoreLines()
	if first := s.Seeds[0].Result; first.Importance != nil || len(first.Warnings) > 0 {
		lines = slices.Concat(lines, []string{"", fmt.Sprintf("with seed %d:", s.Seeds[0].Seed)}, first.comparisonLines(), first.Importance.lines(), warningLines(first.Warnings, nil))
	}
	lines = append(lines, "", "size     "+s.sizeLine())
	lines = append(lines, usageLines(s.CPUSeconds, s.Restarts)...)
	for _, one := range s.Seeds {
		if small := one.Result.smallLines(); len(small) > 0 {
			lines = append(append(lines, "", fmt.Sprintf("with seed %d:", one.Seed)), small...)
		}
	}
	for _, line := range append(lines, s.Profile.Lines()...) {
		fmt.Fprintln(w, show.Clip(line, 80))
	}
}
