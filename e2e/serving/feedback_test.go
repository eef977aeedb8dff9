//go:build linux

package serving

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// sendLabels sends some of the records with labels that follow their page, and not their user as in training.
func (s *server) sendLabels(from, to int) {
	s.t.Helper()
	var list []map[string]any
	for i := from; i < to; i++ {
		r := records[i]
		list = append(list, map[string]any{"fathom_id": i, "user": r[0], "page": r[1], "tags": r[2], "age": r[3], "label": r[1] == "home" || r[1] == "café"})
	}
	body, err := json.Marshal(map[string]any{"records": list})
	if err != nil {
		s.t.Fatal(err)
	}
	answer, err := s.web.Post(s.scheme+s.http+"/v1/feedback", "application/json", strings.NewReader(string(body)))
	if err == nil {
		err = read(answer, new(any))
	}
	if err != nil {
		s.t.Fatal(err)
	}
}

func TestAcknowledgedFeedbackSurvivesAKill(t *testing.T) {
	t.Parallel()
	m := model(t, 0)
	flags := []string{"--model", m.dir, "--events", t.TempDir()}
	scores := func(s *server, ask protocol) []float32 {
		_, all, err := ask(s, records)
		if err != nil {
			t.Fatal(err)
		}
		return all
	}
	killed, other := serve(t, flags...), serve(t, flags...)
	if !slices.Equal(scores(other, (*server).predict), m.scores) {
		t.Fatal("without feedback, the scores are not those of fathom predict")
	}
	for from := 0; from < len(records); from += 50 {
		killed.sendLabels(from, from+50)
	}
	if err := killed.Cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	killed.Wait(limit)
	killed.start(flags...)
	want := scores(killed, (*server).predict)
	if slices.Equal(want, m.scores) || !killed.shows(killed.metrics+"/metrics", fmt.Sprintf(`"} %d`+"\n# HELP fathom_serve_feedback_log_loss", len(records))) {
		t.Error("the restarted server lacks feedback")
	}
	for name, ask := range protocols {
		other.until("the other server agrees over "+name, func() bool { return slices.Equal(scores(other, ask), want) })
	}
}
