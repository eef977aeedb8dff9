package distill

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained"
	"github.com/fathom-train/fathom/worker/trained/probe"
	"github.com/fathom-train/fathom/worker/untrained"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// teacherOf returns a model with random weights. Its field copy has the values of a, and one is constant.
func teacherOf(t *testing.T, network, data string) *Teacher {
	dir, r := t.TempDir(), rand.New(rand.NewPCG(1, 2))
	records, catalog := []byte("label,amount,kind,a,copy,one,item,past\n"), []byte("item\n0\n1\n2\n3\n4\n5\n6\n7\n8\n")
	for range 700 {
		a := r.IntN(4)
		records = fmt.Appendf(records, "%d,%d,k%d,%d,%d,x,%d,%d %d\n", r.IntN(2), r.IntN(9), r.IntN(3), a, a, r.IntN(9), r.IntN(9), r.IntN(9))
	}
	must(0, errors.Join(os.WriteFile(dir+"/a.csv", records, 0o600), os.WriteFile(dir+"/items.csv", catalog, 0o600)))
	j := must(job.Parse("job", fmt.Appendf(nil, `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: x}, spec: {defaults: none, 
  data: {format: csv, root: %q, train: [a.csv], valid: [a.csv], %s fields: [{name: a}, {name: copy}, {name: one}, {name: item},
    {name: past, separator: " ", share: item, sequence: past}, {name: rate, cross: [a], statistic: count}]},
  model: {%s}, embedding: {tables: per_field}, train: {batch_size: 64}}}`, dir, data, network), nil))
	set := must(dataset.Open(t.Context(), j.Spec.Data, slog.New(slog.DiscardHandler)))
	j.Spec.Data = j.Spec.Data.WithFits(set.Fits())
	must(untrained.Write(t.Context(), dir+"/model", j, slices.Values(must(probe.Read(t.Context(), set, "train", 1000)).Pieces)))
	a := must(artifact.Open(dir + "/model"))
	t.Cleanup(func() { must(0, errors.Join(set.Close(), a.Close())) })
	return must(NewTeacher(t.Context(), must(probe.Open(a, must(trained.JobOf(a)))), set, Lessons{}))
}

const (
	deep      = "embedding_dim: 6, hidden: [16, 16], name: "
	tasks     = "tasks: [{name: label}, {name: amount, type: regression}, {name: kind, type: multiclass, classes: [k0, k1, k2]}],"
	retrieval = "catalog: [items.csv], tasks: [{name: next, type: retrieval, item: [item]}],"
)

// networks has models with their data, and the kinds of cuts that each must allow.
var networks = [][3]string{
	{"name: lr", "", "f"}, {"name: fm", "", "fdu"}, {"name: ffm, embedding_dim: 2", "", "d"}, {"name: fwfm", "", "fdu"}, {"name: afm", "", "fdu"},
	{"name: autoint", "", "du"}, {deep + "deepfm", "", "lfdu"}, {deep + "dnn, batch_norm: true", "dense: [{name: amount}],", "lfdu"},
	{deep + "dnn, tower: hourglass, tower_width: 8", "", "fdu"}, {deep + "dnn, tower: routed", "", "fdu"}, {deep + "fnn", "", "ldu"},
	{deep + "ipnn", "", "lfdu"}, {deep + "dcn", "", "lfdu"}, {deep + "dcnv2, low_rank: 2", "", "lfdu"}, {deep + "xdeepfm", "", "ldu"},
	{deep + "nfm", "", "lfdu"}, {deep + "dlrm", "", "lfdu"}, {deep + "finalmlp, hidden2: [8, 8], gate_hidden: [4], context1: [0]", "", "lfdu"},
	{deep + "dnn, history: din", "", "lfdu"}, {deep + "dnn, history: sasrec", "", "lfdu"},
	{deep + "shared_bottom", tasks, "lfdu"}, {deep + "ple", tasks, "lfdu"},
	{"name: two_tower, embedding_dim: 6", retrieval, "fdu"}, {"name: two_tower, embedding_dim: 6, tower_hidden: [16]", retrieval, "lfdu"},
}

