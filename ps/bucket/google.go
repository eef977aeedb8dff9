//go:build !s3only && !nocloud

// The libraries of Google's and Azure's stores are a third of what the program is linked from. The tag s3only leaves
// them out, for a quick first build and for tests.

package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strconv"

	"cloud.google.com/go/storage"
	"github.com/googleapis/gax-go/v2"
	"gocloud.dev/blob"
	"gocloud.dev/blob/gcsblob"
	"gocloud.dev/gcp"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"
	"google.golang.org/api/googleapi"
	"google.golang.org/api/option"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

func init() {
	clouds["gs"] = &cloud{open: openGoogle, answer: answerOfGoogle, details: detailsOfGoogle,
		beforeRead: func(as func(any) bool) error {
			// Otherwise Google unpacks what has Content-Encoding: gzip, and ignores the range.
			var object **storage.ObjectHandle
			if as(&object) {
				*object = (*object).ReadCompressed(true)
			}
			return nil
		},
		ifVersion: func(as func(any) bool, version string) error {
			var object **storage.ObjectHandle
			generation, err := strconv.ParseInt(version, 10, 64)
			if err != nil || !as(&object) {
				return cmp.Or(err, errors.ErrUnsupported)
			}
			*object = (*object).If(storage.Conditions{GenerationMatch: generation})
			return nil
		},
		beforeWrite: func(as func(any) bool) error {
			var w *storage.Writer
			if as(&w) {
				w.ChunkRetryDeadline = attempts * patience // the call decides when to give up
			}
			return nil
		}}
}

// openGoogle finds the credentials itself, because the driver would print to stdout that there are none, and go on.
func openGoogle(ctx context.Context, u *url.URL) (*blob.Bucket, error) {
	settings := u.Query()
	ctx = context.WithoutCancel(ctx) // the library keeps it to renew tokens
	opener := gcsblob.URLOpener{Client: &gcp.HTTPClient{}, TokenSource: oauth2.StaticTokenSource(&oauth2.Token{})}
	options := &opener.Options.ClientOptions
	var transport http.RoundTripper = newTransport()
	universe := settings.Get("universe_domain")
	if !isSet(settings, "anonymous") && os.Getenv("STORAGE_EMULATOR_HOST") == "" && os.Getenv("STORAGE_EMULATOR_HOST_GRPC") == "" {
		credentials, err := gcp.DefaultCredentialsWithParams(context.WithValue(ctx, oauth2.HTTPClient, &http.Client{Timeout: stall}),
			google.CredentialsParams{UniverseDomain: os.Getenv("GOOGLE_CLOUD_UNIVERSE_DOMAIN")})
		if err == nil {
			universe, err = credentials.GetUniverseDomain()
		}
		if err != nil {
			return nil, fmt.Errorf("no credentials for Google Cloud Storage: set GOOGLE_APPLICATION_CREDENTIALS, or add ?anonymous=true for a public bucket: %w", err)
		}
		if asked := settings.Get("universe_domain"); asked != "" && asked != universe { // it chooses the host that gets the token
			return nil, fmt.Errorf("the credentials are for %s, and are not sent to another universe_domain: remove that setting, or set GOOGLE_CLOUD_UNIVERSE_DOMAIN", universe)
		}
		opener.TokenSource = credentials.TokenSource
		transport = &oauth2.Transport{Base: transport, Source: credentials.TokenSource}
	}
	if universe != "" {
		*options = append(*options, option.WithUniverseDomain(universe))
	}
	if !isSet(settings, "grpc") && !isSet(settings, "zonal") {
		*options = append(*options, option.WithHTTPClient(&http.Client{Transport: watched(transport.RoundTrip)}), option.WithoutAuthentication())
	}
	b, err := opener.OpenBucketURL(ctx, u)
	if err != nil {
		return nil, err
	}
	var client *storage.Client
	b.As(&client)
	// By default the library repeats no upload and no deletion, lest it undo what another writer did in between. Each of
	// our objects has one writer.
	client.SetRetry(storage.WithPolicy(storage.RetryAlways), storage.WithMaxAttempts(attempts),
		storage.WithBackoff(gax.Backoff{Initial: pauseMin, Max: pauseMax, Multiplier: 3}))
	return b, nil
}

func newTransport() *http.Transport { return tune(http.DefaultTransport.(*http.Transport).Clone()) }

// statusOfCode has the final answers of Google's gRPC interface in the terms of HTTP.
var statusOfCode = map[codes.Code]int{
	codes.InvalidArgument: http.StatusBadRequest, codes.FailedPrecondition: http.StatusPreconditionFailed, codes.NotFound: http.StatusNotFound,
	codes.Unauthenticated: http.StatusUnauthorized, codes.PermissionDenied: http.StatusForbidden, codes.Unimplemented: http.StatusNotImplemented,
}

func answerOfGoogle(err error) answer {
	var api *googleapi.Error
	switch s, isStatus := status.FromError(err); {
	case errors.As(err, &api):
		return answer{status: api.Code, message: cmp.Or(api.Message, api.Body)}
	case errors.Is(err, storage.ErrObjectNotExist), errors.Is(err, storage.ErrBucketNotExist):
		return answer{status: http.StatusNotFound}
	case isStatus:
		return answer{status: statusOfCode[s.Code()], message: s.Message()}
	}
	return answer{}
}

func detailsOfGoogle(from source) (details, bool) {
	var (
		attributes storage.ObjectAttrs
		get        *storage.Reader
	)
	switch {
	case from.As(&attributes):
		return details{version: strconv.FormatInt(attributes.Generation, 10)}, true
	case from.As(&get):
		return details{version: strconv.FormatInt(get.Attrs.Generation, 10), encoding: get.Attrs.ContentEncoding}, true
	}
	return details{}, false
}
