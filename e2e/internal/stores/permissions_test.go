//go:build linux && external

package stores

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sts"

	"github.com/fathom-train/fathom/e2e/process"
)

// as returns an environment whose credentials have only the statements that the docs give a role.
func (s *store) as(role string) []string {
	s.t.Helper()
	page, err := os.ReadFile("../../../docs/object-stores.md")
	s.must(nil, err)
	needs := regexp.MustCompile(`(?m)^\| ` + role + ` \| (Read.*) \|$`).FindStringSubmatch(string(page))
	all := regexp.MustCompile("(?s)```json\n(.*?)```").FindStringSubmatch(string(page))
	if needs == nil || all == nil {
		s.t.Fatalf("the docs have no policy for %s", role)
	}
	var policy struct {
		Version   string
		Statement []map[string]any
	}
	s.must(nil, json.Unmarshal([]byte(strings.ReplaceAll(all[1], "BUCKET", s.bucket)), &policy))
	policy.Statement = slices.DeleteFunc(policy.Statement, func(st map[string]any) bool {
		return !slices.Contains(strings.Split(needs[1], ", "), st["Sid"].(string))
	})
	text, err := json.Marshal(policy)
	s.must(nil, err)
	got, err := sts.NewFromConfig(awsConfig()).AssumeRole(s.t.Context(),
		&sts.AssumeRoleInput{RoleArn: new("arn:minio:iam:::role/any"), RoleSessionName: new("test"), Policy: new(string(text))})
	s.must(nil, err)
	c := got.Credentials
	return []string{"AWS_ACCESS_KEY_ID=" + *c.AccessKeyId, "AWS_SECRET_ACCESS_KEY=" + *c.SecretAccessKey, "AWS_SESSION_TOKEN=" + *c.SessionToken}
}

// MinIO judges the policies of docs/object-stores.md.
func TestEachRoleNeedsNoMoreThanTheDocsSay(t *testing.T) {
	t.Parallel()
	s := newStore(t, "s3")
	s.put("data/1.csv", header+rows(777), "")
	_, next := process.Loopback(t)
	address := next()
	start(t, s.as("coordinator"), "coordinator", "--insecure", "--name", "c", "--listen", address, "--embedded-etcd", t.TempDir(),
		"--follow", process.WriteFile(t, "job.yaml", job), "--set", "spec.data.root="+s.url(""), "--set", "spec.checkpoint.dir="+s.url("checkpoints"),
		"--publish", s.url("models"), "--keep-models", "1")
	start(t, s.as("parameter server"), "ps", "--insecure", "--name", "ps-0", "--listen", next(), "--data-dir", t.TempDir(), "--coordinator", address)
	start(t, s.as("worker"), "worker", "--insecure", "--name", "worker-0", "--coordinator", address)
	s.published("000001")
	shows := s.serve(s.as("serve")...)
	shows("000001")

	me := s.as("your commands")
	wantRows(t, s.url(""), "data", me...)
	for _, args := range [][]string{
		{"checkpoint", "verify", s.url("checkpoints")},
		{"export", "--checkpoint", s.url("checkpoints"), "--out", t.TempDir() + "/model"},
		{"predict", "--model", s.url("models"), "--data", s.url("data/1.csv")},
	} {
		if code := start(t, me, args...).Wait(process.Limit); code != 0 {
			t.Errorf("%q: exit code %d", args, code)
		}
	}
	wantError(t, "the store refuses it (403 AccessDenied", s.url(""), "data", s.as("serve")...)

	s.put("data/2.csv", header+rows(1000), "")
	shows("000002")
	s.put("data/3.csv", header+rows(1001), "")
	shows("000003")
	s.gone("000001")
}
