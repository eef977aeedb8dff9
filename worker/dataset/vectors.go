package dataset

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"
	"github.com/zeebo/xxh3"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
	"github.com/fathom-train/fathom/worker/dataset/preview"
)

// ReadVectors reads the file of vectors that a field of d begins with, and calls each with some of
// them at a time: the keys of their values, as training makes them, and one vector behind the other.
// The slices are reused. Its width, and a digest that does not depend on the format, are known at
// the end; another digest than the one that d may name is an *InputError.
func ReadVectors(ctx context.Context, d job.Data, name string, log *slog.Logger, each func(keys []shard.Key, vectors []float32) error) (job.FoundVectors, error) {
	found := job.FoundVectors{Field: name}
	i := slices.IndexFunc(d.Fields, func(f job.Field) bool { return f.Name == name && f.Vectors != nil })
	if i < 0 {
		return found, fmt.Errorf("field %s begins with no vectors", name)
	}
	r := vectorReader{digest: xxh3.New(), each: each}
	err := r.file(ctx, d, i, log)
	if err != nil {
		return found, fmt.Errorf("vectors of field %s: %w", name, err)
	}
	sum := r.digest.Sum128().Bytes()
	found.Width, found.Digest = r.width, hex.EncodeToString(sum[:])
	if v := d.Fields[i].Vectors; v.Digest != "" && v.Digest != found.Digest {
		return found, fmt.Errorf("vectors of field %s: %w", name, &InputError{File: v.File, Msg: fmt.Sprintf("the vectors are not those that the job began with (digest %.12s, want %.12s)", found.Digest, v.Digest)})
	}
	return found, nil
}

// vectorReader reads record batches with a column of ids and one or more of vectors.
type vectorReader struct {
	encoder *encode.Encoder
	digest  *xxh3.Hasher
	each    func(keys []shard.Key, vectors []float32) error
	width   int
	vectors []float32
	bytes   []byte
}

// file reads the vectors of field i.
func (v *vectorReader) file(ctx context.Context, d job.Data, i int, log *slog.Logger) error {
	f := d.Fields[i]
	where := source.VectorsSetting(i)
	// The file has its own format and delimiter. Its encoding and the rules for its ids are the job's.
	d = job.Data{Root: d.Root, Train: []string{f.Vectors.File}, Rules: d.Rules, Encoding: d.Encoding, Missing: d.Missing, Label: "\x00"}
	in := source.NewFiles(log)
	defer in.Close() // read only
	if _, err := source.Find(ctx, in, d, where, d.Train); err != nil {
		return err
	}
	d, err := preview.Recognise(ctx, d)
	if err != nil {
		return err
	}
	if schema.Sparse(d.Format) {
		return &InputError{File: f.Vectors.File, Msg: "format " + d.Format + " has no named columns: store ids and vectors as Parquet, Arrow or CSV"}
	}
	files, err := source.Resolve(ctx, in, d, where, d.Train)
	if err != nil {
		return err
	}
	for _, file := range files {
		names, err := source.ColumnNames(file, d)
		if err != nil {
			return err
		}
		if d.Format == job.FormatJSONL {
			return file.Bad("vectors are not read from JSON: store them as Parquet, Arrow or CSV, as fathom embed -o arrow does")
		}
		columns, err := vectorColumns(names, f.Vectors.Vector)
		if err != nil {
			return file.Bad("%v", err)
		}
		d.Fields = []job.Field{{Name: f.Name, Column: cmp.Or(f.Vectors.ID, f.Column, f.Name)}}
		for n, c := range columns {
			d.Fields = append(d.Fields, job.Field{Name: fmt.Sprintf("\x00%d", n), Column: c})
		}
		if err := v.source(ctx, file, d, log); err != nil {
			return err
		}
	}
	if v.width == 0 {
		return &InputError{File: f.Vectors.File, Msg: "there are no vectors in it"}
	}
	return nil
}

