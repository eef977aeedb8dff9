package job

import (
	"encoding/json"
	"errors"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/fathom-train/fathom/compute/model"
)

// This file has all that concerns the jobs which earlier releases have stored in artifacts, checkpoints, etcd and working
// directories.
//
// Up to 0.9, a job file without spec.defaults got the rules of the first release, and was stored with the value 0 or 1. Such a
// job has all its values once it has begun, and trains like one with defaults: none. If it was stored before its records were
// counted, today's rules work out the settings that it lists in Spec.Auto.

const firstDefaultsGone = "version 1 of the defaults is gone: remove this setting to get today's rules, or write `defaults: none` to train exactly what the job spells out"

// onceOpen has the settings that only a stored job can list in Spec.Auto.
var onceOpen = []string{"train.new_row_boost", denseOptimizer + ".coupled"}

// ofFirstRelease reports whether a stored job got the rules of the first release.
func (d Defaults) ofFirstRelease() bool { return d == 0 || d == 1 }

// inDigest makes the two spellings of the first release's rules equal.
func (d Defaults) inDigest() Defaults {
	if d.ofFirstRelease() {
		return 0
	}
	return d
}

// likeEarlierRelease gives a job that was parsed today what an earlier release has made of the same file, so that an upgrade
// does not turn a job that has begun into another one. open has the settings that the file leaves out.
func (j *Job) likeEarlierRelease(stored *Job, open []string) {
	s, was := &j.Spec, &stored.Spec
	if d := &s.Data; d.Rules == RulesDefault && was.Data.Rules >= RulesNormal && was.Data.Rules < d.Rules {
		d.Rules = was.Data.Rules
		if d.Quotes == QuotesAuto {
			d.Quotes = was.Data.Quotes
		}
	}
	if s.From != nil && was.From != nil {
		s.From.Lanes = was.From.Lanes
	}
	if !was.Defaults.ofFirstRelease() || s.Defaults.ofFirstRelease() {
		return
	}
	s.Defaults = was.Defaults
	setDefault(&s.Train.NewRowBoost, was.Train.NewRowBoost)
	if slices.Contains(open, denseOptimizer+autoRate) && was.Train.DenseOptimizer != nil { // it had all settings of the other optimizer
		s.Train.DenseOptimizer = new(*was.Train.DenseOptimizer)
	}
}

// addedRules are the settings whose rules some release did not have.
var addedRules = []string{autoLinearRate, autoState, autoSettled, autoSample, autoFieldScales, autoCenter, autoCountFirst}

// predates reports whether the job was read by a release that did not have the rule for a setting yet. It keeps what that
// release did, and its file is the same job as before.
func (j *Job) predates(path string) bool {
	if path == autoCompute {
		return !j.LeavesOpen(path) && j.Spec.Train.Compute == model.F32
	}
	if path == autoShared {
		return !j.LeavesOpen(path)
	}
	value := valueAt(reflect.ValueOf(&j.Spec), path)
	added := strings.HasSuffix(path, autoVersion) || slices.Contains(addedRules, path)
	return added && !slices.Contains(j.Spec.Auto, path) && value.IsValid() && value.IsZero()
}

// withoutFirstDefaults gives today's rules to a stored job file that names those of the first release, so that its follower goes on.
func withoutFirstDefaults(root *yaml.Node) {
	spec := lookUp(root, "spec")
	if named := lookUp(spec, "defaults"); named != nil && (named.Value == "0" || named.Value == "1") {
		remove(spec, "defaults")
	}
}

// unshared returns the file of a follower that has begun before a named optimizer held for the network too, with the meaning that it had then.
func (s *Source) unshared() (*Source, error) {
	j, err := s.Job()
	if err != nil || !j.LeavesOpen(autoShared) {
		return s, err
	}
	return s.with(edit{"spec." + denseOptimizer, struct{}{}})
}

// namingLAMB writes out the optimizers of a stored job file whose learning rates are refused today without a name.
func namingLAMB(root *yaml.Node) error {
	j, given, err := decoderOf("", root, nil).parse(cloneTree(root), false)
	if err != nil || len(j.starvingRates(given)) == 0 {
		return nil // the caller parses the file, and reports its faults
	}
	return errors.Join(applySet(root, 1, "spec."+rowOptimizer+".name="+j.Spec.Train.Optimizer.Name),
		applySet(root, 1, "spec."+denseOptimizer+".name="+j.Spec.Train.DenseOptimizer.Name))
}

// UpgradeJSON makes a job file in JSON, as the operator has stored it, valid today.
func UpgradeJSON(text []byte) ([]byte, error) {
	root, err := parseTree("", text)
	if err != nil {
		return nil, err
	}
	withoutFirstDefaults(root)
	if err := namingLAMB(root); err != nil {
		return nil, err
	}
	var file any
	if err := root.Decode(&file); err != nil {
		return nil, err
	}
	return json.Marshal(file)
}
