//go:build !nocloud

package storage

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheProfileInATablesNameSignsForItsCatalog(t *testing.T) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "config"), []byte("[profile lake]\nregion = eu-north-1\naws_access_key_id = of-profile\naws_secret_access_key = made-up\n"))
	signatures := make(chan string, 1)
	catalog := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		signatures <- r.Header.Get("Authorization")
		w.WriteHeader(http.StatusForbidden)
	}))
	defer catalog.Close()
	for name, value := range map[string]string{
		"FATHOM_CATALOG_OWN_URI": catalog.URL, "FATHOM_CATALOG_OWN_SIGV4": "glue",
		"AWS_CONFIG_FILE": filepath.Join(dir, "config"), "AWS_SHARED_CREDENTIALS_FILE": filepath.Join(dir, "none"), "AWS_EC2_METADATA_DISABLED": "true",
		"AWS_ACCESS_KEY_ID": "of-environment", "AWS_SECRET_ACCESS_KEY": "made-up", "AWS_PROFILE": "", "AWS_REGION": "", "AWS_DEFAULT_REGION": "",
	} {
		t.Setenv(name, value)
	}
	for settings, key := range map[string]string{"?profile=lake": "of-profile", "?region=eu-north-1": "of-environment"} {
		if got := look(t.Context(), t, "", inCatalog+settings); !strings.Contains(got, "403") {
			t.Fatalf("%s: %s", settings, got)
		}
		if got := <-signatures; !strings.Contains(got, "Credential="+key+"/") || !strings.Contains(got, "/eu-north-1/glue/") {
			t.Errorf("%s is signed with %s", settings, got)
		}
	}
}
