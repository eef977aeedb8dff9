package publish

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained"
	"github.com/fathom-train/fathom/worker/untrained"
)

// sharedStore is a model store whose publishers have untrained models.
type sharedStore struct {
	*testing.T
	dir string
}

func (s sharedStore) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s sharedStore) line(label string) artifact.Line {
	return artifact.Line{Store: s.dir, Label: label}
}

// write completes the model of a name.
func (s sharedStore) write(name string) {
	s.Helper()
	j, err := job.Parse("job.yaml", []byte(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: tiny},
spec: {defaults: none, data: {format: csv, train: [a.csv], fields: [{name: user}]}, model: {name: lr}}}`), nil)
	s.must(err)
	dir := filepath.Join(s.TempDir(), "model")
	_, err = untrained.Write(s.Context(), dir, j, func(func(*dataset.Batch) bool) {})
	s.must(err)
	s.must(artifact.Store(s.Context(), dir, filepath.Join(s.dir, name)))
}

// begin takes the number of a follower's next model.
func (s sharedStore) begin(label string) string {
	s.Helper()
	at := s.line(label).Location()
	s.must(checkpoint.WriteFileAt(s.Context(), at, follower.ListName, []byte(`{"format": 3, "job": "tiny"}`)))
	last, err := new(Publisher).Last(s.Context(), at)
	s.must(err)
	number, err := new(Publisher).TakeNumber(s.Context(), at, last+1)
	s.must(err)
	return modelName(number)
}

// night publishes a follower's next model.
func (s sharedStore) night(label string) {
	s.Helper()
	name := s.begin(label)
	s.must(mark(s.Context(), s.line(label), name))
	s.write(name)
	s.publish(label, name)
}

func (s sharedStore) publish(label, name string) {
	s.Helper()
	s.must(new(Publisher).Publish(s.Context(), s.line(label).Location(), name, s.TempDir(), []byte("the job of "+name)))
}

// once publishes the model of a single job under a label.
func (s sharedStore) once(label string) {
	s.Helper()
	s.must(follower.CheckModels(s.Context(), s.line(label).Location()))
	next := &successor{models: s.dir, label: label}
	s.must(next.takeName(s.Context(), result(s.TempDir())))
	s.write(next.name)
	s.must(artifact.MoveNewest(s.Context(), s.dir, func(current string) (string, error) { return cmp.Or(current, next.name), nil }))
	_, err := next.record(s.Context())
	s.must(err)
}

func (s sharedStore) open() trained.Store {
	s.Helper()
	store, err := trained.OpenStore(s.Context(), s.dir)
	s.must(err)
	return store
}

// do carries out a step such as "night canary".
func (s sharedStore) do(step string) {
	s.Helper()
	verb, what, _ := strings.Cut(step, " ")
	switch verb {
	case "night":
		s.night(what)
	case "begin":
		s.begin(what)
	case "once":
		s.once(what)
	case "follow-back":
		s.publish("", what)
	case "promote":
		s.must(s.open().Promote(s.Context(), what))
	case "unlabel":
		s.must(s.open().Unlabel(s.Context(), what))
	case "back":
		s.must(s.open().Back(s.Context(), what))
	case "spares":
		if err := new(Publisher).Remove(s.Context(), s.dir, what); !errors.Is(err, follower.ErrModelInUse) {
			s.Errorf("a follower deletes %s: %v", what, err)
		}
	default:
		s.Fatalf("unknown step %q", step)
	}
}

// roles describes the current and the labelled versions, as in "1=current 2=canary".
func (s sharedStore) roles() string {
	s.Helper()
	versions, err := s.open().Versions(s.Context())
	s.must(err)
	var roles []string
	for _, v := range versions {
		if v.Current {
			v.Labels = append(v.Labels, "current")
		}
		for _, label := range v.Labels {
			roles = append(roles, fmt.Sprintf("%s=%s", trained.VersionOf(v.Name), label))
		}
	}
	return strings.Join(roles, " ")
}

func TestOneStoreServesNightsAndCanaries(t *testing.T) {
	const two = "night, night canary, night, "
	for steps, want := range map[string]string{
		two + "night canary":                                                           "3=current 4=canary",
		two + "night canary, back":                                                     "1=current 4=canary",
		two + "night canary, follow-back 000001":                                       "1=current 4=canary",
		two + "promote canary":                                                         "2=current 3=canary",
		two + "promote canary, night, night canary":                                    "4=canary 5=current",
		two + "promote canary, night, night canary, back":                              "2=current 4=canary",
		two + "promote canary, night, spares 000003, back":                             "3=current 4=canary",
		two + "promote canary, back, night canary, night":                              "4=canary 5=current",
		two + "promote canary, promote canary":                                         "2=canary 3=current",
		two + "promote canary, promote canary, promote 2, back":                        "3=canary 3=current",
		two + "night other, promote canary, promote other":                             "2=canary 3=other 4=current",
		two + "night other, unlabel other, promote 4, unlabel other, promote canary":   "2=current 4=other",
		"night, begin, begin, night canary, night":                                     "2=current 3=canary",
		"night, begin, once canary, night, night, spares 000003":                       "3=canary 4=current",
		"night, night, once canary, follow-back 000001":                                "1=current 3=canary",
		"night, once canary, night, promote canary, night":                             "2=current 4=canary",
		"night, once canary, promote canary, night, promote 3":                         "2=canary 3=current",
		"night, once canary, night canary, promote canary, night":                      "3=current 4=canary",
		"once canary, once other, promote other, night":                                "1=canary 2=other 3=current",
		"night, night canary, begin canary, night, promote canary, night canary, back": "2=current 4=canary",
	} {
		t.Run(steps, func(t *testing.T) {
			t.Parallel()
			s := sharedStore{t, t.TempDir()}
			for step := range strings.SplitSeq(steps, ", ") {
				s.do(step)
			}
			if got := s.roles(); got != want {
				t.Errorf("the store has %s, want %s", got, want)
			}
		})
	}
}

func TestSingleJobsStayOutOfAFollowersLine(t *testing.T) {
	s := sharedStore{t, t.TempDir()}
	for _, step := range []string{"night", "night fresh", "once canary", "promote canary"} {
		s.do(step)
	}
	for label, says := range map[string]string{"": "under a label", "fresh": "choose another label", "canary": "choose another label"} {
		if err := follower.CheckModels(t.Context(), s.line(label).Location()); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("label %q: %v", label, err)
		}
	}
}

func TestAFollowerStoresItsJobWithEachModel(t *testing.T) {
	s := sharedStore{t, t.TempDir()}
	s.night("")
	s.night("canary")
	for location, want := range map[string]string{s.dir: "000001", filepath.Join(s.dir, "canary"): "000002", s.line("canary").Location(): "000002"} {
		model, err := artifact.Locate(t.Context(), location)
		s.must(err)
		if text, err := os.ReadFile(filepath.Join(model, trained.WholeJobFile)); string(text) != "the job of "+want {
			t.Errorf("%s has the job %q, %v", location, text, err)
		}
	}
}
