package checkpoint

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"regexp"
	"strconv"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/shard"
)

// ManifestName is the file that makes a folder a checkpoint.
const ManifestName = "manifest.json"

// Format is the version of the manifests that are written. Versions 1 and 2 lack only some members, and are read alike.
const Format = 3

// manifestMax bounds a manifest; filesMax the shards of one.
const (
	manifestMax = 64 << 20
	filesMax    = shard.MaxShards
)

// Manifest describes one checkpoint: all that is needed to go on from it.
type Manifest struct {
	Format int `json:"format"`
	// Program is the version of fathom that wrote it.
	Program string    `json:"program"`
	Created time.Time `json:"created"`
	Job     string    `json:"job"`
	Run     string    `json:"run"` // 16 hex digits
	Step    uint64    `json:"step"`
	// StateHash is the hash of the whole model, Parts what it is the sum of: one
	// for each table, one for the dense tensors.
	StateHash string `json:"state_hash"`
	Parts     []Part `json:"parts"`
	// Spec is the job, with its defaults; DataDigest that of the data it read.
	Spec       json.RawMessage `json:"spec"`
	SpecDigest string          `json:"spec_digest"`
	DataDigest string          `json:"data_digest"`
	// TrainedSpec is the job that the winner of a search is trained with; empty in
	// checkpoints of a supernet, without a search, and of earlier versions.
	TrainedSpec json.RawMessage `json:"trained_spec,omitempty"`
	// Position is where the job stood at the step, in the coordinator's form:
	// phase, epoch, the scores so far.
	Position json.RawMessage `json:"position"`
	Epoch    uint64          `json:"epoch"`
	// Snapshot lists the files that the job began with, in the workers' form. It is empty for generated data and up to 0.6.
	Snapshot []byte `json:"snapshot,omitempty"`
	// Scores are those of exactly this model that were known when it was complete.
	Scores []Score `json:"scores,omitempty"`
	// Measured is, in the final stage, the location of the checkpoint that the stage has begun with.
	Measured string `json:"measured,omitempty"`
	// MeasuredScores are those of that model.
	MeasuredScores []Score `json:"measured_scores,omitempty"`
	// Fields describe the training data. Checkpoints of earlier versions have none.
	Fields []Field `json:"fields,omitempty"`
	Schema Schema  `json:"schema"`
	Files  []File  `json:"files"`
}

// Score is what the model had on a split; GAUC only with groups, and in Values the
// metrics that have no field, by name.
type Score struct {
	Split   string  `json:"split"`
	Samples uint64  `json:"samples"`
	AUC     float64 `json:"auc"`
	LogLoss float64 `json:"log_loss"`
	GAUC    float64 `json:"gauc,omitempty"`

	Values map[string]float64 `json:"values,omitempty"`
}

// ScoreOf returns a score as it is stored.
func ScoreOf(s *proto.Score) Score {
	return Score{Split: s.GetSplit(), Samples: s.GetSamples(), AUC: s.GetAuc(), LogLoss: s.GetLogLoss(), GAUC: s.GetGauc(), Values: s.GetValues()}
}

// MeasuredScoresOf returns the scores of the model that the final stage of a job has begun with. Those of an event log are
// left out, because they lack its blend.
func MeasuredScoresOf(s *proto.JobStatus) (all []Score) {
	if s.GetFinalStage() == nil || len(s.GetRecommender()) > 0 {
		return nil
	}
	for _, score := range s.GetScores() {
		if score.GetVersion() == s.GetFirstStep() && score.GetCalibration() == nil && !score.GetSampled() && !score.GetFinal() && score.GetPart() == 0 {
			all = append(all, ScoreOf(score))
		}
	}
	return all
}

// Field describes the values of a field in training, so that an inference server can tell when requests differ.
type Field struct {
	Name string `json:"name"`
	// Missing is the share of the training records that have no value.
	Missing float64 `json:"missing"`
	// MissingBefore reports whether a model that this one continues from was trained on records without a value.
	MissingBefore bool `json:"missing_before,omitempty"`
	// Unknown is the share of the held-out values that the training files lack; nil without held-out records.
	Unknown *float64 `json:"unknown,omitempty"`
	// Several reports whether some training record has several values, or a weighted one.
	Several bool `json:"several,omitempty"`
	// Forms says how its times, decimals or booleans were written: job.Field.Forms.
	Forms string `json:"forms,omitempty"`
}

