package job

import (
	"bytes"
	"os"
	"testing"
)

func readStored(t *testing.T, name string) []byte {
	t.Helper()
	text, err := os.ReadFile("testdata/stored/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// Release 0.9 has stored these jobs from files without spec.defaults, when they were submitted and once they had begun.
func TestAJobOfTheFirstDefaultsIsStillTheJobOfItsFile(t *testing.T) {
	for _, name := range []string{"bare", "own-rate", "update"} {
		file := string(readStored(t, name+".yaml"))
		now := mustParse(t, "/data/job.yaml", file, withPlace)
		edited := mustParse(t, "/data/job.yaml", file, withPlace, "spec.train.seed=2")
		for _, state := range []string{"submitted", "begun"} {
			stored, err := FromJSON(readStored(t, name+"-"+state+".json"))
			if err != nil {
				t.Fatalf("%s, %s: %v", name, state, err)
			}
			again := now.AsSubmitted(stored)
			if state == "submitted" {
				again = now
			}
			if !SameModel(stored, again) || !SameModel(again, stored) {
				t.Errorf("%s, %s: %v", name, state, Differences(stored, again))
			}
			if SameModel(stored, edited.AsSubmitted(stored)) {
				t.Errorf("%s, %s: another seed is the same job", name, state)
			}
			counted := stored.ForRows(1500)
			if err := counted.Validate(); err != nil || len(counted.Spec.Auto) > 0 {
				t.Errorf("%s, %s: %v stay open: %v", name, state, counted.Spec.Auto, err)
			}
			if state == "begun" && counted.Digest() != stored.Digest() {
				t.Errorf("%s has got other values: %v", name, Differences(stored, counted))
			}
		}
	}
}

func TestAStoredFileThatNamesTheFirstDefaultsGetsTodaysRules(t *testing.T) {
	want := mustParse(t, "f", bare).JSON()
	for text, sets := range map[string][]string{bare + "  defaults: 1\n": nil, bare: {"spec.defaults=1"}} {
		source, err := NewSource("f", []byte(text), sets)
		if err != nil {
			t.Fatal(err)
		}
		if j, err := source.Job(); err != nil || !bytes.Equal(j.JSON(), want) {
			t.Errorf("a follower with the sets %v: %v", sets, err)
		}
	}
	const resource = `{"apiVersion": "fathom.dev/v1alpha1", "kind": "TrainingJob", "metadata": {"name": "bare"}, "spec": {"defaults": 1,
"data": {"format": "csv", "train": ["a.csv"], "valid": ["b.csv"], "fields": [{"name": "user"}, {"name": "item"}]}}}`
	upgraded, err := UpgradeJSON([]byte(resource))
	if err != nil || !bytes.Equal(mustParse(t, "f", string(upgraded)).JSON(), want) {
		t.Errorf("a resource becomes %s: %v", upgraded, err)
	}
}
