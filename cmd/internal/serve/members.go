package serve

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/dataset/request"
)

// This file finds the columns among the members of a record. A member with exactly the name of a column is read at once.
// One that is spelled differently, or that lies in a nested object, is set aside until the record ends, because a member
// with a closer name may follow.

// meaning is what the name or path of a member stands for.
type meaning struct {
	path   []byte
	column int // -1: none
	exact  bool
	below  []int // the columns within it
}

// Only so many meanings are remembered, and only those of short paths, because readers are reused.
const (
	meaningsMax  = 4096
	pathBytesMax = 256
)

// meaningOf looks up the next member of a record, which mostly has the same name as in the record before.
func (d *reader) meaningOf(path []byte) meaning {
	n := d.member
	if n < len(d.meanings) && bytes.Equal(d.meanings[n].path, path) {
		d.member++
		return d.meanings[n]
	}
	m := meaning{column: d.request.Column(path), below: d.request.Below(path)}
	m.exact = m.column >= 0 && d.request.Columns()[m.column] == string(path)
	if m.column < 0 && m.below == nil {
		d.unread.Add(path)
	}
	if n < meaningsMax && len(path) <= pathBytesMax {
		if n == len(d.meanings) {
			d.meanings = slices.Grow(d.meanings, 1)[:n+1]
		}
		m.path = append(d.meanings[n].path[:0], path...)
		d.meanings[n] = m
		d.member++
	}
	return m
}

// place is where a member lies within its record.
type place struct {
	nested  bool
	lists   int // how many lists are around it
	element int // its number in the innermost one, from 1
}

// aside is the value of a column that was set aside.
type aside struct {
	// distance is how far the member is from having the column's name. The least one wins; 0: there is no value.
	distance int
	json     []byte
	// elements is the length of the list that a path led through. json then lacks its closing bracket.
	elements int
	// err refuses the record, unless a closer member takes the place of this one.
	err error
}

// members reads a record. read is called for each column that it has, when d.json is at the value.
func (d *reader) members(what string, read func(c int) error) error {
	d.member, d.direct = 0, d.direct[:0]
	err := d.object(what, func(name []byte) error {
		m := d.meaningOf(name)
		if m.exact && m.below == nil {
			d.direct = append(d.direct, m.column)
			return read(m.column)
		}
		return d.visit(name, m, place{})
	})
	if err != nil {
		return err
	}
	for _, c := range d.waiting {
		a := &d.asides[c]
		if a.distance = 0; slices.Contains(d.direct, c) {
			continue
		}
		if a.err != nil {
			return d.at(fmt.Errorf("column %q %w", d.request.Columns()[c], a.err))
		}
		if a.elements > 0 {
			a.json = append(a.json, ']')
		}
		if err := d.reread(a.json, &d.again, func() error { return read(c) }); err != nil {
			return err
		}
	}
	d.waiting = d.waiting[:0]
	return nil
}

// source is a decoder with its input.
type source struct {
	json jsontext.Decoder
	text bytes.Buffer
}

// reread calls f while d.json is at the beginning of text.
func (d *reader) reread(text []byte, with *source, f func() error) error {
	outer := d.json
	with.text = *bytes.NewBuffer(text)
	with.json.Reset(&with.text, lenient...)
	d.json = &with.json
	err := f()
	d.json = outer
	return err
}

// visit sets aside what the value of a member has for the model.
func (d *reader) visit(path []byte, m meaning, at place) error {
	switch {
	case m.column < 0 && m.below == nil:
		return d.skip(path)
	case m.column < 0:
		d.path = append(d.path[:0], path...)
		return d.within(m.below, at)
	}
	d.path = append(d.path[:0], path...) // path is gone when the value is read
	v, err := d.json.ReadValue()
	if err != nil {
		return err
	}
	d.setAside(m, at, v)
	if m.below == nil || v.Kind() != '{' && v.Kind() != '[' {
		return nil
	}
	objection := d.objection // the member is a column, so all of it is read
	defer func() { d.objection = objection }()
	return d.reread(v, new(source), func() error { return d.within(m.below, at) })
}

// skip passes over a member that the model does not read.
func (d *reader) skip(path []byte) error {
	if d.objection == nil {
		d.objection = d.at(fmt.Errorf("the model reads no column %q", show.Clip(string(path), 40)))
	}
	return d.json.SkipValue()
}

