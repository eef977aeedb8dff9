//go:build linux

package invariants

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// The rows of this table are the known kinds of damage, and its columns the ways in which data reach the served scores. In each cell,
// fathom may refuse, hold back or deliver. What is served afterwards must score later requests nearly as well as a sound model does.
// A new way in needs a new column.

const (
	// The log has soundDays days before the one that may be damaged.
	soundDays, viewsPerDay = 4, 2500
	viewers, products      = 150, 2000
	// The bounds on the served scores, beside those of the sound model.
	aucLossMax, logLossRiseMax = 0.03, 0.1
)

// looser are the cells in which fathom cannot tell damage from a true change. The manual states both as limits, and
// their bounds are three times as wide.
var looser = map[string]string{
	"a first run/respelled keys": "no earlier model tells how many of the newest ids are usually new",
	"feedback/a leak":            "a server has no earlier days with which to compare a column",
}

// view is a record of the log.
type view struct {
	Time    int64   `json:"time"`
	User    string  `json:"user"`
	Item    string  `json:"item"`
	Seen    int     `json:"seen"`
	Bid     float64 `json:"bid"`
	clicked int
}

// product is a row of the side table. Most products are too rare for their ids to tell much, so the model needs the price.
type product struct {
	item  string
	price float64
}

func priceOf(item int) float64 { return 30 + 20*math.Sin(2.3*float64(item)) }

func viewsOn(day int) (all []view) {
	const dayZero, daySeconds = 1_767_225_600, 86_400
	r := rand.New(rand.NewPCG(uint64(day), 150))
	for i := range viewsPerDay {
		user, item := r.IntN(viewers), r.IntN(products)
		v := view{Time: int64(dayZero + day*daySeconds + i*daySeconds/viewsPerDay), User: fmt.Sprint("u", user), Item: fmt.Sprint("i", item),
			Seen: r.IntN(2), Bid: math.Round(100+900*r.Float64()) / 100}
		z := 1.2*math.Sin(1.7*float64(user)) - (priceOf(item)-30)/15 + (v.Bid-5.5)/4 + 0.3*float64(v.Seen) - 1.2
		if r.Float64() < 1/(1+math.Exp(-z)) {
			v.clicked = 1
		}
		all = append(all, v)
	}
	return all
}

// damage spoils the newest day or the side table. A function is nil if the damage cannot happen there.
type damage struct {
	view    func(*view)
	product func(*product)
	// cut keeps only the beginning of a file.
	cut bool
}

var damages = map[string]damage{
	"none":            {view: func(*view) {}, product: func(p *product) { p.price *= 1.02 }},
	"lost clicks":     {view: func(v *view) { v.clicked = 0 }},
	"inverted labels": {view: func(v *view) { v.clicked = 1 - v.clicked }},
	"cents":           {view: func(v *view) { v.Bid *= 100 }, product: func(p *product) { p.price *= 100 }},
	"respelled keys":  {view: func(v *view) { v.User, v.Item = "U-"+v.User, "I-"+v.Item }, product: func(p *product) { p.item = "I-" + p.item }},
	"a cut file":      {view: func(*view) {}, product: func(*product) {}, cut: true},
	"a leak":          {view: func(v *view) { v.Seen = v.clicked }},
}

// export returns the records of the days from one on, up to the damaged day.
func (d damage) export(firstDay int) (all []view) {
	for day := firstDay; day <= soundDays; day++ {
		all = append(all, viewsOn(day)...)
	}
	for i := len(all) - viewsPerDay; i < len(all); i++ {
		d.view(&all[i])
	}
	return cutIf(d.cut, all)
}

func (d damage) table() (all []product) {
	for item := range products {
		all = append(all, product{fmt.Sprint("i", item), priceOf(item)})
		if d.product != nil {
			d.product(&all[item])
		}
	}
	return cutIf(d.cut, all)
}

func cutIf[T any](cut bool, all []T) []T {
	if cut {
		return all[:len(all)/20]
	}
	return all
}

