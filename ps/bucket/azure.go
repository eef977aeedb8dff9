//go:build !s3only && !nocloud

package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
	azblob "github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blockblob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	"gocloud.dev/blob"
	"gocloud.dev/blob/azureblob"
)

func init() {
	clouds["azblob"] = &cloud{open: openAzure, answer: answerOfAzure, details: detailsOfAzure,
		ifVersion: func(as func(any) bool, version string) error {
			var options *blockblob.UploadStreamOptions
			if !as(&options) {
				return errors.ErrUnsupported
			}
			options.AccessConditions = &azblob.AccessConditions{ModifiedAccessConditions: &azblob.ModifiedAccessConditions{IfMatch: new(azcore.ETag(`"` + version + `"`))}}
			return nil
		},
		beforeList: func(as func(any) bool) error {
			var options *container.ListBlobsHierarchyOptions
			if as(&options) {
				options.Include.Metadata = true // it tells directories from empty files
			}
			return nil
		}}
}

func openAzure(ctx context.Context, u *url.URL) (*blob.Bucket, error) {
	usual := azureblob.NewDefaultServiceURLOptions()
	account := cmp.Or(u.Query().Get("storage_account"), usual.AccountName)
	if account == "" {
		return nil, errors.New("the storage account is not known: add ?storage_account=NAME, or set AZURE_STORAGE_ACCOUNT")
	}
	service, err := serviceOfAzure(usual, u.Query())
	if err != nil {
		return nil, err
	}
	client, err := clientOfAzure(usual, service, account, u.Host)
	if err != nil {
		return nil, err
	}
	return azureblob.OpenBucket(ctx, client, nil)
}

// serviceOfAzure returns the address of an account. The settings of a location take precedence over usual, those of the environment.
// The driver's own function refuses private clouds, and emulators on other hosts. clientOfAzure decides who may get a token.
func serviceOfAzure(usual *azureblob.ServiceURLOptions, settings url.Values) (string, error) {
	account := cmp.Or(settings.Get("storage_account"), usual.AccountName)
	domain := cmp.Or(settings.Get("domain"), usual.StorageDomain, "blob.core.windows.net")
	protocol := cmp.Or(settings.Get("protocol"), usual.Protocol, "https")
	if protocol != "http" && protocol != "https" {
		return "", fmt.Errorf("the protocol is %q, and must be https or http", protocol)
	}
	emulator, badEmulator := strconv.ParseBool(cmp.Or(settings.Get("localemu"), strconv.FormatBool(usual.IsLocalEmulator)))
	cdn, badCDN := strconv.ParseBool(cmp.Or(settings.Get("cdn"), strconv.FormatBool(usual.IsCDN)))
	switch {
	case badEmulator != nil || badCDN != nil:
		return "", errors.New("localemu and cdn must be true or false")
	case emulator || strings.HasPrefix(domain, "127.0.0.1") || strings.HasPrefix(domain, "localhost"):
		return protocol + "://" + domain + "/" + account, nil
	case cdn:
		return protocol + "://" + domain, nil
	}
	return protocol + "://" + account + "." + domain, nil
}

