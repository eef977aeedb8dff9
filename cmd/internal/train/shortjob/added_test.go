package shortjob

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
)

const shopJob = `apiVersion: ` + job.APIVersion + `
kind: ` + job.Kind + `
metadata: {name: clicks}
spec:
  data: {format: csv, train: [log.csv], label: clicked, holdout: {valid: 0.1}, fields: [{name: shop}]}
`

// writeShopLog writes the records of shopJob, and returns where the job would lie. The column late exists only in the last third.
func writeShopLog(t *testing.T) (path string) {
	r := rand.New(rand.NewPCG(1, 2))
	log := new(strings.Builder)
	fmt.Fprintln(log, "shop,price,city,seconds,late,token,clicked")
	for i := range 3000 {
		price := 100 * r.Float64()
		clicked := 0
		if 200*r.Float64() > 100+price {
			clicked = 1
		}
		seconds := fmt.Sprintf("%.3f", r.Float64()+2*float64(clicked))
		late := ""
		if i >= 2000 {
			late = seconds
		}
		fmt.Fprintf(log, "s%d,%.3f,c%d,%s,%s,t%d,%d\n", r.IntN(20), price, r.IntN(5), seconds, late, i, clicked)
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "log.csv"), []byte(log.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "job.yaml")
}

func TestAnAddedColumnGetsATypeOrAQuestion(t *testing.T) {
	path := writeShopLog(t)
	const leak = `predicts "clicked" almost perfectly`
	for sets, want := range map[string]struct{ field, question string }{
		"data.fields.price={}":                       {field: "price numeric quantile"},
		"data.fields.city={}":                        {field: "city categorical "},
		"data.fields.price={type: categorical}":      {field: "price categorical "},
		"data.fields.cost={column: price}":           {question: `"price" has fractions`},
		"data.fields.token={}":                       {question: `"token" would be left out by fathom init: a different value`},
		"data.fields.seconds={}":                     {question: "--set 'gate.trusted_columns=[seconds]'"},
		"data.fields.seconds={type: numeric}":        {question: leak},
		"data.dense.time={column: seconds}":          {question: leak},
		"data.fields[1]={name: late, type: numeric}": {question: leak},

		"data.fields.seconds={};gate.trusted_columns=[seconds]": {field: "seconds numeric quantile"},
	} {
		w, err := Whole{Text: []byte(shopJob), Sets: strings.Split(sets, ";")}.Admit(t.Context(), path, Earlier{})
		if err != nil || want.question != "" {
			if want.question == "" || !fault.IsInput(err) || !strings.Contains(err.Error(), want.question) {
				t.Errorf("%s: the error is %v, want %q", sets, err, want.question)
			}
			continue
		}
		j, err := job.Parse(path, w.Text, w.Sets)
		if err != nil {
			t.Fatal(err)
		}
		if f := j.Spec.Data.ResolvedFields()[1]; f.Name+" "+f.Type+" "+f.Transform != want.field {
			t.Errorf("%s: the field is %+v, want %s", sets, f, want.field)
		}
	}
}

func TestAnUpdateAddsWhatItsEarlierModelLacks(t *testing.T) {
	path := writeShopLog(t)
	edited := Whole{Text: []byte(strings.Replace(shopJob, "{name: shop}", "{name: shop}, {name: seconds, type: numeric}", 1)), Sets: []string{"data.fields.price={}"}}
	j, given, err := job.ParseGiven(path, edited.Text, edited.Sets)
	if err != nil {
		t.Fatal(err)
	}
	was := &job.Data{Fields: []job.Field{{Name: "shop"}, {Name: "price", Type: "categorical"}}}
	if _, err := edited.admit(t.Context(), j, given, was); !strings.Contains(fmt.Sprint(err), `"seconds" predicts`) {
		t.Errorf("with a leak in the edited job, the error is %v", err)
	}
	was.Fields = append(was.Fields, job.Field{Name: "seconds", Type: "numeric"})
	w, err := edited.admit(t.Context(), j, given, was)
	if err != nil || fmt.Sprint(w.Sets) != "[spec.data.fields.price={name: price, type: categorical}]" {
		t.Errorf("with the fields of the earlier model, the sets are %q (error: %v)", w.Sets, err)
	}
}

func TestAJobWhoseFilesAreElsewhereNeedsTheTypeOfAnAddedField(t *testing.T) {
	path := filepath.Join(t.TempDir(), "job.yaml")
	w, err := Whole{Text: []byte(shopJob), Sets: []string{"data.fields.price={type: numeric}"}}.Admit(t.Context(), path, Earlier{})
	if err != nil || !strings.Contains(fmt.Sprint(w.Guesses), "price are not searched for leaks") {
		t.Errorf("with a type, the error is %v and the notes are %q", err, w.Guesses)
	}
	_, err = Whole{Text: []byte(shopJob), Sets: []string{"data.fields.price={}"}}.Admit(t.Context(), path, Earlier{})
	if !fault.IsInput(err) || !strings.Contains(err.Error(), "the type of field price cannot be inferred") {
		t.Errorf("without a type, the error is %v", err)
	}
}
