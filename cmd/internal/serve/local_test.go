package serve

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// TestWebPagesCannotAskALocalServer, while one behind a proxy answers whatever the proxy passes on.
func TestWebPagesCannotAskALocalServer(t *testing.T) {
	s := clicks(t)
	proxied, local := s.routes(), (&Server{Local: true, models: s.models, metrics: s.metrics}).routes()
	for _, c := range []struct {
		host, origin, site string
		want               int
	}{
		{"localhost:8080", "", "", 200},
		{"LOCALHOST.", "", "", 200},
		{"127.0.0.1:8080", "http://127.0.0.1:8080", "same-origin", 200},
		{"[::1]:8080", "", "none", 200},
		{"", "", "", 200},
		{"localhost:8080", "https://page.example", "", 403},
		{"localhost:8080", "http://localhost:3000", "", 403},
		{"localhost:8080", "null", "", 403},
		{"localhost:8080", "", "cross-site", 403},
		{"page.example:8080", "http://page.example:8080", "same-origin", 403},
		{"localhost.page.example", "", "", 403},
		{"127.0.0.1.page.example", "", "", 403},
	} {
		for _, route := range []string{"POST /v1/predict", "GET /v1/models"} {
			ask := func(h http.Handler) int {
				method, path, _ := strings.Cut(route, " ")
				r, w := httptest.NewRequest(method, path, strings.NewReader(`{"records": []}`)), httptest.NewRecorder()
				r.Host = c.host
				r.Header.Set("Origin", c.origin)
				r.Header.Set("Sec-Fetch-Site", c.site)
				h.ServeHTTP(w, r)
				return w.Code
			}
			if got, behind := ask(local), ask(proxied); got != c.want || behind != 200 {
				t.Errorf("%s %+v: %d, and %d behind a proxy", route, c, got, behind)
			}
		}
	}
}