// vectorColumns finds the column of lists of a name, or else the numbered ones that begin with it,
// in the order of their numbers.
func vectorColumns(names []string, want string) ([]string, error) {
	wanted := []string{want}
	if want == "" {
		wanted = []string{"vector", "v"}
	}
	for _, w := range wanted {
		if slices.Contains(names, w) {
			return []string{w}, nil
		}
		numbered := map[int]string{}
		for _, name := range names {
			digits, ok := strings.CutPrefix(name, w)
			if n, err := strconv.Atoi(digits); ok && err == nil && strconv.Itoa(n) == digits && n >= 0 {
				numbered[n] = name
			}
		}
		var columns []string
		first := 0
		if _, ok := numbered[0]; !ok {
			first = 1
		}
		for n := first; numbered[n] != ""; n++ {
			columns = append(columns, numbered[n])
		}
		if len(columns) < len(numbered) {
			return nil, fmt.Errorf("the columns %s0, %s1, ... of the vectors have a gap: there are %d, and no %s%d", w, w, len(numbered), w, first+len(columns))
		}
		if len(columns) > 0 {
			return columns, nil
		}
	}
	return nil, errors.New(fault.Unknown("column", wanted[0], names) + fmt.Sprintf(", and none called %s0, %s1, ...: name the column of the vectors in vectors.vector", wanted[len(wanted)-1], wanted[len(wanted)-1]))
}

// source reads one file with ids as the first field.
func (v *vectorReader) source(ctx context.Context, f source.File, d job.Data, log *slog.Logger) error {
	s, err := newSet(d, true, false, log)
	if err != nil {
		return err
	}
	defer s.Close()
	src, err := source.Open(f, d, s.schema)
	if err != nil {
		return err
	}
	v.encoder = encode.New(s.schema)
	return source.ReadAll(ctx, src, v.batch)
}

// batch takes the vectors of a record batch.
func (v *vectorReader) batch(r *cells.Records) error {
	if len(r.Broken) > 0 {
		return r.Bad(r.Broken[0].Row, r.Broken[0].Col, "%s", r.Broken[0].Msg)
	}
	if r.Rec.NumRows() == 0 {
		return nil
	}
	e := v.encoder
	e.Faults, e.Events = e.Faults[:0], e.Events[:0]
	ids := &e.Schema.Fields[0]
	if _, list := r.Rec.Column(1 + ids.Col).(array.ListLike); list {
		return &InputError{File: r.At(0, -1).File, Msg: fmt.Sprintf("column %q has lists, want an id in every row", ids.Column)}
	}
	if err := e.EncodeField(0, ids, r.Rec.Column(1+ids.Col)); err != nil {
		return &InputError{File: r.At(0, -1).File, Msg: fmt.Sprintf("column %q: %v", ids.Column, err)}
	}
	if len(e.Faults) > 0 {
		return r.Bad(e.Faults[0].Row, e.Faults[0].Col, "%s", e.Faults[0].Msg)
	}
	if err := v.read(r); err != nil {
		return err
	}
	keys := e.Cols[0].Keys
	v.bytes = v.bytes[:0]
	for i, k := range keys {
		v.bytes = binary.LittleEndian.AppendUint64(v.bytes, uint64(k))
		v.bytes = append(v.bytes, arrow.Float32Traits.CastToBytes(v.vectors[i*v.width:(i+1)*v.width])...)
	}
	v.digest.Write(v.bytes) // never fails
	return v.each(keys, v.vectors)
}

