package source

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
)

// Several workers cut a file into the same units as Scan does, in three steps. Each scans a section of its bytes
// (ScanSection). The sections together tell where, about, every unit begins (Join). Whoever decodes some units cuts them from
// there (Cut).

// Section is what was found in a range of the bytes of a file.
type Section struct {
	// Whole is the layout of a file that cannot be scanned in sections. The section with its first byte has it.
	Whole *Layout
	// Unsure says that the file is to be scanned as a whole after all.
	Unsure bool
	// Lo and Hi bound the lines that begin in the range, and End is where their last record ends.
	Lo, Hi, End int64
	Records     int64
	// FirstLine is the number of the line at Lo in the first section. All other lines count from Lo, from 0.
	FirstLine, Lines int
	// Marks are behind 0, BlockRows, 2*BlockRows, ... of its records.
	Marks  []Mark
	Odd    []fault.Tally
	Habits Habits
	// torn says that a record has a quote that never closes.
	torn bool
}

// Mark says where a unit of a text file begins: Skip records behind the byte Lo, which is in a Line.
type Mark struct {
	Lo         int64
	Line, Skip int
}

// Layout says which units a file has.
type Layout struct {
	Records int64
	// Text says that it has a unit for every mark. Other files are cut every BlockRows records.
	Text   bool
	Marks  []Mark
	Habits Habits
	Odd    []fault.Tally
}

// Units returns their number.
func (l *Layout) Units() int {
	if l.Text {
		return len(l.Marks)
	}
	return int((l.Records + BlockRows - 1) / BlockRows)
}

// ScanWhole scans a file from its first byte to its last.
func (l *Lazy) ScanWhole(ctx context.Context) (*Section, error) {
	src, err := l.Opened(ctx)
	if _, text := stored(src).(*textFile); text {
		src, err = l.open(ctx) // a scan adds to what its source has noticed
	}
	if err != nil {
		return nil, err
	}
	units, err := src.Scan(ctx)
	if err != nil {
		return nil, err
	}
	t, text := stored(src).(*textFile)
	whole := &Layout{Text: text}
	for _, u := range units {
		if whole.Records += int64(u.Records); text {
			whole.Marks = append(whole.Marks, Mark{Lo: u.Lo, Line: u.Line})
		}
	}
	if text {
		whole.Habits, whole.Odd = HabitsOf(t), t.seen[:]
	}
	return &Section{Whole: whole}, nil
}

// gapMax is how far two records of a section may be apart: then no unit ends early for its size.
const gapMax = unitBytesMax / BlockRows / 2

// ScanSection scans the lines of a plain text file that begin in the bytes [lo, hi). It cannot know whether the first one is
// inside a quoted value, which Join finds out.
func (l *Lazy) ScanSection(ctx context.Context, lo, hi int64) (*Section, error) {
	src, err := l.Opened(ctx)
	if err != nil {
		return nil, err
	}
	t, text := stored(src).(*textFile)
	if !text { // the job is for text, but this file has another format
		if lo > 0 {
			return nil, nil
		}
		return l.ScanWhole(ctx)
	}
	in, err := t.Open()
	if err != nil {
		return nil, err
	}
	defer in.Close()
	sec, err := t.scanSection(ctx, keeping{in, t, true}, lo, hi)
	if errors.As(err, new(*fault.InputError)) || err == nil && sec.Unsure {
		return &Section{Unsure: true}, nil // the line of an error is not known here
	}
	if err != nil {
		return nil, err
	}
	sec.FirstLine = t.line
	sec.Habits = HabitsOf(t)
	if lo == 0 { // opening the file has noticed it
		sec.Odd[fault.OddTitle] = t.seen[fault.OddTitle]
		sec.Odd[fault.OddTitle].First.Line -= t.line
	}
	return sec, nil
}

