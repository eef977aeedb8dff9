package delta

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"path"
	"slices"
	"strings"
)

// action is one line of a commit or one row of a checkpoint. Other kinds than these do not concern a reader.
type action struct {
	Add, Remove, Sidecar *fileAction
	Protocol             *protocol
	MetaData             *metadata
}

type fileAction struct {
	Path             string
	PartitionValues  map[string]string
	ModificationTime int64
	DeletionVector   Vector
}

type protocol struct {
	MinReaderVersion int64
	ReaderFeatures   []string
}

type metadata struct {
	SchemaString     string
	PartitionColumns []string
	Configuration    map[string]string
}

// state is a table while its log is replayed.
type state struct {
	Table
	protocol *protocol
	metadata *metadata
	// sidecars are the files in which a V2 checkpoint has its data files.
	sidecars []string
}

// lineMax bounds an action, which may hold a schema or the statistics of all columns.
const lineMax = 64 << 20

// commit applies a commit, or a checkpoint in JSON.
func (s *state) commit(in io.ReaderAt, size int64) error {
	lines := bufio.NewScanner(io.NewSectionReader(in, 0, size))
	lines.Buffer(nil, lineMax)
	var actions []action
	for n := 1; lines.Scan(); n++ {
		if len(bytes.TrimSpace(lines.Bytes())) == 0 {
			continue
		}
		var a action
		if err := json.Unmarshal(lines.Bytes(), &a); err != nil {
			return errors.Join(lines.Err(), fmt.Errorf("line %d: %w", n, err))
		}
		actions = append(actions, a)
	}
	if err := lines.Err(); err != nil {
		return err
	}
	if len(actions) == 0 {
		return errors.New("it is empty")
	}
	// The actions of a commit have no order. A file that is both removed and added has got another deletion vector.
	slices.SortStableFunc(actions, func(a, b action) int { return rank(a) - rank(b) })
	for _, a := range actions {
		s.apply(a)
	}
	return nil
}

func rank(a action) int {
	if a.Remove != nil {
		return 0
	}
	return 1
}

func (s *state) apply(a action) {
	if a.Protocol != nil {
		s.protocol = a.Protocol
	}
	if a.MetaData != nil {
		s.metadata = a.MetaData
	}
	if a.Sidecar != nil {
		s.sidecars = append(s.sidecars, "_sidecars/"+path.Base(a.Sidecar.path()))
	}
	if a.Remove != nil {
		if s.Files[a.Remove.path()].Vector.same(a.Remove.DeletionVector) {
			delete(s.Files, a.Remove.path())
		}
		s.Removed[a.Remove.path()] = true
	}
	if a.Add != nil {
		s.Files[a.Add.path()] = File{Written: a.Add.ModificationTime, Partition: a.Add.PartitionValues, Vector: a.Add.DeletionVector}
	}
}

// path decodes the path of a file, which the log has as a URI.
func (a *fileAction) path() string {
	p, err := url.PathUnescape(a.Path)
	if err != nil {
		p = a.Path
	}
	return path.Clean(p)
}

// supported are the reader features that fathom has, or that only concern columns which it cannot read.
var supported = []string{"columnMapping", "deletionVectors", "timestampNtz", "v2Checkpoint", "vacuumProtocolCheck",
	"variantType", "variantType-preview", "variantShredding", "variantShredding-preview"}

// finish checks that reading the table's files gives its rows.
func (s *state) finish() (*Table, error) {
	if s.protocol == nil || s.metadata == nil {
		return nil, errors.New("its log is damaged: it has no protocol or no metadata")
	}
	if v := s.protocol.MinReaderVersion; v > 3 {
		return nil, unsupported(fmt.Sprintf("reader version %d", v))
	}
	for _, feature := range s.protocol.ReaderFeatures {
		if !slices.Contains(supported, feature) {
			return nil, unsupported(fmt.Sprintf("%q", feature))
		}
	}
	for _, p := range slices.Sorted(maps.Keys(s.Files)) {
		if first, _, _ := strings.Cut(p, "/"); first == "" || first == ".." || strings.HasSuffix(first, ":") && !strings.Contains(first, "=") {
			return nil, unsupported("data files outside its folder (a shallow clone)")
		}
	}
	s.Rewritten = len(s.Removed) > 0
	return &s.Table, s.readSchema(s.metadata)
}
