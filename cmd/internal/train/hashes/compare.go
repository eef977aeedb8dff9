package hashes

import (
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/fault"
)

// Compare reports where two runs part.
func Compare(x, y *History) (text string, same bool, err error) {
	common := slices.DeleteFunc(x.wholeSteps(), func(s uint64) bool { return !y.whole(s) })
	if len(common) == 0 {
		return "", false, fault.Input(errors.New("the runs have no step in common of which all shards are known"))
	}
	for i, step := range common {
		if x.model(step) == y.model(step) {
			continue
		}
		var b strings.Builder
		fmt.Fprintf(&b, "the runs differ from step %d on: %s and %s", step, x.model(step), y.model(step))
		if i > 0 {
			fmt.Fprintf(&b, "\nthe last step at which they are equal is %d", common[i-1])
		} else if step > 0 {
			b.WriteString("\nno earlier step is known of both, so they may have parted before")
		}
		tx, ty := x.tables(step), y.tables(step)
		for _, t := range slices.Sorted(maps.Keys(tx)) {
			if tx[t] != ty[t] {
				fmt.Fprintf(&b, "\ntable %s differs%s", t, shardsOf(x, y, step, t))
			}
		}
		for _, t := range slices.Sorted(maps.Keys(ty)) {
			if _, ok := tx[t]; !ok {
				fmt.Fprintf(&b, "\ntable %s is only in the second run", t)
			}
		}
		return b.String(), false, nil
	}
	return fmt.Sprintf("equal at all %d common steps, %d to %d", len(common), common[0], common[len(common)-1]), true, nil
}

// shardsOf lists the shards in which a table differs, when they can be compared.
func shardsOf(x, y *History, step uint64, table string) string {
	if !maps.Equal(x.ranges, y.ranges) {
		return " (the runs have other shards, so they are not compared)"
	}
	var differ []string
	for _, s := range slices.Sorted(maps.Keys(x.ranges)) {
		if x.steps[step][part{s, table}] != y.steps[step][part{s, table}] {
			differ = append(differ, fmt.Sprint(s))
		}
	}
	return " in shard " + strings.Join(differ, ", ")
}

// Step is the hash of the model after one step.
type Step struct {
	Job       string            `json:"job"`
	Step      uint64            `json:"step"`
	StateHash string            `json:"state_hash"`
	Tables    map[string]string `json:"tables"`
}

// At returns the hash after a step; -1 means the last one that all shards have.
func (h *History) At(step int64) (*Step, error) {
	steps := h.wholeSteps()
	if len(steps) == 0 {
		return nil, errors.New("no step has a recorded hash on every shard")
	}
	at := steps[len(steps)-1]
	if step >= 0 {
		at = uint64(step)
	}
	if !h.whole(at) {
		return nil, fault.Input(fmt.Errorf("the hash of step %d is not known, only of steps between %d and %d", at, steps[0], steps[len(steps)-1]))
	}
	s := &Step{Job: h.job, Step: at, StateHash: h.model(at), Tables: map[string]string{}}
	for table, hash := range h.tables(at) {
		s.Tables[table] = hex.EncodeToString(hash[:])
	}
	return s, nil
}
