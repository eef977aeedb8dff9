package fsm

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/ps/wire"
	"github.com/fathom-train/fathom/shard"
)

// An incremental checkpoint file has, of the rows, only those that have changed since an earlier file of the same
// keys, and behind those of each table the keys that have left. Everything else is whole.
const (
	// incrementMagic makes earlier versions refuse the file.
	incrementMagic = "FATHCKP2"
	// checkpointGone is the kind of the blocks of keys that have left.
	checkpointGone = 101
)

// Increment is what the header of an incremental file says about the whole shard.
type Increment struct {
	// Since is the state hash of the file that it has the changes to.
	Since string `json:"since"`
	// Rows and Hashes are those of each table.
	Rows   []int64  `json:"rows"`
	Hashes []string `json:"hashes"`
	// Factors are those of that file, if it has lazy tables: there they lie behind the rows that need them.
	Factors []table.Factor `json:"factors,omitempty"`
}

// base is a checkpoint file: its state hash, and its factors.
type base struct {
	hash    string
	factors []table.Factor
}

// Since returns the state hash of the shard that WriteIncrement has the changes to. It is empty if these are not
// known, or are more than half of the rows.
func (v *View) Since() string {
	rows, changed := 0, 0
	for _, t := range slices.Concat(v.tables, v.waiting) {
		if t == nil {
			continue
		}
		n, _, ok := t.Changes()
		if !ok {
			return ""
		}
		rows, changed = rows+t.Rows(), changed+n
	}
	if 2*changed > rows {
		return ""
	}
	return v.since.hash
}

// WriteIncrement is WriteCheckpoint for an incremental file, which a view with a Since can be written as.
func (v *View) WriteIncrement(w io.Writer) (CheckpointFile, error) {
	inc := &Increment{Since: v.Since(), Factors: v.since.factors}
	if inc.Since == "" {
		return CheckpointFile{}, errors.New("write checkpoint: the changes of the shard are not known")
	}
	for i, t := range v.tables {
		inc.Rows, inc.Hashes = append(inc.Rows, int64(t.Rows())), append(inc.Hashes, hex.EncodeToString(v.parts[i][:]))
	}
	return v.writeCheckpoint(w, inc)
}

// writeChanges writes the rows that have changed and the keys that have left.
func (v *View) writeChanges(b *blockWriter) {
	for i, t := range slices.Concat(v.tables, v.waiting) {
		if t == nil {
			continue
		}
		b.body = b.body[:0]
		for j := 0; j < t.Blocks() && b.err == nil; j++ {
			b.body = t.ChangedBlock(b.body, j)
			b.err = t.Err()
			if len(b.body) > 4*blockFloats || len(b.body) > 0 && j == t.Blocks()-1 {
				b.block(blockRows, i, b.body)
				b.body = b.body[:0]
			}
		}
		_, gone, _ := t.Changes()
		for some := range slices.Chunk(gone, blockFloats) {
			b.block(checkpointGone, i, wire.Bytes(some))
		}
	}
}

// NewChainReader reads a shard as one full file. The files are given newest first: each is incremental to the next,
// but for the last. They are read side by side, and only the first to its end: the hashes of the tables vouch for the
// others. It takes the memory of a block of each, and of the keys that have changed in one table.
func NewChainReader(files []io.Reader) (*CheckpointReader, error) {
	ch := &chain{newer: map[shard.Key]struct{}{}}
	for i, f := range files {
		c, err := NewCheckpointReader(f)
		if err != nil {
			return nil, err
		}
		if (c.Header.Increment == nil) != (i == len(files)-1) {
			return nil, damaged("file %d of a chain of %d is not where it belongs", i+1, len(files))
		}
		if i > 0 {
			if h := ch.links[i-1].Header; h.Increment.Since != c.Header.Hash || !h.Schema.continues(c.Header.Schema) {
				return nil, damaged("it has the changes to the state hash %s, and its base has %s, or other tables", h.Increment.Since, c.Header.Hash)
			}
		}
		ch.links = append(ch.links, &link{CheckpointReader: c})
	}
	top := ch.links[0].CheckpointReader
	if len(files) > 1 {
		ch.hashes, top.chain = make([][2]uint64, len(top.Header.RowFloats)), ch
	}
	return top, nil
}

// continues reports whether every table Continues that of another schema.
func (s Schema) continues(before Schema) bool {
	return slices.EqualFunc(s.Tables, before.Tables, table.Schema.Continues)
}

// chain merges files: table by table, it hands over the rows of each file that no newer one has, or has taken out.
type chain struct {
	links     []*link
	which, at int // the table and the link that are being read
	newer     map[shard.Key]struct{}
	hashes    [][2]uint64 // of the rows handed over, by table
	block     []byte
}

