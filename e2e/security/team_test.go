//go:build linux

package security

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/internal/hold"
	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// team is the standing cluster of docs/operations.md, with the submitters ann and bob.
type team struct {
	*testing.T
	dir, address string
	// processes are all that have run, and roles the flags of each node.
	processes []*process.Process
	roles     map[string][]string
	gate      *hold.Gate
}

func (c *team) at(name string) string { return filepath.Join(c.dir, name) }

func newTeam(t *testing.T) *team {
	host, next := process.Loopback(t)
	c := &team{T: t, dir: t.TempDir(), address: next(), gate: hold.New(t, t.TempDir())}
	c.roles = map[string][]string{
		"coordinator": {"--listen", c.address, "--embedded-etcd", c.at("etcd"), "--checkpoint-dir", c.at("kept"),
			"--allow-data", c.at("data"), "--allow-stores", c.at("models")},
		"ps":     {"--listen", next(), "--coordinator", c.address, "--data-dir", c.at("shards")},
		"worker": {"--coordinator", c.address},
	}
	cli(t, 0, "certs", "create", "--ca", c.at("ca"), "--cluster", "shop")
	for _, person := range []string{"ann", "bob"} {
		cli(t, 0, "certs", "issue", "submitter", person, "--ca", c.at("ca"), "--out", c.at(person))
	}
	for _, role := range []string{"coordinator", "ps", "worker"} {
		cli(t, 0, "certs", "issue", role, role, "--ca", c.at("ca"), "--host", host, "--out", c.at(role))
		c.roles[role] = append(c.roles[role], "--name", role, "--credentials", c.at(role), "--metrics", next(), "--log-level", "debug")
		c.start(role)
	}
	return c
}

func (c *team) start(role string) {
	cmd := exec.Command(process.Binary(c.T), append([]string{role}, c.roles[role]...)...)
	cmd.Env = append(cmd.Environ(), hold.Variable+"="+c.gate.Dir())
	c.processes = append(c.processes, process.Start(c.T, cmd))
}

// by runs a command as a person, and returns all that it has printed.
func (c *team) by(person string, status int, args ...string) string {
	c.Helper()
	out, errs := cli(c.T, status, append(args, "--coordinator", c.address, "--credentials", c.at(person))...)
	return out + errs
}

// job writes a day of clicks and a job that trains on it. Without signal, no record has a click.
func (c *team) job(name string, signal bool) string {
	random := rand.New(rand.NewPCG(uint64(len(name)), uint64(name[0])))
	records := "label,item,site\n"
	for range 3000 {
		item := random.IntN(40)
		label := 0
		if signal && random.IntN(50) < item {
			label = 1
		}
		records += fmt.Sprintf("%d,i%d,s%d\n", label, item, random.IntN(500))
	}
	job := fmt.Sprintf("{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: %s}, spec: {defaults: 2, train: {epochs: 1}, "+
		"data: {format: csv, train: [%[1]s.csv], holdout: {valid: 0.2}, fields: [{name: item}, {name: site}]}}}", name)
	c.must(os.MkdirAll(c.at("data"), 0o755))
	c.must(os.WriteFile(c.at("data/"+name+".csv"), []byte(records), 0o644))
	c.must(os.WriteFile(c.at("data/"+name+".yaml"), []byte(job), 0o644))
	return c.at("data/" + name + ".yaml")
}

func (c *team) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *team) says(text, want string) {
	c.Helper()
	if !strings.Contains(strings.Join(strings.Fields(text), " "), want) {
		c.Errorf("%q is missing from:\n%s", want, text)
	}
}

// awaitStatus waits until the status of one of Ann's jobs has some words, and calls meanwhile after each look in vain.
func (c *team) awaitStatus(name, words string, meanwhile func()) {
	c.Helper()
	for end := time.Now().Add(limit); !strings.Contains(c.by("ann", 0, "status", name, "-o", "json"), words); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			c.Fatalf("job %s has never said %q", name, words)
		}
		meanwhile()
	}
}

