//go:build linux

package serving

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/worker/scoring"
)

func (s *server) scores(body wish) []float32 {
	s.t.Helper()
	var answer struct{ Predictions []float32 }
	if _, err := s.post("/v1/predict", body, &answer); err != nil {
		s.t.Fatalf("%v: %v", body, err)
	}
	return answer.Predictions
}

// scoresOfIDs asks over gRPC, for one user and some items.
func (s *server) scoresOfIDs(user string, items ...string) (scores []float32) {
	s.t.Helper()
	input := func(name string, texts ...string) *proto.ModelInferRequest_InferInputTensor {
		contents := new(proto.InferTensorContents)
		for _, text := range texts {
			contents.BytesContents = append(contents.BytesContents, []byte(text))
		}
		return &proto.ModelInferRequest_InferInputTensor{Name: name, Datatype: "BYTES", Shape: []int64{int64(len(texts))}, Contents: contents}
	}
	answer, err := s.infer.ModelInfer(s.t.Context(), &proto.ModelInferRequest{Inputs: []*proto.ModelInferRequest_InferInputTensor{input("user", user), input("item", items...)}})
	if err != nil {
		s.t.Fatal(err)
	}
	for raw := range slices.Chunk(answer.GetRawOutputContents()[0], 4) {
		scores = append(scores, math.Float32frombits(binary.LittleEndian.Uint32(raw)))
	}
	return scores
}

func TestAUsersIDMeansTheSameOnEveryRoute(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	past := shopEvents(1, 3000, 0, 30)
	shop := newShop(t, past)
	shop.train("run", 0)
	s := serve(t, "--model", "shop="+shop.at("run"), "--events", shop.at("live"))
	history := func(user string) wish {
		items, actions := []string{}, []string{}
		for _, e := range past {
			if e.User == user {
				items, actions = append(items, e.Item), append(actions, e.Action)
			}
		}
		return wish{"hist_item": items, "hist_action": actions}
	}
	described := []wish{{"item": "p21", "aisle": "a1", "brand": "b0", "price": 21.5}, {"item": "p41", "aisle": "a2", "brand": "b6", "price": 41.5}}
	want := s.scores(wish{"context": history("u1"), "records": described})
	other := s.scores(wish{"context": history("u2"), "records": described})
	if want[0] <= want[1] || other[0] >= other[1] {
		t.Fatalf("the users should prefer their own aisles: %v and %v", want, other)
	}
	check := func(route string, got, want []float32) {
		t.Helper()
		if !slices.Equal(got, want) {
			t.Errorf("%s gives %v, want %v", route, got, want)
		}
	}
	byID := wish{"context": wish{"user": "u1"}, "records": []wish{{"item": "p21"}, {"item": "p41"}}, "strict": true}
	check("a context", s.scores(byID), want)
	check("gRPC", s.scoresOfIDs("u1", "p21", "p41"), want)
	given := history("u2")
	given["user"], given["item"] = "u1", "p41"
	check("a record with its own history", s.scores(wish{"records": []wish{{"user": "u1", "item": "p21"}, given}}), []float32{want[0], other[1]})
	if _, err := s.post("/v1/predict", wish{"records": []wish{{"user": "nobody", "item": "p21"}}, "strict": true}, new(any)); err == nil {
		t.Error("a strict request has an unknown user, and is answered")
	}
	for user, warns := range map[string]bool{"u1": false, "nobody": true} {
		const body = `{"inputs": [{"name": "user", "datatype": "BYTES", "shape": [1], "data": [%q]}, {"name": "item", "datatype": "BYTES", "shape": [1], "data": ["p21"]}]}`
		r, err := s.web.Post(s.scheme+s.http+"/v2/models/shop/infer", "application/json", strings.NewReader(fmt.Sprintf(body, user)))
		if err == nil {
			err = read(r, new(any))
		}
		if err != nil {
			t.Fatal(err)
		}
		if warning := r.Header.Get("Fathom-Warning"); strings.Contains(warning, "new users") != warns {
			t.Errorf("the Open Inference Protocol answers for the user %s with the warning %q", user, warning)
		}
	}

	m, err := scoring.Open(t.Context(), shop.at("run"), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	inGo, err := m.Predict(t.Context(), []scoring.Record{{"user": "u1", "item": "p21"}, {"user": "u2", "item": "p41"}})
	if err != nil {
		t.Fatal(err)
	}
	check("the Go package", slices.Concat(inGo...), []float32{want[0], other[1]})

	writeText(t, shop.at("pairs.csv"), "item,user\np21,u1\np41,u2\np41,nobody\n")
	text := func(score float32) string { return strconv.FormatFloat(float64(score), 'g', -1, 32) }
	out, said := cli(t, 0, "predict", "--model", shop.at("run"), "--data", shop.at("pairs.csv"), "--keep", "user")
	if !strings.Contains(out, fmt.Sprintf("u1,%s\nu2,%s\nnobody,", text(want[0]), text(other[1]))) || !strings.Contains(said, "1 of the records are scored as those of new users") {
		t.Errorf("the command gives\n%s%s", out, said)
	}

	past = append(past, event{"u1", "p45", "purchase", shopStart + 31*day})
	s.send(false, past[len(past)-1])
	if live := s.scores(byID); slices.Equal(live, want) {
		t.Error("a live event does not change the scores")
	}
	check("a context after a live event", s.scores(byID), s.scores(wish{"context": history("u1"), "records": described}))
}
