package explain

import (
	"bytes"
	"errors"
	"flag"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/fathom-train/fathom/proto/job"
)

var update = flag.Bool("update", false, "rewrite the expected outputs")

const (
	bare = `apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: j}
spec:
  data: {format: csv, train: [a.csv], valid: [b.csv], fields: [{name: user}, {name: item}]}
`
	small = bare + `  defaults: none
  model: {name: fm, embedding_dim: 4}
  train: {batch_size: 100}
`
	searchJob = `
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: j}
spec:
  defaults: none
  data: {format: synthetic, synthetic: {train_rows: 1000, valid_rows: 100}}
  model: {name: deepfm, embedding_dim: 16, hidden: [8]}
  search: {}
`
	tasksJob = `apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: tasks}
spec:
  data:
    format: csv
    train: [train.csv]
    tasks: [{name: click}, {name: spent, type: regression}]
    fields: [{name: user}, {name: "no: 1, #2"}]
    dense: [{name: text, size: 3}]
`
	tasksNetwork = `  model:
    embedding_dim: 4
    blocks:
      - {name: all, type: embedding, fields: [user, "no: 1, #2"]}
      - {name: text, type: dense}
      - {name: deep, type: mlp, inputs: [all, text], hidden: [5]}
      - {name: a, type: linear, inputs: [deep], task: click}
      - {name: b, type: linear, inputs: [deep], task: spent}
`
)

func mustParse(t *testing.T, file, text string, sets ...string) *job.Job {
	t.Helper()
	j, err := job.Parse(file, []byte(text), sets)
	if err != nil {
		t.Fatal(err)
	}
	return j
}

