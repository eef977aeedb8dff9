package iceberg

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"strings"
	"sync"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/fathom-train/fathom/ps/bucket"
)

// login is how a catalog learns who asks. Of a signature, client credentials and a fixed token, the first that is set counts.
type login struct {
	// service is the one of AWS to sign for.
	service string
	client  oauthClient
	token   string
	headers http.Header
}

// oauthClient has all that decides which token a server gives.
type oauthClient struct{ id, secret, server, scope, headers string }

// headerPattern matches NAME=VALUE and NAME: VALUE.
var headerPattern = regexp.MustCompile(`^\s*([\w-]+)\s*[=:]\s*([[:print:]]*?)\s*$`)

// readLogin takes the login from the environment. Its errors show no value, because any may be a secret.
func (c *Catalog) readLogin() error {
	l := login{service: c.setting("SIGV4"), token: c.setting("TOKEN"), headers: http.Header{}}
	for _, header := range strings.FieldsFunc(c.setting("HEADERS"), func(r rune) bool { return r == ',' || r == '\n' }) {
		parts := headerPattern.FindStringSubmatch(header)
		if parts == nil {
			return fmt.Errorf("set %s_HEADERS to pairs with commas between them, as in x-goog-user-project=shop,X-Tenant=eu", c.variables)
		}
		l.headers.Add(parts[1], parts[2])
	}
	if credential := c.setting("CREDENTIAL"); credential != "" {
		id, secret, both := strings.Cut(credential, ":")
		if !both { // other clients take that for a secret without an id, too
			id, secret = "", credential
		}
		server := cmp.Or(c.setting("OAUTH2_SERVER_URI"), c.uri+"/v1/oauth/tokens")
		if origin(server) == "" {
			return fmt.Errorf("set %s_OAUTH2_SERVER_URI to the address that gives tokens, such as https://login.example.com/oauth2/token", c.variables)
		}
		l.client = oauthClient{id, secret, server, cmp.Or(c.setting("SCOPE"), "catalog"), c.setting("HEADERS")}
	}
	c.login = l
	return nil
}

// loginAdvice is for a request that the catalog has refused.
func (c *Catalog) loginAdvice() string {
	switch {
	case c.login.service != "":
		return fmt.Sprintf("check the service in %s_SIGV4, the region, and that your AWS credentials may read the table", c.variables)
	case c.login.client.server != "":
		return fmt.Sprintf("check %s_SCOPE, and that the client in %[1]s_CREDENTIAL may read the table", c.variables)
	}
	return fmt.Sprintf("put a token that may read the table into %s_TOKEN, or log in with %[1]s_CREDENTIAL or %[1]s_SIGV4", c.variables)
}

// newClient follows no redirect, which might carry a secret to another program.
func newClient(transport http.RoundTripper) *http.Client {
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &http.Client{Transport: transport, Timeout: requestTimeout, CheckRedirect: stay}
}

// send asks the catalog. If that refuses a token of the client, it asks once more with a new one.
func (c *Catalog) send(ctx context.Context, address string) (*http.Response, error) {
	for renewed := false; ; renewed = true {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
		if err != nil {
			return nil, err
		}
		if err := c.authorize(request, renewed); err != nil {
			return nil, err
		}
		answer, err := newClient(http.DefaultTransport).Do(request)
		if err != nil {
			return nil, c.unreachable(fmt.Errorf("%w; check %s_URI", err, c.variables))
		}
		c.contact.reached.Store(true)
		stale := answer.StatusCode == http.StatusUnauthorized || answer.StatusCode == statusExpired
		if !stale || renewed || c.login.client.server == "" {
			return answer, nil
		}
		answer.Body.Close() // read only
	}
}

// authorize gives a request its headers, and then a signature or a token.
func (c *Catalog) authorize(r *http.Request, renew bool) (err error) {
	maps.Copy(r.Header, c.login.headers)
	token := c.login.token
	switch {
	case c.login.service != "":
		if err := bucket.Sign(r, c.login.service, c.at); err != nil {
			return fmt.Errorf("%s_SIGV4 is set, but the request cannot be signed: %w", c.variables, err)
		}
		return nil
	case c.login.client.server != "":
		token, err = c.clientToken(r.Context(), renew)
	}
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	return err
}

// tokens has the last *oauth2.Token of each oauthClient of the environment.
var tokens sync.Map

// clientToken returns a token that is not about to expire.
func (c *Catalog) clientToken(ctx context.Context, renew bool) (string, error) {
	client := c.login.client
	if known, ok := tokens.Load(client); ok && !renew && known.(*oauth2.Token).Valid() {
		return known.(*oauth2.Token).AccessToken, nil
	}
	transport := &tokenTransport{catalog: c}
	if origin(client.server) == origin(c.uri) { // the headers may choose the tenant, and may be secret
		transport.headers = c.login.headers
	}
	config := clientcredentials.Config{ClientID: client.id, ClientSecret: client.secret, TokenURL: client.server, Scopes: strings.Fields(client.scope)}
	token, err := config.Token(context.WithValue(ctx, oauth2.HTTPClient, newClient(transport)))
	if err != nil {
		return "", cmp.Or(transport.outage, c.tokenFailure(err))
	}
	tokens.Store(client, token)
	return token.AccessToken, nil
}

// tokenFailure replaces an error of the library, which has the body of the answer, and so perhaps the secret.
func (c *Catalog) tokenFailure(err error) error {
	refused, ok := errors.AsType[*oauth2.RetrieveError](err)
	if !ok {
		return fmt.Errorf("%s gives no token: check %s_OAUTH2_SERVER_URI", c.login.client.server, c.variables)
	}
	return fmt.Errorf("%s: check %s_CREDENTIAL, %[2]s_SCOPE and %[2]s_OAUTH2_SERVER_URI", c.tokenStatus(refused.Response), c.variables)
}

func (c *Catalog) tokenStatus(answer *http.Response) string {
	return fmt.Sprintf("the request for a token at %s gets %s", c.login.client.server, statusText(answer.StatusCode))
}

// tokenBytesMax is as much of an answer as the library reads.
const tokenBytesMax = 1 << 20

// tokenTransport carries the requests for one token. After any failure, the library at once sends the secret in another way, and
// reports only that request. So the transport keeps an outage, and sends nothing after it.
type tokenTransport struct {
	catalog *Catalog
	headers http.Header
	outage  error
}

// RoundTrip implements http.RoundTripper.
func (t *tokenTransport) RoundTrip(r *http.Request) (answer *http.Response, _ error) {
	if t.outage == nil {
		answer, t.outage = t.send(r)
	}
	return answer, t.outage
}

// send returns a whole answer, or an Outage.
func (t *tokenTransport) send(r *http.Request) (*http.Response, error) {
	c := t.catalog
	r = r.Clone(r.Context())
	maps.Copy(r.Header, t.headers)
	answer, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		return nil, c.unreachable(fmt.Errorf("the request for a token at %s fails: %w; check %s_URI or %[3]s_OAUTH2_SERVER_URI", c.login.client.server, err, c.variables))
	}
	defer answer.Body.Close() // read only
	if passes(answer.StatusCode) {
		return nil, c.busy(answer, c.tokenStatus(answer))
	}
	body, err := io.ReadAll(io.LimitReader(answer.Body, tokenBytesMax))
	if err != nil {
		return nil, Outage{error: fmt.Errorf("the answer of %s breaks off: %w", c.login.client.server, err)}
	}
	answer.Body = io.NopCloser(bytes.NewReader(body))
	return answer, nil
}
