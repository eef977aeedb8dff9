package artifact

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/ipc"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/ps/wire"
	"github.com/fathom-train/fathom/shard"
)

// Artifact is a model that was opened. It answers pulls as the servers do at its
// step, keys without a row included, so that the trainer's own code can score with it:
// a second implementation would give other bits one day. It may be used by several
// goroutines.
type Artifact struct {
	Manifest *Manifest
	dir      string
	// allowlist confines its files, which may be links, and its layers in other folders.
	allowlist *bucket.Allowlist
	// removeCopy deletes the folder of a temporary copy. It is nil for any other artifact.
	removeCopy func() error
	tables     []*tableFile
	dense      [][]float32
	unread     bool // see OpenUnread; dir may then be a URL
}

// Open opens the artifact in a directory. It reads everything once and compares
// the checksums.
func Open(dir string) (*Artifact, error) { return open(nil, dir, nil, false) }

// open is Open within an allowlist, and shares the layers that another artifact has, unless that is nil. lazily is as in OpenLazily.
func open(allowlist *bucket.Allowlist, dir string, other *Artifact, lazily bool) (a *Artifact, err error) {
	m, err := readManifest(allowlist, dir)
	if err != nil {
		return nil, err
	}
	a = &Artifact{Manifest: m, dir: dir, allowlist: allowlist}
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("open artifact %s: %w", dir, err), a.Close())
		}
	}()
	if err = a.makeTables(); err == nil && m.Compact() {
		err = a.openCompact(a.readWhole)
	}
	for i := 0; i < len(m.Tables) && err == nil && !m.Compact(); i++ {
		layers, shared := m.Tables[i].unshared(other)
		err = a.tables[i].openLayers(allowlist, dir, layers, shared, lazily)
	}
	if err != nil {
		return a, err
	}
	f, err := verify(allowlist, dir, m.Dense)
	if err != nil {
		return a, err
	}
	defer f.Close() // read only
	text, err := io.ReadAll(f)
	if err != nil {
		return a, err
	}
	if a.dense, err = parseTensors(text, m.Tensors); err != nil {
		return a, fmt.Errorf("%s: %w", m.Dense.Name, err)
	}
	return a, a.openAttached(lazily)
}

// makeTables adds the tables, without their files.
func (a *Artifact) makeTables() (err error) {
	m := a.Manifest
	for i, d := range m.Tables {
		t := &tableFile{schema: d.Schema, precision: m.PrecisionOf(i), updates: m.Updates}
		a.tables = append(a.tables, t)
		if m.Compact() {
			continue
		}
		if t.absent, err = table.New(d.Schema, m.Seed); err != nil {
			return damaged("%w", err)
		}
		t.absent.SetNow(m.Updates, m.Factors)
	}
	return nil
}