// link is a file with the part of it that was read and has not had its turn.
type link struct {
	*CheckpointReader
	ahead *checkpointPart
}

func (l *link) take() (checkpointPart, error) {
	if p := l.ahead; p != nil {
		l.ahead = nil
		return *p, nil
	}
	return l.own()
}

func (ch *chain) next() (checkpointPart, error) {
	top := &ch.links[0].Header
	for ch.which < 2*len(ch.hashes) {
		l := ch.links[ch.at]
		p, err := l.take()
		switch ofRows := p.kind == blockRows || p.kind == checkpointGone; {
		case err != nil && err != io.EOF:
			return p, err
		case ofRows && p.which < ch.which:
			return p, damaged("rows of table number %d behind those of number %d", p.which, ch.which)
		case !ofRows || p.which > ch.which:
			if err == nil {
				l.ahead = &p
			}
			if ch.at++; ch.at == len(ch.links) {
				ch.at, ch.which = 0, ch.which+1
				clear(ch.newer)
			}
		case p.kind == checkpointGone:
			for _, k := range keysOf(p.body) {
				ch.newer[k] = struct{}{}
			}
		default:
			if p.body, err = ch.current(p); err != nil {
				return p, err
			}
			id, floats := top.row(p.which)
			hash, _ := table.HashBlock(id, floats, p.body)
			of := &ch.hashes[p.which%len(ch.hashes)]
			*of = table.AddHash(*of, hash)
			return p, nil
		}
	}
	p, err := ch.links[0].take()
	for i := 0; err == io.EOF && i < len(ch.hashes); i++ {
		if h := hashBytes(ch.hashes[i]); hex.EncodeToString(h[:]) != top.Increment.Hashes[i] {
			return p, damaged("with its bases table %q has the state hash %x, its header says %s", top.Schema.Tables[i].Name, h, top.Increment.Hashes[i])
		}
	}
	return p, err
}

// current returns the rows of a block that still count, as the newest file would have them.
func (ch *chain) current(p checkpointPart) ([]byte, error) {
	l := ch.links[ch.at]
	to, err := ch.links[0].emptyTable(p.which, nil)
	if err != nil {
		return nil, err
	}
	defer to.Close()
	from, err := l.emptyTable(p.which, ch.links[max(0, ch.at-1)].Header.Increment.Factors)
	if err != nil {
		return nil, err
	}
	defer from.Close()
	ch.block = slices.Grow(ch.block[:0], len(p.body)/from.RowBytes()*to.RowBytes())
	converted := make([]float32, (to.RowBytes()-8)/4) // with the zeros behind it
	for row := range slices.Chunk(p.body, from.RowBytes()) {
		k := shard.Key(binary.LittleEndian.Uint64(row))
		if _, replaced := ch.newer[k]; replaced {
			continue
		}
		if l.Header.Increment != nil {
			ch.newer[k] = struct{}{}
		}
		if to.Like(from) {
			ch.block = append(ch.block, row...)
			continue
		}
		to.Continue(converted, from, storedRow(from, row))
		ch.block = append(append(ch.block, row[:8]...), wire.Bytes(converted)...)
	}
	return ch.block, nil
}

func keysOf(block []byte) (keys []shard.Key) {
	for k := range slices.Chunk(block, 8) {
		keys = append(keys, shard.Key(binary.LittleEndian.Uint64(k)))
	}
	return keys
}

// Changes is Weights for an incremental file by itself. gone gets the keys that have left a table since its base, in
// any order; one of them may come twice, or have a row again.
func (c *CheckpointReader) Changes(rows func(table int, keys []shard.Key, weights []float32) error, gone func(table int, keys []shard.Key), dense func(t DenseTensor, weights []float32) error) error {
	if c.Header.Increment == nil || c.chain != nil {
		return fmt.Errorf("the checkpoint file of version %d is not read as changes", c.Header.Version)
	}
	c.gone = func(p checkpointPart) {
		if p.which < len(c.Header.RowFloats) { // not of values that wait for a row
			gone(p.which, keysOf(p.body))
		}
	}
	return c.Weights(nil, rows, dense)
}

// next returns the next part, or io.EOF once the end was reached and everything is there.
func (c *CheckpointReader) next() (checkpointPart, error) {
	switch {
	case c.held != nil:
		return c.held()
	case c.chain != nil:
		return c.chain.next()
	case c.Header.Increment != nil && c.gone == nil:
		return checkpointPart{}, damaged("the file is incremental, and is read without its bases")
	}
	for {
		p, err := c.own()
		if err != nil || p.kind != checkpointGone {
			return p, err
		}
		c.gone(p)
	}
}
