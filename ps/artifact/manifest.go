package artifact

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/table"
)

// ManifestName is the file that makes a directory an artifact.
const ManifestName = "manifest.json"

// Format is the version of artifacts that are whole.
const Format = 1

// KeyFunction names how a value becomes a key; docs/formats/artifact.md has it in
// full. An artifact with keys of another kind is refused.
const KeyFunction = "fnv1a-64/murmur3-mix/1"

// manifestMax bounds a manifest.
const manifestMax = 64 << 20

var (
	// ErrDamaged is wrapped by errors about an artifact that is not what was
	// written.
	ErrDamaged = errors.New("the artifact is damaged")
	// ErrNone says that a directory is no artifact.
	ErrNone = errors.New("no artifact: there is no " + ManifestName)
	// ErrFormat says that the artifact is of another version of the format.
	ErrFormat = errors.New("the artifact is of another format")
	// ErrExists says that there is something where an artifact is to be written.
	ErrExists = errors.New("it exists already; an artifact never overwrites")
)

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{ErrDamaged}, args...)...)
}

// About is what an artifact tells of its model that the servers do not know.
type About struct {
	// Program is the version of fathom that writes it.
	Program string `json:"program"`
	Name    string `json:"job"`
	// Job is the job that the model is of, as JSON with its defaults, without the
	// cluster and the place of the data: from it the model is built and records are
	// read. Of a dimension search it is the one that trained the winner.
	Job json.RawMessage `json:"spec"`
	// SpecDigest identifies the job that was submitted.
	SpecDigest string `json:"spec_digest"`
	// StateHash is the hash of the trained state, with the optimizers' slots, as
	// fathom hash prints it.
	StateHash string `json:"state_hash"`
	// Scores are those reported of exactly this model.
	Scores []checkpoint.Score `json:"scores"`
	// MeasuredScores are those from before a final stage.
	MeasuredScores []checkpoint.Score `json:"measured_scores,omitempty"`
	// Fields describe the training data. Artifacts of earlier versions have none.
	Fields []checkpoint.Field `json:"fields,omitempty"`
	// DataVersions names the version of each Delta Lake or Iceberg table that the job has read.
	DataVersions []checkpoint.DataVersion `json:"data_versions,omitempty"`
	// Precision is the format of the embedding weights, one that is embedding.Known, or that of each
	// table, in their order, with spaces between them; empty: f32.
	Precision string `json:"precision,omitempty"`
	// Tensors are the dense tensors, by id.
	Tensors []Tensor `json:"tensors"`
	// Attached are further files, which are copied from the location AttachedAt when the artifact is written.
	Attached   []File `json:"attached,omitempty"`
	AttachedAt string `json:"-"`
}

// PrecisionOf is the format of the embedding weights of a table.
func (a *About) PrecisionOf(table int) string {
	switch each := strings.Fields(a.Precision); len(each) {
	case 0:
		return embedding.F32
	case 1:
		return each[0]
	default:
		return each[table]
	}
}

// Tensor names a dense tensor of the model.
type Tensor struct {
	Name  string `json:"name"`
	Shape []int  `json:"shape"`
	// Running tensors are statistics of the data, not weights.
	Running bool `json:"running,omitempty"`
}

// Size is the number of its elements.
func (t Tensor) Size() int {
	n := 1
	for _, s := range t.Shape {
		n *= s
	}
	return n
}

// Manifest describes an artifact.
type Manifest struct {
	Format int `json:"format"`
	About
	KeyFunction string `json:"key_function"`
	// Step is the version of the model; Updates how many steps its optimizers
	// counted, which are fewer after a search.
	Step    uint64 `json:"step"`
	Updates uint64 `json:"updates"`
	// Seed and Factors are what the weights of keys without a row follow from. Factors are there when
	// the optimizer updates every row at every step.
	Seed    uint64         `json:"seed,string"`
	Factors []table.Factor `json:"rate_factors,omitempty"`
	Tables  []Table        `json:"tables"`
	// Dense is the file of the dense tensors.
	Dense File `json:"dense"`
	// DenseInt8 says that it has the larger matrices in 8 bits.
	DenseInt8 bool `json:"dense_int8,omitempty"`
	// Budget is the report on how a compact artifact was fitted into its budget.
	Budget json.RawMessage `json:"budget,omitempty"`
}

// Table is one table of an artifact.
type Table struct {
	// Schema is the table as the servers had it.
	Schema table.Schema `json:"schema"`
	Rows   int64        `json:"rows"`
	// Parameters are its weights, rows times widths; Bytes is what they take.
	Parameters int64 `json:"parameters"`
	Bytes      int64 `json:"bytes"`
	// File is shared by the tables of a compact artifact. Its Bytes are then only those of this table.
	File File `json:"file"`
	// Layers are those of an incremental artifact, newest first: then File is that of the first.
	Layers []Layer `json:"layers,omitempty"`
}

