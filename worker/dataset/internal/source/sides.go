package source

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/storage"
)

// LightGBM keeps the sample weights of FILE in FILE.weight, and the sizes of its queries in FILE.query. Both become columns.

// sideRecordsMax bounds a file that has such a column, because each record takes 12 bytes of memory.
const sideRecordsMax = 50_000_000

// findSides sets those of a file.
func findSides(ctx context.Context, in *storage.Files, d job.Data, split string, f *storage.File) error {
	for _, column := range []string{d.Weight, d.Group} {
		if column != job.WeightFile && column != job.QueryFile {
			continue
		}
		side, err := in.Beside(ctx, *f, path.Ext(column))
		if err != nil {
			return FaultOf(err, "")
		}
		side.Column, side.Needed = column, split == schema.SplitNames[0]
		f.Sides = append(f.Sides, side)
	}
	return nil
}

// nameSides tells the queries of the files of a split apart by the paths of these files. A path has no more folders than that
// takes, so that the model does not depend on where the data lie.
func nameSides(all []storage.File) {
	common := map[string]string{} // the folder that all files of a name are below, with its slash
	for _, f := range all {
		if len(f.Sides) == 0 {
			return
		}
		folder, name := path.Split(f.Name)
		if above, seen := common[name]; seen {
			for folder = above; !strings.HasPrefix(f.Name, folder); {
				folder, _ = path.Split(strings.TrimSuffix(folder, "/"))
			}
		}
		common[name] = folder
	}
	for _, f := range all {
		for i := range f.Sides {
			f.Sides[i].Of = strings.TrimPrefix(f.Name, common[path.Base(f.Name)])
		}
	}
}

// sideColumn has a value for each record of a text file.
type sideColumn struct {
	// lines are those on which the records begin.
	lines []int32
	// numbers are their weights, or the numbers of their queries. prefix tells those of different files apart.
	numbers []float64
	prefix  string
}

// readSide reads a side that is there, and checks that it fits the records of its source.
func readSide(src Source, side storage.Side) (*sideColumn, error) {
	t, ok := stored(src).(*textFile)
	if !ok {
		return nil, &fault.InputError{File: side.Name, Msg: "only a text file can have such a file beside it: store its values in a column"}
	}
	lines, err := t.recordLines()
	if err != nil {
		return nil, err
	}
	in, err := side.Plain.Open()
	if err != nil {
		return nil, err
	}
	defer in.Close() // read only
	c := &sideColumn{lines: lines}
	if side.Column == job.QueryFile {
		c.prefix = fmt.Sprintf("%s %d ", side.Of, len(lines))
	}
	words := bufio.NewScanner(io.NewSectionReader(in, 0, in.Size()))
	words.Split(bufio.ScanWords)
	for line := 1; len(c.numbers) <= len(lines) && words.Scan(); line++ {
		x, err := decimal.Parse(strings.TrimPrefix(words.Text(), string(utf8Mark)), 64)
		switch {
		case err != nil || !(x >= 0) || c.prefix != "" && x != math.Trunc(x):
			return nil, &fault.InputError{File: side.Name, Line: line, Msg: fault.Clip(words.Text()) + " is no weight or number of records: write one on each line, without a header"}
		case c.prefix == "":
			c.numbers = append(c.numbers, x)
		default:
			c.numbers = append(c.numbers, slices.Repeat([]float64{float64(line)}, int(min(x, float64(len(lines)+1))))...)
		}
	}
	if err := words.Err(); err != nil {
		return nil, fmt.Errorf("read %s: %w", side.Name, err)
	}
	if len(c.numbers) != len(lines) {
		return nil, &fault.InputError{File: side.Name, Msg: fmt.Sprintf("it does not describe exactly the %d records of %s: write both files again", len(lines), t.Path)}
	}
	return c, nil
}

// recordLines returns the line on which each record begins.
func (t *textFile) recordLines() (lines []int32, err error) {
	in, err := t.Open()
	if err != nil {
		return nil, err
	}
	defer in.Close() // read only
	for w := t.walk(in, t.start, t.line); w.line <= sideRecordsMax; {
		line := w.line
		record, err := w.next()
		if err != nil || record == nil {
			return lines, err
		}
		if !t.dialect.syntax().skips(record) {
			lines = append(lines, int32(line))
		}
	}
	return nil, t.Bad("with weights or queries beside it, a file has at most %d lines: split it, or store them in columns", sideRecordsMax)
}

// of returns the values of some records.
func (c *sideColumn) of(r *cells.Records) (arrow.Array, error) {
	var values texts
	values.reset()
	rows := int(r.Rec.NumRows())
	if rows == 0 {
		return values.array(), nil
	}
	first, found := slices.BinarySearch(c.lines, int32(r.At(0, -1).Line))
	if !found || first+rows > len(c.numbers) {
		return nil, fmt.Errorf("%s: %w", r.At(0, -1).File, fault.ErrChanged)
	}
	for _, x := range c.numbers[first:][:rows] {
		values.add(strconv.AppendFloat([]byte(c.prefix), x, 'f', -1, 64))
	}
	return values.array(), nil
}

// openSides reads those that are among some columns. Records that are only scored may lack them, and then have the weight 1 and no group.
func (p *partitioned) openSides(f File, columns []string) (err error) {
	p.sides = map[int]*sideColumn{}
	for _, side := range f.Found.Sides {
		switch at := slices.Index(columns, side.Column); {
		case at < 0:
		case side.Plain != nil:
			if p.sides[at], err = readSide(p.Source, side); err != nil {
				return err
			}
		case side.Needed:
			return f.Bad("the job reads %s, and there is no %s: write that file too", side.Column, side.Name)
		}
	}
	return nil
}
