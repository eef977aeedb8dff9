//go:build linux

package pods

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
	"github.com/fathom-train/fathom/proto"
)

// overfitting is a search whose winner is best before its last epoch.
var overfitting = strings.NewReplacer("train_rows: 20000", "train_rows: 8000", "epochs: 2", "epochs: 8\n    restore_best: true").Replace(process.SmallJob) + `  cluster: {workers: 2, ps: 1, replicas: 1}
  checkpoint: {every_steps: 10}
  search: {strategy: uniform, epochs: 1, widths: [1, 4, 8], budget: {fraction: 0.6}}
`

// TestRenderedPodsPublishASearchAndRecover: they publish the model of fathom run. With empty volumes they continue from the
// newest checkpoint, end with the same best model, and do not publish it twice.
func TestRenderedPodsPublishASearchAndRecover(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	backend := s3mem.New()
	if err := backend.CreateBucket("models"); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(gofakes3.New(backend).Server())
	t.Cleanup(server.Close)
	settings := fmt.Sprintf("?region=us-east-1&endpoint=%s&use_path_style=true&anonymous=true", server.URL)
	read := func(name string) string {
		object, err := backend.GetObject("models", "small/"+name, nil)
		if err != nil {
			t.Fatal(name, err)
		}
		text, err := io.ReadAll(object.Contents)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	want := process.Undisturbed(t, overfitting)
	place := "s3://models/small" + settings
	c := newPodCluster(t, process.WriteFile(t, "small.yaml", overfitting), "--publish", place)
	standing := slices.Concat(c.names("-etcd-"), c.names("-coordinator-"), c.names("-ps-"))
	train := func() (s *proto.JobStatus) {
		for _, pod := range append(standing, c.names("-worker-")...) {
			c.start(pod)
		}
		c.ends(want.ModelHash)
		control := c.control()
		c.until("the model is published", func() bool {
			s, _ = control.Status(t.Context(), "small")
			return s.GetPublication().GetModel() != ""
		})
		if got := s.GetPublication().GetModel(); got != "s3://models/small/000001"+settings || read("newest") != "000001\n" {
			t.Errorf("published %s, and the newest is %s", got, read("newest"))
		}
		return s
	}
	train()
	var got process.Result
	if err := json.Unmarshal([]byte(read("000001/result.json")), &got); err != nil || got.ModelHash != want.ModelHash || got.Metrics["test"] != want.Metrics["test"] {
		t.Errorf("result %+v, %v, want %+v", got, err, want)
	}
	if !strings.Contains(read("000001/report.html"), want.ModelHash) {
		t.Error("the report lacks the model's hash")
	}
	process.CLI(t, 0, "search", "explain", place)
	if out, _ := process.CLI(t, 0, "predict", "--model", place, "--split", "valid", "-o", "json"); !strings.Contains(out, `"as_reported": true`) {
		t.Errorf("the published model predicts other scores: %s", process.Tail(out, 10))
	}

	for _, pod := range standing {
		if err := c.pods[pod].Cmd.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		c.pods[pod].Wait(process.Limit)
		if err := os.RemoveAll(filepath.Join(c.dir, pod, "data")); err != nil {
			t.Fatal(err)
		}
	}
	if s := train(); s.GetRestoredFrom() == "" {
		t.Error("it was trained from the start")
	}
}

// TestRenderedPodsPublishNoModelThatFailsTheGate until they are told to.
func TestRenderedPodsPublishNoModelThatFailsTheGate(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	backend := s3mem.New()
	if err := backend.CreateBucket("all"); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(gofakes3.New(backend).Server())
	t.Cleanup(server.Close)
	location := func(folder string) string {
		return fmt.Sprintf("s3://all/%s?region=us-east-1&endpoint=%s&use_path_style=true&anonymous=true", folder, server.URL)
	}
	job := process.WriteFile(t, "small.yaml", followedJob)
	night := func(records string, flags ...string) (c *podCluster, outcome func() *proto.Publication) {
		text := "label,user\n" + strings.Repeat(records, 1000)
		if _, err := backend.PutObject("all", "data/day.csv", nil, strings.NewReader(text), int64(len(text)), nil); err != nil {
			t.Fatal(err)
		}
		c = newPodCluster(t, job, append(flags, "--rows", "1000", "--publish", location("models"), "--set", "spec.data.root="+location("data"))...)
		for _, pod := range c.names("small-") {
			c.start(pod)
		}
		return c, func() (p *proto.Publication) {
			control := c.control()
			c.until("the model is published or held back", func() bool {
				s, _ := control.Status(t.Context(), "small")
				p = s.GetPublication()
				return p.GetModel() != "" || len(p.GetHeldBack()) > 0
			})
			return p
		}
	}
	c, outcome := night("1,a\n0,b\n")
	outcome()
	c.terminate(slices.Concat(c.names("-coordinator-"), c.names("-ps-"), c.names("-etcd-")))

	c, outcome = night("0,a\n0,b\n", "--from", location("models"))
	if p := outcome(); !strings.Contains(strings.Join(p.GetHeldBack(), ""), "day.csv: its label rate is 0%, and that of recent days was 50%") {
		t.Fatalf("a day without clicks: %v", p)
	}
	if _, err := backend.HeadObject("all", "models/000002/result.json"); err == nil {
		t.Error("the model that is held back is in the store")
	}
	coordinators := c.names("-coordinator-")
	c.terminate(coordinators)
	for _, pod := range coordinators {
		template := c.templates[pod]
		template.Spec = *template.Spec.DeepCopy()
		template.Spec.Containers[0].Args = append(template.Spec.Containers[0].Args, "--force-publish")
		c.templates[pod] = template
	}
	c.startAgain(coordinators)
	if p := outcome(); !strings.Contains(p.GetModel(), "models/000002") {
		t.Errorf("with --force-publish: %v", p)
	}
}
