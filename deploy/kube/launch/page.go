package launch

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"

	"github.com/fathom-train/fathom/proto/identity"
)

// pagePort is where coordinators serve their page.
const pagePort = 9090

// Page passes requests on to the page of a coordinator's pod, as the job's admin, until ctx ends.
func (c *Cluster) Page(ctx context.Context, job, pod string) (http.Handler, error) {
	self, err := c.admin(ctx, job)
	if err != nil {
		return nil, err
	}
	return &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL = &url.URL{Scheme: "https", Host: "localhost", Path: "/page", RawQuery: r.In.URL.RawQuery}
			r.Out.Host = ""
		},
		Transport: &http.Transport{DialTLSContext: func(context.Context, string, string) (net.Conn, error) {
			conn, err := c.DialPod(ctx, pod, pagePort)
			if err != nil {
				return nil, err
			}
			config := self.Client("localhost", identity.Coordinator)
			config.NextProtos = nil
			return tls.Client(conn, config), nil
		}},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			http.Error(w, err.Error(), http.StatusBadGateway)
		},
		ErrorLog: slog.NewLogLogger(slog.DiscardHandler, 0),
	}, nil
}