// Join returns the layout of a file from its sections, or nil if it has to be scanned as a whole.
func Join(sections []*Section) *Layout {
	if sections[0].Whole != nil {
		return sections[0].Whole
	}
	l := &Layout{Text: true, Odd: make([]fault.Tally, fault.OddKinds)}
	line, start, at := sections[0].FirstLine, sections[0].Lo, sections[0].Lo
	end := start // of the last record
	for i, sec := range sections {
		if sec.Unsure || sec.Lo != at || sec.Lo-end > gapMax {
			return nil
		}
		if i == 0 {
			l.Marks = []Mark{{Lo: start, Line: line}}
		}
		// A unit begins right behind the last record of the one before.
		for first := int64(len(l.Marks)) * BlockRows; first <= l.Records+sec.Records; first += BlockRows {
			m := sec.Marks[(first-l.Records)/BlockRows]
			l.Marks = append(l.Marks, Mark{m.Lo, line + m.Line, int((first - l.Records) % BlockRows)})
		}
		addOddities(l.Odd, sec.Odd, line)
		if sec.Records > 0 {
			end = sec.End
		}
		l.Records += sec.Records
		l.Habits.Quotes = l.Habits.Quotes || sec.Habits.Quotes
		line, at = line+sec.Lines, sec.Hi
	}
	if l.Records%BlockRows == 0 && end == at { // not even an empty line follows
		l.Marks = l.Marks[:len(l.Marks)-1]
	}
	return l
}

// Run is N consecutive units of a file, from the First on.
type Run struct {
	First, N int
	// Records are those of the file, Habits too.
	Records int64
	Habits  Habits
	// Marks has one for each unit of text.
	Marks []Mark
	// Until is about where the text of the run ends, and 0 at the end of the file.
	Until int64
}

// Run returns the units [first, end) as a run.
func (l *Layout) Run(first, end int) Run {
	return Run{N: l.Units(), Records: l.Records, Habits: l.Habits, Marks: l.Marks}.Part(first, end)
}

// Part returns the units [lo, hi) of a run, counted from its first.
func (r Run) Part(lo, hi int) Run {
	if hi < len(r.Marks) {
		r.Until = r.Marks[hi].Lo
	}
	if len(r.Marks) > 0 {
		r.Marks = r.Marks[lo:hi]
	}
	r.First += lo
	r.N = hi - lo
	return r
}

// Rows returns unit i of a source that is no text.
func Rows(src Source, records int64, i int) *Unit {
	lo := int64(i) * BlockRows
	hi := min(lo+BlockRows, records)
	return &Unit{Src: src, Lo: lo, Hi: hi, Records: int(hi - lo)}
}

// cutRoom is the memory of a Cut: the buffer of its walker, and the text of a unit. A run may be a single unit, for which new
// memory would cost about as much as the decoding.
type cutRoom struct{ buf, text []byte }

var cutRooms = sync.Pool{New: func() any { return new(cutRoom) }}

// unitBytes returns the average size of a unit, for a file of so many records.
func (t *textFile) unitBytes(records int64) int {
	return int(min(t.Size, (t.Size/max(1, records)+1)*BlockRows, unitBytesMax))
}

// Cut calls each with the units of a run. To load one of text during that call reads nothing.
func (l *Lazy) Cut(ctx context.Context, r Run, each func(*Unit) error) error {
	if len(r.Marks) == 0 {
		for i := range r.N {
			if err := each(Rows(l, r.Records, r.First+i)); err != nil {
				return err
			}
		}
		return nil
	}
	src, err := l.Opened(ctx)
	if err != nil {
		return err
	}
	t := stored(src).(*textFile)
	in, err := t.Open()
	if err != nil {
		return err
	}
	defer in.Close()
	room := cutRooms.Get().(*cutRoom)
	s, first := t.dialect.syntax(), r.Marks[0]
	w := t.walkFrom(keeping{in, t, false}, first.Lo, first.Line)
	w.buf = room.buf[:0]
	w.until = r.Until
	defer func() {
		room.buf = w.buf
		cutRooms.Put(room)
	}()
	for range first.Skip {
		if _, err := w.nextRecord(); err != nil {
			return err
		}
	}
	u, cut := &Unit{Src: l, Lo: w.pos, Line: w.line}, 0
	room.text = roomForUnit(room.text, t.unitBytes(r.Records))
	for cut < r.N {
		from, line := w.pos, w.line
		record, err := w.next()
		if err != nil {
			return err
		}
		if u.Hi > u.Lo && (record == nil || u.full(w.pos)) {
			u.text = room.text
			err := each(u)
			u.text = nil
			if err != nil {
				return err
			}
			room.text = room.text[:0]
			u, cut = &Unit{Src: l, Lo: from, Line: line}, cut+1
		}
		if record == nil {
			break
		}
		u.take(w, from, s.skips(record))
		room.text = append(room.text, record...)
	}
	if cut < r.N {
		return fmt.Errorf("%s: %w", t.Path, fault.ErrChanged)
	}
	return nil
}
