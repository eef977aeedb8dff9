package model

import (
	"cmp"
	"fmt"
	"slices"
)

// The defaults and the checks of single models.

func afmDefaults(s *Spec) {
	s.AttentionDim = cmp.Or(s.AttentionDim, 10)
}

func autoIntDefaults(s *Spec) {
	s.AttentionLayers = cmp.Or(s.AttentionLayers, 2)
	s.AttentionDim = cmp.Or(s.AttentionDim, 8)
	s.Heads = cmp.Or(s.Heads, 1)
	if s.Residual == nil {
		yes := true
		s.Residual = &yes
	}
}

func autoIntFaults(s Spec, _ int) []string {
	if s.Heads > 0 && s.AttentionDim%s.Heads != 0 {
		return []string{fmt.Sprintf("heads: %d do not divide the attention_dim of %d", s.Heads, s.AttentionDim)}
	}
	return nil
}

func crossDefaults(s *Spec) {
	s.CrossLayers = cmp.Or(s.CrossLayers, 3)
	s.CrossStructure = cmp.Or(s.CrossStructure, Parallel)
	if s.LowRank > 0 && s.Experts == 0 {
		s.Experts = 4
	}
}

func dcnFaults(s Spec, fields int) []string {
	if s.CrossStructure == Stacked {
		return []string{`cross_structure: model dcn has its network beside the cross layers; "stacked" is of dcnv2`}
	}
	return crossFaults(s, fields)
}

func crossFaults(s Spec, _ int) []string {
	if s.CrossStructure != CrossNetOnly && len(s.Hidden) == 0 {
		return []string{`hidden: a network of no layers; cross_structure "crossnet_only" is the model without one`}
	}
	return nil
}

func dcnV2Faults(s Spec, fields int) []string {
	faults := crossFaults(s, fields)
	switch {
	case s.LowRank == 0 && s.Experts != 0:
		faults = append(faults, "experts: only a mixture has experts; set low_rank")
	case s.LowRank > 0 && s.Experts == 0:
		faults = append(faults, "experts: 0 is not in [1, 64]")
	}
	return faults
}

func dlrmDefaults(s *Spec) {
	s.Interaction = cmp.Or(s.Interaction, Dot)
}

func ffmFaults(s Spec, fields int) []string {
	if fields > 1 && s.EmbeddingDim > ColumnWidthMax/(fields-1) {
		return []string{fmt.Sprintf("embedding_dim: %d for each of %d other fields is more than the %d that a key can have",
			s.EmbeddingDim, fields-1, ColumnWidthMax)}
	}
	return pairFaults(s, fields)
}

func finalMLPDefaults(s *Spec) {
	s.Heads = cmp.Or(s.Heads, 1)
	if len(s.Hidden2) == 0 {
		s.Hidden2 = s.defaultHidden()
	}
}

func finalMLPFaults(s Spec, fields int) []string {
	var faults []string
	for _, h := range []struct {
		name   string
		hidden []int
	}{{"hidden", s.Hidden}, {"hidden2", s.Hidden2}} {
		if len(h.hidden) == 0 {
			faults = append(faults, h.name+": a network of no layers")
		} else if last := h.hidden[len(h.hidden)-1]; !s.residual() && s.Heads > 0 && last%s.Heads != 0 {
			faults = append(faults, fmt.Sprintf("heads: %d do not divide the last width of %s, %d", s.Heads, h.name, last))
		}
	}
	if s.residual() && s.Heads > 0 && s.TowerWidth%s.Heads != 0 {
		faults = append(faults, fmt.Sprintf("heads: %d do not divide the tower_width of %d", s.Heads, s.TowerWidth))
	}
	var seen []int
	for g, context := range [][]int{s.Context1, s.Context2} {
		name := fmt.Sprintf("context%d", g+1)
		if len(context) > 0 && len(s.GateHidden) == 0 {
			faults = append(faults, name+": there are no gates; set gate_hidden")
		}
		for i, f := range context {
			switch {
			case f < 0 || fields > 0 && f >= fields:
				faults = append(faults, fmt.Sprintf("%s[%d]: no field has the number %d", name, i, f))
			case slices.Contains(seen, f):
				faults = append(faults, fmt.Sprintf("%s[%d]: field %d steers a gate already", name, i, f))
			}
			seen = append(seen, f)
		}
	}
	return faults
}

func fwfmDefaults(s *Spec) {
	s.LinearType = cmp.Or(s.LinearType, FieldVector)
}

// pairFaults refuses a single field, which has no pairs.
func pairFaults(s Spec, fields int) []string {
	if fields == 1 {
		return []string{fmt.Sprintf("name: model %s needs two fields or more", s.Name)}
	}
	return nil
}

func xDeepFMDefaults(s *Spec) {
	if len(s.CINUnits) == 0 {
		s.CINUnits = []int{16, 16, 16}
	}
}

func xDeepFMFaults(s Spec, _ int) []string {
	if len(s.CINUnits) == 0 {
		return []string{"cin_units: an interaction network of no layers"}
	}
	return nil
}
