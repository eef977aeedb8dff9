package model

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Limits of the options.
const (
	CrossLayersMax     = 64
	LowRankMax         = 1 << 12
	ExpertsMax         = 64
	AttentionLayersMax = 64
	AttentionDimMax    = 1 << 12
	HeadsMax           = 1 << 10
)

// The values of the options that are words.
const (
	Parallel     = "parallel"
	Stacked      = "stacked"
	CrossNetOnly = "crossnet_only"

	LinearWeight = "LW"
	KeyVector    = "FeLV"
	FieldVector  = "FiLV"

	Dot = "dot"
	Cat = "cat"
)

// CrossStructures, LinearTypes and Interactions list the words of an option.
func CrossStructures() []string { return []string{Parallel, Stacked, CrossNetOnly} }

// LinearTypes lists the values of Spec.LinearType.
func LinearTypes() []string { return []string{LinearWeight, KeyVector, FieldVector} }

// Interactions lists the values of Spec.Interaction.
func Interactions() []string { return []string{Dot, Cat} }

// option is a set of options that not every model has.
type option uint32

const (
	crossLayers option = 1 << iota
	crossStructure
	lowRank
	experts
	cinUnits
	attentionLayers
	attentionDim
	heads
	residual
	scale
	layerNorm
	wide
	linearType
	interaction // and bottom_hidden
	hidden2     // and batch_norm2
	dropout2
	gates   // and contexts
	dropout // where the model has no network
	taskHidden
	levels // and task_experts
	blocks
	towerHidden
	fmTerm // fm_fields and fm_scale
)

// hasNetwork reports whether the model of a specification has hidden layers.
func (d definition) hasNetwork(s Spec) bool { return d.network && s.CrossStructure != CrossNetOnly }

// faultList collects the faults of a specification.
type faultList []error

func (f *faultList) add(format string, args ...any) {
	*f = append(*f, fmt.Errorf("%w: "+format, append([]any{ErrSpec}, args...)...))
}

// first returns the first fault without the words of ErrSpec, or nil.
func (f faultList) first() error {
	if len(f) == 0 {
		return nil
	}
	return errors.New(strings.TrimPrefix(f[0].Error(), ErrSpec.Error()+": "))
}

// widths checks the widths of a stack of layers.
func (f *faultList) widths(name string, widths []int) {
	if len(widths) > HiddenLayersMax {
		f.add("%s: %d layers, at most %d are possible", name, len(widths), HiddenLayersMax)
	}
	for i, width := range widths {
		if width < 1 || width > HiddenWidthMax {
			f.add("%s[%d]: %d is not in [1, %d]", name, i, width, HiddenWidthMax)
		} else if i > 0 && widths[i-1] > ElementsMax/width {
			f.add("%s[%d]: a %d x %d matrix has more than %d elements", name, i, width, widths[i-1], ElementsMax)
		}
	}
}

func (f *faultList) probability(name string, p float32) {
	if !(p >= 0 && p < 1) { // also refuses NaN
		f.add("%s: %v is not in [0, 1)", name, p)
	}
}

// checkOptions reports options that the model does not have and values that
// are out of range.
func (s Spec) checkOptions(d definition, f *faultList) {
	has := func(o option, name string, given bool) bool {
		if given && d.options&o == 0 {
			f.add("%s: model %s does not have this option; remove it", name, s.Name)
		}
		return d.options&o != 0
	}
	number := func(o option, name string, v, lo, hi int) {
		if has(o, name, v != 0) && (v < lo || v > hi) {
			f.add("%s: %d is not in [%d, %d]", name, v, lo, hi)
		}
	}
	word := func(o option, name, v string, words []string) {
		if has(o, name, v != "") && !slices.Contains(words, v) {
			f.add("%s: %q is none of %s", name, v, strings.Join(words, ", "))
		}
	}
	number(crossLayers, "cross_layers", s.CrossLayers, 1, CrossLayersMax)
	word(crossStructure, "cross_structure", s.CrossStructure, CrossStructures())
	number(lowRank, "low_rank", s.LowRank, 0, LowRankMax)
	number(experts, "experts", s.Experts, 0, ExpertsMax)
	number(attentionLayers, "attention_layers", s.AttentionLayers, 1, AttentionLayersMax)
	number(attentionDim, "attention_dim", s.AttentionDim, 1, AttentionDimMax)
	number(heads, "heads", s.Heads, 1, HeadsMax)
	has(fmTerm, "fm_fields", len(s.FMFields) > 0)
	has(fmTerm, "fm_scale", s.FMScale != 0)
	has(residual, "residual", s.Residual != nil)
	has(scale, "scale", s.Scale)
	has(layerNorm, "layer_norm", s.LayerNorm)
	has(wide, "wide", s.Wide)
	word(linearType, "linear_type", s.LinearType, LinearTypes())
	word(interaction, "interaction", s.Interaction, Interactions())
	if has(cinUnits, "cin_units", len(s.CINUnits) > 0) {
		f.widths("cin_units", s.CINUnits)
	}
	if has(hidden2, "hidden2", len(s.Hidden2) > 0) {
		f.widths("hidden2", s.Hidden2)
	}
	if has(dropout2, "dropout2", s.Dropout2 != 0) {
		f.probability("dropout2", s.Dropout2)
	}
	has(hidden2, "batch_norm2", s.BatchNorm2)
	if has(gates, "gate_hidden", len(s.GateHidden) > 0) {
		f.widths("gate_hidden", s.GateHidden)
	}
	has(gates, "context1", len(s.Context1) > 0)
	has(gates, "context2", len(s.Context2) > 0)
	if has(interaction, "bottom_hidden", len(s.BottomHidden) > 0) {
		f.widths("bottom_hidden", s.BottomHidden)
	}
	if has(taskHidden, "task_hidden", len(s.TaskHidden) > 0) {
		f.widths("task_hidden", s.TaskHidden)
	}
	if has(towerHidden, "tower_hidden", len(s.TowerHidden) > 0) {
		f.widths("tower_hidden", s.TowerHidden)
	}
	number(levels, "levels", s.Levels, 1, HiddenLayersMax)
	number(levels, "task_experts", s.TaskExperts, 1, ExpertsMax)
	if has(blocks, "blocks", len(s.Blocks) > 0) && len(s.Blocks) == 0 {
		f.add("blocks: a custom network needs them; fathom job explain prints those of a built-in model to start from")
	}
}
