package optim

import (
	"slices"
	"strings"
	"sync"
)

// definition is what an optimizer's file contributes. How many slots it has and what a
// step does is said by the Optimizer that build returns.
type definition struct {
	name string
	// about explains the name in the job's reference, where that needs it.
	about string
	// settings lists the members of Config that the optimizer has, by their names in a
	// job, beside those of the learning rate, which all have.
	settings string
	// defaults are what settings mean that are zero. One that has a default is above 0.
	defaults Config
	// layerwise says that build returns a Layerwise.
	layerwise bool
	// dense names what updates the network in the place of an optimizer of rows.
	dense string
	// statistic says that it follows statistics: it has no learning rate, and no job names it.
	statistic bool
	// build makes the optimizer from a valid configuration.
	build func(c Config) Optimizer
}

// definitions lists the optimizers in the order in which the job's reference tells their
// settings.
var definitions = []definition{
	lambDefinition, adamDefinition, adamWDefinition, cowClipDefinition,
	sgdDefinition, larsDefinition, adaGradDefinition, rowAdaGradDefinition, ftrlDefinition, emaDefinition, sumDefinition,
}

// rateSettings are those of everything that has a learning rate.
const rateSettings = "learning_rate warmup_steps schedule decay_steps decay_rate least_rate since"

// find returns the definition of the named optimizer.
func find(name string) (definition, bool) {
	for _, d := range definitions {
		if d.name == name {
			return d, true
		}
	}
	return definition{}, false
}

// settingsOf has all settings of every optimizer, by its name.
var settingsOf = sync.OnceValue(func() map[string][]string {
	all := map[string][]string{}
	for _, d := range definitions {
		all[d.name] = append(strings.Fields(d.settings), "version", "average_steps", "average_stops")
		if !d.statistic {
			all[d.name] = append(all[d.name], strings.Fields(rateSettings)...)
		}
	}
	return all
})

// has reports whether the optimizer has a setting.
func (d definition) has(setting string) bool { return slices.Contains(settingsOf()[d.name], setting) }

// Names returns the names of the optimizers that train, the layer-wise ones first.
func Names() []string {
	var layerwise, others []string
	for _, d := range definitions {
		switch {
		case d.statistic:
		case d.layerwise:
			layerwise = append(layerwise, d.name)
		default:
			others = append(others, d.name)
		}
	}
	return append(layerwise, others...)
}
