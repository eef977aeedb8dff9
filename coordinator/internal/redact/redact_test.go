package redact

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto"
)

func TestEveryTextOfAnAnswerIsCut(t *testing.T) {
	const message = `a.csv:7: the label "jane" is no number`
	s := &proto.JobStatus{Error: message, Spec: []byte(`{"kind": "job"}`), Notices: []*proto.Notice{{Text: message}},
		Publication: &proto.Publication{HeldBack: []string{message}}, Scores: []*proto.Score{{Values: map[string]float64{"auc": 0.5}}}}
	Message(s.ProtoReflect())
	history := cutJSON([]any{map[string]any{"why": message, "records": json.Number("3")}})
	for answer, places := range map[any]int{s: 3, &history: 1} {
		text, err := json.Marshal(answer)
		if err != nil || strings.Contains(string(text), "jane") || strings.Count(string(text), "a.csv:7: ") != places {
			t.Errorf("%s, %v", text, err)
		}
	}
	if string(s.GetSpec()) != `{"kind": "job"}` {
		t.Errorf("the spec has become %s", s.GetSpec())
	}
}
