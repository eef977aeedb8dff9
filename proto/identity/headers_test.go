package identity_test

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/identity"
)

func TestHeadersHaveOneBoundOnNewAndReusedConnections(t *testing.T) {
	t.Parallel()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	identity.LimitHeaders(server.Config)
	server.Start()
	defer server.Close()

	const most = 16 << 10
	for _, sizes := range [][]int{{most, most, most + 1}, {most + 1}, {100, 23 << 10}} {
		conn, err := net.Dial("tcp", server.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		replies := bufio.NewReader(conn)
		for i, size := range sizes {
			const head, tail = "GET /?a=b HTTP/1.1\r\nHost: test\r\nX-Long: ", "\r\n\r\n"
			if _, err := io.WriteString(conn, head+strings.Repeat("x", size-len(head)-len(tail))+tail); err != nil {
				t.Fatal(err)
			}
			reply, err := http.ReadResponse(replies, nil)
			if err != nil {
				t.Fatal(err)
			}
			reply.Body.Close()
			want := http.StatusOK
			if size > most {
				want = http.StatusRequestHeaderFieldsTooLarge
			}
			if reply.StatusCode != want {
				t.Errorf("request %d of a connection, with %d bytes: %s, want %d", i+1, size, reply.Status, want)
			}
		}
	}
}
