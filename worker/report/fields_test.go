package report

import (
	"fmt"
	"strings"
	"testing"
)

func TestFieldsThatCauseTroubleAreNamed(t *testing.T) {
	t.Parallel()
	course := []FieldNorms{{Step: 64}, {Step: 128}, {Step: 256}}
	var fields []Field
	for i := range 6 {
		fields = append(fields, Field{Name: fmt.Sprintf("f%d", i), Step: 256, Norm: 2, Gradient: 1})
		for j := range course {
			course[j].Norms = append(course[j].Norms, 1)
		}
	}
	if faults := fieldFaults(fields, course); len(faults) > 0 {
		t.Errorf("all is well, and told is %v", faults)
	}
	fields[1].Norm, fields[2].Gradient, fields[3].Norm = 100, 100, 20
	faults := fieldFaults(fields, course)
	for name, want := range map[string]string{"f1": "its embeddings are 50 times as large", "f2": "its gradients are 100 times as large", "f3": "keep growing"} {
		if !strings.Contains(faults[name], want) {
			t.Errorf("%s: %q lacks %q", name, faults[name], want)
		}
	}
	if len(faults) != 3 {
		t.Errorf("named are %v", faults)
	}
	if faults := fieldFaults(fields, course[:1]); faults["f3"] != "" {
		t.Errorf("growth from one measure: %v", faults)
	}
}