// within reads the value at d.path, in which the columns below are expected.
func (d *reader) within(below []int, at place) error {
	end := len(d.path)
	kind := d.json.PeekKind()
	if object, err := d.objectInOtherWords(kind, below); err != nil {
		return err
	} else if object != nil {
		defer func(was bool) { d.reworded = was }(d.reworded)
		d.reworded = true
		return d.reread(object, new(source), func() error { return d.within(below, at) })
	}
	switch kind {
	case '{':
		at.nested = true
		return d.object("the member", func(name []byte) error {
			d.path = append(append(d.path[:end], '.'), name...)
			return d.visit(d.path, d.meaningOf(d.path), at)
		})
	case '[':
		return d.elements(below, at)
	case 'n':
		d.excuse(below)
		return d.json.SkipValue()
	}
	return d.skip(d.path)
}

// objectInOtherWords reads the next value if it may be a text with an object in it, or a map that is written as a list. It returns
// that object, or else the value itself. Paths that name the keys and the values of such a list read it as it is.
func (d *reader) objectInOtherWords(kind jsontext.Kind, below []int) (object []byte, err error) {
	ofEntries := func(c int) bool {
		name := d.request.Columns()[c]
		return kind == '[' && (strings.HasSuffix(name, ".key") || strings.HasSuffix(name, ".value"))
	}
	if d.reworded || d.tensors || kind != '"' && kind != '[' || slices.ContainsFunc(below, ofEntries) {
		return nil, nil
	}
	var value jsontext.Value
	object = request.ObjectIn(d.json.UnreadBuffer(), func() []byte {
		value, err = d.json.ReadValue()
		return value
	})
	if object == nil {
		object = bytes.Clone(value)
	}
	return object, err
}

// elements reads a list of objects. A path through it stands for the list of their members.
func (d *reader) elements(below []int, at place) error {
	end, objects := len(d.path), false
	at.lists, at.element = at.lists+1, 0
	err := d.until(']', func() error {
		if at.element++; at.element > listMax {
			return d.at(fmt.Errorf("%q: a list has at most %d values", show.Clip(string(d.path[:end]), 40), listMax))
		}
		d.path, objects = d.path[:end], objects || d.json.PeekKind() == '{'
		return d.within(below, at)
	})
	if err != nil {
		return err
	}
	if at.element == 0 {
		d.excuse(below)
	}
	if d.columnar && objects && at.lists == 1 { // the elements are the records, and the last ones may lack a member
		for _, c := range below {
			if a := &d.asides[c]; a.elements > 0 && a.distance > 0 {
				a.pad(at.element)
			} else if a.distance == 0 {
				d.claim(c, farthest).pad(at.element)
			}
		}
	}
	return nil
}

// excuse lets a request lack columns, because what they would lie within is null or an empty list.
func (d *reader) excuse(columns []int) {
	for _, c := range columns {
		d.excused[c] = true
	}
}

// farthest is the distance of a nested member that is spelled differently.
const farthest = 4

// setAside keeps the value of a column, unless a member with a closer name has given one.
func (d *reader) setAside(m meaning, at place, v jsontext.Value) {
	distance := farthest
	if !at.nested {
		distance -= 2
	}
	if m.exact {
		distance--
	}
	a := &d.asides[m.column]
	switch {
	case a.distance > 0 && a.distance < distance:
		return
	case a.distance != distance:
		d.claim(m.column, distance)
	case a.err == nil && (a.elements == 0 || a.elements >= at.element):
		a.err = errTwice
	}
	switch at.lists {
	case 0:
		a.json = append(a.json, v...)
	case 1:
		if d.columnar {
			a.pad(at.element - 1)
		}
		a.add(v)
		a.elements = at.element
	default:
		a.err = errLists
	}
}

var (
	errTwice = errors.New("is there twice")
	errLists = errors.New("lies in a list within a list, but a path leads through one list at most")
)

// claim empties what is set aside for a column.
func (d *reader) claim(c, distance int) *aside {
	a := &d.asides[c]
	if a.distance == 0 {
		d.waiting = append(d.waiting, c)
	}
	*a = aside{distance: distance, json: a.json[:0]}
	return a
}

// add appends an element to the list.
func (a *aside) add(v []byte) {
	before := byte(',')
	if len(a.json) == 0 {
		before = '['
	}
	a.json = append(append(a.json, before), v...)
}

// pad appends nulls until the list has n elements.
func (a *aside) pad(n int) {
	for ; a.elements < n; a.elements++ {
		a.add([]byte("null"))
	}
}