// servedKeyBytes is what a key takes in the index of fathom serve. A test there holds it against a table.
const servedKeyBytes = 21

// ServedBytes is about the memory that fathom serve needs for a table that is not compact.
func (t Table) ServedBytes() int64 {
	if t.Schema.Sums() {
		t.Bytes /= embedding.Folds
	}
	return t.Bytes + servedKeyBytes*t.Rows
}

// rowBytes is what the weights of a row take.
func rowBytes(s table.Schema, precision string) (n int64) {
	for _, c := range s.Columns {
		n += embedding.RowBytes(embedding.Stored(c.Name, precision), c.Width)
	}
	return n
}

// File is one file of an artifact.
type File struct {
	Name   string `json:"name"`
	Bytes  int64  `json:"bytes"`
	SHA256 string `json:"sha256"`
	// Index is that of a large table.
	Index Index `json:"index,omitzero"`
}

// HasFile reports whether the artifact has a file of this name in its own folder.
func (m *Manifest) HasFile(name string) bool {
	return name == ManifestName || slices.ContainsFunc(m.files(), func(f File) bool { return f.Name == name })
}

// files are all in its own folder but the manifest.
func (m *Manifest) files() []File {
	all := []File{m.Dense}
	if m.Format == formatCompact && len(m.Tables) > 0 {
		return append(append(all, m.brief().TablesFile), m.Attached...)
	}
	for _, t := range m.Tables {
		all = append(all, t.layers()[0].Files()...)
	}
	return append(all, m.Attached...)
}

func bytesOf(files []File) (n int64) {
	for _, f := range files {
		n += f.Bytes
	}
	return n
}

// sealed is what manifest.json holds: the manifest and its checksum.
type sealed struct {
	SHA256   string          `json:"sha256"`
	Manifest json.RawMessage `json:"manifest"`
}

// encode returns the content of manifest.json.
func (m *Manifest) encode() ([]byte, error) {
	if m.Format == formatCompact {
		return sealTightly(m.brief())
	}
	var j struct {
		Spec struct {
			Model struct {
				Narrow bool `json:"narrow_inputs"`
			}
		}
	}
	if json.Unmarshal(m.Job, &j) == nil && j.Spec.Model.Narrow { // indentation can be a fifth of a model that was made small
		return sealTightly(m)
	}
	return seal(m)
}

// seal returns the text of v with its checksum.
func seal(v any) ([]byte, error) {
	text, err := json.Marshal(v)
	if err != nil {
		return nil, fmt.Errorf("encode the manifest: %w", err)
	}
	sum := sha256.Sum256(text)
	text, err = json.MarshalIndent(sealed{hex.EncodeToString(sum[:]), text}, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("encode the manifest: %w", err)
	}
	return append(text, '\n'), nil
}

// unseal reads into v what seal has written to a file of the given name, if its format is at most the
// given one. The checksum is of the text without insignificant spaces.
func unseal(name string, text []byte, format int, v any) error {
	var s sealed
	if err := json.Unmarshal(text, &s); err != nil {
		return damaged("%s: %w", name, err)
	}
	var compact bytes.Buffer
	if err := json.Compact(&compact, s.Manifest); err != nil {
		return damaged("%s: %w", name, err)
	}
	var version struct {
		Format int `json:"format"`
	}
	if err := json.Unmarshal(compact.Bytes(), &version); err != nil {
		return damaged("%s: %w", name, err)
	}
	if version.Format < 1 || version.Format > format {
		return fmt.Errorf("%w: it has format %d, the newest that this program reads is %d", ErrFormat, version.Format, format)
	}
	if sum := sha256.Sum256(compact.Bytes()); hex.EncodeToString(sum[:]) != s.SHA256 {
		return damaged("the SHA-256 of the manifest is %x, %s says %q", sum, name, s.SHA256)
	}
	d := json.NewDecoder(&compact)
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		return damaged("%s: %w", name, err)
	}
	return nil
}

// parseManifest reads manifest.json and checks it against its checksum and
// against itself.
func parseManifest(text []byte) (*Manifest, error) {
	if e, err := parseEnsemble(text); err != nil {
		return nil, err
	} else if e != nil {
		return nil, ensembleError(len(e.Members))
	}
	var version struct{ Manifest struct{ Format int } }
	if json.Unmarshal(text, &version) == nil && version.Manifest.Format == formatCompact {
		var b briefManifest
		if err := unseal(ManifestName, text, formatCompact, &b); err != nil {
			return nil, err
		}
		return b.expand()
	}
	m := new(Manifest)
	if err := unseal(ManifestName, text, formatCompact, m); err != nil {
		return nil, err
	}
	return m, m.check()
}

