package dataset

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

// Notice is something unusual in the data that was read all the same, and that whoever
// trains or scores with them should know.
type Notice struct {
	// Field, Split and File say what it is about, Line where it is seen first; each
	// may be empty.
	Field string `json:"field,omitempty"`
	Split string `json:"split,omitempty"`
	File  string `json:"file,omitempty"`
	Line  int    `json:"line,omitempty"`
	// Count says how many records it is about, where that is known.
	Count int64 `json:"count,omitempty"`
	// Unmet says that it is about values that training has not met.
	Unmet bool `json:"-"`
	// Refuses says which jobs must not train on such data: see Set.CheckNotices.
	Refuses refusal `json:"-"`
	// Text is one sentence: what it is and what can be done.
	Text string `json:"text"`
}

// String returns "file:line: field name: text" in printable characters, without the
// parts that are unknown.
func (n Notice) String() string {
	msg := n.Text
	if n.Field != "" {
		msg = fmt.Sprintf("field %s: %s", n.Field, msg)
	}
	where := InputError{File: n.File, Line: n.Line, Msg: msg}
	return text.Line(where.Error())
}

// Bounds of the notices, so that they fit a message and a screen.
const (
	noticesMax     = 50
	noticesOfAKind = 5 // of files
)

// Notices returns what is unusual in the data, in the order in which they are read.
func (s *Set) Notices() []Notice {
	if s.told != nil {
		return slices.Concat(s.told.Notices, s.uncatalogued)
	}
	var out []Notice
	var files [fault.OddKinds]int
	for _, t := range s.found.Tallies {
		if (t.Kind == fault.OddUnlabelled || t.Kind == fault.OddWeightless) && !s.found.Labelled {
			continue // none has a label, which is usual
		}
		if t.Kind == fault.OddLeak {
			out = append(out, s.leakNotices(&t)...)
		}
		if t.Kind == fault.OddUnlisted {
			out = append(out, s.unlistedNotice(&t))
		}
		if slices.Contains([]fault.Oddity{fault.OddLeak, fault.OddEcho, fault.OddUnlisted, fault.OddListed}, t.Kind) {
			continue
		}
		if t.Kind.OfFile() {
			if files[t.Kind]++; files[t.Kind] > noticesOfAKind {
				continue
			}
		}
		out = append(out, noticeOf(&t, s.schema))
	}
	for kind, n := range files {
		if n > noticesOfAKind {
			out = append(out, Notice{Count: int64(n - noticesOfAKind), Text: fmt.Sprintf("%d more files have %s", n-noticesOfAKind, fault.Oddity(kind).Thing())})
		}
	}
	out = slices.Concat(out, s.leftOut(), s.repeated, s.members, s.hintNotices())
	if s.splits[schema.SplitNames[0]] != nil {
		out = slices.Concat(out, s.duplicateNotices(), s.labelNotices(), s.settingNotices(), s.shareNotices())
		out = append(out, s.vectorNotices()...)
		out = append(out, s.vocabulary.notices()...)
	}
	out = joinFields(out)
	slices.SortStableFunc(out, func(a, b Notice) int { return cmp.Compare(b.Refuses, a.Refuses) }) // so that the bound spares refusals
	return append(out[:min(len(out), noticesMax)], s.uncatalogued...)
}

// joinFields makes one notice of those that say the same of several fields.
func joinFields(all []Notice) (joined []Notice) {
	others := map[Notice][]string{}
	for _, n := range all {
		alike := n
		alike.Field = ""
		if _, seen := others[alike]; !seen || n.Field == "" {
			joined, others[alike] = append(joined, n), nil
		} else {
			others[alike] = append(others[alike], n.Field)
		}
	}
	for i, n := range joined {
		n.Field = ""
		names := others[n]
		if more := len(names) - noticesOfAKind; more > 0 {
			names = append(names[:noticesOfAKind], fmt.Sprintf("%d more", more))
		}
		if len(names) > 0 {
			joined[i].Text += " (the same goes for " + strings.Join(names, ", ") + ")"
		}
	}
	return joined
}

// findings are what the record batches of a unit have that is unusual.
type findings struct {
	Tallies []fault.Tally    // in the order in which they were found
	Forms   []spelling.Forms // by field
	Hints   hints
	// Zero and Minus are where the labels 0 and -1 are first, Labelled reports whether
	// there is any label.
	Zero, Minus *fault.InputError
	Labelled    bool
	Others      []string // the first labels beside the positive one, quoted
	// The records of one unit are sightings, and those of several a Survey.
	sightings []encode.Sighting
	Survey    survey
}

// add takes in the findings of later units.
func (f *findings) add(later *findings) {
	f.merge(later.Tallies)
	if len(f.Forms) == 0 {
		f.Forms = make([]spelling.Forms, len(later.Forms))
	}
	for i, forms := range later.Forms {
		f.Forms[i].Add(forms...)
	}
	f.Hints.add(later.Hints)
	f.Survey.take(later)
	f.Zero, f.Minus, f.Labelled = cmp.Or(f.Zero, later.Zero), cmp.Or(f.Minus, later.Minus), f.Labelled || later.Labelled
	for _, v := range later.Others {
		f.Others = encode.AddOther(f.Others, v)
	}
}

