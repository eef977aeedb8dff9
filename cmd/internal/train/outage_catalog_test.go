package train

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
)

func TestAJobWaitsForItsCatalogUnlessNothingListensAtTheStart(t *testing.T) {
	catalog := httptest.NewServer(http.NotFoundHandler())
	t.Setenv("FATHOM_CATALOG_OWN_URI", catalog.URL)
	d := job.Data{Format: "parquet", Train: []string{"iceberg://own/shop.clicks"}}
	if err := CheckCatalogs(t.Context(), d); err != nil {
		t.Errorf("a fault that the workers report ends the command: %v", err)
	}
	catalog.Close()

	t.Setenv("FATHOM_CATALOG_OWN_URI", catalog.URL+"/never-reached")
	if err := CheckCatalogs(t.Context(), d); err == nil || !strings.Contains(err.Error(), "check FATHOM_CATALOG_OWN_URI") {
		t.Errorf("the check of an address at which nothing listens gives %v", err)
	}
	if _, err := discovery.StateOfFiles(t.Context(), d); !bucket.Passing(err, false) {
		t.Errorf("a worker or a gate would not wait after %v", err)
	}
}
