//go:build !nocloud

package bucket

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/config"
)

func init() { sign = signForAWS }

// regionalHost matches the endpoints of AWS, such as glue.eu-west-1.amazonaws.com.
var regionalHost = regexp.MustCompile(`\.([a-z]{2}(?:-[a-z]+)+-\d+)\.(?:vpce\.)?(?:amazonaws\.com(?:\.cn)?|api\.aws)$`)

// signers has the credentials of each region, because some take a request to get.
var signers sync.Map

func signForAWS(r *http.Request, service string) error {
	region, err := regionOf(r)
	if err != nil {
		return err
	}
	known, _ := signers.LoadOrStore(region, aws.NewCredentialsCache(aws.CredentialsProviderFunc(func(ctx context.Context) (aws.Credentials, error) {
		return credentialsOfS3(ctx, &url.URL{Scheme: "s3", Host: "any", RawQuery: url.Values{"region": {region}}.Encode()})
	})))
	credentials, err := known.(*aws.CredentialsCache).Retrieve(r.Context())
	if err != nil {
		return errors.New(describe(err))
	}
	noBody := fmt.Sprintf("%x", sha256.Sum256(nil))
	r.Header.Set("X-Amz-Content-Sha256", noBody)
	return v4.NewSigner().SignHTTP(r.Context(), credentials, r, noBody, service, region, time.Now())
}

// regionOf returns the region that the host of a request names, or else the usual one.
func regionOf(r *http.Request) (string, error) {
	if found := regionalHost.FindStringSubmatch(r.URL.Hostname()); found != nil {
		return found[1], nil
	}
	usual, err := config.LoadDefaultConfig(r.Context())
	if err == nil && usual.Region == "" {
		err = errors.New("the region is not known: set AWS_REGION")
	}
	return usual.Region, err
}
