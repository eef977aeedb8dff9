package train

import (
	"context"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/ps/artifact"
)

// open is a cluster without certificates.
type open struct{ Cluster }

func (open) Identity() *identity.Source { return nil }

// details notes the detail of every status that is shown.
type details []string

func (d *details) Status(s *proto.JobStatus) { *d = append(*d, s.GetDetail()) }
func (d *details) Restarted(string, int)     {}
func (d *details) Close()                    {}

func TestAnExportShowsHowFarItIs(t *testing.T) {
	var shown details
	s := Session{Cluster: open{}, Progress: &shown, Export: func(_ context.Context, _ control.API, _ *identity.Source, _ *proto.JobStatus, _ string, told func(float64)) (*artifact.Manifest, error) {
		for _, share := range []float64{0.001, 0.25, 0.251, 1} {
			told(share)
		}
		return nil, nil
	}}
	if _, err := s.export(t.Context(), &proto.JobStatus{Detail: "as it was"}, ""); err != nil {
		t.Fatal(err)
	}
	if want := []string{"writes the trained model, 25%", "writes the trained model, 100%", "as it was"}; !slices.Equal(shown, want) {
		t.Errorf("shown: %q, want %q", shown, want)
	}
}