// site is the folder of one user of fathom.
type site struct {
	*testing.T
	dir string
	// refused says that a command has ended with the code of bad input or of the gate.
	refused bool
}

func (s *site) path(name string) string { return filepath.Join(s.dir, name) }

// write replaces a file, and dates it so that a follower takes it for complete.
func (s *site) write(name string, lines []string) string {
	path, written := s.path(name), time.Now().Add(-time.Minute)
	err := cmp.Or(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o600), os.Chtimes(path, written, written))
	if err != nil {
		s.Fatal(err)
	}
	return path
}

func (s *site) writeViews(name string, all []view) string {
	lines := []string{"time,user,item,seen,bid,label"}
	for _, v := range all {
		lines = append(lines, fmt.Sprintf("%d,%s,%s,%d,%.2f,%d", v.Time, v.User, v.Item, v.Seen, v.Bid, v.clicked))
	}
	return s.write(name, lines)
}

func (s *site) writeTable(name string, all []product) string {
	lines := []string{"item,price"}
	for _, p := range all {
		lines = append(lines, fmt.Sprintf("%s,%.2f", p.item, p.price))
	}
	return s.write(name, lines)
}

// writeHistory writes the sound days and the sound table, and returns their names.
func (s *site) writeHistory() (days, table string) {
	for day := range soundDays {
		s.writeViews(fmt.Sprintf("days/day%d.csv", day), viewsOn(day))
	}
	return s.path("days"), s.writeTable("items.csv", damage{}.table())
}

// try runs a command, and reports whether it has delivered.
func (s *site) try(args ...string) bool {
	p := process.Start(s.T, exec.Command(process.Binary(s.T), args...))
	code := p.Wait(process.Limit)
	if code != 0 && code != 64 && code != 65 {
		s.Fatalf("%v: exit code %d", args, code)
	}
	s.refused = s.refused || code != 0
	return code == 0
}

func (s *site) run(workdir string, args ...string) bool {
	return s.try(append([]string{"run", "--workdir", s.path(workdir), "--page", "off", "--insecure"}, args...)...)
}

// market has what all cells share: a sound model of the history, and the later requests.
type market struct {
	sound, table string
	later        []view
	laterFile    string
}

func (m market) scoresOf(s *site, model string, flags ...string) []float64 {
	return predict(s.T, model, m.laterFile, flags...)
}

// nights lets a follower learn the history, and then one more day with a table.
func (m market) nights(s *site, day []view, table []product) []float64 {
	days, items := s.writeHistory()
	if !s.run("follower", days, items, "--follow", "--once") {
		s.Fatal("the history is refused")
	}
	s.writeViews("days/today.csv", day)
	s.writeTable("items.csv", table)
	s.run("follower", days, items, "--follow", "--once")
	return m.scoresOf(s, s.path("follower"))
}

