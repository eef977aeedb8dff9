package trained

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/shard"
)

// Write is artifact.Write, except that the error for a weight that does not fit its precision names the fields.
func Write(ctx context.Context, dir string, about artifact.About, src artifact.Source) (*artifact.Manifest, error) {
	m, err := artifact.Write(ctx, dir, about, src)
	overflow, ok := errors.AsType[*artifact.OverflowError](err)
	if !ok {
		return m, err
	}
	j, jobErr := job.FromJSON(about.Job)
	if jobErr != nil {
		return nil, errors.Join(err, jobErr)
	}
	plan, jobErr := j.Embedding()
	if jobErr != nil {
		return nil, errors.Join(err, jobErr)
	}
	// A key does not tell its field. Trained weights stay small, so pretrained vectors are the likely cause.
	var all, pretrained []string
	fields := j.Spec.Data.ResolvedFields()
	for _, i := range plan.Tables[overflow.Table].Fields {
		if all = append(all, fmt.Sprintf("%q", fields[i].Name)); fields[i].Vectors != nil {
			pretrained = append(pretrained, all[len(all)-1])
		}
	}
	advice := "choose a precision with a wider range, such as int8 or f32"
	if len(pretrained) > 0 {
		advice = "scale down the pretrained vectors of " + strings.Join(pretrained, ", ") + ", or " + advice
	}
	return nil, fault.Input(fmt.Errorf("the embeddings of %s cannot be exported: %w: %s", show.Clip(strings.Join(all, ", "), 200), overflow, advice))
}

// CheckRange refuses a quantized artifact whose weights have overflowed, as earlier versions could write them.
func CheckRange(ctx context.Context, a *artifact.Artifact) error {
	for i, t := range a.Manifest.Tables {
		if a.Manifest.PrecisionOf(i) == embedding.F32 {
			continue
		}
		if err := a.Scan(ctx, i, func(_ []shard.Key, weights []float32) error { return CheckFinite(weights) }); err != nil {
			return fmt.Errorf("table %s: %w", t.Schema.Name, err)
		}
	}
	return nil
}

// CheckFinite is CheckRange for some of the weights.
func CheckFinite(weights []float32) error {
	if slices.ContainsFunc(weights, func(w float32) bool { return w-w != 0 }) {
		return fault.Input(errors.New("a weight is infinite or not a number: export the original model again, with a wider precision"))
	}
	return nil
}
