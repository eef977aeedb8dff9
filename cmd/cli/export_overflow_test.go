package cli

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/trained"
)

// enlarged is a model in which the last weight of one row is replaced.
type enlarged struct {
	artifact.Source
	weight float32
}

func (e enlarged) Read(ctx context.Context, i int, rows func(int, []shard.Key, []float32) error, dense func(uint16, []float32) error) error {
	return e.Source.Read(ctx, i, func(table int, keys []shard.Key, weights []float32) error {
		weights = slices.Clone(weights)
		weights[len(weights)-1] = e.weight
		return rows(table, keys, weights)
	}, dense)
}

func TestExportRefusesWeightsThatDoNotFit(t *testing.T) {
	t.Parallel()
	names, rows := clicks(5, 200)
	for i := range rows {
		rows[i] = append(rows[i], []string{"0", "1"}[i%2])
	}
	small, data := untrainedModel(t, append(names, "label"), rows)
	from, _, err := trained.OpenSingle(t.Context(), small)
	if err != nil {
		t.Fatal(err)
	}
	defer from.Close()
	all := []string{"f16", "f8", "int8", "int4", "int3", "int2", "int1", "int8/table", "int4/dimension", "int2/table"}
	for weight, fit := range map[float32][]string{1000: all, 65504: {"f16", "int8", "int8/table"}, -70000: {"int8", "int8/table"}, 1e6: nil} {
		model := filepath.Join(t.TempDir(), "model")
		if _, err := artifact.Write(t.Context(), model, from.Manifest.About, enlarged{artifact.FromArtifact(from), weight}); err != nil {
			t.Fatal(err)
		}
		for _, precision := range all {
			out := filepath.Join(t.TempDir(), "out")
			code, _, errs := command(t, nil, "export", "--model", model, "--precision", precision, "--out", out)
			_, err := os.Stat(out)
			refused := code == app.ExitInput && err != nil && strings.Contains(errs, `"user"`) && strings.Contains(errs, "does not fit")
			if fits := slices.Contains(fit, precision); fits && code != app.ExitDone || !fits && !refused {
				t.Errorf("%v as %s: exit %d, %s", weight, precision, code, errs)
			}
		}
		// A budget chooses among the precisions that fit.
		code, _, errs := command(t, nil, "export", "--model", model, "--quantize-to", "45%", "--data", data, "--out", filepath.Join(t.TempDir(), "out"))
		if fit != nil && code != app.ExitDone || fit == nil && code != app.ExitInput {
			t.Errorf("%v within a budget: exit %d, %s", weight, code, errs)
		}
	}
}

// TestOverflowedArtifactGoesNoFurther: testdata/overflowed is an f16 export by release 0.2 with infinite weights.
func TestOverflowedArtifactGoesNoFurther(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{
		{"export", "--format", "onnx", "--out", filepath.Join(t.TempDir(), "onnx")},
		{"export", "--precision", "f32", "--out", filepath.Join(t.TempDir(), "f32")},
		{"serve", "--listen", "127.0.0.1:0", "--grpc", "127.0.0.1:0"},
	} {
		if code, _, errs := command(t, nil, append(args, "--model", "testdata/overflowed")...); code != app.ExitInput || !strings.Contains(errs, "infinite") {
			t.Errorf("%v: exit %d, %s", args, code, errs)
		}
	}
}
