package artifact

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/fathom-train/fathom/shard"
)

// ChangesName is the file that makes a directory the changes from one artifact to another.
const ChangesName = "changes.json"

// changesFormat is the version of changes that this program writes and reads.
const changesFormat = 1

// ErrOtherModel says that changes are for another model than the one at hand.
var ErrOtherModel = errors.New("the changes are for another model")

// Changes describes what makes one artifact out of another: rows that are new or have other
// weights, keys that have none any more, and the dense tensors whole.
type Changes struct {
	Format int `json:"format"`
	// Since is the artifact that they apply to, Model the one that comes out.
	Since  Version        `json:"since"`
	Model  Manifest       `json:"model"`
	Tables []TableChanges `json:"tables"`
}

// Version identifies an artifact.
type Version struct {
	StateHash string `json:"state_hash"`
	Step      uint64 `json:"step"`
	// Manifest is the SHA-256 of the file manifest.json, which has those of all others.
	Manifest string `json:"manifest_sha256"`
}

// TableChanges are those of one table of the new model.
type TableChanges struct {
	// Rows are written whole to File, as in an artifact; Gone are the keys in GoneFile.
	Rows     int64 `json:"rows"`
	Gone     int64 `json:"gone"`
	File     File  `json:"file"`
	GoneFile File  `json:"gone_file"`
}

// files are all but the manifest.
func (c *Changes) files() []File {
	all := append([]File{c.Model.Dense}, c.Model.Attached...)
	for _, t := range c.Tables {
		all = append(all, t.File, t.GoneFile)
	}
	return all
}

// Bytes is the size of the files but the manifest.
func (c *Changes) Bytes() int64 { return bytesOf(c.files()) }

// versionOf identifies an artifact by its manifest: everything else follows from it.
func versionOf(m *Manifest) (Version, error) {
	text, err := m.encode()
	sum := sha256.Sum256(text)
	return Version{StateHash: m.StateHash, Step: m.Step, Manifest: hex.EncodeToString(sum[:])}, err
}

// sharedTable returns the table of a model whose rows can stand in one of another model: the
// same columns in the same precision; nil: there is none.
func (a *Artifact) sharedTable(of *Manifest, at int) *tableFile {
	for _, t := range a.tables {
		if sameRows(t.schema, of.Tables[at].Schema) && t.precision == of.PrecisionOf(at) {
			return t
		}
	}
	return nil
}

// WriteChanges writes what makes the artifact to out of the artifact since to dir, which must
// not exist.
func WriteChanges(ctx context.Context, dir string, since, to *Artifact) (c *Changes, err error) {
	if since.Manifest.Compact() || to.Manifest.Compact() {
		return nil, ErrCompact
	}
	if to.Manifest.Incremental() { // the changes say which bytes come out
		if to, err = to.whole(ctx); err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, to.Close()) }()
	}
	c = &Changes{Format: changesFormat, Model: *to.Manifest, Tables: make([]TableChanges, len(to.tables))}
	if c.Since, err = versionOf(since.Manifest); err != nil {
		return nil, err
	}
	err = inOneStep(dir, func(temporary string) error {
		for i, t := range to.tables {
			if c.Tables[i], err = writeTableChanges(ctx, temporary, since.sharedTable(to.Manifest, i), t); err != nil {
				return fmt.Errorf("table %q: %w", t.schema.Name, err)
			}
		}
		if err := cmp.Or(copyFile(temporary, to.dir, to.Manifest.Dense), c.Model.attach(ctx, temporary, to.dir)); err != nil {
			return err
		}
		text, err := seal(c)
		if err != nil {
			return err
		}
		_, err = writeFile(temporary, ChangesName, text)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("write changes %s: %w", dir, err)
	}
	return c, nil
}

// writeTableChanges compares two tables, both with ascending keys; since may be nil.
func writeTableChanges(ctx context.Context, dir string, since, to *tableFile) (c TableChanges, err error) {
	rows, err := newTableWriter(dir, "table", to.schema, to.precision)
	if err != nil {
		return c, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, closed(rows.file))
		}
	}()
	var gone []shard.Key // whoever applies the changes holds them all, too
	old := newCursor(since)
	err = newCursor(to).each(func(k shard.Key, row []float32) error {
		for ; old.ok && old.key < k; old.next() {
			gone = append(gone, old.key)
		}
		if old.ok && old.key == k {
			same := sameBits(old.row, row)
			old.next()
			if same {
				return ctx.Err()
			}
		}
		return rows.add(k, row)
	})
	for ; err == nil && old.ok; old.next() {
		gone = append(gone, old.key)
	}
	if err = errors.Join(err, old.err); err != nil {
		return c, err
	}
	t, err := rows.finish()
	if err != nil {
		return c, err
	}
	c = TableChanges{Rows: t.Rows, File: t.File, Gone: int64(len(gone))}
	c.GoneFile, err = writeKeys(dir, to.schema, gone)
	return c, err
}

// copyFile copies a file that a manifest names, and compares its checksum.
func copyFile(dir, from string, want File) error {
	f, err := verify(nil, from, want)
	if err != nil {
		return err
	}
	defer f.Close() // read only
	_, err = createWith(dir, want.Name, func(to io.Writer) error {
		_, err := io.Copy(to, f)
		return err
	})
	return err
}

// closed closes a file that finish may have closed already.
func closed(f *summed) error {
	if err := f.Close(); !errors.Is(err, os.ErrClosed) {
		return err
	}
	return nil
}

// named reports whether a manifest may name the file: one in its own directory.
func (f File) named() bool {
	return f.Name != "" && f.Name == filepath.Base(f.Name) && filepath.IsLocal(f.Name) && f.Bytes >= 0
}