// clientOfAzure takes the first credentials that the environment has. usual is what it says of the service, which the
// location may have changed.
func clientOfAzure(usual *azureblob.ServiceURLOptions, service, account, name string) (*container.Client, error) {
	address, err := url.JoinPath(service, name)
	if err != nil {
		return nil, err
	}
	options := &container.ClientOptions{ClientOptions: azcore.ClientOptions{
		Transport:       watched((&http.Client{Transport: newTransport()}).Do),
		Retry:           policy.RetryOptions{MaxRetries: attempts - 1, RetryDelay: pauseMin, MaxRetryDelay: pauseMax},
		PerCallPolicies: []policy.Policy{literalNames{}},
	}}
	key, owner := os.Getenv("AZURE_STORAGE_KEY"), os.Getenv("AZURE_STORAGE_ACCOUNT")
	connection := cmp.Or(os.Getenv("AZURE_STORAGE_CONNECTION_STRING"), os.Getenv("AZURE_STORAGEBLOB_CONNECTIONSTRING"))
	if usual.SASToken != "" { // whoever gets a request has the token, so a job must not choose where it goes
		if meant, err := serviceOfAzure(usual, nil); err != nil || usual.AccountName == "" || meant != service {
			return nil, errors.New("AZURE_STORAGE_SAS_TOKEN is sent only to the account that AZURE_STORAGE_ACCOUNT names: set that variable, and name no other account or domain in the URL")
		}
		address += "?" + usual.SASToken
	}
	switch {
	case key != "" && (owner != "" || usual.SASToken == "" && connection == ""):
		credential, err := container.NewSharedKeyCredential(cmp.Or(owner, account), key)
		if err != nil {
			return nil, fmt.Errorf("AZURE_STORAGE_KEY: %w", err)
		}
		return container.NewClientWithSharedKeyCredential(address, credential, options)
	case usual.SASToken != "":
		return container.NewClientWithNoCredential(address, options)
	case connection != "" && usual.AccountName != "" && usual.AccountName != account:
		return nil, fmt.Errorf("the connection string in the environment is for the account %q, not for %q", usual.AccountName, account)
	case connection != "":
		return container.NewClientFromConnectionString(connection, name, options)
	}
	if !trustedInAzure(usual, service) {
		return nil, errors.New("a token of Microsoft Entra is sent only to Azure's own domains, and to the one that AZURE_STORAGE_DOMAIN names: set that variable, or name no other domain in the URL")
	}
	credential, err := azidentity.NewDefaultAzureCredential(&azidentity.DefaultAzureCredentialOptions{
		ClientOptions: azcore.ClientOptions{Retry: policy.RetryOptions{TryTimeout: stall}}})
	if err != nil {
		return nil, err
	}
	return container.NewClient(address, credential, options)
}

// trustedInAzure reports whether a service may get a bearer token, with which it could reach any account.
func trustedInAzure(usual *azureblob.ServiceURLOptions, service string) bool {
	u, err := url.Parse(service)
	domains := []string{"blob.core.windows.net", "blob.storage.azure.net", "blob.core.usgovcloudapi.net", "blob.core.chinacloudapi.cn", usual.StorageDomain}
	return err == nil && slices.ContainsFunc(domains, func(d string) bool { return d != "" && strings.HasSuffix("."+u.Host, "."+d) })
}

// literalNames asks Azure for the names that were given. The driver spells characters such as % as __0x25__, and would
// miss the blobs that other programs have written.
type literalNames struct{}

var (
	escaped = regexp.MustCompile(`__0x[0-7]?[0-9a-f]__`)
	prefix  = regexp.MustCompile(`\bprefix=[^&]*`)
)

// Do implements policy.Policy.
func (literalNames) Do(r *policy.Request) (_ *http.Response, err error) {
	literal := func(s string) string {
		return escaped.ReplaceAllStringFunc(s, func(code string) string {
			c, _ := strconv.ParseUint(strings.Trim(code, "_"), 0, 8) // the pattern has seen to that
			return fmt.Sprintf("%%%02X", c)
		})
	}
	u := r.Raw().URL
	u.RawQuery = prefix.ReplaceAllStringFunc(u.RawQuery, literal)
	u.RawPath = literal(u.EscapedPath())
	if u.Path, err = url.PathUnescape(u.RawPath); err != nil {
		return nil, err
	}
	return r.Next()
}

// messageOfAzure is the first line of the message in the XML of an error.
var messageOfAzure = regexp.MustCompile(`<Message>([^<\n]*)`)

func answerOfAzure(err error) answer {
	e, ok := errors.AsType[*azcore.ResponseError](err)
	if !ok {
		return answer{}
	}
	a := answer{status: e.StatusCode, code: e.ErrorCode}
	if m := messageOfAzure.FindStringSubmatch(e.Error()); m != nil {
		a.message = m[1]
	}
	return a
}

func detailsOfAzure(from source) (details, bool) {
	var (
		item container.BlobItem
		head azblob.GetPropertiesResponse
		get  azblob.DownloadStreamResponse
	)
	switch {
	case from.As(&item):
		return details{version: etag(value(item.Properties).ETag), key: value(item.Name), folder: isDirectory(item.Metadata)}, true
	case from.As(&head):
		return details{version: etag(head.ETag), folder: isDirectory(head.Metadata)}, true
	case from.As(&get):
		return details{version: etag(get.ETag), encoding: value(get.ContentEncoding)}, true
	}
	return details{}, false
}

// isDirectory knows the mark that Data Lake Storage and blobfuse give the blobs of directories.
func isDirectory(metadata map[string]*string) bool {
	for name, v := range metadata {
		if strings.EqualFold(name, "hdi_isfolder") && strings.EqualFold(value(v), "true") {
			return true
		}
	}
	return false
}
