package model

import (
	"cmp"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/layer"
)

// The shapes of networks. Parallel is one, too.
const (
	MLP       = "mlp"
	Hourglass = "hourglass"
	Routed    = "routed"
)

// Towers lists the values of Spec.Tower.
func Towers() []string { return []string{MLP, Hourglass, Parallel, Routed} }

// Where the normalisations of residual blocks are.
const (
	PreNorm  = "pre"
	PeriNorm = "peri"
)

// NormPlacements lists the values of Spec.NormPlacement.
func NormPlacements() []string { return []string{PreNorm, PeriNorm} }

// periAttention reports whether the norms of attention layers are around them.
func (s Spec) periAttention() bool { return s.LayerNorm && s.NormPlacement == PeriNorm }

// residual reports whether the networks are of residual blocks.
func (s Spec) residual() bool { return s.Tower == Hourglass || s.Tower == Parallel }

// defaultHidden are the widths of a network's hidden layers where none are
// given. Those of residual blocks are narrow against the vector they add to.
func (s Spec) defaultHidden() []int {
	if s.residual() {
		return []int{100, 100, 100}
	}
	return []int{400, 400, 400}
}

// towerDefaults fills in the options of residual blocks.
func (s *Spec) towerDefaults() {
	if !s.residual() {
		return
	}
	s.TowerWidth = cmp.Or(s.TowerWidth, 400)
	s.NormPlacement = cmp.Or(s.NormPlacement, PreNorm)
}

// checkTower reports what is wrong with the shape of the networks, of which
// there are some.
func (s Spec) checkTower(f *faultList) {
	if s.Tower != "" && !slices.Contains(Towers(), s.Tower) {
		f.add("tower: %q is none of %s", s.Tower, strings.Join(Towers(), ", "))
		return
	}
	if widths := slices.Concat(s.Hidden, s.Hidden2); s.Tower == Routed && (len(s.Hidden) == 0 || slices.Min(widths) < layer.RoutedGroups) {
		f.add("hidden: tower %s needs layers of at least %d units, one for each group", Routed, layer.RoutedGroups)
	}
	if !s.residual() {
		s.checkNoTower(f)
		return
	}
	if s.TowerWidth < 1 || s.TowerWidth > HiddenWidthMax {
		f.add("tower_width: %d is not in [1, %d]", s.TowerWidth, HiddenWidthMax)
	}
	if !slices.Contains(NormPlacements(), s.NormPlacement) {
		f.add("norm_placement: %q is none of %s", s.NormPlacement, strings.Join(NormPlacements(), ", "))
	}
	if s.BatchNorm || s.BatchNorm2 {
		f.add("batch_norm: residual blocks normalise every sample by itself; remove it, or use tower %s", MLP)
	}
}

// checkNoTower refuses the options of residual blocks where there are none.
func (s Spec) checkNoTower(f *faultList) {
	if s.TowerWidth != 0 || s.NormPlacement != "" && !s.periAttention() {
		f.add("tower_width, norm_placement: only towers of residual blocks have them; set tower to %s or %s, or remove them"+
			" (norm_placement %s is also for attention layers with layer_norm)", Hourglass, Parallel, PeriNorm)
	}
}
