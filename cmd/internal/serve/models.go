package serve

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"
)

// ModelStatus is what GET /v1/models reports about a model. Its first members describe the current version.
type ModelStatus struct {
	Name    string `json:"name"`
	Version string `json:"version"`
	Hash    string `json:"state_hash"`
	Step    uint64 `json:"step"`
	// From is the location of the current version, and Before that of the previous one.
	From   string `json:"from"`
	Before string `json:"before,omitempty"`
	// Pending is the location of the store's current model while another one answers.
	Pending string `json:"pending,omitempty"`
	// Refused is an artifact that cannot be loaded, and Error says why. Without Error, it was rolled back.
	Refused string     `json:"refused,omitempty"`
	Error   string     `json:"error,omitempty"`
	Retry   *time.Time `json:"retry,omitempty"`
	// Warning is set if the store has not recorded a rollback, or if one has brought removed users back.
	Warning string `json:"warning,omitempty"`
	// Items counts those of the catalog in service, and CatalogError is why its changed files are not.
	Items        int             `json:"items,omitempty"`
	CatalogError string          `json:"catalog_error,omitempty"`
	Versions     []VersionStatus `json:"versions"`
}

// VersionStatus describes a loaded version.
type VersionStatus struct {
	Version   string    `json:"version"`
	Labels    []string  `json:"labels,omitempty"`
	Hash      string    `json:"state_hash"`
	From      string    `json:"from"`
	Published time.Time `json:"published"`
}

func (f *followed) status() ModelStatus {
	is := f.standing.Load()
	v := is.current
	s := ModelStatus{Name: f.name, Version: v.id(), Hash: v.model.Hash, Step: v.model.Step, From: v.at, Refused: is.left}
	if asked := f.pointed.Load(); asked != nil && is.inUse(*asked).at != v.at && asked.at != is.left {
		s.Pending = asked.at
	}
	if n := len(is.history); n > 0 {
		s.Before = is.history[n-1].at
	}
	if len(is.refused) > 0 {
		at := slices.Max(slices.Collect(maps.Keys(is.refused))) // the newest
		s.Refused, s.Error, s.Retry = at, is.refused[at].why.Error(), new(is.refused[at].retry)
	}
	if _, local := is.local[is.left]; local {
		s.Warning = "the rollback holds only in this process, until it restarts, because it could not be written to a model store " +
			"(the log says why): use fathom store back"
	}
	if is.revived != "" {
		s.Warning = strings.TrimPrefix(s.Warning+"; "+is.revived, "; ")
	}
	s.CatalogError = *cmp.Or(f.catalogError.Load(), new(string))
	if c := f.items(); c != nil {
		s.Items = c.Len()
	}
	for _, v := range is.all() {
		one := VersionStatus{Version: v.id(), Hash: v.model.Hash, From: v.at, Published: v.published.UTC()}
		for _, label := range slices.Sorted(maps.Keys(is.labels)) {
			if is.labels[label] == v {
				one.Labels = append(one.Labels, label)
			}
		}
		s.Versions = append(s.Versions, one)
	}
	return s
}

// list answers GET /v1/models.
func (s *Server) list(w http.ResponseWriter, _ *http.Request) {
	all := make([]ModelStatus, 0, len(s.models))
	for _, name := range slices.Sorted(maps.Keys(s.models)) {
		all = append(all, s.models[name].status())
	}
	answer(w, map[string][]ModelStatus{"models": all})
}

// versionsOf lists what the Open Inference Protocol accepts as a version of a model: first the hash of the version that
// was asked about, and then the ids and labels of all.
func (s *Server) versionsOf(model, hash string) []string {
	m, err := s.model(model)
	if err != nil {
		return []string{hash}
	}
	return append([]string{hash}, m.standing.Load().names()...)
}
