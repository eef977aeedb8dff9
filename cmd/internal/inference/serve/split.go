package serve

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/fault"
)

// currentVersion stands in a split for the version that answers requests which name none.
const currentVersion = "current"

// split shares the users among versions. Each has a range of the users' hashes, so one that grows keeps its users.
type split []portion

type portion struct {
	version string
	percent uint64
}

// parseSplit takes texts such as canary=10, and checks that the only retrieval model has these versions.
func (s *Server) parseSplit(texts []string) (all split, err error) {
	able := s.retrievers()
	if len(texts) > 0 && len(able) != 1 {
		return nil, fault.Input(errors.New("--split needs exactly one model that recommends items"))
	}
	var sum uint64
	for _, text := range texts {
		version, number, _ := strings.Cut(text, "=")
		percent, err := strconv.ParseUint(number, 10, 7)
		if err != nil || version == "" || slices.ContainsFunc(all, func(p portion) bool { return p.version == version }) {
			return nil, fault.Input(fmt.Errorf("--split %.40q: want different versions with their percentages, such as stable=90,canary=10", text))
		}
		if _, err := s.models[able[0]].standing.Load().find(version); err != nil && version != currentVersion {
			return nil, fault.Input(fmt.Errorf("--split: model %s has %w", able[0], err))
		}
		all, sum = append(all, portion{version, percent}), sum+percent
	}
	if len(all) > 0 && sum != 100 {
		return nil, fault.Input(fmt.Errorf("--split: the percentages add up to %d, and not to 100", sum))
	}
	return all, nil
}

// versionOf returns that of a user's key, or "" for the current one. That also stands in for a label which was removed.
func (all split) versionOf(user uint64, is *standing) string {
	at := random.Word(user, 100) % 100
	for _, p := range all {
		if at >= p.percent {
			at -= p.percent
			continue
		}
		if _, err := is.find(p.version); err == nil {
			return p.version
		}
		break
	}
	return ""
}
