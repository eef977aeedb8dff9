//go:build !nocloud

package bucket

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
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

// signers has the credentials for each region and choice of settings, because some take a request to get.
var signers sync.Map

func signForAWS(r *http.Request, service string, store Location) error {
	settings, _ := url.ParseQuery(store.settings) // Parse has read them
	region, err := regionOf(r, settings)
	if err != nil {
		return err
	}
	// Only these settings choose the credentials. A role is assumed at the endpoint.
	maps.DeleteFunc(settings, func(name string, _ []string) bool { return name != "profile" && name != "role" && name != "endpoint" })
	settings.Set("region", region)
	chosen := settings.Encode()
	known, _ := signers.LoadOrStore(chosen, aws.NewCredentialsCache(aws.CredentialsProviderFunc(func(ctx context.Context) (aws.Credentials, error) {
		return credentialsOfS3(ctx, &url.URL{Scheme: "s3", Host: "any", RawQuery: chosen})
	})))
	credentials, err := known.(*aws.CredentialsCache).Retrieve(r.Context())
	if err != nil {
		return errors.New(describe(err))
	}
	noBody := fmt.Sprintf("%x", sha256.Sum256(nil))
	r.Header.Set("X-Amz-Content-Sha256", noBody)
	return v4.NewSigner().SignHTTP(r.Context(), credentials, r, noBody, service, region, time.Now())
}

// regionOf returns the region that the host of a request names, or else that of the environment or the profile, or else the store's.
func regionOf(r *http.Request, settings url.Values) (string, error) {
	if found := regionalHost.FindStringSubmatch(r.URL.Hostname()); found != nil {
		return found[1], nil
	}
	usual, err := config.LoadDefaultConfig(r.Context(), config.WithSharedConfigProfile(settings.Get("profile")))
	region := cmp.Or(usual.Region, settings.Get("region"))
	if err == nil && region == "" {
		err = errors.New("the region is not known: set AWS_REGION")
	}
	return region, err
}
