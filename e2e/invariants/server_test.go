//go:build linux

package invariants

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/fathom-train/fathom/e2e/process"
	"github.com/fathom-train/fathom/proto"
)

// server is a running fathom serve.
type server struct {
	url  string
	grpc proto.GRPCInferenceServiceClient
}

func serve(t *testing.T, model string, flags ...string) *server {
	t.Helper()
	_, next := process.Loopback(t)
	web, rpc := next(), next()
	p := process.Start(t, exec.Command(process.Binary(t), append([]string{"serve", "--model", model, "--listen", web, "--grpc", rpc}, flags...)...))
	s := &server{url: "http://" + web}
	for poll, limit := time.Tick(10*time.Millisecond), time.After(process.Limit); ; {
		if r, err := http.Get(s.url + "/v2/health/ready"); err == nil {
			if r.Body.Close(); r.StatusCode == http.StatusOK {
				break
			}
		}
		select {
		case <-poll:
		case <-p.Done:
			t.Fatal("the server has ended")
		case <-limit:
			t.Fatal("the server does not get ready")
		}
	}
	conn, err := grpc.NewClient(rpc, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	s.grpc = proto.NewGRPCInferenceServiceClient(conn)
	return s
}

// post returns the status and the body of an answer.
func (s *server) post(t *testing.T, path, body string) (int, string) {
	t.Helper()
	r, err := http.Post(s.url+path, "application/json", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	return r.StatusCode, string(text)
}

// scores returns the predictions in the answer to a request in JSON, of records or of tensors.
func (s *server) scores(t *testing.T, path, body string) (scores []float64) {
	t.Helper()
	var answer struct {
		Predictions json.RawMessage
		Outputs     []struct{ Data []float64 }
	}
	status, text := s.post(t, path, body)
	if err := json.Unmarshal([]byte(text), &answer); err != nil || status != http.StatusOK {
		t.Fatalf("%s: status %d, %s", path, status, text)
	}
	if len(answer.Outputs) > 0 {
		var outputs [][]float64
		for _, o := range answer.Outputs {
			outputs = append(outputs, o.Data)
		}
		return byRecord(outputs)
	}
	for d := json.NewDecoder(bytes.NewReader(answer.Predictions)); ; {
		token, err := d.Token()
		if err != nil { // the end
			return scores
		}
		if p, ok := token.(float64); ok {
			scores = append(scores, p)
		}
	}
}

// byRecord orders the values of outputs as predict does. The first output has one value for each record.
func byRecord[T any](outputs [][]T) (all []T) {
	for i := range outputs[0] {
		for _, o := range outputs {
			size := len(o) / len(outputs[0])
			all = append(all, o[i*size:][:size]...)
		}
	}
	return all
}

// sameScores compares those of a route with the wanted ones. Without a tolerance they must be the same float32.
func sameScores(t *testing.T, route string, got, want []float64, tolerance float32) {
	t.Helper()
	if len(got) != len(want) {
		t.Fatalf("%s: %d scores, want %d", route, len(got), len(want))
	}
	for i := range got {
		if d := float32(got[i]) - float32(want[i]); !(d <= tolerance && -d <= tolerance) {
			t.Errorf("%s: record %d has the score %v, want %v", route, i, got[i], want[i])
			return
		}
	}
}