// waysIn return the scores that are served for the later requests, or nil if there is no model.
var waysIn = map[string]struct {
	takesTable bool
	serves     func(market, *site, damage) []float64
}{
	"a first run": {serves: func(m market, s *site, d damage) []float64 {
		days, table := s.writeHistory()
		s.writeViews("days/today.csv", d.export(soundDays))
		if !s.run("run", days, table) {
			return nil
		}
		return m.scoresOf(s, s.path("run"))
	}},
	"--from": {serves: func(m market, s *site, d damage) []float64 {
		if !s.run("run", s.writeViews("today.csv", d.export(soundDays)), "--from", m.sound) {
			return m.scoresOf(s, m.sound)
		}
		return m.scoresOf(s, s.path("run"))
	}},
	"--publish": {serves: func(m market, s *site, d damage) []float64 {
		process.CLI(s.T, 0, "store", "publish", s.path("store"), m.sound)
		s.run("run", s.writeViews("log.csv", d.export(0)), m.table, "--publish", s.path("store"))
		return m.scoresOf(s, s.path("store"))
	}},
	"a follower's day": {serves: func(m market, s *site, d damage) []float64 {
		return m.nights(s, d.export(soundDays), damage{}.table())
	}},
	"a side table": {takesTable: true, serves: func(m market, s *site, d damage) []float64 {
		return m.nights(s, viewsOn(soundDays), d.table())
	}},
	"--catalog": {takesTable: true, serves: func(m market, s *site, d damage) []float64 {
		// A server has the same check, and makes it when it starts.
		catalog := s.writeTable("tonight.csv", d.table())
		if !s.try("predict", "--model", m.sound, "--data", m.laterFile, "--catalog", catalog) {
			return m.scoresOf(s, m.sound)
		}
		return serve(s.T, m.sound, "--catalog", catalog).scores(s.T, "/v1/predict", requestOf(s.T, m.later))
	}},
	"feedback": {serves: func(m market, s *site, d damage) []float64 {
		type labelled struct {
			view
			ID    int `json:"fathom_id"`
			Label int `json:"label"`
		}
		var sent []labelled
		day := d.export(soundDays)
		for i, v := range day {
			sent = append(sent, labelled{v, i, v.clicked})
		}
		flags := []string{"--events", s.path("feedback"), "--events-rate", "1000000"}
		taker := serve(s.T, m.sound, flags...)
		taker.scores(s.T, "/v1/predict", requestOf(s.T, day))
		if status, text := taker.post(s.T, "/v1/feedback", requestOf(s.T, sent)); status != 200 {
			s.Fatalf("status %d: %s", status, text)
		}
		// A server that starts has learned the whole folder.
		return serve(s.T, m.sound, flags...).scores(s.T, "/v1/predict", requestOf(s.T, m.later))
	}},
}

func requestOf[T any](t *testing.T, records []T) string {
	body, err := json.Marshal(map[string]any{"records": records})
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}

// qualityOn returns the AUC and the log loss of the scores of some records.
func qualityOn(records []view, scores []float64) (auc, logLoss float64) {
	var positives, negatives []float64
	for i, v := range records {
		logLoss -= math.Log(max(1e-7, math.Abs(1-float64(v.clicked)-scores[i])))
		if v.clicked == 1 {
			positives = append(positives, scores[i])
		} else {
			negatives = append(negatives, scores[i])
		}
	}
	slices.Sort(negatives)
	for _, p := range positives {
		lower, _ := slices.BinarySearch(negatives, p)
		auc += float64(lower)
	}
	return auc / float64(len(positives)*len(negatives)), logLoss / float64(len(records))
}

func TestNoDamageReachesTheServedScores(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	home := &site{T: t, dir: t.TempDir()}
	days, table := home.writeHistory()
	if !home.run("sound", days, table) {
		t.Fatal("the history is refused")
	}
	m := market{sound: home.path("sound"), table: table, later: viewsOn(soundDays + 1)}
	m.laterFile = home.writeViews("later.csv", m.later)
	soundAUC, soundLoss := qualityOn(m.later, m.scoresOf(home, m.sound))
	if soundAUC < 0.75 {
		t.Fatalf("the sound model has an AUC of %.3f, so damage would not show", soundAUC)
	}
	for way, in := range waysIn {
		for name, d := range damages {
			if in.takesTable && d.product == nil {
				continue // a table has no labels
			}
			t.Run(way+"/"+name, func(t *testing.T) {
				t.Parallel()
				s := &site{T: t, dir: t.TempDir()}
				scores := in.serves(m, s, d)
				if name == "none" && s.refused {
					t.Fatal("sound data are refused")
				}
				if scores == nil {
					return
				}
				width := 1.0
				if looser[way+"/"+name] != "" {
					width = 3
				}
				if auc, loss := qualityOn(m.later, scores); auc < soundAUC-width*aucLossMax || loss > soundLoss*(1+width*logLossRiseMax) {
					t.Errorf("the served scores have an AUC of %.3f and a log loss of %.3f, and the sound model's %.3f and %.3f", auc, loss, soundAUC, soundLoss)
				}
			})
		}
	}
}
