package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

func TestFollowCommands(t *testing.T) {
	told := &proto.Follower{Name: "clicks", Models: "/models", Newest: "000003", Files: 2, Aside: 1, Links: []*proto.FollowLink{
		{Number: 1, State: "trained", Count: 1, Files: []*proto.FollowedFile{{Name: "monday.csv"}}},
		{Number: 2, State: "aside", Why: "damaged", Count: 2, Files: []*proto.FollowedFile{{Name: "tuesday.csv"}}},
		{Number: 3, State: "trained", Count: 1, Files: []*proto.FollowedFile{{Name: "friday.csv"}}}}}
	for args, want := range map[string]*proto.FollowRequest{
		"follow":                      nil,
		"follow leave-out monday.csv": {LeaveOut: []string{"monday.csv"}},
		"follow retry":                {Retry: []string{"*"}},
		"follow back":                 {BackTo: 1},
		"follow back 000002":          {BackTo: 2},
		"follow stop":                 {Stop: true},
	} {
		c := &fakeControl{follower: told}
		code, out, errs := command(t, c, append(strings.Fields(args), "--coordinator", "127.0.0.1:1", "--insecure")...)
		if code != 0 || want == nil && (len(c.follows) > 0 || !strings.Contains(out, "tuesday.csv and 1 more: damaged")) {
			t.Errorf("%s: code %d, asked %v\n%s%s", args, code, c.follows, out, errs)
		}
		if want != nil && (len(c.follows) != 1 || c.follows[0].String() != want.String()) {
			t.Errorf("%s asks %v, want %v", args, c.follows, want)
		}
	}
}

func TestFollowReadsAStoreWithoutACluster(t *testing.T) {
	workdir := t.TempDir()
	store := t.TempDir()
	for path, content := range map[string]string{
		filepath.Join(workdir, "started.json"): fmt.Sprintf(`{"publish": %q}`, store),
		filepath.Join(store, "newest"):         "000001",
		filepath.Join(store, "files.json"):     `{"format": 1, "job": "clicks", "links": [{"number": 1, "state": "trained", "state_hash": "ab", "note": "a lasting change", "files": [{"name": "monday.csv"}]}]}`,
		filepath.Join(store, "history.json"):   `{"format": 1, "entered": 1, "days": [{"name": "monday.csv", "file": "monday.csv", "link": 1, "auc": 0.75, "split": "train"}]}`,
	} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	page := filepath.Join(workdir, "days.html")
	code, out, errs := command(t, nil, "follow", workdir, "--report", page)
	want(t, code, app.ExitDone, out+errs, "newest model 000001", "0.7500", "NOTE on monday.csv: a lasting change")
	if html, err := os.ReadFile(page); err != nil || !strings.Contains(string(html), "<td>0.7500</td>") {
		t.Errorf("the page lacks the day: %v", err)
	}
	code, out, errs = command(t, nil, "follow", store, "-o", "json")
	want(t, code, app.ExitDone, out+errs, `"days"`, `"model": "000001"`, `"outcome": "published"`)
	code, _, errs = command(t, nil, "follow", t.TempDir())
	want(t, code, app.ExitInput, errs, "has no files of a follower")
	code, _, errs = command(t, nil, "follow", "leaveout")
	want(t, code, app.ExitInput, errs, "nor one of the commands")
}

func TestCorrectionsNeedNoCluster(t *testing.T) {
	store := t.TempDir()
	const list = `{"format": 1, "job": "clicks", "links": [{"number": 1, "state": "aside", "job": "clicks-000001", "files": [{"name": "days/monday.csv", "held_back": "no clicks"}]}]}`
	if err := os.WriteFile(filepath.Join(store, "files.json"), []byte(list), 0o600); err != nil {
		t.Fatal(err)
	}
	code, _, errs := command(t, nil, "follow", "retry", "--workdir", store, "sunday.csv")
	want(t, code, app.ExitInput, errs, "there is no file sunday.csv")
	code, _, errs = command(t, nil, "follow", "leave-out", "--workdir", store, "monday.csv")
	want(t, code, app.ExitDone, errs, "when it runs next")
	code, out, _ := command(t, nil, "follow", store)
	want(t, code, app.ExitDone, out, "has not run since leave-out monday.csv", "fathom follow retry --workdir "+store)
}

func TestFlagsThatMeanNothingWithoutFollow(t *testing.T) {
	for _, args := range []string{"run --resume --workdir run --new-only", "submit job.yaml --new-only"} {
		if code, _, errs := command(t, nil, strings.Fields(args)...); code != 64 || !strings.Contains(errs, "is for --follow") {
			t.Errorf("%s: code %d, %s", args, code, errs)
		}
	}
}

func TestFlagsThatMeanNothingWithFollow(t *testing.T) {
	if code, _, errs := command(t, nil, strings.Fields("run job.yaml --follow --workdir run --tensorboard events")...); code != 64 || !strings.Contains(errs, "fathom page shows the cluster") {
		t.Errorf("code %d, %s", code, errs)
	}
}

func TestFollowingHereHasOneServer(t *testing.T) {
	path := filepath.Join(t.TempDir(), "job.yaml")
	if err := os.WriteFile(path, []byte(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: clicks},
spec: {model: {name: lr}, data: {format: csv, train: [day.csv], fields: [{name: page}]}}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for here, want := range map[bool]int{true: 1, false: 3} {
		source, err := bareApp(t).Source(path, nil)
		if err != nil {
			t.Fatal(err)
		}
		what, j, err := (&app.JobFlags{Publish: t.TempDir()}).FollowJob(path, source, here)
		if err != nil {
			t.Fatal(err)
		}
		again, err := job.Parse(path, what.GetText(), what.GetSets()) // as the coordinator does
		if err != nil {
			t.Fatal(err)
		}
		if j.Spec.Cluster.PS != want || again.Spec.Cluster != j.Spec.Cluster {
			t.Errorf("here %t: the cluster is %+v, the jobs say %+v, want %d servers", here, j.Spec.Cluster, again.Spec.Cluster, want)
		}
	}
}

func TestFlagsThatMeanNothingWithoutAStore(t *testing.T) {
	for args, says := range map[string]string{
		"run job.yaml --publish-label canary":          "is for --publish",
		"run job.yaml --publish m --publish-label=":    "is empty",
		"run job.yaml --follow --publish-label canary": "is for --publish",
		"submit job.yaml --keep-models 2":              "is for --publish",
		"run --resume --workdir run --publish m":       "fathom store publish",
	} {
		if code, _, errs := command(t, nil, strings.Fields(args)...); code != 64 || !strings.Contains(errs, says) {
			t.Errorf("%s: code %d, %s", args, code, errs)
		}
	}
}
