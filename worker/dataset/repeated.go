package dataset

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// noteRepeated says which files of the later splits training has seen, by their name or,
// for copies, by what was decoded from them.
func (s *Set) noteRepeated(sources map[string][]source.Source) {
	for i, name := range schema.SplitNames {
		if s.schema.HeldOut(name) {
			continue // the same files on purpose
		}
		for _, earlier := range schema.SplitNames[:i] {
			if !s.schema.HeldOut(earlier) {
				s.noteRepeatedIn(earlier, name, sources)
			}
		}
	}
}

func (s *Set) noteRepeatedIn(earlier, later string, sources map[string][]source.Source) {
	if s.splits[earlier] == nil || s.splits[later] == nil {
		return
	}
	named, held := map[string]string{}, map[string]string{}
	before := contentsOf(s.splits[earlier])
	for _, src := range slices.Backward(sources[earlier]) { // the first one stays
		if rows, ok := before[src]; ok {
			named[src.Name()], held[string(rows)] = src.Name(), src.Name()
		}
	}
	contents := contentsOf(s.splits[later])
	first := Notice{Split: later}
	var more int
	for _, src := range sources[later] { // in their order
		rows, ok := contents[src]
		if !ok {
			continue
		}
		same := cmp.Or(named[src.Name()], held[string(rows)])
		switch {
		case same == "":
		case first.File != "":
			more++
		default:
			first.File = src.Name()
			first.Text = fmt.Sprintf("this file of data.%s is in data.%s, too", later, earlier)
			if same != src.Name() {
				first.Text = fmt.Sprintf("this file of data.%s has the same rows as %s of data.%s", later, text.Line(same), earlier)
			}
		}
	}
	if first.File == "" {
		return
	}
	if more > 0 {
		first.Text += fmt.Sprintf(", and so are %d more", more)
	}
	s.repeatedFiles = append(s.repeatedFiles, overlap{Earlier: earlier, Later: later, Text: first.String()})
	if earlier == schema.SplitNames[0] {
		first.Text += ": the score will look better than the model is"
	}
	first.Text += "; give each split its own records"
	s.repeated = append(s.repeated, first)
}

// leftOut says which files a glob or a folder passed over though they may be data, and which may not be those of their table.
func (s *Set) leftOut() (notices []Notice) {
	if doubts := s.files.Doubts(); len(doubts) > 0 {
		notices = append(notices, Notice{File: doubts[0].File, Text: doubts[0].Msg})
	}
	left := s.files.Left()
	if len(left) == 0 {
		return notices
	}
	n := Notice{File: left[0], Text: "this is left out, since Spark and others hide what begins with _: name it if it belongs to the data"}
	if len(left) > 1 {
		n.Text += fmt.Sprintf(" (and so are %d more)", len(left)-1)
	}
	return append(notices, n)
}

// contentsOf returns what was decoded from each file of a split, as the sums of its units.
func contentsOf(p *Split) map[source.Source][]byte {
	sums := map[source.Source][]byte{}
	for _, u := range p.units {
		sum := u.sum.Bytes()
		sums[u.Src] = append(sums[u.Src], sum[:]...)
	}
	return sums
}
