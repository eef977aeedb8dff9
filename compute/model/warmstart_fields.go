package model

import (
	"slices"
	"strings"
)

// A new field must change no score at first, and yet get a gradient. So either its rows are zero and the weights that read them
// are random, or it has trained rows of another field and these weights are zero.

// silentMark is in the name of every number that is zero while the rows of the new fields are. A product inherits it from a factor.
const silentMark = "\x00"

func isSilent(name string) bool { return strings.Contains(name, silentMark) }

// nameForWarmStart names the result of a block after the fields that it comes from, or else after the block.
func (a Axes) nameForWarmStart(b placed, in []axis) (names axis) {
	switch b.Type {
	case denseBlock.name:
		return denseAxis(b.Fields, a.net.sig.Dense)
	case embeddingBlock.name, historyBlock.name, weightsBlock.name, poolBlock.name, pairProductsBlock.name:
		names = a.nameParts(b, in)
	case zipBlock.name, selfAttentionBlock.name:
		names = byVector(b, in)
	case targetAttentionBlock.name:
		names = a.nameTargetAttention(b, in[0])
	case cinBlock.name:
		a.nameCIN(b, vectorsOf(in...))
	case sumVectorsBlock.name, addBlock.name:
		a.markTerms(b)
		if !slices.ContainsFunc(slices.Concat(in...), func(name string) bool { return !isSilent(name) }) {
			names = vectorAxis(b.Name+silentMark, b.width)
		}
	}
	if len(names) != b.width {
		return vectorAxis("block "+b.Name, b.width)
	}
	return names
}

// byVector names a result that has one vector for each vector of the input.
func byVector(b placed, in []axis) (names axis) {
	if b.Type == zipBlock.name {
		in = in[:1]
	}
	vectors := vectorsOf(in...)
	for _, vector := range vectors {
		if b.Type == selfAttentionBlock.name { // a vector of zeros attends to the others too
			vector = strings.ReplaceAll(vector, silentMark, "")
		}
		names = append(names, vectorAxis(b.Name+" "+vector, b.width/len(vectors))...)
	}
	return names
}

// products names the products of all numbers of one axis with all of another.
func products(first, second axis) (names axis) {
	for _, x := range first {
		for _, y := range second {
			names = append(names, x+" times "+y)
		}
	}
	return names
}

func (a Axes) nameCIN(b placed, vectors axis) {
	maps := vectors
	for k, units := range b.Hidden {
		if weight := b.params[2*k]; weight.Shape[1] == len(vectors)*len(maps) {
			a.tensors[weight.Name][1] = products(vectors, maps)
		}
		maps = vectorAxis("map", units)
	}
}

func (a Axes) nameTargetAttention(b placed, events axis) axis {
	for _, p := range b.params {
		switch strings.TrimPrefix(p.Name, b.Name) {
		case ".query", ".key", ".product":
			a.tensors[p.Name][1] = events
		case ".now":
			a.tensors[p.Name][0] = events[len(events)-p.Size():]
		}
	}
	return append(products(axis{b.Name + " sum", b.Name + " candidate"}, events), b.Name+" length")
}

// markTerms notes the linear blocks among the terms of a sum.
func (a Axes) markTerms(sum placed) {
	for _, b := range a.net.blocks {
		if b.Type == linearBlock.name && slices.Contains(sum.Inputs, b.Name) {
			a.terms[b.params[0].Name] = true
		}
	}
}