// FormsOf returns the Forms of fields by their names.
func FormsOf(fields []Field) map[string]string {
	forms := map[string]string{}
	for _, f := range fields {
		forms[f.Name] = f.Forms
	}
	return forms
}

// EverMissing names the fields for which a training record of the model, or of one that it continues from, had no value.
func EverMissing(fields []Field) (names []string) {
	for _, f := range fields {
		if f.Missing > 0 || f.MissingBefore {
			names = append(names, f.Name)
		}
	}
	return names
}

// NeverMissing returns the set of the fields that EverMissing does not name.
func NeverMissing(fields []Field) map[string]bool {
	names := map[string]bool{}
	for _, f := range fields {
		names[f.Name] = true
	}
	for _, name := range EverMissing(fields) {
		delete(names, name)
	}
	return names
}

// FieldsOf returns the fields of a job's status as they are stored.
func FieldsOf(s *proto.JobStatus) (all []Field) {
	for _, f := range s.GetFields() {
		if f.Missing == nil {
			continue
		}
		one := Field{Name: f.GetName(), Missing: f.GetMissing(), MissingBefore: f.GetMissingBefore(), Several: f.GetSeveral(), Forms: f.GetForms()}
		if f.GetCompared() {
			one.Unknown = new(f.GetUnknown())
		}
		all = append(all, one)
	}
	return all
}

// Part is the state hash of a table, or of the dense tensors.
type Part struct {
	Name string `json:"name"`
	Hash string `json:"hash"`
}

// File is one shard.
type File struct {
	Shard shard.ID `json:"shard"`
	Lo    uint64   `json:"key_lo,string"`
	Hi    uint64   `json:"key_hi,string"` // inclusive
	// Dense are the ids of the tensors in the file.
	Dense  []uint32 `json:"dense,omitempty"`
	Name   string   `json:"name"` // within the checkpoint's folder
	Bytes  int64    `json:"bytes"`
	SHA256 string   `json:"sha256"`
	Rows   uint64   `json:"rows"`
	Hash   string   `json:"state_hash"`
	// Bases are the files that an incremental one builds on, newest first. Rows and Hash are those of the whole shard.
	Bases []Base `json:"bases,omitempty"`
}

// Overlaps reports whether the file may hold rows of a range of keys.
func (f File) Overlaps(r shard.Range) bool { return f.Lo <= uint64(r.Hi) && uint64(r.Lo) <= f.Hi }

// Bytes returns the size of its own files, without their bases.
func (m *Manifest) Bytes() (n int64) {
	for _, f := range m.Files {
		n += f.Bytes
	}
	return n
}

// Rows returns the rows of all files.
func (m *Manifest) Rows() (n uint64) {
	for _, f := range m.Files {
		n += f.Rows
	}
	return n
}

// Name is the checkpoint's folder below the base directory.
func (m *Manifest) Name() string { return Name(m.Job+"-"+m.Run, m.Step) }

// Name is the folder of the checkpoint of a job's run at a step. Steps are padded
// so that the order of names is that of steps.
func Name(run string, step uint64) string { return fmt.Sprintf("%s/%012d", run, step) }

// folderName matches the results of Name.
var folderName = regexp.MustCompile(`^[^/]+/[0-9]{12}$`)

// IsName reports whether a folder is named like a checkpoint, as RUN/STEP.
func IsName(folder string) bool { return folderName.MatchString(folder) }

// envelope is the manifest's file: a checksum around the JSON text.
type envelope struct {
	SHA256   string          `json:"sha256"`
	Manifest json.RawMessage `json:"manifest"`
}

// encode returns the bytes of the manifest's file.
func (m *Manifest) encode() ([]byte, error) {
	text, err := json.Marshal(m)
	if err != nil {
		return nil, fmt.Errorf("encode manifest: %w", err)
	}
	return fmt.Appendf(nil, "{\"sha256\":\"%x\",\n\"manifest\":%s}\n", sha256.Sum256(text), text), nil
}

