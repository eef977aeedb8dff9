//go:build linux

package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/scoring"
)

// histories writes a day on which each of 300 users walks through 200 items, and returns its file.
func histories(t *testing.T, day int) string {
	r, text := rand.New(rand.NewPCG(uint64(day), 1)), []byte("user_id,item_id,timestamp,event\n")
	for user := range 300 {
		for n, item := 0, r.IntN(200); n < 8; n, item = n+1, (item+1+r.IntN(3))%200 {
			text = fmt.Appendf(text, "u%d,i%d,%d,e%d\n", 150*day+user, item, 1_700_000_000+86400*day+1000*n+user, r.IntN(3))
		}
	}
	return writeFile(t, fmt.Sprint("day", day, ".csv"), string(text))
}

// eventJob returns the arguments that train on the first day, and the folder of its file. Nobody has chosen item i200.
func eventJob(t *testing.T) (args []string, dir string) {
	catalog := "id,kind\n"
	for item := range 201 {
		catalog += fmt.Sprintf("i%d,k%d\n", item, item/10)
	}
	dir = filepath.Dir(histories(t, 0))
	cli(t, 0, "init", dir+"/day*.csv", "--catalog", writeFile(t, "items.csv", catalog), "--out", dir+"/job.yaml")
	return []string{"run", dir + "/job.yaml", "--set=spec.model.embedding_dim=8", "--set=spec.train.batch_size=128", "--set=spec.train.lanes=2", "--set=spec.train.epochs=2"}, dir
}

func TestEventLogHasOneArtifactOverClustersAndKills(t *testing.T) {
	t.Parallel()
	args, _ := eventJob(t)
	args = append(args, "--set=spec.data.events.final_epochs=30")
	calm := start(t, nil, args...)
	calm.Result(limit)
	r := start(t, nil, append(args, "--set=spec.cluster={workers: 2, ps: 3, shards: 2}")...)
	r.HeldPast(36, limit) // among the newest events
	r.Signal(syscall.SIGKILL, r.Everyone()...)
	if r.Result(limit); r.Artifact() != calm.Artifact() {
		t.Error("the artifact differs from that of one server without kills")
	}
	result, err := report.Read(t.Context(), r.Workdir+"/result.json")
	if err != nil {
		t.Fatal(err)
	}
	if m := result.Recommender.Methods; m[0].Recall < 0.8 || m[2].Recall > 0.2 {
		t.Errorf("the model should find most next items, and popularity few: %+v", m)
	}
}

