package iceberg

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/fathom-train/fathom/ps/bucket"
)

// Catalog is a REST catalog. Jobs know only its name. The address comes from the environment as the secrets do, so that no job
// can send them elsewhere.
type Catalog struct {
	// variables begins the names of its environment variables.
	variables      string
	uri, warehouse string
	login          login
	// at has the settings of the store, which choose the credentials for a signature.
	at      bucket.Location
	contact *contact
	log     *slog.Logger
}

// CatalogAt returns the catalog that the environment has under the name in a location. Requests that are tried again are told to log.
func CatalogAt(at bucket.Location, log *slog.Logger) (*Catalog, error) {
	name := at.Bucket
	c := &Catalog{at: at, log: log, variables: "FATHOM_CATALOG_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))}
	c.uri = strings.TrimRight(c.setting("URI"), "/")
	c.warehouse = c.setting("WAREHOUSE")
	if origin(c.uri) == "" {
		return nil, fmt.Errorf("set %s_URI to the address of the REST catalog %q, such as https://catalog.example.com/api, and put any token into %[1]s_TOKEN", c.variables, name)
	}
	c.contact = contactWith(c.uri)
	return c, c.readLogin()
}

func (c *Catalog) setting(name string) string {
	return strings.TrimSpace(os.Getenv(c.variables + "_" + name))
}

// origin returns the scheme and the host of an address. It is empty for one that is not plain HTTP or HTTPS, or may hold a secret.
func origin(address string) string {
	u, err := url.Parse(address)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || u.User != nil || u.RawQuery != "" {
		return ""
	}
	return u.Scheme + "://" + u.Host
}

// config is what a catalog tells its clients before they ask for a table.
type config struct{ Defaults, Overrides settings }

type settings struct {
	Prefix, URI string
	// Separator stands between the levels of a namespace, and is escaped already.
	Separator string `json:"namespace-separator"`
	// Planning is "server" if clients must not read a table's manifests themselves.
	Planning string `json:"scan-planning-mode"`
}

func (c *Catalog) readConfig(ctx context.Context) (read config, err error) {
	address := c.uri + "/v1/config"
	if c.warehouse != "" {
		address += "?warehouse=" + strings.ReplaceAll(url.QueryEscape(c.warehouse), "+", "%20")
	}
	err = c.get(ctx, address, &read, c.checkAddress())
	return read, err
}

// Ping fails if the catalog does not answer.
func (c *Catalog) Ping(ctx context.Context) error {
	_, err := c.readConfig(ctx)
	return err
}

// Load returns the metadata of the table NAMESPACE.TABLE.
func (c *Catalog) Load(ctx context.Context, table string) (*Metadata, error) {
	levels := strings.Split(table, ".")
	last := len(levels) - 1
	if last == 0 || levels[0] == "" || levels[last] == "" {
		return nil, errors.New("name a table with its namespace, as in iceberg://CATALOG/shop.clicks")
	}
	config, err := c.readConfig(ctx)
	if err != nil {
		return nil, err
	}
	address := c.uri
	if moved := config.Overrides.URI; moved != "" && origin(moved) == origin(c.uri) { // no other host may get the secrets
		address = strings.TrimRight(moved, "/")
	}
	address += "/v1/"
	if prefix := strings.Trim(cmp.Or(config.Overrides.Prefix, config.Defaults.Prefix), "/"); prefix != "" {
		address += prefix + "/"
	}
	for i, level := range levels {
		levels[i] = url.PathEscape(level)
	}
	separator := cmp.Or(config.Overrides.Separator, config.Defaults.Separator, "%1F")
	address += "namespaces/" + strings.Join(levels[:last], separator) + "/tables/" + levels[last]
	var loaded loadedTable
	if err := c.get(ctx, address, &loaded, "check the names of the namespace and the table"); err != nil {
		return nil, err
	}
	if err := loaded.checkReadable(config); err != nil {
		return nil, err
	}
	m, err := Parse(bytes.NewReader(loaded.Metadata))
	if err != nil {
		return nil, err
	}
	m.File = loaded.File
	return m, nil
}

// loadedTable is the catalog's answer for a table.
type loadedTable struct {
	Metadata     json.RawMessage
	File         string `json:"metadata-location"`
	Config       settings
	Restrictions struct {
		Rows    any   `json:"required-row-filter"`
		Columns []any `json:"required-column-projections"`
	} `json:"read-restrictions"`
}

// checkReadable refuses a table whose files may hold rows or values that the catalog withholds from this client.
func (t *loadedTable) checkReadable(catalog config) error {
	planning := cmp.Or(t.Config.Planning, catalog.Overrides.Planning, catalog.Defaults.Planning, "client")
	if !strings.EqualFold(planning, "client") {
		return errors.New(unsupported("scans that its catalog must plan (scan-planning-mode)"))
	}
	if rows := t.Restrictions.Rows; rows != nil && rows != true || len(t.Restrictions.Columns) > 0 {
		return errors.New(unsupported("a row filter or masked columns (read-restrictions)"))
	}
	return nil
}

func (c *Catalog) checkAddress() string {
	return fmt.Sprintf("check %s_URI and %[1]s_WAREHOUSE", c.variables)
}

// statusExpired is the catalog's own status for an old token.
const statusExpired = 419

// statusText spells a status for messages.
func statusText(status int) string {
	return strings.TrimSpace(fmt.Sprintf("%d %s", status, http.StatusText(status)))
}

// getOnce shows nothing of an answer's body, in which a proxy may repeat the token.
func (c *Catalog) getOnce(ctx context.Context, address string, into any, advice string) error {
	answer, err := c.send(ctx, address)
	if err != nil {
		return err
	}
	defer answer.Body.Close() // read only
	status := "its catalog answers " + statusText(answer.StatusCode)
	switch code := answer.StatusCode; {
	case code == http.StatusUnauthorized || code == http.StatusForbidden || code == statusExpired:
		return fmt.Errorf("%s: %s", status, c.loginAdvice())
	case passes(code):
		return c.busy(answer, status)
	case code == http.StatusNotFound:
		return fmt.Errorf("%s: %s", status, advice)
	case code != http.StatusOK:
		return fmt.Errorf("%s: %s, and whether the catalog demands %s_HEADERS", status, c.checkAddress(), c.variables)
	}
	body, err := readBounded(answer.Body)
	if errors.Is(err, errTooLarge) {
		return fmt.Errorf("its metadata cannot be read: %w", err)
	}
	if err != nil {
		return Outage{error: fmt.Errorf("the answer of its catalog breaks off: %w", err)}
	}
	if json.Unmarshal(body, into) != nil {
		return fmt.Errorf("the answer is not that of a REST catalog: check %s_URI", c.variables)
	}
	return nil
}