func TestEveryNetworkHasASupernetThatCanBeCut(t *testing.T) {
	for _, c := range networks {
		t.Run(c[0], func(t *testing.T) {
			teacher := teacherOf(t, c[0], c[1])
			n := must(teacher.Supernet())
			if d := teacher.distance(n); !(d < 1e-6) {
				t.Errorf("the supernet is %g away from the full model", d)
			}
			for _, kind := range []byte("lfud") {
				next := must(teacher.Cut(t.Context(), n, kind, 1))
				if next == nil {
					if strings.Contains(c[2], string(kind)) {
						t.Errorf("there is no cut %c", kind)
					}
					continue
				}
				again := must(teacher.Cut(t.Context(), must(Open(n.Shape)), kind, 1))
				if !reflect.DeepEqual(next.Shape, again.Shape) {
					t.Errorf("cut %c gives other weights from the stored shape", kind)
				}
				if before, after := must(n.Job.PredictionCost()), must(next.Job.PredictionCost()); after >= before || !(teacher.distance(next) < 1) {
					t.Errorf("cut %c takes the cost from %d to %d, at a distance of %g", kind, before, after, teacher.distance(next))
				}
				if n = next; !reflect.DeepEqual(must(trained.TensorsOf(n.Job)), must(trained.TensorsOf(n.Job.ForScoring()))) {
					t.Errorf("after cut %c, the tensors depend on the unused fields", kind)
				}
			}
		})
	}
}

func TestTheOtherInputsStandInForCopiesAndConstantsWithoutTraining(t *testing.T) {
	teacher := teacherOf(t, deep+"dnn", "")
	n := must(teacher.Supernet())
	distance := func(edits ...edit) float64 { return teacher.distance(teacher.cut(n, edits)) }
	without := func(f int) edit { return func(s *job.Spec) { s.Data.Fields[f].Unused = true } }
	// The four values of a span three dimensions, and the rotation has put these first.
	free, all := distance(without(1), without(2), without(5), withWidth([]int{0}, 3)), distance(without(1), without(2), without(5), without(0))
	if !(free < all/500) {
		t.Errorf("the distance is %g with field a, and %g without", free, all)
	}
}

func TestOneDayOfAWarmStartCutsNothingThatItCannotJudge(t *testing.T) {
	m := teacherOf(t, deep+"dnn", "").Model
	m.Job.Spec.From, m.Job.Spec.Data.Root = &job.From{}, t.TempDir()
	for records, cuts := range map[int]bool{500: false, 3000: true} {
		day := []byte("label,a,copy,one,item,past\n")
		for i := range records {
			day = fmt.Appendf(day, "%d,0,%d,x,%d,1\n", i%7%2, i%4, i%9)
		}
		must(0, os.WriteFile(m.Job.Spec.Data.Root+"/a.csv", day, 0o600))
		set := must(dataset.Open(t.Context(), m.Job.Spec.Data, slog.New(slog.DiscardHandler)))
		teacher := must(NewTeacher(t.Context(), m, set, Lessons{}))
		must(0, set.Close())
		n := must(teacher.Supernet())
		for next := n; next != nil; next = must(teacher.Cut(t.Context(), n, frontier.Fields, 1)) {
			n = next
		}
		if f := n.Job.Spec.Data.Fields; f[0].Unused || f[5].Unused || f[2].Unused != cuts {
			t.Errorf("field a is constant only in today's %d records, and the cuts leave %+v", records, f)
		}
	}
}

func TestTheGradientsOfTheMapsAreThoseOfTheDivergence(t *testing.T) {
	for _, c := range [][2]string{{"name: fm", ""}, {deep + "shared_bottom", tasks}, {"name: two_tower, embedding_dim: 6", retrieval}} {
		teacher := teacherOf(t, c[0], c[1])
		n, b := must(teacher.Supernet()), teacher.lessons[0]
		m, dMaps := n.Maps[3], cloned(n.Maps)
		kernel.Scale(0.97, m) // near the teacher, both directions of the divergence have the same gradient
		_, gradient := teacher.divergence(b, n.forward(b))
		n.backward(b, gradient)
		n.mapGradients(b, dMaps)
		for i, w := range m {
			at := func(x float32) float64 { m[i] = x; sum, _ := teacher.divergence(b, n.forward(b)); return sum }
			want := (at(w+0.003) - at(w-0.003)) / 0.006
			if m[i] = w; !(math.Abs(want-float64(dMaps[3][i])) < 0.1*float64(rms(dMaps[3]))) {
				t.Errorf("%s: gradient %d is %g, and finite differences give %g", c[0], i, dMaps[3][i], want)
			}
		}
	}
}
