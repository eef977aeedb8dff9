package artifact

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strconv"

	"github.com/fathom-train/fathom/ps/checkpoint"
)

// formatEnsemble is the format of a manifest that lists members instead of tables.
const formatEnsemble = 3

// MembersMax is the largest number of members of an ensemble.
const MembersMax = 32

// ErrEnsemble says that an artifact is an ensemble, where a single model is needed. Such an error also wraps ErrFormat.
var ErrEnsemble = errors.New("it is an ensemble")

// Ensemble is the manifest of an artifact whose score is the mean of those of its members. Each member is a whole
// artifact in the folder that MemberDir names.
type Ensemble struct {
	Format  int    `json:"format"`
	Program string `json:"program"`
	Name    string `json:"job"`
	// StateHash is EnsembleHash of the members.
	StateHash string             `json:"state_hash"`
	Scores    []checkpoint.Score `json:"scores"`
	// MeasuredScores are those from before a final stage.
	MeasuredScores []checkpoint.Score `json:"measured_scores,omitempty"`
	Members        []Version          `json:"members"`
}

// MemberDir is the folder of the member with an index.
func MemberDir(i int) string { return "member-" + strconv.Itoa(i+1) }

// EnsembleHash identifies the ensemble of some models, in their order. It has the length of a state hash.
func EnsembleHash(members []Version) string {
	sum := sha256.New()
	for _, m := range members {
		fmt.Fprintln(sum, m.StateHash)
	}
	return hex.EncodeToString(sum.Sum(nil)[:16])
}

// parseEnsemble returns nil for the manifest of anything else, and leaves it to parseManifest.
func parseEnsemble(text []byte) (*Ensemble, error) {
	if !checkpoint.IsEnsemble(text) {
		return nil, nil
	}
	e := new(Ensemble)
	if err := unseal(ManifestName, text, formatEnsemble, e); err != nil {
		return nil, err
	}
	if n := len(e.Members); e.Format != formatEnsemble || n < 2 || n > MembersMax || e.StateHash != EnsembleHash(e.Members) {
		return nil, damaged("an ensemble has format %d, 2 to %d members and their hash; this one has format %d and %d members", formatEnsemble, MembersMax, e.Format, n)
	}
	return e, nil
}

// ensembleError refuses an ensemble of so many members where a single model is needed.
type ensembleError int

func (n ensembleError) Error() string {
	return fmt.Sprintf("%v of %d models, and this needs a single model: name one of its folders %s to %s", ErrEnsemble, int(n), MemberDir(0), MemberDir(int(n)-1))
}

func (ensembleError) Unwrap() []error { return []error{ErrEnsemble, ErrFormat} }

// EnsembleAt reads the manifest of the ensemble in a directory or at a URL. It returns nil if there is none.
func EnsembleAt(ctx context.Context, location string) (*Ensemble, error) {
	text, err := readSmall(ctx, location, ManifestName, manifestMax)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var e *Ensemble
	if err == nil {
		e, err = parseEnsemble(text)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", location, err)
	}
	return e, nil
}

// Check reports an error unless a manifest is that of the member with an index.
func (e *Ensemble) Check(i int, m *Manifest) error {
	v, err := versionOf(m)
	if err == nil && v != e.Members[i] {
		err = damaged("%s has another model than the ensemble was made of", MemberDir(i))
	}
	return err
}

// WriteEnsemble fills in the members of e from the artifacts in some directories, and writes the ensemble to dir, which
// must not exist. It is there whole or not at all.
func WriteEnsemble(dir string, e *Ensemble, members []string) error {
	if len(members) < 2 || len(members) > MembersMax {
		return fmt.Errorf("an ensemble has 2 to %d members, not %d", MembersMax, len(members))
	}
	return inOneStep(dir, func(temporary string) error {
		e.Format, e.Members = formatEnsemble, nil
		for i, from := range members {
			m, err := ReadManifest(from)
			if err != nil {
				return err
			}
			if m.Incremental() {
				return fmt.Errorf("%s is incremental: the members of an ensemble are whole", from)
			}
			v, err := versionOf(m)
			if err != nil {
				return err
			}
			e.Members = append(e.Members, v)
			if err := Link(from, filepath.Join(temporary, MemberDir(i))); err != nil {
				return err
			}
		}
		e.StateHash = EnsembleHash(e.Members)
		text, err := seal(e)
		if err == nil {
			_, err = writeFile(temporary, ManifestName, text)
		}
		return err
	})
}