// verify opens a file and compares it with what the manifest says of it.
func verify(allowlist *bucket.Allowlist, dir string, want File) (*os.File, error) {
	f, err := allowlist.Open(filepath.Join(dir, want.Name))
	if err != nil {
		return nil, err
	}
	if err = want.compare(f); err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// compare reads a file to its end, and checks its size and checksum.
func (want File) compare(f io.Reader) error {
	sum := sha256.New()
	n, err := io.CopyBuffer(sum, struct{ io.Reader }{f}, make([]byte, 256<<10)) // the file itself would choose a small buffer
	switch got := hex.EncodeToString(sum.Sum(nil)); {
	case err != nil:
	case n != want.Bytes:
		err = damaged("%s has %d bytes, the manifest says %d", want.Name, n, want.Bytes)
	case got != want.SHA256:
		err = damaged("the SHA-256 of %s is %s, the manifest says %s", want.Name, got, want.SHA256)
	}
	return err
}

// Close closes the files.
func (a *Artifact) Close() error {
	var errs []error
	for _, t := range a.tables {
		errs = append(errs, t.release())
	}
	a.tables = nil
	return errors.Join(append(errs, a.Unlink())...)
}

// Pull fills the values of rows, and of the dense tensors that are not nil, by id.
// An artifact has one version, whichever is asked for.
func (a *Artifact) Pull(ctx context.Context, _ uint64, rows []client.Rows, dense [][]float32) error {
	for _, r := range rows {
		if int(r.Table) >= len(a.tables) || r.Width != a.tables[r.Table].schema.Width() || len(r.Values) != len(r.Keys)*r.Width {
			return fmt.Errorf("%d values of %d rows, %d wide, of table %d: the artifact has no such table", len(r.Values), len(r.Keys), r.Width, r.Table)
		}
		if err := a.tables[r.Table].gather(r.Keys, r.Values); err != nil {
			return err
		}
	}
	for id, d := range dense {
		if d == nil {
			continue
		}
		if id >= len(a.dense) || len(d) != len(a.dense[id]) {
			return fmt.Errorf("%d elements of dense tensor %d: the artifact has no such tensor", len(d), id)
		}
		copy(d, a.dense[id])
	}
	return ctx.Err()
}

// Has reports which keys, ascending, have a row in a table.
func (a *Artifact) Has(at int, keys []shard.Key) ([]bool, error) {
	if at < 0 || at >= len(a.tables) {
		return nil, fmt.Errorf("table number %d: the artifact has %d", at, len(a.tables))
	}
	t := a.tables[at]
	has := make([]bool, len(keys))
	if t.compact != nil {
		for n, k := range keys {
			has[n] = t.compact.Has(k)
		}
		return has, nil
	}
	err := t.lookUp(keys, func(n int, _ storedRow) { has[n] = true }, func(int) {})
	return has, err
}

// tableFile is the file of a table.
type tableFile struct {
	schema    table.Schema
	precision string
	formats   []columnFormat
	file      *os.File
	updates   uint64
	// compact is the table, if it is one. It lies in mapped, or in that of the first table, and nothing else below is set.
	compact *CompactTable
	// absent has no rows: it knows what a key without one reads as.
	absent *table.Table
	// last has the largest key of every record batch.
	last []shard.Key
	// places say where the record batches are in the file, which is mapped for look-ups only.
	places []batchPlace
	mapped []byte
	// pages is nil if the whole file has been verified.
	pages *pages
	// below is the layer that has the other rows, if any, but for those of the ascending keys gone.
	below *tableFile
	gone  []shard.Key
	// sharers counts the layers of other artifacts that have this one below them.
	sharers atomic.Int32

	mu     sync.Mutex // guards reader, body and absent
	body   []byte     // room for a record batch
	reader *ipc.FileReader
}

// open opens the file of a layer in a directory. With lazily, one that has an index is verified only as it is read.
func (t *tableFile) open(allowlist *bucket.Allowlist, dir string, l Layer, lazily bool) (err error) {
	if lazily = lazily && l.File.Index != (Index{}); lazily {
		t.file, err = allowlist.Open(filepath.Join(dir, l.File.Name))
	} else {
		t.file, err = verify(allowlist, dir, l.File)
	}
	if err != nil {
		return err
	}
	if lazily {
		err = t.openIndexed(l.File, l.Rows)
	} else {
		err = t.index(l.Rows)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", l.File.Name, err)
	}
	return nil
}

func (t *tableFile) makeFormats() {
	for _, c := range t.schema.Columns {
		precision := embedding.Stored(c.Name, t.precision)
		t.formats = append(t.formats, columnFormat{precision, c.Width, int(embedding.RowBytes(precision, c.Width))})
	}
}

// index reads all keys: they must ascend, and there must be so many.
func (t *tableFile) index(rows int64) (err error) {
	defer recovered(&err)
	t.makeFormats()
	spy := &lastRead{File: t.file}
	if t.reader, err = ipc.NewFileReader(spy); err != nil {
		return damaged("%w", err)
	}
	if want := arrowSchema(t.schema, t.precision); !t.reader.Schema().Equal(want) {
		return damaged("its columns are\n%s\nwant\n%s", t.reader.Schema(), want)
	}
	n := int64(0)
	for i := range t.reader.NumRecords() {
		stored, place, err := t.locate(i, spy)
		if err != nil {
			return err
		}
		keys := arrow.Uint64Traits.CastFromBytes(stored)
		if len(keys) == 0 {
			return damaged("record batch %d is empty", i)
		}
		for j, k := range keys {
			if j > 0 && k <= keys[j-1] || j == 0 && i > 0 && shard.Key(k) <= t.last[i-1] {
				return damaged("key %#x of record batch %d is not above the one before it", k, i)
			}
		}
		t.last = append(t.last, shard.Key(keys[len(keys)-1]))
		t.places = append(t.places, place)
		n += int64(len(keys))
	}
	spy.usual = nil
	if n != rows {
		return damaged("it has %d rows, the manifest says %d", n, rows)
	}
	t.mapped, err = mapFile(t.file)
	return err
}

// locate returns the keys of the next record batch, and its place.
func (t *tableFile) locate(i int, spy *lastRead) (keys []byte, p batchPlace, err error) {
	spy.header = nil
	buffers, err := t.record(i)
	if errors.Is(err, errUsual) {
		p = t.places[i-1].movedTo(spy.offset + int64(len(spy.header)))
		keys = make([]byte, 8*p.rows)
		_, err = t.file.ReadAt(keys, p.offsets[0])
		return keys, p, err
	}
	if err != nil {
		return nil, p, err
	}
	return buffers[0], spy.place(len(buffers[0])/8, buffers), nil
}

// recovered turns a panic of the Arrow library into an error: a corrupt file must
// not take the program down.
func recovered(err *error) {
	if p := recover(); p != nil {
		*err = damaged("%v", p)
	}
}

// rowBatch is a record batch in memory.
type rowBatch struct {
	keys   []shard.Key
	values []float32 // [keys, width]
}

// record reads the buffers of a record batch as it is stored, with as many weights in every column as it has rows.
func (t *tableFile) record(i int) ([][]byte, error) {
	rec, err := t.reader.RecordAt(i)
	if err != nil {
		return nil, damaged("record batch %d: %w", i, err)
	}
	for c, column := range t.schema.Columns {
		items, _ := arrowItems(column, t.precision)
		if got, want := rec.Column(1+c).(*array.FixedSizeList).ListValues().Len(), int(rec.NumRows())*items; got != want {
			rec.Release()
			return nil, damaged("record batch %d: %d values of column %q, want %d", i, got, column.Name, want)
		}
	}
	return buffersOf(rec), nil // the garbage collector frees it
}

// load is stored for whoever reads all of a batch, and valid until the next call. It does not use the mapping, which
// reads no pages ahead and would count as memory of the process.
func (t *tableFile) load(i int) ([][]byte, error) {
	p := t.places[i]
	if p.offsets == nil {
		return t.record(i)
	}
	body, err := t.readBody(p)
	if err != nil {
		return nil, err
	}
	buffers := [][]byte{body[:8*p.rows]}
	for _, offset := range p.offsets[1:] {
		buffers = append(buffers, body[offset-p.offsets[0]:])
	}
	if i == len(t.places)-1 {
		t.body = nil
	}
	return buffers, nil
}

func (t *tableFile) readBody(p batchPlace) ([]byte, error) {
	if t.pages != nil {
		return t.pages.read(t.file, &t.body, p.offsets[0], p.bytes)
	}
	t.body = resized(t.body, p.bytes)
	_, err := t.file.ReadAt(t.body, p.offsets[0])
	return t.body, err
}

// read decodes a record batch into the memory of b; the caller holds mu.
func (t *tableFile) read(i int, b *rowBatch) (err error) {
	defer recovered(&err)
	buffers, err := t.load(i)
	if err != nil {
		return err
	}
	columns := buffers[1:]
	n, width := len(buffers[0])/8, t.schema.Width()
	b.keys, b.values = resized(b.keys, n), resized(b.values, n*width)
	copy(wire.Bytes(b.keys), buffers[0])
	for j := range n {
		t.decode(b.values[j*width:], storedRow{columns, j})
	}
	return nil
}

func (t *tableFile) close() error {
	var err error
	if t.reader != nil {
		err = t.reader.Close()
	}
	if t.absent != nil {
		t.absent.Close()
	}
	if t.file != nil {
		err = errors.Join(err, t.file.Close())
	}
	return errors.Join(err, unmap(t.mapped))
}