// readText reads a manifest's file.
func readText(allowlist *bucket.Allowlist, dir, name string) ([]byte, error) {
	f, err := allowlist.Open(filepath.Join(dir, name))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	defer f.Close() // read only
	text, err := io.ReadAll(io.LimitReader(f, manifestMax+1))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	if len(text) > manifestMax {
		return nil, fmt.Errorf("%s: %w", dir, damaged("%s has more than %d bytes", name, manifestMax))
	}
	return text, nil
}

// ReadManifest reads the manifest of the artifact in a directory.
func ReadManifest(dir string) (*Manifest, error) { return readManifest(nil, dir) }

func readManifest(allowlist *bucket.Allowlist, dir string) (*Manifest, error) {
	text, err := readText(allowlist, dir, ManifestName)
	if errors.Is(err, fs.ErrNotExist) {
		if _, err := os.Stat(filepath.Join(dir, ChangesName)); err == nil {
			return nil, fmt.Errorf("%s has the changes from one model to the next, not a model: apply them first: %w", dir, ErrNone)
		}
		return nil, fmt.Errorf("%s: %w", dir, ErrNone)
	}
	if err != nil {
		return nil, err
	}
	m, err := parseManifest(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	return m, nil
}

// Limits of what a manifest may name.
const (
	tablesMax       = 1 << 10
	tensorsMax      = 1 << 16
	tensorFloatsMax = 1 << 28
)

// check finds what cannot be, so that nothing is allocated or opened by it.
func (m *Manifest) check() error {
	if m.KeyFunction != KeyFunction {
		return fmt.Errorf("%w: its keys are made by %q, this program's by %q", ErrFormat, m.KeyFunction, KeyFunction)
	}
	if m.Incremental() != (m.Format == formatIncremental) || m.Format == formatEnsemble {
		return fmt.Errorf("%w: it has format %d, which does not fit its tables", ErrFormat, m.Format)
	}
	each := strings.Fields(m.Precision)
	if len(each) > 1 && len(each) != len(m.Tables) {
		return damaged("%d precisions of %d tables", len(each), len(m.Tables))
	}
	if len(m.Tables) > tablesMax || len(m.Tensors) > tensorsMax {
		return damaged("%d tables and %d tensors, at most %d and %d are possible", len(m.Tables), len(m.Tensors), tablesMax, tensorsMax)
	}
	names := map[string]bool{ManifestName: true}
	file := func(f File) error {
		if !f.named() || names[f.Name] {
			return damaged("file %q of %d bytes is named", f.Name, f.Bytes)
		}
		names[f.Name] = true
		return nil
	}
	for i, t := range m.Tables {
		if err := t.Schema.Validate(); err != nil {
			return damaged("%w", err)
		}
		if int(t.Schema.ID) != i {
			return damaged("table number %d has the id %d", i, t.Schema.ID)
		}
		for _, c := range t.Schema.Columns {
			if p := embedding.Stored(c.Name, m.PrecisionOf(i)); !embedding.Known(p, c.Width) {
				return fmt.Errorf("%w: its embeddings are stored as %q, this program reads %s", ErrFormat, p, strings.Join(embedding.Precisions(), ", "))
			}
		}
		width, bytes := int64(t.Schema.Width()), t.Rows*rowBytes(t.Schema, m.PrecisionOf(i))
		if m.Compact() {
			bytes = t.File.Bytes
		}
		if t.Rows < 0 || t.Rows > math.MaxInt64/(4*width) || t.Parameters != t.Rows*width || t.Bytes != bytes {
			return damaged("table %q of width %d has %d rows, %d parameters, %d bytes", t.Schema.Name, width, t.Rows, t.Parameters, t.Bytes)
		}
		if i > 0 && m.Format == formatCompact { // it has the file of the first
			continue
		}
		if err := cmp.Or(file(t.File), t.checkLayers()); err != nil {
			return err
		}
	}
	total := 0
	for _, t := range m.Tensors {
		n := 1
		for _, s := range t.Shape {
			if n *= s; s < 1 || s > tensorFloatsMax || n > tensorFloatsMax {
				return damaged("tensor %q has shape %v", t.Name, t.Shape)
			}
		}
		if total += n; total > tensorFloatsMax*4 {
			return damaged("the tensors have more than %d elements", tensorFloatsMax*4)
		}
	}
	if slices.ContainsFunc(m.Scores, func(s checkpoint.Score) bool { return s.Split == "" }) {
		return damaged("a score is of no split")
	}
	for _, f := range m.Attached {
		if err := file(f); err != nil {
			return err
		}
	}
	return file(m.Dense)
}

// Score returns the reported score of a split.
func (m *Manifest) Score(split string) (checkpoint.Score, bool) {
	for _, s := range m.Scores {
		if s.Split == split {
			return s, true
		}
	}
	return checkpoint.Score{}, false
}

// MissingShares returns the share of the training records without a value, by field.
func (m *Manifest) MissingShares() map[string]float64 {
	shares := map[string]float64{}
	for _, f := range m.Fields {
		shares[f.Name] = f.Missing
	}
	return shares
}
