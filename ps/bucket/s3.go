//go:build !nocloud

package bucket

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/feature/s3/transfermanager"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"
	"github.com/aws/smithy-go/logging"
	"gocloud.dev/blob"
	"gocloud.dev/blob/s3blob"
)

func init() {
	clouds["s3"] = &cloud{open: openS3, answer: answerOfS3, details: detailsOfS3,
		ifVersion: func(as func(any) bool, version string) error {
			var upload *transfermanager.UploadObjectInput
			if !as(&upload) {
				return errors.ErrUnsupported
			}
			upload.IfMatch = new(`"` + version + `"`)
			return nil
		}}
}

func openS3(ctx context.Context, u *url.URL) (*blob.Bucket, error) {
	if err := setRegion(ctx, u); err != nil {
		return nil, err
	}
	options, settings, err := loadS3(ctx, u)
	if err != nil {
		return nil, err
	}
	if usual, ok := options.HTTPClient.(*awshttp.BuildableClient); ok { // it knows AWS_CA_BUNDLE
		options.HTTPClient = usual.WithTransportOptions(func(t *http.Transport) { tune(t) })
	}
	options.HTTPClient = watched(options.HTTPClient.Do)
	options.Retryer = retry.AddWithMaxBackoffDelay(retryerOfS3{options.Retryer}, pauseMax)
	options.RetryMaxAttempts = attempts
	options.Logger = logging.Nop{}
	options.ExpressCredentials = nil // they would use the client that loadS3 made
	if options.Credentials != nil {  // else it is anonymous
		options.Credentials = aws.NewCredentialsCache(aws.CredentialsProviderFunc(func(ctx context.Context) (aws.Credentials, error) { return credentialsOfS3(ctx, u) }))
	}
	return s3blob.OpenBucket(ctx, s3.New(options), u.Host, settings)
}

// retryerOfS3 adds the statuses that only other vendors and proxies send, such as 429.
type retryerOfS3 struct{ aws.Retryer }

// IsErrorRetryable implements aws.Retryer.
func (r retryerOfS3) IsErrorRetryable(err error) bool {
	return passing[answerOfS3(err).status] || r.Retryer.IsErrorRetryable(err)
}

// loadS3 reads the settings of a URL, the environment and the files of AWS.
func loadS3(ctx context.Context, u *url.URL) (s3.Options, *s3blob.Options, error) {
	var opener s3blob.URLOpener
	b, err := opener.OpenBucketURL(ctx, u)
	if err != nil {
		return s3.Options{}, nil, err
	}
	var client *s3.Client
	b.As(&client)
	return client.Options(), &opener.Options, b.Close()
}

// rereadEvery is how long credentials without an expiry are kept: the file that has them may be rotated.
var rereadEvery = time.Minute

// credentialsOfS3 asks a new chain of providers every time. In an old one, a single request that hangs would hold up all
// later ones for ever.
func credentialsOfS3(asking context.Context, u *url.URL) (c aws.Credentials, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), stallOf(asking)) // other calls may wait for them, too
	defer cancel()
	options, _, err := loadS3(ctx, u)
	if err == nil {
		c, err = options.Credentials.Retrieve(ctx)
	}
	if err != nil {
		err = fmt.Errorf("no credentials for S3: %w", err)
		if call := callOf(asking); call != nil {
			call.failed(describe(err))
		}
		return c, broken{err}
	}
	keep := rereadEvery
	if c.CanExpire {
		keep = time.Until(c.Expires) / 10 * 9 // a request must not arrive after they have expired
	}
	c.CanExpire, c.Expires = true, time.Now().Add(keep)
	return c, nil
}

// setRegion adds the region where nothing tells it. Of most other vendors it is the one
// that Amazon began with.
func setRegion(ctx context.Context, u *url.URL) error {
	settings := u.Query()
	if settings.Has("region") || settings.Has("profile") {
		return nil
	}
	usual, err := config.LoadDefaultConfig(ctx)
	switch {
	case err != nil:
		return err
	case usual.Region != "":
	case settings.Has("endpoint"):
		u.RawQuery += "&region=us-east-1"
	default:
		return errors.New("the region of the bucket is not known: add ?region=REGION, or set AWS_REGION")
	}
	return nil
}

func answerOfS3(err error) answer {
	var response *awshttp.ResponseError
	var api smithy.APIError
	switch {
	case !errors.As(err, &response):
	case errors.As(err, &api):
		return answer{response.HTTPStatusCode(), api.ErrorCode(), api.ErrorMessage()}
	case response.HTTPStatusCode() >= http.StatusMultipleChoices: // a proxy's page
		return answer{status: response.HTTPStatusCode()}
	}
	return answer{}
}

func detailsOfS3(from source) (details, bool) {
	var (
		item types.Object
		head s3.HeadObjectOutput
		get  s3.GetObjectOutput
	)
	switch {
	case from.As(&item):
		return details{version: etag(item.ETag)}, true
	case from.As(&head):
		return details{version: etag(head.ETag)}, true
	case from.As(&get):
		return details{version: etag(get.ETag), encoding: value(get.ContentEncoding)}, true
	}
	return details{}, false
}

// etag drops the quotes, which not every answer has.
func etag[S ~string](s *S) string { return strings.Trim(string(value(s)), `"`) }