func TestColleaguesShareACluster(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	c := newTeam(t)
	store := c.at("models/team/ann")
	c.publishesAndUpdates(store)
	c.keepsHerStore(store)
	c.followsNoLink(store)
	c.says(c.by("ann", 0, "tune", c.job("tuned", true), "--trials", "3", "--ensemble", "1", "--page", "off", "--workdir", c.at("tuned")), "trial")
	cli(t, 0, "predict", "--model", c.at("tuned"), "--data", c.at("data/tuned.csv"))
	c.searchesBesideTheNextJob()
	if line := c.unconfined(); line != "" {
		t.Fatal(line)
	}
	// An admin's job has no allowlist, which shows that the logs would tell.
	cli(t, 0, "certs", "issue", "admin", "root", "--ca", c.at("ca"), "--out", c.at("root"))
	c.by("root", 0, "submit", c.job("free", true))
	c.by("root", 0, "watch", "free")
	if c.unconfined() == "" {
		t.Error("no process has logged that it reads an admin's files without an allowlist")
	}
}

// unconfined returns a line of the logs that says that a file of the team was reached without an allowlist, or the empty text.
func (c *team) unconfined() string {
	for _, p := range c.processes {
		for line := range strings.Lines(p.Stderr.String()) {
			if strings.Contains(line, "without an allowlist") && strings.Contains(line, c.dir) {
				return p.Cmd.Args[1] + ": " + line
			}
		}
	}
	return ""
}

// publishesAndUpdates: watch succeeds only when the store has the model, and the store's commands work on it.
func (c *team) publishesAndUpdates(store string) {
	c.by("ann", 0, "submit", c.job("monday", true), "--publish", store)
	c.says(c.by("ann", 0, "watch", "monday"), "published "+store+"/000001")
	cli(c.T, 0, "store", "label", store, "stable", "000001")
	c.by("ann", 0, "submit", c.job("tuesday", true), "--from", store, "--publish", store)
	c.says(c.by("ann", 0, "watch", "tuesday"), "published "+store+"/000002")
	c.by("ann", 0, "submit", c.job("broken", false), "--from", store, "--publish", store)
	c.says(c.by("ann", 65, "watch", "broken"), "has failed the publishing gate")
	cli(c.T, 0, "store", "back", store)
}

func (c *team) keepsHerStore(store string) {
	c.says(c.by("bob", 64, "submit", c.job("above", true), "--publish", filepath.Dir(store)), "contains a model store")
	c.says(c.by("bob", 64, "submit", c.job("below", true), "--publish", store+"/bob"), "lies in one")
	c.by("bob", 0, "submit", c.job("failing", true), "--set", "data.train=mistyped.csv", "--publish", c.at("models/other"))
	c.by("bob", 64, "watch", "failing")
	c.by("ann", 0, "submit", c.job("claiming", true), "--publish", c.at("models/other/ann"))
	c.by("ann", 0, "watch", "claiming")
}

func (c *team) followsNoLink(store string) {
	cli(c.T, 0, "export", "--model", store, "--out", c.at("data/model"))
	c.by("ann", 0, "submit", c.job("exported", true), "--from", c.at("data/model"))
	c.by("ann", 0, "watch", "exported")
	tables, err := filepath.Glob(c.at("data/model/*.arrow"))
	c.must(err)
	c.must(os.Rename(tables[0], c.at("private")))
	c.must(os.Symlink(c.at("private"), tables[0]))
	c.by("ann", 0, "submit", c.job("linked", true), "--from", c.at("data/model"))
	c.says(c.by("ann", 64, "watch", "linked"), "is outside of the places")
}

// searchesBesideTheNextJob holds the worker during a budget's search. Bob's job must begin meanwhile, and a new coordinator must end both.
func (c *team) searchesBesideTheNextJob() {
	job := c.job("small", true)
	c.gate.Tick()
	c.by("ann", 0, "submit", job, "--budget", "auto")
	c.awaitStatus("small", "search", c.gate.Tick)
	c.by("bob", 0, "submit", c.job("next", true))
	c.awaitStatus("bob/next", `"starting"`, func() {})
	c.must(c.processes[0].Cmd.Process.Kill())
	c.processes[0].Wait(limit)
	c.start("coordinator")
	c.gate.Open()
	c.by("bob", 0, "watch", "next")
	result := func() (r struct {
		Hash     string `json:"model_hash"`
		Frontier json.RawMessage
	}) {
		c.must(json.NewDecoder(strings.NewReader(c.by("ann", 0, "watch", "small", "-o", "json"))).Decode(&r))
		return r
	}
	beside := result()
	c.by("ann", 0, "export", "small", "--out", c.at("small"))
	c.by("ann", 0, "submit", job, "--budget", "auto")
	if alone := result(); beside.Hash == "" || beside.Hash != alone.Hash || len(beside.Frontier) == 0 || string(beside.Frontier) != string(alone.Frontier) {
		c.Errorf("beside another job it gives %s, and alone %s", beside, alone)
	}
}
