package serve

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/worker/dataset"
)

// currentVersion stands in a split for the version that answers requests which name none.
const currentVersion = "current"

// split shares the users among the versions of one model. Each has a range of the users' hashes, so one that grows keeps its users.
type split struct {
	model *followed // nil: there is no split
	// column has the user's id.
	column   string
	portions []portion
	warned   sync.Once
}

type portion struct {
	version string
	percent uint64
}

// userColumn returns the one with the user's id.
func (s *Server) userColumn() string {
	for _, name := range s.retrievers() {
		if e := s.models[name].standing.Load().current.model.Data.Events; e != nil {
			return cmp.Or(s.SplitBy, e.User)
		}
	}
	return cmp.Or(s.SplitBy, "user")
}

// parseSplit takes texts such as canary=10 or ranker/canary=10, and checks that the model has these versions.
func (s *Server) parseSplit() error {
	var sum uint64
	for _, text := range s.Split {
		name, number, _ := strings.Cut(text, "=")
		f, version, err := s.splitModel(name)
		if err != nil {
			return fault.Input(fmt.Errorf("--split %.40q: %w", text, err))
		}
		percent, err := strconv.ParseUint(number, 10, 7)
		again := slices.ContainsFunc(s.split.portions, func(p portion) bool { return p.version == version })
		if err != nil || version == "" || again || cmp.Or(s.split.model, f) != f {
			return fault.Input(fmt.Errorf("--split %.40q: want different versions of one model with their percentages, such as stable=90,canary=10", text))
		}
		if _, err := f.standing.Load().find(version); err != nil && version != currentVersion {
			return fault.Input(fmt.Errorf("--split: model %s has %w", f.name, err))
		}
		s.split.model = f
		s.split.portions = append(s.split.portions, portion{version, percent})
		sum += percent
	}
	if len(s.Split) > 0 && sum != 100 {
		return fault.Input(fmt.Errorf("--split: the percentages add up to %d, and not to 100", sum))
	}
	s.split.column = s.userColumn()
	if f := s.split.model; f != nil {
		f.accept(s.split.column)
	}
	return nil
}

// splitModel takes MODEL/VERSION apart. A version alone is one of the only retrieval model, or of the only model.
func (s *Server) splitModel(text string) (_ *followed, version string, _ error) {
	if name, version, cut := strings.Cut(text, "/"); cut && s.models[name] != nil {
		return s.models[name], version, nil
	}
	if able := s.retrievers(); len(able) == 1 {
		return s.models[able[0]], text, nil
	}
	if f, err := s.model(""); err == nil {
		return f, text, nil
	}
	return nil, "", errors.New("there are several models: name one before each version, as in ranker/stable=90,ranker/canary=10")
}

// versionOf returns that of a user, or "" for the current one. That also stands in for a label which was removed.
func (s *split) versionOf(user string) string {
	is := s.model.standing.Load()
	at := random.Word(dataset.IDsOf(is.current.model.Data).Key(user), 100) % 100
	for _, p := range s.portions {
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
