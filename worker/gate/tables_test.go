package gate

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// withUsers returns a job with one record, and with the copy of a table whose users all live in one city.
func withUsers(t *testing.T, users int, city string) *job.Job {
	dir, table := t.TempDir(), "user,city\n"
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for user := range users {
		table += fmt.Sprintf("u%d,%s\n", user, city)
	}
	write("users.csv", table)
	write("day.csv", "label,user\n1,u0\n")
	d := job.Data{Rules: job.RulesDefault, Root: dir, Format: job.FormatCSV, Train: []string{"day.csv"}, Label: "label",
		Fields: []job.Field{{Name: "city", Column: "city"}}, SideTables: []job.SideTable{{Files: []string{"users.csv"}, Key: "user"}}}
	copies, err := dataset.CopySideTables(t.Context(), d)
	if err != nil {
		t.Fatal(err)
	}
	write(job.SideTableFile(0), string(copies[0]))
	d.SideTables[0].Digest, d.Copies = fmt.Sprintf("%x", sha256.Sum256(copies[0])), job.Copies{Location: dir}
	return &job.Job{Spec: job.Spec{Data: d}}
}

func TestATableThatHasLostItsRowsFailsInPlaceOfTheDay(t *testing.T) {
	e := &examination{Job: withUsers(t, 10, "Oslo"), Gate: new(job.Gate).Filled(), verdict: &report.Verdict{}, current: &probe.Model{Job: withUsers(t, 100, "Oslo")}}
	if err := e.checkTables(t.Context()); err != nil {
		t.Fatal(err)
	}
	if all := e.verdict.Failures; len(all) != 1 || all[0].Table != "users.csv" || all[0].File != "" {
		t.Errorf("the failures are %+v", all)
	}
	missing := func(share float64) *measured {
		return day(func(m *measured) { m.Missing = map[string]float64{"city": share} })
	}
	e.history.add(missing(0).FileStats)
	if all := e.failures(missing(0.9), e.history, func(k periodCheck) bool { return k.name == job.CheckMissing }); len(all) > 0 {
		t.Errorf("the day is blamed: %v", all)
	}
}

func TestTheCurrentModelReadsItsOwnSideTables(t *testing.T) {
	e, current := &examination{Job: withUsers(t, 1, "Rome")}, &probe.Model{Job: withUsers(t, 1, "Oslo")}
	d := asTest(e.Job.Spec.Data, "day.csv")
	sample, err := e.readSample(t.Context(), d, "test")
	if err != nil {
		t.Fatal(err)
	}
	for city, m := range map[string]*probe.Model{"Oslo": current, "Rome": withTables(current, d)} {
		own, err := e.readFor(t.Context(), m, d, "test", sample)
		if own == nil || own.Pieces[0].Keys[0] != shard.NewHasher("city").String(city) {
			t.Errorf("the user does not live in %s: %v", city, err)
		}
	}
}
