package strategy

import (
	"fmt"
	"strings"
)

// Strategy proposes candidates. It may assume that every generation it asked for
// is told before it asks again.
type Strategy interface {
	// Ask returns the candidates of the next generation; none when it is finished.
	// A candidate may be one that was asked for before, and may break the budget:
	// then it is measured, but cannot win.
	Ask() []Candidate
	// Finalists chooses, among the trials of what Ask returned, those that deserve
	// to be scored on the whole validation split: they were scored on a part of it.
	// It is not called without screening.
	Finalists(trials []Trial) []Trial
	// Tell hands over the trials of what Ask returned, in that order.
	Tell(trials []Trial)
}

// namer is a Strategy that says itself which candidate wins, once it has one: the supernet's scores would mislead.
type namer interface {
	named() (winner []Candidate, names bool)
}

// Definition is what a strategy's file contributes. The validation, the defaults and the
// reference of the job follow from it.
type Definition struct {
	Name string
	// About describes the strategy in the job reference. It completes a sentence that starts with the name.
	About string
	// Learns is what the supernet learns for the strategy beside the model.
	Learns Learned
	// GateDefaults fills in the settings of gates that were left out. What it leaves at its
	// zero value is no setting of the strategy. Nil where no gates are learned.
	GateDefaults func(g *Gates)
	// Precisions reports whether it chooses the formats of tables, too.
	Precisions bool
	// Continues says that by default its supernet is the model itself, trained at full width, and the winner goes on
	// with its weights.
	Continues bool

	// complete says that its candidates stay as they are, whatever they leave of the budget.
	complete bool
	// gates is how many numbers a field must have that the supernet learned of its gates;
	// nil: none. variance reports whether the variance of its dimensions is needed.
	gates    func(f Field) int
	variance bool
	// begin makes the strategy for a space and the most parameters that may be left.
	begin func(cfg Config, space Space, limit int64) Strategy
}

// Learned is what a supernet learns for a strategy.
type Learned string

// What a supernet can learn.
const (
	WidthsOnly     Learned = ""
	HeldGates      Learned = "gates on the validation split"
	SampleGates    Learned = "gates of single samples"
	SoftThresholds Learned = "soft thresholds"
)

// definitions lists the strategies in the order in which the job's reference tells of them.
var definitions = []Definition{
	evolutionDefinition, guidedDefinition, randomDefinition, sensitivityDefinition,
	ardDefinition, pepDefinition, dnisDefinition, autoDimDefinition, ihasDefinition, uniformDefinition, mdeDefinition, ladderDefinition,
}

// Strategies lists the names of the strategies.
func Strategies() []string {
	return With(func(Definition) bool { return true })
}

// With lists the names of the strategies of which something is true.
func With(is func(Definition) bool) []string {
	var names []string
	for _, d := range definitions {
		if is(d) {
			names = append(names, d.Name)
		}
	}
	return names
}

// Find returns the definition of the named strategy; that of an unknown one is empty.
func Find(name string) Definition {
	for _, d := range definitions {
		if d.Name == name {
			return d
		}
	}
	return Definition{}
}

// About explains all strategies, each on a new line.
func About() string {
	var text strings.Builder
	for _, d := range definitions {
		text.WriteString("\n`" + d.Name + "` " + d.About + ".")
	}
	return text.String()
}

// check reports a space that lacks what the strategy reads.
func (d Definition) check(cfg Config, s Space) error {
	for _, f := range s.Fields[:s.Tables()] {
		width, gates := f.Choices[len(f.Choices)-1], 0
		if d.gates != nil {
			if gates = d.gates(f); f.Worth != nil {
				gates = width
			}
		}
		switch {
		case !d.Precisions && s.choosesPrecisions():
			return fmt.Errorf("strategy %s cannot choose precisions", d.Name)
		case gates > 0 && s.choosesRows():
			return fmt.Errorf("strategy %s learns widths, it cannot choose rows", d.Name)
		case len(f.Gates) < gates:
			return fmt.Errorf("field %s has %d gates, strategy %s reads %d", f.Name, len(f.Gates), d.Name, gates)
		case (d.variance || cfg.SeedRelevance || f.Worth != nil) && len(f.Variance) < width:
			return fmt.Errorf("field %s has the variance of %d dimensions, of %d", f.Name, len(f.Variance), width)
		}
	}
	return nil
}

// probing is part of a strategy with two generations: it measures what probes lose against the supernet, which comes first,
// and then proposes candidates by that.
type probing struct {
	stage int
	told  map[Candidate]Trial
}

// Finalists implements Strategy: what probes lose are differences, for which the part of the split does.
func (p *probing) Finalists(trials []Trial) []Trial {
	if p.stage == 1 {
		return trials[:1]
	}
	return trials
}

// Tell implements Strategy.
func (p *probing) Tell(trials []Trial) {
	for _, t := range trials {
		p.told[t.Candidate] = t
	}
}
