package dataset

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

func tasksData(t *testing.T, format, text string) job.Data {
	d := job.Data{Root: t.TempDir(), Format: format, Rules: job.RulesDefault, Train: []string{"a"}, Fields: []job.Field{{Name: "user"}},
		Tasks: []job.Task{{Name: "click"}, {Name: "buy", Column: "spent", PositiveLabel: "> 0", Given: "click"}, {Name: "spent", Type: "regression", Loss: "tweedie"},
			{Name: "grade", Type: "multiclass", Classes: []string{"low", "7"}}},
		Dense: []job.DenseInput{{Name: "price"}, {Name: "look", Size: 2}}}
	if err := os.WriteFile(filepath.Join(d.Root, "a"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return d
}

const tasksCSV = "user,click,spent,grade,price,look\na,1,3.5,low,10,\"[0.5, -1]\"\nb,0,,7.0,30,2 3\nc,,0,,,NULL\n"

func TestTasksAndDenseInputsAreRead(t *testing.T) {
	for format, text := range map[string]string{"csv": tasksCSV, "jsonl": `{"user": "a", "click": true, "spent": 3.5, "grade": "low", "price": 10, "look": [0.5, -1]}
{"user": "b", "click": 0, "grade": 7, "price": "30", "look": [2, 3]}
{"user": "c", "spent": 0, "look": []}
`} {
		s, err := Open(t.Context(), tasksData(t, format, text), slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(format, err)
		}
		train, _ := s.Split("train")
		var b Batch
		if err := errors.Join(train.Read(t.Context(), &b, 0, 3), s.Close()); err != nil {
			t.Fatal(err)
		}
		if got, want := fmt.Sprint(b.Targets, b.Dense), "[1 1 3.5 0 0 0 NaN 1 NaN 0 0 NaN] [-1 0.5 -1 1 2 3 0 0 0]"; got != want {
			t.Errorf("%s: %s, want %s", format, got, want)
		}
	}
}

func TestAnUntrainedModelPredictsTheSharesOfTheClasses(t *testing.T) {
	d := tasksData(t, "csv", tasksCSV+strings.Repeat("d,0,0,low,1,\n", 6))
	head := new(job.Job{Spec: job.Spec{Data: d.WithFits(open(t, d).Fits())}}.WithDefaults()).Head()
	p := head.Predict(nil, make([]float32, head.Logits))
	if got := fmt.Sprintf("%.4f", head.Outputs[head.Named("grade")].Of(p)); got != "[0.8000 0.2000]" { // 7 and 1, and one more of each
		t.Errorf("the classes get %s", got)
	}
}

func TestBadLabelsAndVectorsAreNamed(t *testing.T) {
	for line, want := range map[string]string{
		"d,2,0,low,1,":      "task click: label is \"2\", want 0 or 1",
		"d,-1,0,low,1,":     "may mean no or unknown",
		"d,0,5,low,1,":      "task buy: the label is 1 although that of click is 0",
		"d,1,-5,low,1,":     "only the loss squared takes negative ones",
		"d,1,5,high,1,":     `the label "high" is none of its classes`,
		"d,1,5,low,x,":      "is not a finite number",
		"d,1,5,low,1,1 2 3": `"look" has the size 2, and this is a vector of 3`,
		"d,1,5,low,1,1 inf": "is not a finite number",
	} {
		_, err := Open(t.Context(), tasksData(t, "csv", tasksCSV+line+"\n"), slog.New(slog.DiscardHandler))
		if bad := new(InputError); !errors.As(err, &bad) || bad.Line != 5 || !strings.Contains(bad.Msg, want) {
			t.Errorf("%s: %v, want %s", line, err, want)
		}
	}
	if _, err := Open(t.Context(), tasksData(t, "csv", "user,click,spent,grade,price,look\na,1,1,,,\n"), slog.New(slog.DiscardHandler)); !strings.Contains(fmt.Sprint(err), "task grade has no label") {
		t.Errorf("a task without labels: %v", err)
	}
}

func TestAMissingTextWithAnUnderscoreIsNoNumber(t *testing.T) {
	t.Parallel()
	d := newest("csv", job.Field{Name: "age", Type: "numeric"})
	d.Missing = []string{"1_0"}
	wantAges(t, all(t, mustOpen(t, "label,age\n0,1_0\n1,10\n0,2_000\n", d), "train"), math.NaN(), 10, 2000)
}

func TestMissingLabelsMayBeNegatives(t *testing.T) {
	const text = "at,click,buy\n9:30,1,\n1:45 PM,,1\n13:45:10,NULL,\n00:00,0,0\n"
	for name, c := range map[string]struct {
		data job.Data
		want string
	}{
		"label":          {job.Data{Label: "click"}, "[1 0 0 0] []"},
		"positive label": {job.Data{Label: "click", PositiveLabel: "1"}, "[1 0 0 0] []"},
		"condition":      {job.Data{Label: "click", PositiveLabel: "> 0"}, "[1 0 0 0] []"},
		"tasks":          {job.Data{Tasks: []job.Task{{Name: "click"}, {Name: "buy"}}}, "[1 0 0 0] [1 NaN 0 1 0 NaN 0 0]"},
	} {
		d := c.data
		d.Root, d.Format, d.Rules, d.Train = t.TempDir(), job.FormatCSV, job.RulesDefault, []string{"a"}
		d.Fields, d.MissingIsNegative = []job.Field{{Name: "at", Type: "numeric"}}, []string{"click"}
		if err := os.WriteFile(filepath.Join(d.Root, "a"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		s, err := Open(t.Context(), d, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(name, err)
		}
		train, _ := s.Split("train")
		var b Batch
		if err := errors.Join(train.Read(t.Context(), &b, 0, 4), s.Close()); err != nil {
			t.Fatal(name, err)
		}
		if got := fmt.Sprint(b.Labels, b.Targets); got != c.want {
			t.Errorf("%s: the labels are %s, want %s", name, got, c.want)
		}
	}
}
