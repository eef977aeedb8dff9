//go:build linux

package serving

import (
	"encoding/csv"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/process"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/report"
)

// A made-up shop has shopItems in ten aisles. Each user keeps to one aisle, and each season has five bestsellers of its own.
const shopUsers, shopItems, shopStart, day, season = 300, 200, 1_700_000_000, 86_400, 12 * day

type event struct {
	User   string `json:"user"`
	Item   string `json:"item"`
	Action string `json:"action,omitempty"`
	Time   int64  `json:"time"`
}

// shopEvents draws so many between two days.
func shopEvents(seed uint64, n int, from, to float64) []event {
	r, all := rand.New(rand.NewPCG(seed, 1)), make([]event, n)
	for i := range all {
		user, at := r.IntN(shopUsers), int64(day*(from+(to-from)*float64(i)/float64(n)))
		item := 20*(user%10) + int(20*r.Float64()*r.Float64())
		if r.IntN(3) == 0 {
			item = (37*int(at/season) + 41*r.IntN(5)) % shopItems
		}
		all[i] = event{fmt.Sprint("u", user), fmt.Sprint("p", item), []string{"view", "view", "purchase"}[r.IntN(3)], shopStart + at}
	}
	return all
}

func writeText(t *testing.T, file, text string) {
	t.Helper()
	if err := os.WriteFile(file+".tmp", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(file+".tmp", file); err != nil {
		t.Fatal(err)
	}
}

func writeEvents(t *testing.T, file string, all []event) {
	var text strings.Builder
	w := csv.NewWriter(&text)
	w.Write([]string{"user", "item", "time", "action"}) // a strings.Builder does not fail
	for _, e := range all {
		w.Write([]string{e.User, e.Item, strconv.FormatInt(e.Time, 10), e.Action})
	}
	w.Flush()
	writeText(t, file, text.String())
}

// writeCatalog lists the items of the shop and twenty that nobody has chosen, except for one.
func writeCatalog(t *testing.T, file, soldOut string) {
	text := "item,aisle,brand,price\n"
	for i := range shopItems + 20 {
		if id := fmt.Sprint("p", i); id != soldOut {
			text += fmt.Sprintf("%s,a%d,b%d,%d.50\n", id, i/20, i%7, i%50)
		}
	}
	writeText(t, file, text)
}

// shop is the folder of a job that fathom init has written.
type shop struct {
	t   *testing.T
	dir string
}

func newShop(t *testing.T, events []event) shop {
	s := shop{t, t.TempDir()}
	writeEvents(t, s.at("events.csv"), events)
	writeCatalog(t, s.at("items.csv"), "")
	process.CLI(t, 0, "init", s.at("events.csv"), "--catalog", s.at("items.csv"), "--out", s.at("job.yaml"))
	return s
}

func (s shop) at(name string) string { return filepath.Join(s.dir, name) }

// small are the flags of a short training.
var small = []string{"--workers=1", "--page=off", "--set=spec.model.embedding_dim=16", "--set=spec.train.epochs=4"}

// train runs the job in a working directory, wants a status, and returns what it has said.
func (s shop) train(name string, status int, flags ...string) string {
	s.t.Helper()
	out, said := process.CLI(s.t, status, append(append([]string{"run", s.at("job.yaml"), "--workdir", s.at(name)}, small...), flags...)...)
	return strings.Join(strings.Fields(out+said), " ")
}

// publish makes the model of a working directory the newest one of the folder "store".
func (s shop) publish(name string) {
	err := os.CopyFS(s.at("store/"+name), os.DirFS(s.at(name+"/artifact")))
	if err == nil {
		err = artifact.MoveNewest(s.t.Context(), s.at("store"), func(string) (string, error) { return name, nil })
	}
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s shop) result(name string) *report.Result {
	s.t.Helper()
	r, err := report.Read(s.t.Context(), s.at(name+"/result.json"))
	if err != nil {
		s.t.Fatal(err)
	}
	return r
}

// wish is a request to /v1/recommend.
type wish = map[string]any

func (s *server) tryList(w wish) (items []string, hash string, err error) {
	var answer struct{ Items []struct{ Item string } }
	hash, err = s.post("/v1/recommend", w, &answer)
	for _, found := range answer.Items {
		items = append(items, found.Item)
	}
	return items, hash, err
}

func (s *server) list(w wish) []string {
	s.t.Helper()
	items, _, err := s.tryList(w)
	if err != nil {
		s.t.Fatalf("%v: %v", w, err)
	}
	return items
}

func (s *server) trySend(durable bool, events ...event) error {
	request := wish{"events": events}
	if !durable { // by default it is
		request["durable"] = false
	}
	_, err := s.post("/v1/events", request, new(any))
	return err
}

func (s *server) send(durable bool, events ...event) {
	s.t.Helper()
	if err := s.trySend(durable, events...); err != nil {
		s.t.Fatal(err)
	}
}

// shows reports whether the answer to a GET has a text.
func (s *server) shows(url, text string) bool {
	r, err := s.web.Get("http://" + url)
	if err != nil {
		return false
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	return err == nil && strings.Contains(string(body), text)
}
