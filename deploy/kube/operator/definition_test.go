package operator

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/fathom-train/fathom/proto/job"
)

var update = flag.Bool("update", false, "rewrite the resource definition of the chart")

const (
	definitionFile = "../../chart/crds/trainingjobs.yaml"
	regenerate     = "go test ./deploy/kube/operator -update"
)

// definition lacks the schemas of the spec and of the status.
const definition = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: trainingjobs.fathom.dev}
spec:
  group: fathom.dev
  scope: Namespaced
  names: {kind: TrainingJob, plural: trainingjobs, singular: trainingjob}
  versions:
  - name: v1alpha1
    served: true
    storage: true
    subresources: {status: {}}
    additionalPrinterColumns:
    - {name: Phase, type: string, jsonPath: .status.phase}
    - {name: Accepted, type: string, jsonPath: '.status.conditions[?(@.type=="Accepted")].status'}
    - {name: Progress, type: string, jsonPath: .status.progress}
    - {name: Score, type: string, jsonPath: .status.score}
    - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
    - {name: Model, type: string, jsonPath: .status.model}
    - {name: Serving, type: string, jsonPath: .status.serving.version}
    - {name: Message, type: string, jsonPath: .status.message, priority: 1}
    schema:
      openAPIV3Schema:
        type: object
        description: A TrainingJob trains a recommender or click-through-rate model with fathom, and publishes it.
        required: [spec]
        properties: {apiVersion: {type: string}, kind: {type: string}, metadata: {type: object}, spec: %s, status: %s}
`

type node = map[string]any

func TestDefinitionIsCurrent(t *testing.T) {
	var file struct{ Properties map[string]node }
	if err := json.Unmarshal(job.JSONSchema(), &file); err != nil {
		t.Fatal(err)
	}
	must := func(text []byte, err error) []byte {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	delete(file.Properties["spec"]["properties"].(node)["data"].(node), "required") // a short job has no format
	observed := schemaOf(reflect.TypeFor[status]())
	observed["description"] = "The state of the job, as the operator has last seen it."
	// Without this, kstatus takes a job for healthy that the operator has not seen yet.
	observed["default"] = node{"observedGeneration": -1}
	whole := fmt.Appendf(nil, definition, must(json.Marshal(structural(file.Properties["spec"]))), must(json.Marshal(observed)))
	want := append([]byte("# Generated from the schema of job files by "+regenerate+"\n"), must(yaml.JSONToYAML(must(yaml.YAMLToJSON(whole))))...)
	if *update {
		must(nil, os.WriteFile(definitionFile, want, 0o644))
	}
	if !bytes.Equal(must(os.ReadFile(definitionFile)), want) {
		t.Errorf("the resource definition is not current: run %s", regenerate)
	}
}

var link = regexp.MustCompile(`\[([^]\[]+)]\([^)]+\)`)

// structural turns JSON Schema into the subset that Kubernetes takes.
func structural(n node) node {
	// The API server would write defaults into the job, and a given value switches off fathom's rule for it.
	delete(n, "default")
	delete(n, "additionalProperties")
	for _, bound := range []string{"minimum", "maximum"} {
		if x, _ := n[bound].(float64); math.Abs(x) > 1<<53 { // it would overflow when it is compared with a whole number
			delete(n, bound)
		}
	}
	if _, several := n["type"].([]any); several { // only spec.defaults
		delete(n, "type")
		n["x-kubernetes-int-or-string"] = true
	}
	if text, ok := n["description"].(string); ok {
		n["description"] = link.ReplaceAllString(text, "$1")
	}
	if items, ok := n["items"].(node); ok {
		structural(items)
	}
	properties, ok := n["properties"].(node)
	if !ok && n["type"] == "object" {
		n["x-kubernetes-preserve-unknown-fields"] = true
	}
	for _, p := range properties {
		structural(p.(node))
	}
	return n
}

func schemaOf(t reflect.Type) node {
	switch {
	case t.Kind() == reflect.Pointer:
		return schemaOf(t.Elem())
	case t == reflect.TypeFor[metav1.Time]():
		return node{"type": "string", "format": "date-time"}
	case t.Kind() == reflect.Slice:
		return node{"type": "array", "items": schemaOf(t.Elem())}
	case t.Kind() != reflect.Struct:
		return node{"type": map[reflect.Kind]string{reflect.String: "string", reflect.Int64: "integer", reflect.Bool: "boolean"}[t.Kind()]}
	}
	properties := node{}
	for field := range t.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		p := schemaOf(field.Type)
		if doc := field.Tag.Get("doc"); doc != "" {
			p["description"] = doc
		}
		properties[name] = p
	}
	return node{"type": "object", "properties": properties}
}
