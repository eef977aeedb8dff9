//go:build linux

package serving

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

// 2,000 clients have their connections and ask at the same time: all are answered over these.
func TestManyConnections(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	m := model(t, 0)
	s := serve(t, "--model", m.dir)
	conns := make([]net.Conn, 2000)
	ask := func(i int) {
		t.Helper()
		r := records[i%len(records)]
		body := fmt.Sprintf(`{"records": [{"user": %q, "page": %q, "tags": %q, "age": %q}]}`, r[0], r[1], r[2], r[3])
		if _, err := conns[i].Write([]byte(request(body))); err != nil {
			t.Fatal(err)
		}
	}
	for round := range 2 {
		for i := range conns {
			if round == 0 {
				conns[i] = s.dial()
			}
			ask(i)
		}
		for i, conn := range conns {
			r, err := http.ReadResponse(bufio.NewReader(conn), nil)
			for err == nil && r.StatusCode == http.StatusTooManyRequests {
				ask(i)
				r, err = http.ReadResponse(bufio.NewReader(conn), nil)
			}
			if err != nil {
				t.Fatalf("connection %d: %v", i, err)
			}
			var answer struct{ Predictions []float32 }
			if err := read(r, &answer); err != nil || !slices.Equal(answer.Predictions, m.scores[i%len(records):][:1]) {
				t.Fatalf("connection %d: %v, %v", i, answer, err)
			}
		}
	}
}
