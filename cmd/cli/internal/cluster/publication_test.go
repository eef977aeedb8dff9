package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/proto"
)

const storeURL = "s3://models/clicks"

// TestWaitingForAModelHasAnEnd, unless an export is under way.
func TestWaitingForAModelHasAnEnd(t *testing.T) {
	for want, told := range map[string]func(minute uint64) *proto.Publication{
		"": func(uint64) *proto.Publication { return &proto.Publication{Models: storeURL, Term: 1} },
		"no coordinator has been restarted": func(uint64) *proto.Publication {
			return &proto.Publication{Models: "s3://earlier", Model: "s3://earlier/000001"}
		},
		"one coordinator after the other": func(minute uint64) *proto.Publication { return &proto.Publication{Models: storeURL, Term: minute} },
	} {
		w, got := publishWatch{models: storeURL, timeout: 15 * time.Minute, terms: map[uint64]bool{}}, ""
		for minute := uint64(0); minute < 60 && got == ""; minute++ {
			var err error
			if got, err = w.look(told(minute), time.Time{}.Add(time.Duration(minute)*time.Minute)); err != nil {
				got = err.Error()
			}
		}
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestLaunchWaitsForTheModelStoreUntilTheJobsDeadline(t *testing.T) {
	w := publishWatch{models: storeURL, timeout: 15 * time.Minute, outage: time.Hour, terms: map[uint64]bool{}}
	for minute := range time.Duration(61) {
		_, err := w.look(&proto.Publication{Models: storeURL, Error: "503", Outage: true}, time.Time{}.Add(minute*time.Minute))
		if (err != nil) != (minute == 60) {
			t.Fatalf("minute %d: %v", minute, err)
		}
	}
}