// take takes in what the encoder found in a record batch.
func (f *findings) take(e *encode.Encoder, r *cells.Records) {
	if f.Forms == nil {
		f.Forms = make([]spelling.Forms, len(e.Schema.Fields))
	}
	for i := range f.Forms {
		field := &e.Schema.Fields[i]
		e.Observe(&f.Forms[i], field, r.Rec.Column(1+field.Col))
	}
	f.Hints.take(e, r)
	f.sightings = append(f.sightings, e.Sightings...)
	for _, m := range r.Matches {
		f.merge([]fault.Tally{{Kind: fault.OddListed, Field: m.Table, Count: int64(m.Listed)}})
		if len(m.Unlisted) > 0 {
			f.merge([]fault.Tally{{Kind: fault.OddUnlisted, Field: m.Table, First: r.At(m.Unlisted[0], -1), Count: int64(len(m.Unlisted))}})
		}
	}
	for _, o := range e.Events {
		i := slices.IndexFunc(f.Tallies, func(t fault.Tally) bool { return t.Kind == o.Kind && t.Field == o.Field })
		if i < 0 {
			i = len(f.Tallies)
			f.Tallies = append(f.Tallies, fault.Tally{Kind: o.Kind, Field: o.Field, First: r.At(o.Row, -1)})
		}
		f.Tallies[i].Add(1, o.Size)
	}
	if e.Zero >= 0 && f.Zero == nil {
		f.Zero = new(r.At(e.Zero, 0))
	}
	if e.Minus >= 0 && f.Minus == nil {
		f.Minus = new(r.At(e.Minus, 0))
	}
	for _, v := range e.Others {
		f.Others = encode.AddOther(f.Others, v)
	}
	f.Labelled = f.Labelled || slices.ContainsFunc(e.Labels, func(l uint8) bool { return l != block.LabelNone }) ||
		slices.ContainsFunc(e.Targets, func(y float32) bool { return y == y })
}

// learn takes in the findings of the next unit. A data set whose negatives are both 0
// and -1 is refused: one of them means something else.
func (s *Set) learn(f *findings) error {
	s.found.add(f)
	for i, forms := range f.Forms {
		s.vocabulary.fields[i].forms.Add(forms...)
	}
	if s.found.Zero == nil || s.found.Minus == nil {
		return nil
	}
	bad := *cmp.Or(f.Minus, f.Zero)
	bad.Msg = "labels are -1 here and 0 at " + strings.TrimSuffix(s.found.Zero.Error(), ": ") + ": negatives are one of them; data.positive_label can say which label is 1"
	if p := s.schema.Positive; p != nil {
		bad = *s.found.Minus
		bad.Msg = "labels are texts here and numbers at " + strings.TrimSuffix(s.found.Zero.Error(), ": ") + ": correct them; " + p.Remedy()
	}
	return &bad
}

// merge adds what the next file or unit has, in the order in which they are read.
func (f *findings) merge(tallies []fault.Tally) {
	for _, t := range tallies {
		i := slices.IndexFunc(f.Tallies, func(o fault.Tally) bool {
			return o.Kind == t.Kind && o.Field == t.Field && (!t.Kind.OfFile() || o.First.File == t.First.File)
		})
		if i >= 0 {
			f.Tallies[i].Add(t.Count, t.Most)
		} else if t.Count > 0 {
			f.Tallies = append(f.Tallies, t)
		}
	}
}

// noticeOf puts a tally into words.
func noticeOf(t *fault.Tally, s *schema.Schema) Notice {
	n := Notice{File: t.First.File, Line: t.First.Line, Count: t.Count}
	switch t.Kind {
	case fault.OddCut:
		n.Field = s.Named(t.Field).Name
		n.Text = cutText(s.Named(t.Field), t.Count, t.Most)
	case fault.OddUnlabelled:
		n.Text = counted(t.Count, "record has", "records have") + " no label and no part in the score: add the labels if they should count"
	case fault.OddWeightless:
		n.Text = counted(t.Count, "record has", "records have") + fmt.Sprintf(" no positive weight in column %q and no part in the score: add weights if they should count", s.Weight.Column)
	case fault.OddClass:
		n.Text = counted(t.Count, "record has", "records have") + fmt.Sprintf(
			" a class that task %s does not know, and no part in its score: add it to the classes and train again", s.Tasks[t.Field].Name)
	case fault.OddQuotes:
		n.Text = counted(t.Count, "quoted value spans", "quoted values span") + fmt.Sprintf(
			" up to %d lines: set data.quotes to none if quotes mean nothing in this file", t.Most)
	case fault.OddTitle:
		n.Text = "this line has the names of the columns; the title above it is skipped: set data.header to false if it is a record"
	case fault.OddQuoted:
		n.Text = fmt.Sprintf("line %d has a quoted value, but the quotes of this line are not those of CSV, so all quotes are read as text: set data.quotes to double or none", t.Most)
	case fault.OddRow:
		n.Text = counted(t.Count, "row has", "rows have") + " nothing but separators and no part in the data: check the export if records are missing"
	}
	return n
}

// cutText says how many rows have more values than the field takes, and which are left out.
func cutText(f *schema.Field, rows, most int64) string {
	end := "last"
	if f.KeepLast {
		end = "first"
	}
	text := counted(rows, "row has", "rows have") + fmt.Sprintf(" more than %d values, the %s %d", f.ValuesMax, end, most)
	if rows > 1 {
		text = counted(rows, "row has", "rows have") + fmt.Sprintf(" more than %d values, up to %d of the %s", f.ValuesMax, most, end)
	}
	return text + " are left out: set max_values, or keep_values to say which end stays"
}

// counted returns a number with what it counts.
func counted(n int64, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}

// refusal says which jobs a Notice ends. The zero value ends none.
type refusal int

const (
	// firstJob is for what only a whole data set shows. The few records of a warm start may look like it by chance.
	firstJob refusal = iota + 1
	everyJob
)

// CheckNotices refuses data that would certainly give the job a wrong model. Scoring and inspection only report such data.
func (s *Set) CheckNotices(j *job.Job) error {
	for _, n := range s.Notices() {
		if n.Refuses == everyJob || n.Refuses == firstJob && j.Spec.From == nil {
			return &InputError{Msg: n.String()}
		}
	}
	return nil
}