// read fills v.vectors, and refuses vectors of another width and numbers that are not finite.
func (v *vectorReader) read(r *cells.Records) error {
	rows, columns := int(r.Rec.NumRows()), v.encoder.Schema.Fields[1:]
	var lists array.ListLike
	width, first := len(columns), r.Rec.Column(1+columns[0].Col)
	if width == 1 && strings.HasPrefix(strings.TrimSpace(cells.Shown(first, 0)), "[") && cells.TextOf(cells.Entries(first)) != nil {
		split, row := splitVectors(first)
		if split == nil {
			return r.Bad(row, -1, "%s is not a complete vector, such as [0.5, -1]: a vector is such a text, a list, or one column per dimension", fault.Clip(cells.Shown(first, row)))
		}
		first = split
	}
	if l, ok := first.(array.ListLike); ok && width == 1 {
		lists = l
		lo, hi := l.ValueOffsets(0)
		width = int(hi - lo)
	}
	v.width = cmp.Or(v.width, width)
	if v.width == 0 || v.width > job.VectorWidthMax {
		return r.Bad(0, -1, "a vector of %d numbers, want 1 to %d", v.width, job.VectorWidthMax)
	}
	v.vectors = slices.Grow(v.vectors[:0], rows*v.width)[:rows*v.width]
	if lists == nil {
		if width != v.width {
			return r.Bad(0, -1, "a vector of %d numbers, those before have %d", width, v.width)
		}
		for i := range columns {
			a := r.Rec.Column(1 + columns[i].Col)
			if err := v.numbers(a, func(row int, x float32) { v.vectors[row*width+i] = x }); err != nil {
				return r.Bad(0, -1, "column %q: %v", columns[i].Column, err)
			}
		}
	} else {
		for row := range rows {
			if lo, hi := lists.ValueOffsets(row); lists.IsNull(row) || int(hi-lo) != v.width {
				return r.Bad(row, -1, "a vector of %d numbers, those before have %d", hi-lo, v.width)
			}
		}
		from, _ := lists.ValueOffsets(0)
		child := array.NewSlice(lists.ListValues(), from, from+int64(len(v.vectors)))
		if err := v.numbers(child, func(i int, x float32) { v.vectors[i] = x }); err != nil {
			return r.Bad(0, -1, "column %q: %v", columns[0].Column, err)
		}
	}
	for i, x := range v.vectors {
		if x-x != 0 {
			cell := cells.Shown(r.Rec.Column(1+columns[i%len(columns)].Col), i/v.width)
			return r.Bad(i/v.width, -1, "number %d of the vector is missing or not finite: the column has %s; a vector is a list, a text such as [0.5, -1], or one column per dimension", 1+i%v.width, fault.Clip(cell))
		}
		if x == 0 {
			v.vectors[i] = 0 // not -0, which a model reads as 0
		}
	}
	return nil
}

// splitVectors turns texts such as [0.5, -1] into lists of texts. If one is no list, it returns nil and that row.
func splitVectors(a arrow.Array) (_ *array.List, row int) {
	lists := array.NewListBuilder(memory.DefaultAllocator, arrow.BinaryTypes.String)
	for row := range a.Len() {
		list, ok := spelling.ParseList(cells.Shown(a, row))
		if !ok {
			return nil, row
		}
		lists.Append(true)
		lists.ValueBuilder().(*array.StringBuilder).AppendValues(list.Texts(), nil)
	}
	return lists.NewListArray(), 0
}

// numbers hands over the numbers of a column; NaN stands for those that are none. Text is read as
// float32 at once: by way of float64 it would be rounded twice.
func (v *vectorReader) numbers(a arrow.Array, set func(i int, x float32)) error {
	if d, ok := a.(*array.Dictionary); ok {
		different := make([]float32, d.Dictionary().Len())
		if err := v.numbers(d.Dictionary(), func(i int, x float32) { different[i] = x }); err != nil {
			return err
		}
		for i := range d.Len() {
			x := float32(math.NaN())
			if d.IsValid(i) {
				x = different[d.GetValueIndex(i)]
			}
			set(i, x)
		}
		return nil
	}
	at := cells.TextOf(a)
	if at == nil {
		values, err := v.encoder.Floats(a)
		for i, x := range values {
			set(i, float32(x))
		}
		return err
	}
	for i := range a.Len() {
		x, err := decimal.Parse(strings.TrimSpace(string(at(i))), 32)
		if a.IsNull(i) || err != nil {
			x = math.NaN()
		}
		set(i, float32(x))
	}
	return nil
}

