package job

import (
	"fmt"
	"strings"
	"testing"
)

const plainJob = `
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: plain}
spec:
  data: {format: csv, train: [train.csv], valid: [valid.csv], fields: [{name: user}, {name: item}]}
`

func TestPlainDefaults(t *testing.T) {
	t.Parallel()
	const (
		quantile   = "spec.data.fields[1]={name: age, type: numeric, transform: quantile}"
		normalized = "norm true, average 0, plateau true, auc, "
		plain      = "norm false, average 0, plateau true, log_loss, platt"
	)
	for _, c := range []struct {
		rows      int64
		positives float64
		sets      []string
		want      string
	}{
		{200_000, 0.3, nil, normalized},
		{5_000, 0.3, nil, "norm false, average 20, plateau false, log_loss, platt"},
		{200_000, 0.96, nil, "norm false, average 98, plateau false, log_loss, platt"},
		{2_000_000, 0.0005, nil, "norm false, average 123, plateau false, log_loss, platt"},
		{10_000_000, 0.0005, nil, plain},
		{200_000, 0.3, []string{quantile}, "norm false, average 98, plateau false, log_loss, platt"},
		{1_000_000_000, 0.3, []string{quantile}, plain},
		{5_000, 0.3, []string{"spec.train.average_weights=true", "spec.from.model=yesterday"}, normalized},
		// What a job names stays.
		{5_000, 0.3, []string{"spec.model.batch_norm=true"}, normalized},
		{5_000, 0.3, []string{"spec.train.epochs=3"}, "norm true, average 0, plateau false, auc, "},
		{5_000, 0.3, []string{"spec.train.average_weights=false"}, plain},
		{5_000, 0.3, []string{"spec.train.plateau={}"}, plain},
		{5_000, 0.3, []string{"spec.train.monitor.per_epoch=4"}, plain},
		{5_000, 0.3, []string{"spec.train.positive_weight=3"}, "norm false, average 20, plateau false, auc, "},
		{5_000, 0.3, []string{"spec.train.monitor.metric=auc", "spec.calibration.method=none"}, "norm false, average 20, plateau false, auc, none"},
		{2_000_000, 0.3, []string{"spec.train.average_weights=true", "spec.train.epochs=3"}, "norm true, average 245, plateau false, auc, "},
	} {
		j, err := Parse("job.yaml", []byte(plainJob), c.sets)
		if err != nil {
			t.Fatal(err)
		}
		s := j.ForData(c.rows, c.positives)
		tr := s.Spec.Train
		got := fmt.Sprintf("norm %v, average %d, plateau %v, %s, %s", s.Spec.Model.BatchNorm, tr.Optimizer.AverageSteps, tr.Plateau != nil, tr.Monitor.Metric, s.Spec.Calibration.Method)
		if err := s.Validate(); got != c.want || err != nil {
			t.Errorf("%d records, %v positive, %v: %s (%v), want %s", c.rows, c.positives, c.sets, got, err, c.want)
		}
		// A run is resumed with the job file, and repeated with the job that it has stored.
		if again, err := Parse("job.json", s.JSON(), nil); !SameModel(j, s) || err != nil || !SameModel(again.ForData(c.rows, c.positives), s) {
			t.Errorf("%v: the settled job is another one (%v)", c.sets, err)
		}
	}
}

func TestAveragingIsRefusedWithTheReason(t *testing.T) {
	t.Parallel()
	for set, want := range map[string]string{
		"spec.train.optimizer.learning_rate=0.1":     "needs spec.train.optimizer.every_row",
		"spec.data.order=time":                       "the newest weights count",
		"spec.search={budget: {fraction: 0.5}}":      "spec.search",
		"spec.train.dense_optimizer.average_steps=3": "fathom fills in average_steps",
	} {
		if _, err := Parse("job.yaml", []byte(plainJob), []string{"spec.train.average_weights=true", set}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", set, err, want)
		}
	}
}

func TestScarceLabelsFreeTheLinearWeights(t *testing.T) {
	t.Parallel()
	j, err := Parse("job.yaml", []byte(plainJob), nil)
	if err != nil {
		t.Fatal(err)
	}
	for positives, want := range map[float64]string{0.0005: "linear 5e-05 embedding 0.003 ", 0.05: "linear 0.003 embedding 0.003 "} {
		tables, err := j.ForData(100_000, positives).Tables()
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, c := range tables[0].Columns {
			got += fmt.Sprint(c.Name, " ", c.Optimizer.WeightDecay, " ")
		}
		if got != want {
			t.Errorf("%v positive: the weight decays are %s, want %s", positives, got, want)
		}
	}
}
