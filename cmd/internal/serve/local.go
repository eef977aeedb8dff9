package serve

import (
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/fathom-train/fathom/proto/text/show"
)

// localOnly refuses the requests that a web page makes a browser on this machine send. Such a request names the page
// as its Origin or, if the page's own name was made to resolve to this machine (DNS rebinding), as its Host.
func localOnly(next http.Handler) http.Handler {
	const remedy = "give fathom serve --credentials, or --plain if a proxy in front of it controls access"
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		origin, site := r.Header.Get("Origin"), r.Header.Get("Sec-Fetch-Site")
		switch {
		case !isThisMachine(r.Host):
			fail(w, failure{http.StatusForbidden, fmt.Errorf("the Host %q is not this machine: use localhost, or %s", show.Clip(r.Host, 80), remedy)})
		case origin != "" && origin != "http://"+r.Host, site == "cross-site", site == "same-site": // GETs may have no Origin
			fail(w, failure{http.StatusForbidden, fmt.Errorf("the request comes from a web page of another origin: to allow that, %s", remedy)})
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// isThisMachine reports whether a Host header is one that nobody else can point at this machine. Browsers never leave it out.
func isThisMachine(header string) bool {
	host := strings.TrimSuffix((&url.URL{Host: header}).Hostname(), ".")
	if ip := net.ParseIP(host); ip != nil {
		return ip.IsLoopback() || ip.IsUnspecified()
	}
	if header == "" || strings.EqualFold(host, "localhost") {
		return true
	}
	own, err := os.Hostname()
	return err == nil && strings.EqualFold(host, own)
}