// A request with a single user's id computes that history once. It must not reach the records that have no id, or their own history.
func TestAUsersHistoryStaysWithTheirRecords(t *testing.T) {
	t.Parallel()
	args, _ := eventJob(t)
	r := start(t, nil, append(args, "--set=spec.train.epochs=1")...)
	r.Result(limit)
	m, err := scoring.Open(t.Context(), r.Workdir, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	scores := func(records ...scoring.Record) []float32 {
		all, err := m.Predict(t.Context(), records)
		if err != nil {
			t.Fatal(err)
		}
		return slices.Concat(all...)
	}
	known := scoring.Record{"user_id": "u1", "item_id": "i7"}
	guest := scoring.Record{"user_id": nil, "item_id": "i7"}
	described := scoring.Record{"hist_item": []string{"i5", "i6"}, "hist_action": []string{"e0", "e0"}, "item_id": "i7"}
	for _, other := range []scoring.Record{guest, described} {
		want := slices.Concat(scores(known), scores(other), scores(known))
		if got := scores(known, other, known); !slices.Equal(got, want) || want[0] == want[1] {
			t.Errorf("%v between two records of u1 gives %v, and one by one %v", other, got, want)
		}
	}
}

func TestAnItemWithOneEventGetsNoRow(t *testing.T) {
	t.Parallel()
	args, dir := eventJob(t)
	text := []byte("user_id,item_id,timestamp,event\n")
	for user := range 300 { // it is in the histories of all the user's other events
		text = fmt.Appendf(text, "u%d,rare%d,%d,e0\n", user, user, 1_700_000_000-1000+user)
	}
	if err := os.Rename(writeFile(t, "rare.csv", string(text)), dir+"/day00.csv"); err != nil {
		t.Fatal(err)
	}
	rows := func(more ...string) int64 {
		r := start(t, nil, slices.Concat(args, more)...)
		r.Result(limit)
		manifest, err := artifact.ReadManifest(r.Workdir + "/artifact")
		if err != nil {
			t.Fatal(err)
		}
		return manifest.Tables[0].Rows
	}
	if once, always := rows(), rows("--set=spec.data.events.count_once=false"); once < 190 || once > 205 || always < 490 {
		t.Errorf("200 usual and 300 rare items have %d rows, and %d if histories count", once, always)
	}
}

func TestFollowingAnEventLog(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	args, dir := eventJob(t)
	r := start(t, nil, append(args, "--follow")...)
	r.Logged("model=000001 hash=", limit)
	if err := os.Rename(histories(t, 1), dir+"/day1.csv"); err != nil {
		t.Fatal(err)
	}
	r.Logged("model=000002 hash=", limit)
	model := r.Workdir + "/models/000002"
	m, err := scoring.Open(t.Context(), model, &scoring.Options{TableCache: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	ids := func(items []scoring.Item, err error) (all []string) {
		if err != nil {
			t.Fatal(err)
		}
		for _, item := range items {
			all = append(all, item.ID)
		}
		return all
	}
	ask := func(user string, q scoring.Query) []string {
		return ids(m.Recommend(t.Context(), scoring.Record{"user_id": user}, q))
	}
	for user, want := range map[string]int{"u0": 8, "u449": 8, "u450": 0} { // of the first day, the second, and neither
		own, next := ask(user, scoring.Query{Seen: "only"}), ask(user, scoring.Query{})
		if known, err := m.KnowsUser(t.Context(), user); err != nil || known != (want > 0) || len(own) != want ||
			len(next) != 10 || slices.ContainsFunc(next, func(id string) bool { return slices.Contains(own, id) || id == "i200" }) {
			t.Errorf("%s is known: %t, has %v, and gets %v: %v", user, known, own, next, err)
		}
		out, _ := cli(t, 0, "recommend", "--model", model, "--data", writeFile(t, "users.csv", "user_id\n"+user+"\n"))
		if !strings.Contains(out, "1,10,"+next[9]+",") || !strings.Contains(out, fmt.Sprint(want > 0)) {
			t.Errorf("the package recommends %v, and the command:\n%s", next, out)
		}
	}
	if got := ask("u450", scoring.Query{Events: []scoring.Event{{Item: "i53"}}, Explore: 1}); !slices.Contains(got, "i55") || got[9] != "i200" {
		t.Errorf("after i53 come %v, want its successors and then the new item", got)
	}
	if got := ids(m.Similar(t.Context(), "i55", scoring.Query{K: 1})); got[0] == "i55" || got[0] < "i45" || got[0] > "i65" {
		t.Errorf("i55 is most like %v", got)
	}
	if _, said := cli(t, 64, "predict", "--model", model, "--data", writeFile(t, "pairs.csv", "who,item_id\nu1,i1\n")); !strings.Contains(said, "user_id or hist_item") {
		t.Errorf("predict says: %s", said)
	}
	next := writeFile(t, "next.jsonl", `{"hist_item": ["i53"], "item_id": "i55"}`+"\n"+`{"hist_item": ["i53"], "item_id": "i53"}`)
	if out, _ := cli(t, 0, "recommend", "--model", model, "--data", next, "--measure"); !strings.Contains(out, "retrieved,10,0.5000") {
		t.Errorf("one of two items should be found:\n%s", out)
	}
}
