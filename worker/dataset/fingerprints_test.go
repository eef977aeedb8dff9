package dataset

import (
	"fmt"
	"runtime"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// The test sets the number of threads, so it runs alone.
func TestHeldOutRecordsAreDecodedSparingly(t *testing.T) {
	const units = 40
	text := "label,a,b\n" + lines(units*source.BlockRows, func(i int) string { return fmt.Sprintf("%d,%d,x\n", uint32(i*2654435761)>>31, i) })
	d := filesOf(t, "csv", map[string]string{"train.csv": text})
	d.Holdout = &job.Holdout{Valid: 0.1, Test: 0.1}
	d.Identity.By = job.ByPosition // the bounds below count the fingerprints that span two units in this draw
	alone := open(t, d)
	want, err := alone.splits["valid"].Fingerprints(t.Context(), 0, 1)
	if err != nil || len(want) != fingerprintsEach {
		t.Fatalf("the fingerprints are %v: %v", want, err)
	}
	for _, threads := range []int{1, 3, 12, 16, 64} {
		t.Run(fmt.Sprintf("%d threads", threads), func(t *testing.T) {
			defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(threads))
			checkSparingDecoding(t, d, alone, want, units)
			checkFirstReadOfFinalStage(t, d, units)
		})
	}
}

// checkFirstReadOfFinalStage reads the held-out records without having read them ahead.
func checkFirstReadOfFinalStage(t *testing.T, d job.Data, units int64) {
	s, err := openShared(t, d, 2)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	j := &job.Job{Spec: job.Spec{Data: d, Train: job.Train{FinalStage: &job.FinalStage{}}}}
	if err := s.TrainOnHeldOut(t.Context(), j); err != nil {
		t.Fatal(err)
	}
	s.windowRows = s.final.Rows()
	if err := s.final.ReadEpoch(t.Context(), new(Batch), 1, 0, 0, s.final.Rows()); err != nil {
		t.Fatal(err)
	}
	if decoded := s.cache.misses.Load(); decoded != units {
		t.Errorf("%d units are decoded for an epoch of the final stage, want %d", decoded, units)
	}
}

// checkSparingDecoding reads the fingerprints, the held-out splits and the final stage of a shared set.
func checkSparingDecoding(t *testing.T, d job.Data, alone *Set, want []string, units int64) {
	const parts = 4
	s, err := openShared(t, d, 2)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	valid := s.splits["valid"]
	var fingerprints, found []string
	for part := range parts {
		some, err := valid.Fingerprints(t.Context(), part, parts)
		if decoded := s.cache.misses.Load(); err != nil || decoded > int64(len(fingerprints)+2*len(some)) {
			t.Errorf("%d units are decoded after part %d of the fingerprints: %v", decoded, part, err)
		}
		fingerprints = append(fingerprints, some...)
	}
	for part := range parts {
		some, err := valid.FindFingerprints(t.Context(), want, part, parts)
		if err != nil {
			t.Fatal(err)
		}
		found = append(found, some...)
	}
	if !slices.Equal(fingerprints, want) || !slices.Equal(found, want) {
		t.Errorf("the parts have the fingerprints %v and find %v, want %v", fingerprints, found, want)
	}
	if !same(all(t, alone, "test"), all(t, s, "test")) {
		t.Error("the test records differ")
	}
	if decoded := s.cache.misses.Load(); decoded != units {
		t.Errorf("%d units are decoded for both splits, want %d", decoded, units)
	}

	s.cache.drop()
	j := &job.Job{Spec: job.Spec{Data: d, Train: job.Train{FinalStage: &job.FinalStage{}}}}
	if err := s.ReadFinalStageAhead(t.Context(), j); err != nil || s.cache.misses.Load() != units {
		t.Errorf("a final stage of several windows is read ahead: %v", err)
	}
	s.windowRows = s.final.Rows()
	if err := s.ReadFinalStageAhead(t.Context(), j); err != nil || s.cache.used != s.final.bytes || s.cache.misses.Load() != 2*units {
		t.Errorf("%d of %d bytes of the final stage are cached, after %d decodings: %v", s.cache.used, s.final.bytes, s.cache.misses.Load(), err)
	}
}
