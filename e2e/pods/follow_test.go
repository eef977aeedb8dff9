//go:build linux

package pods

import (
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/fathom-train/fathom/e2e/process"
)

// followedJob has its files in a bucket.
const followedJob = `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: small},
spec: {data: {format: csv, train: ["day*.csv"], fields: [{name: user}]}, model: {name: lr}, cluster: {workers: 1, shards: 2}}}`

// TestRenderedPodsFollowFiles: nobody tells them to, and a coordinator that is restarted goes on.
func TestRenderedPodsFollowFiles(t *testing.T) {
	t.Parallel()
	backend := s3mem.New()
	for _, bucket := range []string{"data", "models"} {
		if err := backend.CreateBucket(bucket); err != nil {
			t.Fatal(err)
		}
	}
	server := httptest.NewServer(gofakes3.New(backend).Server())
	t.Cleanup(server.Close)
	location := func(bucket string) string {
		return fmt.Sprintf("s3://%s?region=us-east-1&endpoint=%s&use_path_style=true&anonymous=true", bucket, server.URL)
	}
	arrive := func(name string, pairs int) {
		text := "label,user\n" + strings.Repeat("1,a\n0,b\n", pairs)
		if _, err := backend.PutObject("data", name, nil, strings.NewReader(text), int64(len(text)), nil); err != nil {
			t.Fatal(err)
		}
	}
	c := newPodCluster(t, process.WriteFile(t, "small.yaml", followedJob), "--rows", "1000", "--follow", "--publish", location("models"), "--set", "spec.data.root="+location("data"))
	all := slices.Concat(c.names("-etcd-"), c.names("-coordinator-"), c.names("-ps-"), c.names("-worker-"))
	for _, pod := range all {
		c.start(pod)
	}
	for _, pod := range all {
		c.await(pod, process.Limit)
	}
	arrive("day1.csv", 1000)
	c.awaitModel("000001")
	c.restart(c.names("-coordinator-"))
	arrive("day2.csv", 1001)
	c.awaitModel("000002")
}

// awaitModel waits until a model is the newest.
func (c *podCluster) awaitModel(name string) {
	c.t.Helper()
	control := c.control()
	c.until("the newest model is "+name, func() bool {
		f, err := control.Following(c.t.Context())
		return err == nil && f.GetNewest() == name
	})
}
