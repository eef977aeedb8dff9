package job

import (
	"bytes"
	"strings"
	"testing"
)

func TestTheResourceIsNoPartOfTheJob(t *testing.T) {
	text, err := Edit("f", []byte(small), []string{"metadata.namespace=ml", "metadata.labels={team: ads}", "metadata.annotations={a.b/c: d}",
		"spec.launch={rows: 5, follow: false, patch: [{kind: Pod, spec: {priority: 3}}]}"})
	if err != nil {
		t.Fatal(err)
	}
	r, err := ParseResource("f", text, []string{"spec.launch.image=fathom:v1"})
	if err != nil {
		t.Fatal(err)
	}
	if got := string(encode(r.Spec.Launch)); r.Metadata.Namespace != "ml" || got != `{"image":"fathom:v1","rows":5,"patch":[{"kind":"Pod","spec":{"priority":3}}]}` {
		t.Errorf("%+v, %s", r.Metadata, got)
	}
	bare, err := WithoutResource("f", text)
	if err != nil || bytes.Contains(bare, []byte("launch")) || bytes.Contains(bare, []byte("team")) {
		t.Errorf("%s, %v", bare, err)
	}
	for _, text := range [][]byte{text, bare} {
		if got, want := mustParse(t, "f", string(text)).JSON(), mustParse(t, "f", small).JSON(); !bytes.Equal(got, want) {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestFaultsOfTheResource(t *testing.T) {
	for set, want := range map[string]string{
		"spec.launch.imge=a":       "spec.launch.imge: unknown field; did you mean image",
		"spec.lanch.image=a":       "did you mean launch",
		"spec.launch.rows=-1":      "spec.launch.rows: -1 is not in",
		"spec.launch.patch=[a]":    "spec.launch.patch[0]: expected a mapping",
		"metadata.labels={a: [b]}": "metadata.labels: expected a mapping of strings",
	} {
		if _, err := Parse("f", []byte(small), []string{set}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", set, err)
		}
	}
}
