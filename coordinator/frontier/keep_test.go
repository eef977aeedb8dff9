package frontier

import (
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

func TestAWarmStartKeepsTheEarlierChoiceUntilItIsRefuted(t *testing.T) {
	for name, c := range map[string]struct {
		before, now   string
		refuted, kept bool
	}{
		"too few labels for a proof":   {before: "auto", now: "auto", kept: true},
		"labels that refute it":        {before: "auto", now: "auto", refuted: true},
		"tables that outgrow a budget": {before: "100KB", now: "100KB", kept: true},
		"another budget":               {before: "100KB", now: "auto"},
	} {
		earlier := Candidate{Cuts: string(Inherited), Method: Supernet, Budget: c.before, TableLoss: 0.002}
		f, err := Search(job.Budget{Serving: c.now}, func(all []Candidate) ([]Point, error) {
			points, err := toy(all)
			for i := range points {
				p := &points[i]
				if p.Candidate == (Candidate{}) {
					p.Earlier = &earlier
				}
				if p.Cuts == earlier.Cuts {
					p.Shortfall = 10
					p.Refuted = c.refuted
				}
			}
			return points, err
		})
		if err != nil || f.Chosen == 0 {
			t.Fatalf("%s: %+v, %v", name, f, err)
		}
		p := f.Points[f.Chosen-1]
		if (p.Cuts == earlier.Cuts) != c.kept || (f.Candidates <= 4) != c.kept || c.now == "100KB" && p.Bytes > 100_000 {
			t.Errorf("%s: after %d candidates it chooses %+v", name, f.Candidates, p)
		}
	}
}

func TestAChoiceThatCannotBeFoldedKeepsItsOtherCuts(t *testing.T) {
	earlier := Candidate{Cuts: string([]byte{Inherited, Folded}), Method: Supernet, Budget: "auto", TableLoss: 0.002}
	f, err := Search(job.Budget{Serving: "auto"}, func(all []Candidate) ([]Point, error) {
		points, err := toy(all)
		for i := range points {
			switch p := &points[i]; p.Candidate {
			case Candidate{}:
				p.Earlier = &earlier
			case earlier:
				p.Refused = "the model cannot be cut in this way"
			}
		}
		return points, err
	})
	if err != nil || len(f.Points) != 2 || f.Points[f.Chosen-1].Cuts != string(Inherited) {
		t.Errorf("got %+v, %v", f, err)
	}
}