// begun is what a set knows of the vectors that a field begins with.
type begun struct {
	job.FoundVectors
	field int
	file  string
	keys  []shard.Key // different ones, ascending
}

// readVectors reads the vectors of all fields that begin with some.
func (s *Set) readVectors(ctx context.Context, d job.Data) error {
	for _, f := range d.Begun() {
		b := begun{field: s.vocabulary.named(f.Name), file: f.Vectors.File}
		var all []vectorID
		found, err := ReadVectors(ctx, d, f.Name, s.log, func(keys []shard.Key, vectors []float32) error {
			width := len(vectors) / len(keys)
			for r, k := range keys {
				all = append(all, vectorID{k, xxh3.Hash(arrow.Float32Traits.CastToBytes(vectors[r*width : (r+1)*width])), int64(len(all))})
			}
			return nil
		})
		if err != nil {
			return err
		}
		b.FoundVectors = found
		if b.keys, err = differentIDs(all); err != nil {
			return fmt.Errorf("vectors of field %s: %w", f.Name, &InputError{File: b.file, Msg: err.Error()})
		}
		s.begun = append(s.begun, b)
	}
	return nil
}

// vectorID is the key of a record with a checksum of its vector.
type vectorID struct {
	key    shard.Key
	sum    uint64
	record int64
}

// differentIDs returns the different keys, ascending. One that comes again must have the same vector.
func differentIDs(all []vectorID) (keys []shard.Key, err error) {
	slices.SortFunc(all, func(a, b vectorID) int { return cmp.Or(cmp.Compare(a.key, b.key), cmp.Compare(a.record, b.record)) })
	for i, id := range all {
		if i == 0 || id.key != all[i-1].key {
			keys = append(keys, id.key)
		} else if id.sum != all[i-1].sum {
			return nil, fmt.Errorf("records %d and %d have one id and different vectors", 1+all[i-1].record, 1+id.record)
		}
	}
	return keys, nil
}

// Vectors returns what is known of the vectors that fields begin with.
func (s *Set) Vectors() (all []job.FoundVectors) {
	for _, b := range s.begun {
		all = append(all, b.FoundVectors)
	}
	return all
}

// sampledVectorsMin is how many ids of the vectors a sample of a large vocabulary must be expected to have, before having none counts.
const sampledVectorsMin = 20

// vectorNotices names the fields whose vectors and training values mostly have different ids. Ids that are spelled
// otherwise would be missed silently.
func (s *Set) vectorNotices() (all []Notice) {
	for _, b := range s.begun {
		words := s.vocabulary.fields[b.field].words
		words.mu.Lock()
		known, met, values := &words.known, 0, words.known.size
		missing := s.schema.Fields[b.field].Hash.Missing()
		for _, k := range b.keys {
			if known.has(k) && k != missing {
				met++
			}
		}
		if known.has(missing) {
			values--
		}
		level := known.level
		words.mu.Unlock()
		if 2*(met<<level) >= min(len(b.keys), values<<level) {
			continue
		}
		about := ""
		if level > 0 {
			about = "about "
		}
		n := Notice{Field: b.Field, File: b.file, Text: fmt.Sprintf("there are vectors of %d ids, and %s%d values in the training data: %s%d are in both",
			len(b.keys), about, values<<level, about, met<<level)}
		if met == 0 {
			n.Text += "; are the ids spelled as in the data?"
		}
		if met == 0 && (level == 0 || len(b.keys)>>level >= sampledVectorsMin) {
			n.Refuses = firstJob
		}
		all = append(all, n)
	}
	return all
}
