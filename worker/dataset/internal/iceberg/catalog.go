package iceberg

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"
)

// Catalog is a REST catalog. Jobs know only its name. The address comes from the environment as the token does, so that no job
// can send the token elsewhere.
type Catalog struct {
	// variables begins the names of its environment variables.
	variables             string
	uri, token, warehouse string
}

// CatalogNamed returns the catalog that the environment has under a name.
func CatalogNamed(name string) (*Catalog, error) {
	c := &Catalog{variables: "FATHOM_CATALOG_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))}
	c.uri = strings.TrimRight(os.Getenv(c.variables+"_URI"), "/")
	c.token = strings.TrimSpace(os.Getenv(c.variables + "_TOKEN"))
	c.warehouse = os.Getenv(c.variables + "_WAREHOUSE")
	u, err := url.Parse(c.uri)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || u.User != nil || u.RawQuery != "" {
		return nil, fmt.Errorf("set %s_URI to the address of the REST catalog %q, such as https://catalog.example.com/api, and put any token into %[1]s_TOKEN", c.variables, name)
	}
	return c, nil
}

// Outage is a failure to reach a catalog, which may pass.
type Outage struct{ error }

// Load returns the metadata of the table NAMESPACE.TABLE.
func (c *Catalog) Load(ctx context.Context, table string) (*Metadata, error) {
	levels := strings.Split(table, ".")
	last := len(levels) - 1
	if last == 0 || levels[0] == "" || levels[last] == "" {
		return nil, errors.New("name a table with its namespace, as in iceberg://CATALOG/shop.clicks")
	}
	type settings struct {
		Prefix string `json:"prefix"`
	}
	var config struct{ Defaults, Overrides settings }
	route := "config"
	if c.warehouse != "" {
		route += "?warehouse=" + url.QueryEscape(c.warehouse)
	}
	if err := c.get(ctx, route, &config, fmt.Sprintf("check %s_URI and %[1]s_WAREHOUSE", c.variables)); err != nil {
		return nil, err
	}
	route = "namespaces/" + url.PathEscape(strings.Join(levels[:last], "\x1f")) + "/tables/" + url.PathEscape(levels[last])
	if prefix := strings.Trim(cmp.Or(config.Overrides.Prefix, config.Defaults.Prefix), "/"); prefix != "" {
		route = prefix + "/" + route
	}
	var loaded struct{ Metadata json.RawMessage }
	if err := c.get(ctx, route, &loaded, "check the names of the namespace and the table"); err != nil {
		return nil, err
	}
	return Parse(bytes.NewReader(loaded.Metadata))
}

const (
	requestTimeout = 30 * time.Second
	attempts       = 3
	retryPause     = 500 * time.Millisecond
)

// client follows no redirect, which might carry the token to another program.
var client = &http.Client{Timeout: requestTimeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}

// get decodes the answer at a route, and tries again in an outage. advice is for a route that is not found.
func (c *Catalog) get(ctx context.Context, route string, into any, advice string) error {
	for attempt := 1; ; attempt++ {
		err := c.getOnce(ctx, route, into, advice)
		if attempt == attempts || !errors.As(err, new(Outage)) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(retryPause):
		}
	}
}

// getOnce shows nothing of an answer's body, in which a proxy may repeat the token.
func (c *Catalog) getOnce(ctx context.Context, route string, into any, advice string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.uri+"/v1/"+route, nil)
	if err != nil {
		return err
	}
	if c.token != "" {
		request.Header.Set("Authorization", "Bearer "+c.token)
	}
	answer, err := client.Do(request)
	if err != nil {
		return Outage{fmt.Errorf("%w; check %s_URI", err, c.variables)}
	}
	defer answer.Body.Close() // read only
	status := fmt.Sprintf("its catalog answers %d %s", answer.StatusCode, http.StatusText(answer.StatusCode))
	const expired = 419 // the catalog's own status for an old token
	switch code := answer.StatusCode; {
	case code == http.StatusUnauthorized || code == http.StatusForbidden || code == expired:
		return fmt.Errorf("%s: put a token that may read the table into %s_TOKEN", status, c.variables)
	case code == http.StatusTooManyRequests || code >= http.StatusInternalServerError:
		return Outage{errors.New(status)}
	case code != http.StatusOK:
		return fmt.Errorf("%s: %s", status, advice)
	}
	body, err := readBounded(answer.Body)
	if err != nil {
		return Outage{err}
	}
	if json.Unmarshal(body, into) != nil {
		return fmt.Errorf("the answer is not that of a REST catalog: check %s_URI", c.variables)
	}
	return nil
}
