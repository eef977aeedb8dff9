package job

import "testing"

// Checkpoints and etcd store a job's digest, which is taken over JSON text. Release 0.9 gave this job the digest below, with
// Go 1.26. Do not change it.
func TestDigestOfOddNumbersAndText(t *testing.T) {
	j, err := FromJSON(readStored(t, "odd.json"))
	if err != nil {
		t.Fatal(err)
	}
	j.Spec.Data.Fields[1].Column = "caf\xe9 \xed\xa0\x80" // Latin-1, and half a surrogate pair
	stored, err := FromJSON(j.JSON())
	if err != nil {
		t.Fatal(err)
	}
	if got := stored.Digest(); got != "bea1446890f08728d66270441b781912bc8df939dc36c322232efe757278b35e" {
		t.Errorf("the stored job has the digest %s", got)
	}
	if j.Digest() != stored.Digest() {
		t.Errorf("the job has the digest %s before it is stored, and %s afterwards", j.Digest(), stored.Digest())
	}
}
