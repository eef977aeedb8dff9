package optim

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
)

// belowOne is the largest float32 below 1.
const belowOne = 1 - 0x1p-24

// StepsMax bounds the steps of a schedule.
const StepsMax = 1 << 40

// most has the largest value of the shares; other numbers may be as large as a float32,
// steps up to StepsMax.
var most = map[string]float64{"beta1": belowOne, "beta2": belowOne, "momentum": 1, "decay_rate": 1, "least_rate": 1}

// words has what the settings accept that are no numbers.
var words = map[string][]string{
	"granularity": {Row, Field, Table},
	"convention":  {TFA, Apex},
	"schedule":    {Constant, StepDown, Cosine, Linear},
}

// Validate reports all faults of a configuration whose defaults are filled in.
func (c Config) Validate() error {
	d, ok := find(c.Name)
	if !ok {
		return fmt.Errorf("name: unknown optimizer %q: use one of %s", c.Name, strings.Join(append(Names(), EMA), ", "))
	}
	var faults []error
	fault := func(format string, args ...any) {
		faults = append(faults, fmt.Errorf(format, args...))
	}
	settings, defaults := reflect.ValueOf(c), reflect.ValueOf(d.defaults)
	for i, name := range settingNames() {
		v := settings.Field(i)
		switch {
		case name == "name":
		case !d.has(name):
			if given(v) {
				fault("%s: not a setting of %s", name, c.Name)
			}
		case v.CanFloat():
			top := most[name]
			top = cmp.Or(top, math.MaxFloat32)
			checkNumber(fault, name, v.Float(), top, given(defaults.Field(i)))
		case v.CanInt():
			checkNumber(fault, name, float64(v.Int()), StepsMax, false)
		case v.Kind() == reflect.String && !slices.Contains(words[name], v.String()):
			fault("%s: %q is not accepted: one of %s", name, v, strings.Join(words[name], ", "))
		}
	}
	c.together(fault)
	return errors.Join(faults...)
}

// checkNumber reports a number out of its bounds. Above 0 is one whose 0 means a default.
func checkNumber(fault func(format string, args ...any), name string, v, top float64, above bool) {
	switch {
	case above && !(v > 0 && v <= top):
		fault("%s: %v is not above 0 and at most %v", name, v, top)
	case !(v >= 0 && v <= top):
		fault("%s: %v is not between 0 and %v", name, v, top)
	}
}

// together reports faults between settings.
func (c Config) together(fault func(format string, args ...any)) {
	if c.TrustMax != 0 && c.TrustMin > c.TrustMax {
		fault("trust_min: %v is above trust_max %v", c.TrustMin, c.TrustMax)
	}
	if c.Version > CountingVersion {
		fault("version: %d is unknown: use 1 to %d, or upgrade fathom", c.Version, CountingVersion)
	}
	if c.Counts() {
		c.checkCounted(fault)
	}
	if c.Nesterov && c.Momentum == 0 {
		fault("nesterov: needs a momentum")
	}
	if c.EveryRow && c.Layerwise() && c.Granularity != Row {
		fault("every_row: needs granularity row: a larger layer has the rows that a step reaches")
	}
	falls := c.Schedule == StepDown || c.Schedule == Cosine || c.Schedule == Linear
	switch {
	case falls && c.DecaySteps == 0:
		fault("decay_steps: is required by schedule %s", c.Schedule)
	case !falls && c.DecaySteps != 0:
		fault("decay_steps: needs a schedule that falls: step, cosine or linear")
	}
	if c.DecayRate != 0 && c.Schedule != StepDown {
		fault("decay_rate: is a setting of schedule step")
	}
	if c.LeastRate != 0 && c.Schedule != Cosine && c.Schedule != Linear {
		fault("least_rate: is a setting of the schedules cosine and linear")
	}
}
