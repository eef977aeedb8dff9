//go:build !s3only && !nocloud

package bucket

import (
	"net/url"
	"testing"

	"gocloud.dev/blob/azureblob"
)

func TestAddressesOfAzure(t *testing.T) {
	t.Parallel()
	environment := &azureblob.ServiceURLOptions{AccountName: "shop"}
	for settings, want := range map[string]string{
		"":                                  "https://shop.blob.core.windows.net",
		"storage_account=other":             "https://other.blob.core.windows.net",
		"domain=blob.stack.example":         "https://shop.blob.stack.example",
		"domain=cdn.example&cdn=true":       "https://cdn.example",
		"domain=localhost:10&protocol=http": "http://localhost:10/shop",
		"domain=azurite:10&localemu=true&protocol=http": "http://azurite:10/shop",
		"protocol=ftp": "",
		"cdn=perhaps":  "",
	} {
		query, err := url.ParseQuery(settings)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := serviceOfAzure(environment, query); got != want || (err != nil) != (want == "") {
			t.Errorf("%q gives %q, %v; want %q", settings, got, err, want)
		}
	}
}