func TestExplainIsGoldenAndAJobOfItsOwn(t *testing.T) {
	for _, c := range []struct {
		name string
		rows int64
	}{{"quickstart.yaml", 0}, {"frappe-deepfm.yaml", 202_027}, {"movielens-small-fm.yaml", 0}} {
		file := filepath.Join("..", "..", "..", "deploy", "jobs", c.name)
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		j, given, err := job.ParseGiven(file, text, nil)
		if err != nil {
			t.Fatal(err)
		}
		var b bytes.Buffer
		if err := Write(&b, j, given, job.Size{Records: c.rows}); err != nil {
			t.Fatal(err)
		}
		golden := filepath.Join("testdata", c.name)
		if *update {
			if err := os.WriteFile(golden, b.Bytes(), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(golden)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(string(want), b.String()); diff != "" {
			t.Errorf("%s (-want +got), -update rewrites it:\n%s", c.name, diff)
		}
		sameAfterExplain(t, j, b.String())
	}
}

// sameAfterExplain checks that the explained text is the same job, with what that left
// open as it was explained.
func sameAfterExplain(t *testing.T, j *job.Job, text string) {
	t.Helper()
	var sets []string
	if root := j.Spec.Data.Root; root != "" {
		sets = []string{"spec.data.root=" + root} // it is relative to the file by now
	}
	again := mustParse(t, "again.yaml", text, sets...)
	if diff := cmp.Diff(j.Like(again), again, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("the explained job is another one:\n%s\n%s", diff, text)
	}
}

// Soft thresholds that cannot rise in the steps there are do nothing: it is told before.
func TestExplainTellsHowFarSoftThresholdsRise(t *testing.T) {
	for rate, want := range map[string]string{"0.01": "up to about 1.5e-05, where s has risen from -15 to -11.1", "0.1": "up to about 0.5, where s has risen from -15 to 0.0"} {
		j := mustParse(t, "f", searchJob, "spec.data.synthetic.train_rows=100000", "spec.train.batch_size=1024", "spec.train.epochs=9",
			"spec.search={strategy: pep, epochs: 4, pruning: {learning_rate: "+rate+"}}")
		var b bytes.Buffer
		if err := Write(&b, j, nil, job.Size{}); err != nil {
			t.Fatal(err)
		}
		if got := b.String(); !strings.Contains(got, "supernet: 392 steps") || !strings.Contains(got, want) {
			t.Errorf("%q is missing in\n%s", want, got)
		}
		sameAfterExplain(t, j, b.String())
	}
}

func TestExplainQuotesWhatIsNoPlainString(t *testing.T) {
	j := mustParse(t, "f", small, "metadata.name=true", "spec.data.label='yes'", "spec.data.delimiter='#'",
		"spec.data.fields[0].name=123", "spec.data.fields[1].column=' x: y '", "spec.data.train=['*', '1.5', 'a: b', '~', '2020-01-01']",
		"spec.train.optimizer={name: adam, learning_rate: 1e-20, weight_decay: 12345678}", "spec.train.seed=18446744073709551615")
	var b bytes.Buffer
	if err := Write(&b, j, nil, job.Size{}); err != nil {
		t.Fatal(err)
	}
	sameAfterExplain(t, j, b.String())
}

func TestExplainMarksWhatWasNotGiven(t *testing.T) {
	// All of these are given as what is the default, too.
	j, given, err := job.ParseGiven("f", []byte(small), []string{"spec.train.epochs=1", "spec.train.optimizer={name: lamb, learning_rate: 0.001, beta1: 0.9}", "spec.cluster.ps=3"})
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	if err := Write(&b, j, given, job.Size{}); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{"epochs: 1", "name: lamb", "beta1: 0.9", "ps: 3", "beta2: 0.999 # default", "workers: 2 # default", "dense_optimizer: # default"} {
		if !strings.Contains(b.String(), " "+line+"\n") {
			t.Errorf("no line %q in\n%s", line, b.String())
		}
	}
}

func TestExplainTellsWhatFollowsFromTheRows(t *testing.T) {
	j, given, err := job.ParseGiven("f", []byte(bare), nil)
	if err != nil {
		t.Fatal(err)
	}
	for rows, want := range map[int64][]string{
		0:       {"# ~ train.batch_size: ", "--train-rows N", "until the records are counted"},
		200_000: {"batch_size: 2048 # default for 200,000 records"},
	} {
		var b bytes.Buffer
		if err := Write(&b, j, given, job.Size{Records: rows}); err != nil {
			t.Fatal(err)
		}
		for _, text := range want {
			if !strings.Contains(b.String(), text) {
				t.Errorf("%d rows: no %q in\n%s", rows, text, b.String())
			}
		}
		sameAfterExplain(t, j, b.String())
	}
}

func TestExplainChargesNoRowsForValuesThatWait(t *testing.T) {
	j := mustParse(t, "f", bare, "cluster.ps=1", "data.fields[1].name=city", "embedding.min_count=33")
	var text strings.Builder
	if err := Write(&text, j, nil, job.Size{Records: 10_000_000, IDs: 170_000, Waiting: 19_000_000}); err != nil {
		t.Fatal(err)
	}
	if want := "bytes, 20 MiB for the values that wait for a row"; !strings.Contains(text.String(), want) || !strings.Contains(text.String(), "for 170,000 rows") {
		t.Errorf("no %q in\n%s", want, text.String()[strings.Index(text.String(), "# parameters"):])
	}
}

func TestExplainedNetworkCanBePasted(t *testing.T) {
	for _, network := range []string{tasksNetwork, "", "  model: {name: ple}\n"} {
		var texts [2]strings.Builder
		var tensors [2][]job.Dense
		for i := range texts {
			j, err := job.Parse("job.yaml", []byte(tasksJob+network), nil)
			if err != nil {
				t.Fatal(err, network)
			}
			if tensors[i], err = j.Dense(); errors.Join(err, Network(&texts[i], j, 0)) != nil {
				t.Fatal("the network cannot be explained: ", err)
			}
			network = texts[i].String()
		}
		if texts[0].String() != network || !reflect.DeepEqual(tensors[0], tensors[1]) || !strings.Contains(network, " FLOPs\n") {
			t.Errorf("the network\n%s\nbecomes\n%s", &texts[0], network)
		}
	}
}

func TestExplainTellsWhatWaitingAndExpiringValuesTake(t *testing.T) {
	j := mustParse(t, "f", small, "embedding.min_count=2", "data.fields.user.expire_steps=80")
	var b bytes.Buffer
	if err := Write(&b, j, nil, job.Size{}); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"takes 29 bytes instead of a row: 28 MiB on one server for every 1,000,000", "the values in the last 90 steps, 9,000 records"} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("%q is missing in\n%s", want, b.String())
		}
	}
}
