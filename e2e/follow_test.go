//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// followedJob has a file a day.
const followedJob = `apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: clicks}
spec:
  data:
    format: csv
    train: ["day*.csv"]
    fields: [{name: user}, {name: item}, {name: rate, column: item, statistic: target}]
  model: {name: fm, embedding_dim: 4}
  updates: {retrain_share: 0}
  cluster: {workers: 1, ps: 1, shards: 2}
`

// dayOf is the file of a day, the same every time. Its labels can be learned, so that it passes the gate.
func dayOf(day int) string {
	var b strings.Builder
	b.WriteString("label,user,item\n")
	for i := range 2000 {
		user, item := i*7%101, (i+day)*13%59
		fmt.Fprintf(&b, "%d,u%d,i%d\n", (user%3+(item+day)%3)/3, user, item+day)
	}
	return b.String()
}

// TestFollowingFilesWhateverIsKilled: three files arrive one after the other, and a process is killed when each
// is taken. The newest model is that of three runs, each from the model before, to which nothing happens.
// Fault E10: a process dies while a followed file arrives.
func TestFollowingFilesWhateverIsKilled(t *testing.T) {
	t.Parallel()
	in := t.TempDir()
	job := writeFile(t, "clicks.yaml", followedJob)
	root := "spec.data.root=" + in
	arrive := func(day int) string {
		name := fmt.Sprintf("day%d.csv", day)
		if err := os.WriteFile(filepath.Join(in, name+".tmp"), []byte(dayOf(day)), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(filepath.Join(in, name+".tmp"), filepath.Join(in, name)); err != nil {
			t.Fatal(err)
		}
		return name
	}
	r := start(t, nil, "run", job, "--follow", "--set", root)
	for i, role := range []string{"coordinator", "ps", "worker"} {
		name := arrive(i + 1)
		r.Logged("file="+name, limit)
		r.Signal(syscall.SIGKILL, r.Children(role)[0])
		r.Logged(fmt.Sprintf("model=%06d hash=", i+1), limit)
	}
	manifest, err := os.ReadFile(filepath.Join(r.Workdir, "models", "newest", "manifest.json"))
	if err != nil {
		t.Fatal(err)
	}
	var m struct {
		Manifest struct {
			StateHash string `json:"state_hash"`
		}
	}
	if err := json.Unmarshal(manifest, &m); err != nil {
		t.Fatal(err)
	}
	if err := r.Cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if code := r.Wait(limit); code != 130 {
		t.Errorf("interrupted, it ends with code %d", code)
	}

	before, want := "", ""
	for day := range 3 {
		args := []string{"run", job, "--set", root, "--set", fmt.Sprintf("spec.data.train=[day%d.csv]", day+1), "--set", "spec.checkpoint.at_end=true", "--set", "spec.data.order=time"}
		if before != "" {
			args = append(args, "--from", before)
		}
		one := start(t, nil, args...)
		before, want = one.Workdir, one.Result(limit).ModelHash
	}
	if got := m.Manifest.StateHash; got != want {
		t.Errorf("the newest model is %s, want %s", got, want)
	}
}
