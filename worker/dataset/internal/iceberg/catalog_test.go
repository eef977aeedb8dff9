package iceberg

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/fathom-train/fathom/ps/bucket"
)

const table = `{"metadata": {"format-version": 2}}`

func serve(t *testing.T, answer http.HandlerFunc) string {
	server := httptest.NewServer(answer)
	t.Cleanup(server.Close)
	return server.URL
}

// load reads a table from the catalog with some settings, each of which is NAME=VALUE.
func load(t *testing.T, settings ...string) error {
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		t.Setenv("FATHOM_CATALOG_OWN_"+name, value)
	}
	c, err := CatalogAt(bucket.Location{Bucket: "own"}, slog.New(slog.DiscardHandler))
	if err == nil {
		_, err = c.Load(t.Context(), "eu.shop.clicks")
	}
	return err
}

func TestACatalogIsAskedAgainOnlyIfItsFailureMayPass(t *testing.T) {
	for status, want := range map[int]string{500: "", 408: "", 403: "_TOKEN", 400: "_WAREHOUSE", 404: "the names"} {
		var calls atomic.Int32
		err := load(t, "URI="+serve(t, func(w http.ResponseWriter, _ *http.Request) {
			if calls.Add(1) == 2 {
				w.WriteHeader(status)
			}
			io.WriteString(w, table)
		}))
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("after the status %d and %d calls: %v", status, calls.Load(), err)
		}
	}
}

func TestATokenIsKeptUntilItExpiresOrIsRefused(t *testing.T) {
	var issued, oldestValid, seconds atomic.Int32
	catalog := serve(t, func(w http.ResponseWriter, r *http.Request) {
		var token int32
		fmt.Sscanf(r.Header.Get("Authorization"), "Bearer t%d", &token)
		switch form := r.PostFormValue; {
		case r.Header.Get("Realm") != "shop":
			w.WriteHeader(http.StatusBadRequest)
		case r.URL.Path == "/v1/oauth/tokens" && form("client_id") == "trainer" && form("client_secret") == "a:b" && form("scope") == "catalog":
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprintf(w, `{"access_token": "t%d", "token_type": "N_A", "expires_in": %d}`, issued.Add(1), seconds.Load())
		case token == 0 || token < oldestValid.Load():
			w.WriteHeader(statusExpired)
		default:
			io.WriteString(w, table)
		}
	})
	// A token that lasts for a second counts as about to expire, so each of the two requests of a load gets its own.
	for _, step := range []struct{ oldestValid, seconds, issued int32 }{{0, 3600, 1}, {0, 3600, 1}, {2, 3600, 2}, {3, 1, 4}, {0, 3600, 5}} {
		oldestValid.Store(step.oldestValid)
		seconds.Store(step.seconds)
		if err := load(t, "URI="+catalog, "CREDENTIAL=trainer:a:b", "HEADERS=Realm: shop"); err != nil || issued.Load() != step.issued {
			t.Fatalf("%+v: %d tokens are issued (error: %v)", step, issued.Load(), err)
		}
	}
	oldestValid.Store(100)
	if err := load(t); err == nil || issued.Load() != 6 {
		t.Errorf("a catalog that refuses all tokens has issued %d (error: %v)", issued.Load(), err)
	}
}

func TestSecretsStayWithTheirHostsAndOutOfErrors(t *testing.T) {
	const secret = "made-up-secret"
	stranger := serve(t, func(_ http.ResponseWriter, r *http.Request) { t.Errorf("another host is asked for %s", r.URL) })
	login := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Key") != "" {
			t.Error("the server of tokens gets the headers of the catalog")
		}
		w.Header().Set("Content-Type", "application/json")
		switch r.URL.Path {
		case "/refuses":
			http.Error(w, `{"error": "`+secret+`"}`, http.StatusUnauthorized)
		case "/garbles":
			io.WriteString(w, secret)
		case "/moved":
			http.Redirect(w, r, stranger, http.StatusTemporaryRedirect)
		default:
			io.WriteString(w, `{"access_token": "t"}`)
		}
	})
	catalog := serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header.Get("Key") != secret || r.Header.Get("Tenant") != "eu=1":
			w.WriteHeader(http.StatusBadRequest)
		case r.URL.Path == "/away/v1/config":
			fmt.Fprintf(w, `{"overrides": {"uri": %q}}`, stranger)
		case r.URL.Path == "/near/v1/config":
			fmt.Fprintf(w, `{"overrides": {"uri": "http://%s/main/", "namespace-separator": "%%2E"}}`, r.Host)
		case r.URL.Path == "/away/v1/namespaces/eu\x1fshop/tables/clicks" || r.URL.Path == "/main/v1/namespaces/eu.shop/tables/clicks":
			io.WriteString(w, table)
		default:
			http.NotFound(w, r)
		}
	})
	usual := []string{"URI=" + catalog + "/away", "CREDENTIAL=id:" + secret, "OAUTH2_SERVER_URI=" + login, "HEADERS=Key=" + secret + ", Tenant=eu=1"}
	for setting, want := range map[string]string{
		"SCOPE=a b":                "",
		"URI=" + catalog + "/near": "",
		"OAUTH2_SERVER_URI=" + login + "/refuses":   "401 Unauthorized: check FATHOM_CATALOG_OWN_CREDENTIAL",
		"OAUTH2_SERVER_URI=" + login + "/garbles":   "gives no token",
		"OAUTH2_SERVER_URI=" + login + "/moved":     "307",
		"OAUTH2_SERVER_URI=" + login + "?" + secret: "set FATHOM_CATALOG_OWN_OAUTH2_SERVER_URI",
		"HEADERS=" + secret:                         "set FATHOM_CATALOG_OWN_HEADERS",
	} {
		err := load(t, append(usual, setting)...)
		if (err == nil) != (want == "") || err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), secret)) {
			t.Errorf("%s: %v, want %q", setting, err, want)
		}
	}
}

func TestATableIsRefusedIfItsCatalogWithholdsSomeOfIt(t *testing.T) {
	const client, server = `{"scan-planning-mode": "client"}`, `{"scan-planning-mode": "server"}`
	// One answer serves as the catalog's configuration and as the table.
	for members, want := range map[string]string{
		`"config": ` + server:                              "must plan",
		`"overrides": ` + server:                           "must plan",
		`"defaults": ` + server:                            "must plan",
		`"defaults": ` + server + `, "config": ` + client:  "",
		`"overrides": ` + client + `, "config": ` + server: "must plan",
		`"config": {"scan-planning-mode": "CLIENT"}`:       "",

		`"read-restrictions": {"required-row-filter": {"type": "not-null", "term": "a"}}`:       "read-restrictions",
		`"read-restrictions": {"required-column-projections": [{"field-id": 1}]}`:               "read-restrictions",
		`"read-restrictions": {"required-row-filter": true, "required-column-projections": []}`: "",
	} {
		err := load(t, "URI="+serve(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "{"+members+", "+table[1:]) }))
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", members, err, want)
		}
	}
}
