package serve

import (
	"math"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fathom-train/fathom/coordinator/follower/caughtup"
)

func TestAServerSpeaksForTheNightlyFollower(t *testing.T) {
	t.Parallel()
	place := t.TempDir()
	publish(t, place, "000001", 1, 0.5)
	if err := (caughtup.Status{NewestDay: time.Now().Add(-72 * time.Hour), Stuck: 2}).Write(t.Context(), place); err != nil {
		t.Fatal(err)
	}
	registry := prometheus.NewRegistry()
	s, _ := serving(t, Config{Models: []Source{{Location: place}}, Registry: registry})
	if _, has := gathered(t, registry)["follower_stuck_periods"]; has {
		t.Error("it tells of a follower before it has heard of one")
	}
	if err := s.models["clicks"].readFollower(t.Context()); err != nil {
		t.Fatal(err)
	}
	got := gathered(t, registry)
	if hours := got["follower_newest_day_age_seconds"] / 3600; got["follower_stuck_periods"] != 2 || math.Round(hours) != 72 {
		t.Errorf("the metrics are %v", got)
	}
}