// ErrDamaged says that a file of a checkpoint is not what was written.
var ErrDamaged = errors.New("damaged checkpoint")

func damaged(name, format string, args ...any) error {
	return fmt.Errorf("%w: %s: %w", ErrDamaged, name, fmt.Errorf(format, args...))
}

// DecodeManifest reads and checks the bytes of a manifest's file; name is for
// the error.
func DecodeManifest(name string, b []byte) (*Manifest, error) {
	var e envelope
	if err := json.Unmarshal(b, &e); err != nil {
		return nil, damaged(name, "%w", err)
	}
	if sum := sha256.Sum256(e.Manifest); hex.EncodeToString(sum[:]) != e.SHA256 {
		return nil, damaged(name, "its SHA-256 is %x, it says %s", sum, e.SHA256)
	}
	m := new(Manifest)
	if err := json.Unmarshal(e.Manifest, m); err != nil {
		return nil, damaged(name, "%w", err)
	}
	if m.Format < 1 || m.Format > Format {
		return nil, fmt.Errorf("%s: format %d was written by another version of fathom (%s), this one reads formats 1 to %d", name, m.Format, m.Program, Format)
	}
	if err := m.check(); err != nil {
		return nil, damaged(name, "%w", err)
	}
	return m, nil
}

// check finds what a sound checksum does not.
func (m *Manifest) check() error {
	if len(m.Files) > filesMax {
		return fmt.Errorf("%d files, at most %d are allowed", len(m.Files), filesMax)
	}
	if _, err := strconv.ParseUint(m.Run, 16, 64); err != nil || len(m.Run) != 16 || m.Job == "" {
		return fmt.Errorf("run %q of job %q", m.Run, m.Job)
	}
	var cut shard.Map
	names := map[string]bool{}
	for _, f := range m.Files {
		cut.Shards = append(cut.Shards, shard.Shard{ID: f.Shard, Range: shard.Range{Lo: shard.Key(f.Lo), Hi: shard.Key(f.Hi)}})
		if f.Name == "" || path.Base(f.Name) != f.Name || f.Name == "." || f.Name == ".." || names[f.Name] {
			return fmt.Errorf("shard %d is in a file %q", f.Shard, f.Name)
		}
		names[f.Name] = true
		if err := f.checkBases(); err != nil {
			return err
		}
	}
	return cut.Validate()
}

// Commit writes the manifest, which makes the checkpoint exist. All its files
// must be there already.
func Commit(ctx context.Context, b Bucket, m *Manifest) error {
	m.Format = Format
	text, err := m.encode()
	if err != nil {
		return err
	}
	name := path.Join(m.Name(), ManifestName)
	if _, err := DecodeManifest(name, text); err != nil {
		return fmt.Errorf("BUG: the manifest cannot be read back: %w", err)
	}
	return WriteFile(ctx, b, name, text)
}

// ErrNone says that there is no checkpoint of that name.
var ErrNone = errors.New("no such checkpoint")

// ReadManifest reads the manifest of the checkpoint of that name; "" is the
// bucket's own root. The error wraps ErrNone, ErrDamaged or is of the store.
func ReadManifest(ctx context.Context, b Bucket, name string) (*Manifest, error) {
	file := path.Join(name, ManifestName)
	text, err := readText(ctx, b, file)
	if err != nil {
		return nil, err
	}
	return DecodeManifest(file, bytes.TrimSpace(text))
}

// OpenManifest opens the folder of one checkpoint, and reads its manifest.
func OpenManifest(ctx context.Context, location string) (Bucket, *Manifest, error) {
	b, err := Open(ctx, location)
	if err != nil {
		return nil, nil, err
	}
	m, err := ReadManifest(ctx, b, "")
	return b, m, err
}

// readText reads a manifest's file.
func readText(ctx context.Context, b Bucket, file string) ([]byte, error) {
	r, err := b.Open(ctx, file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: there is no %s", ErrNone, file)
	}
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(io.LimitReader(r, manifestMax+1))
	err = errors.Join(err, r.Close())
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", file, err)
	}
	if len(text) > manifestMax {
		return nil, damaged(file, "it has more than %d bytes", manifestMax)
	}
	return text, nil
}
