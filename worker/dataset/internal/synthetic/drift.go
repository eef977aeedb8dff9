package synthetic

import (
	"github.com/fathom-train/fathom/compute/random"
)

const (
	// turnover is the share of a field's ids that is gone on the next day, with others in
	// their place.
	turnover = 0.1
	// turn is the tangent of half of the angle by which the weights of an id turn in a day
	// towards others, without growing: after a week a seventh of them is new.
	turn = 0.01
)

// age brings the teacher from day 0 to its day. The weights of new ids are drawn as those of
// the first ones were, and scaled by the same factors.
func (t *Teacher) age(linear, latent float64) {
	keeps, takes := turned(t.Conf.Day)
	for i := range t.fields {
		f := &t.fields[i]
		if f.tail != nil {
			f.tail.day = t.Conf.Day
			continue
		}
		came := f.comeAndGo(random.Stream(t.Conf.Seed, random.Teacher, 3, uint64(i), 0), t.Conf.Day)
		for id := range f.linear {
			from := random.Stream(t.Conf.Seed, random.Teacher, 4, uint64(i), uint64(came[id]))
			mix := func(weight *float32, place uint64, scale float64) {
				if came[id] > 0 {
					*weight = float32(float64(bell(random.Word(from, 2*place))) * scale)
				}
				*weight = float32(float64(keeps*float64(*weight)) + float64(takes*float64(float64(bell(random.Word(from, 2*place+1)))*scale)))
			}
			if f.width > 0 {
				mix(&f.linear[id], uint64(id), linear)
			}
			for d := range f.width {
				mix(&f.latent[id*f.width+d], 1<<32+uint64(id*f.width+d), latent)
			}
		}
	}
}

// turned returns the cosine and the sine of the angle by which weights have turned on a day. The formula is rational, because
// products and quotients have the same bits on every platform.
func turned(day int) (keeps, takes float64) {
	days := float64(turn * float64(day))
	square := float64(days * days)
	return (1 - square) / (1 + square), 2 * days / (1 + square)
}

// cameOn returns the last day, up to the given one, on which another id has taken the place of a number.
func cameOn(stream uint64, id, day int) int {
	for day > 0 && random.Unit(random.Word(stream, uint64(id)<<16+uint64(day))) >= turnover {
		day--
	}
	return day
}

// comeAndGo names the ids that a categorical field has on a day, and returns since which day it
// has each. The values of numeric fields stay.
func (f *teacherField) comeAndGo(stream uint64, day int) (came []int) {
	n := len(f.ids.cut)
	came = make([]int, max(n, len(f.linear)))
	if f.numeric {
		return came
	}
	f.values = make([]int32, n)
	for id := range n {
		came[id] = cameOn(stream, id, day)
		f.values[id] = int32(id + n*came[id])
	}
	return came
}

// valueOf is what an id is called.
func (f *teacherField) valueOf(id int32) int32 {
	if f.values == nil {
		return id
	}
	return f.values[id]
}
