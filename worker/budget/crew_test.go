package budget

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fathom-train/fathom/coordinator/frontier"
)

// slowScorer takes a second for each letter of a candidate's cuts. It fails at those that begin with x.
type slowScorer struct {
	mu            sync.Mutex
	begun, scored []string
}

func (s *slowScorer) score(ctx context.Context, one frontier.Candidate) error {
	s.note(&s.begun, one)
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(time.Duration(len(one.Cuts)) * time.Second):
	}
	if strings.HasPrefix(one.Cuts, "x") {
		return errors.New(one.Cuts)
	}
	s.note(&s.scored, one)
	return nil
}

func (s *slowScorer) note(list *[]string, one frontier.Candidate) {
	s.mu.Lock()
	defer s.mu.Unlock()
	*list = append(*list, one.Cuts)
	slices.Sort(*list)
}

// named returns a cut for each word in lower case, and a point for each in upper case.
func named(words string) (all []frontier.Candidate) {
	for word := range strings.FieldsSeq(words) {
		one := frontier.Candidate{Cuts: word}
		if word == strings.ToUpper(word) {
			one.Method = frontier.Supernet
		}
		all = append(all, one)
	}
	return all
}

// withCrew runs a test in simulated time, with a crew that has memory for so many points.
func withCrew(t *testing.T, points int, test func(t *testing.T, c *crew, s *slowScorer)) {
	synctest.Test(t, func(t *testing.T) {
		s := new(slowScorer)
		c := newCrew(s.score, func() int { return points })
		defer c.stop()
		test(t, c, s)
	})
}

func TestCandidatesBeginOnlyWithIdleCoresAndMemory(t *testing.T) {
	for _, want := range []struct {
		cores, points                  int
		awaited, needed, likely, begun string
	}{
		{1, 5, "a", "BB", "cc DD", "a"},
		{2, 5, "a", "", "cc DD EE", "DD a"},
		{2, 5, "A", "", "cc DD", "A"},
		{2, 5, "A", "BB CC", "DD", "A BB"},
		{16, 5, "a", "", "cc DD EE ff", "DD EE a cc ff"},
		{96, 2, "A", "BB CC", "DD ee", "A BB ee"},
	} {
		withCrew(t, want.points, func(t *testing.T, c *crew, s *slowScorer) {
			err := c.do(t.Context(), work{named(want.awaited), named(want.needed), named(want.likely), want.cores})
			synctest.Wait()
			if begun := strings.Join(s.begun, " "); err != nil || begun != want.begun {
				t.Errorf("%+v: it has begun %q: %v", want, begun, err)
			}
		})
	}
}

func TestARightGuessGoesOnAndAWrongOneIsGivenUp(t *testing.T) {
	withCrew(t, 5, func(t *testing.T, c *crew, s *slowScorer) {
		began := time.Now()
		task, end := context.WithCancel(t.Context())
		err := c.do(task, work{awaited: named("a"), likely: named("BBB CC x"), cores: 16})
		end()
		err = errors.Join(err, c.do(t.Context(), work{awaited: named("BBB"), cores: 16}))
		if took, scored := time.Since(began), strings.Join(s.scored, " "); err != nil || took != 3*time.Second || scored != "BBB a" {
			t.Errorf("after %v it has scored %q: %v", took, scored, err)
		}
		if err := c.do(t.Context(), work{awaited: named("CC"), cores: 16}); err != nil || !slices.Contains(s.scored, "CC") {
			t.Errorf("a guess that was given up is not scored when it is needed after all: %v", err)
		}
	})
}

func TestTheErrorOfTheFirstCandidateWinsEvenIfItComesLast(t *testing.T) {
	withCrew(t, 5, func(t *testing.T, c *crew, _ *slowScorer) {
		err := c.do(t.Context(), work{awaited: named("a xxx x"), likely: named("BBBBB"), cores: 16})
		if err == nil || err.Error() != "xxx" || len(c.running) > 0 {
			t.Errorf("it has ended with %v, and %d candidates go on", err, len(c.running))
		}
	})
}

func TestCancellationEndsAllCandidates(t *testing.T) {
	withCrew(t, 5, func(t *testing.T, c *crew, s *slowScorer) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		err := c.do(ctx, work{awaited: named("aa"), likely: named("BB"), cores: 16})
		if !errors.Is(err, context.DeadlineExceeded) || len(c.running)+len(s.scored) > 0 {
			t.Errorf("it has ended with %v, scored %v, and %d candidates go on", err, s.scored, len(c.running))
		}
	})
}
