package serve

import (
	"math"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// described rewrites the model of clicks with a description of its training data.
func described(t *testing.T, fields ...checkpoint.Field) string {
	t.Helper()
	from, err := artifact.Open(clicks(t).models["clicks"].status().From)
	if err != nil {
		t.Fatal(err)
	}
	defer from.Close()
	about, dir := from.Manifest.About, filepath.Join(t.TempDir(), "model")
	about.Fields = fields
	if _, err := artifact.Write(t.Context(), dir, about, artifact.FromArtifact(from)); err != nil {
		t.Fatal(err)
	}
	return dir
}

// gathered returns the values of the metrics by name and field. A histogram has its count, and its sum under "sum".
func gathered(t *testing.T, from prometheus.Gatherer) map[string]float64 {
	t.Helper()
	families, err := from.Gather()
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			key := strings.TrimPrefix(f.GetName(), "fathom_serve_")
			for _, l := range m.GetLabel() {
				if l.GetName() == "field" {
					key += " " + l.GetValue()
				}
			}
			all[key] = m.GetCounter().GetValue() + m.GetGauge().GetValue() + float64(m.GetHistogram().GetSampleCount())
			for _, b := range m.GetHistogram().GetBucket() {
				if b.GetUpperBound() == 0.2 || b.GetUpperBound() == 0.8 {
					all[key+" middle"] = float64(b.GetCumulativeCount()) - all[key+" middle"]
				}
			}
		}
	}
	return all
}

func TestSkewIsVisible(t *testing.T) {
	model := described(t, checkpoint.Field{Name: "user", Missing: 0.125, Unknown: new(0.25)}, checkpoint.Field{Name: "age", Missing: 0.5, Unknown: new(0.0)})
	if err := os.Chtimes(filepath.Join(model, artifact.ManifestName), time.Time{}, time.Now().Add(-72*time.Hour)); err != nil {
		t.Fatal(err)
	}
	registry := prometheus.NewPedanticRegistry()
	s, _ := serving(t, Config{Models: []Source{{Location: model}}, Registry: registry})
	post := func(body string) {
		t.Helper()
		if code, text := posted(s, "/v1/predict", body); code != http.StatusOK {
			t.Fatal(text)
		}
	}
	post(`{"records": [{"user": 17, "tags": "a|x|y", "age": 3}, {"user": 18, "tags": [], "age": 9}, {"user": null, "tags": "b"}]}`)
	post(`{"context": {"user": 19}, "candidates": [{"age": 1}, {}]}`)
	posted(s, "/v1/predict", `{"strict": true, "records": [{"user": 20}]}`) // refused, and not counted
	got := gathered(t, registry)
	for name, want := range map[string]float64{
		"score": 5, "score middle": 5, "model_info": 1, "field_records_total user": 5, "field_values_total tags": 7,
		"field_missing_total user": 1, "field_missing_total tags": 3, "field_missing_total age": 2, "field_unknown_total user": 3, "field_unknown_total tags": 2,
		"field_training_missing_ratio user": 0.125, "field_training_unknown_ratio user": 0.25, "field_training_missing_ratio age": 0.5, "field_drifted age": 0,
	} {
		if value, ok := got[name]; !ok || value != want {
			t.Errorf("%s is %v, want %v", name, value, want)
		}
	}
	for _, name := range []string{"field_unknown_total age", "field_training_unknown_ratio age", "field_training_missing_ratio tags"} {
		if _, ok := got[name]; ok {
			t.Errorf("there is a %s", name)
		}
	}
	if age := got["model_age_seconds"] / 3600; age < 72 || age > 73 {
		t.Errorf("the model is %v hours old", age)
	}

	// Large requests are sampled without bias, even if their records repeat with the sample's stride.
	records := strings.Repeat(`{"user": 1},{"user": 17},{"user": 17},{"user": 17},`, 16)
	for i := range 1000 {
		post(`{"records": [` + strings.TrimSuffix(records, ",") + `]}`)
		if i == 0 && gathered(t, registry)["field_unknown_total user"] != 3+16 {
			t.Error("the first records are not counted exactly")
		}
	}
	got = gathered(t, registry)
	if share := got["field_unknown_total user"] / got["field_values_total user"]; math.Abs(share-0.25) > 0.08 || got["score"] != 64005 {
		t.Errorf("%v of the users of %v records are unknown", share, got["score"])
	}
	if got["field_drifted age"] != 1 {
		t.Error("no recent record has had an age, and the metric does not show it")
	}
}
