//go:build linux

package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/scoring"
)

// warehouse is a folder with impressions, users and items, and with their join.
type warehouse struct {
	t   *testing.T
	dir string
}

func (w warehouse) write(name, text string) string {
	path := filepath.Join(w.dir, name)
	if err := os.WriteFile(path+".tmp", []byte(text), 0o600); err != nil {
		w.t.Fatal(err)
	}
	if err := os.Rename(path+".tmp", path); err != nil {
		w.t.Fatal(err)
	}
	return path
}

// items writes the item table. The brands move by shift.
func (w warehouse) items(shift int, more ...string) string {
	text := "brand,id,price\n"
	for item := range 50 {
		text += fmt.Sprintf("b%d,%d,%d.5\n", (item+shift)%4, item, item%9)
	}
	return w.write("items.csv", text+strings.Join(more, ""))
}

// day writes the impressions of a day, and their join with the first tables. The tables lack the items from 50 on.
func (w warehouse) day(day, n int) (facts, joined string) {
	facts, joined = "label,user,item\n", "label,user,item,city,brand,price\n"
	for r := range uint64(n) {
		user, item := random.Below(uint64(day), 3*r, 100), random.Below(uint64(day), 3*r+1, 52)
		own := fmt.Sprintf("%d,u%d,%d", min(1, random.Below(uint64(day), 3*r+2, 2+user%3+item%4)), user, item)
		facts += own + "\n"
		if joined += fmt.Sprintf("%s,c%d,", own, user%3); item < 50 {
			joined += fmt.Sprintf("b%d,%d.5\n", item%4, item%9)
		} else {
			joined += ",\n"
		}
	}
	return w.write(fmt.Sprintf("day%d.csv", day), facts), w.write(fmt.Sprintf("joined%d.csv", day), joined)
}

func newWarehouse(t *testing.T) (w warehouse, job string) {
	w = warehouse{t, t.TempDir()}
	users := "user,city\n"
	for user := range 100 {
		users += fmt.Sprintf("u%d,c%d\n", user, user%3)
	}
	w.write("users.csv", users)
	w.items(0)
	return w, w.write("job.yaml", `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: shop}, spec: {
data: {format: csv, train: [day*.csv], holdout: {valid: 0.1}, fields: [{name: user}, {name: city}, {name: brand}, {name: price, type: numeric, transform: quantile}],
  side_tables: [{files: users.csv, key: user}, {files: items.csv, key: id, column: item}]},
model: {name: deepfm, embedding_dim: 4, hidden: [8]}, train: {epochs: 2, batch_size: 32}}}`)
}

func TestSideTablesGiveTheModelOfTheirJoinWhateverHappensToThem(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	w, job := newWarehouse(t)
	facts, joined := w.day(1, 3000)
	common := []string{"run", job, "--budget", "auto", "--set", "checkpoint.every_steps=20"}
	calmDir, dir := t.TempDir(), t.TempDir()
	calm := startIn(t, calmDir, nil, append(slices.Clone(common), "--set", "data.side_tables=null", "--set", "data.train=[joined1.csv]")...)
	r := startIn(t, dir, nil, append(common, "--workers", "2", "--ps", "2")...)
	r.HeldWithCheckpoint(20, limit)
	newer := w.items(1)
	if err := os.Remove(filepath.Join(w.dir, "users.csv")); err != nil {
		t.Fatal(err)
	}
	r.Signal(syscall.SIGKILL, r.Child("coordinator"), r.Child("worker"))
	r.Gate.Open()
	if got, want := r.Result(limit).ModelHash, calm.Result(limit).ModelHash; got != want {
		t.Fatalf("the model is %s, and that of the join %s", got, want)
	}

	moved := filepath.Join(t.TempDir(), "model")
	if err := os.Rename(filepath.Join(dir, "artifact"), moved); err != nil {
		t.Fatal(err)
	}
	want, _ := cli(t, 0, "predict", "--model", calmDir, "--data", joined)
	if got, said := cli(t, 0, "predict", "--model", moved, "--data", facts); got != want {
		t.Errorf("the ids get other scores than the joined records:\n%s", said)
	}
	if got, _ := cli(t, 0, "predict", "--model", moved, "--data", facts, "--catalog", newer); got == want {
		t.Error("a newer table changes no score")
	}
	if _, said := cli(t, 64, "predict", "--model", moved, "--data", writeFile(t, "new.csv", "user\nu1\n")); !strings.Contains(said, `"item"`) {
		t.Errorf("the error does not name the key: %s", said)
	}
}

