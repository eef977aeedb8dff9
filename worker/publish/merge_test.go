package publish

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

func TestAnInterruptedMergeLosesAndDoublesNothing(t *testing.T) {
	const header = "user,item,time,request_id\n"
	line := func(user string) string { return user + ",p1,2026-01-01T00:00:00.000000Z,list-" + user + "\n" }
	name := func(id string) string { return "served-20260101T000005.000Z-" + id + ".csv" }
	journal := fmt.Sprintf(`{"into": %q, "from": [%q, %q]}`, name("m-merged-f0-000003"), name("a"), name("b"))
	a, b, both := header+line("ann"), header+line("bob")+line("gone"), header+line("ann")+line("bob")
	for when, files := range map[string]map[string]string{
		"never":                 {name("a"): a, name("b"): b},
		"before it has written": {name("a"): a, name("b"): b, ".store/" + mergeFile: journal},
		"after it has written":  {name("a"): a, name("b"): b, name("m-merged-f0-000003"): both, ".store/" + mergeFile: journal},
		"while it deletes":      {name("b"): b, name("m-merged-f0-000003"): both, ".store/" + mergeFile: journal},
	} {
		t.Run(when, func(t *testing.T) {
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			d := job.Data{Root: t.TempDir(), Train: []string{"*.csv"}, Format: job.FormatCSV, Header: new(true), Delimiter: ",", Rules: job.RulesDefault,
				Events: &job.Events{User: "user", Item: "item", Time: "time"}}
			files["export.csv"] = header + line("gone")
			files[name("newer")] = header + line("gone") + line("cat")
			files[".store/removed.json"] = fmt.Sprintf("[%d]", dataset.IDsOf(d).Key("gone"))
			order := follower.MergeOrder{Data: d, Models: filepath.Join(d.Root, ".store"), Follower: "f0"}
			must(os.Mkdir(order.Models, 0o700))
			for file, text := range files {
				must(os.WriteFile(filepath.Join(d.Root, file), []byte(text), 0o600))
			}
			var p Publisher
			var err error
			for changed := true; changed; {
				order.Present, err = p.Arrivals(t.Context(), d)
				must(err)
				order.Merges = nil
				if slices.ContainsFunc(order.Present, func(f chain.File) bool { return f.Name == name("b") }) {
					order.Merges = []chain.Merge{{Files: []string{name("a"), name("b")}, Model: 3}}
				}
				changed, err = p.Merge(t.Context(), order)
				must(err)
			}
			var got []string
			for _, f := range order.Present {
				text, err := os.ReadFile(filepath.Join(d.Root, f.Name))
				must(err)
				got = append(got, string(text))
			}
			if want := []string{files["export.csv"], both, header + line("cat")}; !slices.Equal(got, want) {
				t.Errorf("the folder has %q, want %q", got, want)
			}
		})
	}
}