func TestAFollowerPublishesItsSideTables(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	w, job := newWarehouse(t)
	workdir := t.TempDir()
	scores := func(options *scoring.Options, records ...scoring.Record) [][]float32 {
		t.Helper()
		m, err := scoring.Open(t.Context(), workdir, options)
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		all, err := m.Predict(t.Context(), records)
		if err != nil {
			t.Fatal(err)
		}
		return all
	}
	for day := 1; day <= 2; day++ {
		w.day(day, 1500)
		w.items(0, fmt.Sprintf("b1,%d,2.5\n", 47+3*day)) // an item comes every day
		cli(t, 0, "run", job, "--follow", "--once", "--workdir", workdir)
	}
	whole := scoring.Record{"user": "u4", "city": "c1", "brand": "b1", "price": 2.5}
	got := scores(nil, scoring.Record{"user": "u4", "item": 53}, whole, scoring.Record{"user": "u4", "item": 2, "brand": "b1", "price": nil}, scoring.Record{"user": "u4", "item": 2})
	if got[0][0] != got[1][0] || got[2][0] != got[1][0] || got[3][0] == got[1][0] {
		t.Errorf("a new item, its columns, a record with a brand of its own, and one without get %v", got)
	}
	if newer := scores(&scoring.Options{Catalog: []string{w.items(3)}}, scoring.Record{"user": "u4", "item": 2}); newer[0][0] != got[1][0] {
		t.Errorf("with a newer table, the item gets %v, want %v", newer, got[1])
	}
}

func TestATunedModelHasItsSideTables(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	w, job := newWarehouse(t)
	facts, joined := w.day(1, 500)
	dir := t.TempDir()
	cli(t, 0, "tune", job, "--trials", "3", "--workdir", dir, "--page", "off")
	w.items(1)
	want, _ := cli(t, 0, "predict", "--model", dir, "--data", joined)
	if got, _ := cli(t, 0, "predict", "--model", dir, "--data", facts); got != want {
		t.Error("the ids get other scores than the joined records")
	}
}

func TestAnUpdateTakesANewerTableAmongItsData(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	w, _ := newWarehouse(t)
	first, _ := w.day(1, 1000)
	second, _ := w.day(2, 300)
	users, monday, tuesday := filepath.Join(w.dir, "users.csv"), t.TempDir(), t.TempDir()
	cli(t, 0, "run", users, first, w.items(0), "--workdir", monday, "--set", "train.epochs=1")
	newer := w.write("newer.tsv", "id\tbrand\tprice\n77\tb2\t1.5\n")
	cli(t, 0, "run", second, users, newer, "--from", monday, "--workdir", tuesday, "--set", "gate.enabled=false")
	want, _ := cli(t, 0, "predict", "--model", tuesday, "--data", writeFile(t, "whole.csv", "user,item,city,brand,price\nu1,77,c1,b2,1.5\n"))
	if got, said := cli(t, 0, "predict", "--model", tuesday, "--data", writeFile(t, "ids.csv", "user,item\nu1,77\n")); got != want {
		t.Errorf("the new item gets %s, want %s\n%s", got, want, said)
	}
}

func TestTheGateScoresTheCurrentModelWithItsOwnTablesAndWithTheNewOnes(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	w := warehouse{t, t.TempDir()}
	// An item's brand is its last digit, moved by shift, and the low brands get the clicks.
	table := func(items, shift int) {
		text := "item,brand\n"
		for item := range items {
			text += fmt.Sprintf("i%d,b%d\n", item, (item+shift*(item/10))%10)
		}
		w.write("items.csv", text)
	}
	update := func(status int, day, firstItem uint64, flags ...string) (dir, said string) {
		text := "label,item\n"
		for r := range uint64(3000) {
			item := firstItem + random.Below(day, 2*r, 500)
			text += fmt.Sprintf("%d,i%d\n", min(1, random.Below(day, 2*r+1, 11)/(1+item%10)), item)
		}
		file := w.write(fmt.Sprintf("day%d.csv", day), text)
		job := w.write("job.yaml", `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: shop}, spec: {model: {name: lr}, train: {epochs: 2, batch_size: 32},
data: {format: csv, train: [`+file+`], holdout: {test: 0.2}, fields: [{name: brand}], side_tables: [{files: items.csv, key: item}]}}}`)
		dir = t.TempDir()
		_, said = cli(t, status, append([]string{"run", job, "--workdir", dir, "--page", "off"}, flags...)...)
		return dir, said
	}
	table(500, 0)
	first, _ := update(0, 1, 0)

	table(500, 1)
	if _, said := update(65, 2, 0, "--from", first); !strings.Contains(said, "items.csv may have its values in the wrong rows") || strings.Contains(said, "day2.csv: ") {
		t.Errorf("a shuffled table gives: %s", said)
	}

	table(1000, 0)
	next, _ := update(0, 3, 500, "--from", first) // all of its items are new
	var result report.Result
	text, err := os.ReadFile(filepath.Join(next, report.ResultFile))
	if err := errors.Join(err, json.Unmarshal(text, &result)); err != nil {
		t.Fatal(err)
	}
	if day := result.Gate.Files[0]; day.Scores.AUC > 0.55 || result.Gate.Models.CurrentAUC > 0.55 || *day.AUC < 0.7 {
		t.Errorf("the served AUC is %v, on held-out records %v, and the day is judged by %v", day.Scores.AUC, result.Gate.Models.CurrentAUC, *day.AUC)
	}
}
