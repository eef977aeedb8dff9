//go:build linux

package serving

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

var cli = process.CLI

// lists returns those of some users.
func (s *server) lists() (all []string) {
	for user := range 60 {
		all = append(all, s.list(wish{"user": fmt.Sprint("u", user)})...)
	}
	return all
}

func (s *server) end(signal syscall.Signal) {
	if err := s.Cmd.Process.Signal(signal); err != nil {
		s.t.Fatal(err)
	}
	s.Wait(limit)
}

func TestAListFollowsFromTheModelAndTheEvents(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	past, fresh := shopEvents(1, 3000, 0, 30), shopEvents(2, 600, 29, 33)
	fresh = append(fresh, event{`a "guest", at last`, "p7", "view", shopStart + 33*day})
	shop := newShop(t, past)
	shop.train("first", 0)
	shop.publish("first")
	flags := []string{"--model", shop.at("store"), "--events", shop.at("live"), "--events-flush=1h"}
	s := serve(t, flags...)
	stale := s.lists()
	if s.send(false, past...); !slices.Equal(s.lists(), stale) {
		t.Error("events that the model has change its lists")
	}

	// The truth is a request that brings the whole history, to a server that has been sent each event once.
	var want []string
	truth := serve(t, "--model", shop.at("first"), "--events", shop.at("truth"))
	truth.send(false, fresh...)
	whole := slices.Concat(past, fresh)
	slices.SortStableFunc(whole, func(a, b event) int { return int(a.Time - b.Time) })
	for user := range 60 {
		items, actions := []string{}, []string{}
		for _, e := range whole {
			if e.User == fmt.Sprint("u", user) {
				items, actions = append(items, e.Item), append(actions, e.Action)
			}
		}
		want = append(want, truth.list(wish{"context": wish{"hist_item": items, "hist_action": actions}})...)
	}
	check := func(s *server, when string) {
		t.Helper()
		if !slices.Equal(s.lists(), want) || slices.Equal(want, stale) || len(s.list(wish{"user": fresh[600].User, "seen": "only"})) != 1 {
			t.Errorf("%s, the lists are not those of the whole histories", when)
		}
	}
	s.send(false, fresh[200:]...)
	s.send(true, fresh[:400]...)
	check(s, "with events out of order and twice")
	s.end(syscall.SIGKILL)
	s.start(flags...)
	check(s, "after a kill that follows a durable request")

	other := serve(t, flags...)
	check(other, "on a second server")
	s.send(false, event{"late", "p210", "view", shopStart + 32*day})
	s.end(syscall.SIGTERM)
	other.until("it has read the last file of the first server", func() bool { return len(other.list(wish{"user": "late", "seen": "only"})) == 1 })

	// Under load, an update takes the events over, and a rollback needs them again.
	_, first, _ := other.tryList(wish{"user": "u0"})
	var load sync.WaitGroup
	done := make(chan struct{})
	load.Go(func() {
		for {
			items, hash, err := other.tryList(wish{"user": "u0"})
			if err = errors.Join(err, other.trySend(false, fresh[0])); err != nil || hash == first && !slices.Equal(items, want[:10]) {
				t.Errorf("while the models change, the list is %v: %v", items, err)
				return
			}
			select {
			case <-done:
				return
			case <-time.After(20 * time.Millisecond):
			}
		}
	})
	defer load.Wait()
	defer close(done)
	shop.train("second", 0, "--from="+shop.at("first"), "--set=spec.data.train="+shop.at("live"), "--fail-on-gate")
	shop.publish("second")
	other.until("it has dropped the events", func() bool { return other.shows(other.metrics+"/metrics", "fathom_serve_events_held 0\n") })
	cli(t, 0, "store", "back", shop.at("store"))
	other.until("the first model answers", func() bool { _, hash, _ := other.tryList(wish{"user": "u0"}); return hash == first })
	check(other, "after a rollback")
}

func TestWritingEventsIsGuarded(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	shop := newShop(t, shopEvents(1, 1000, 0, 30))
	shop.train("run", 0)
	one := event{"u1", "p1", "view", shopStart}
	refused := func(err error, want string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
	refused(serve(t, "--model", shop.at("run")).trySend(false, one), "--events FOLDER")

	s := reserve(t)
	cli(t, 0, "certs", "create", "--ca", shop.at("ca"), "--cluster", "shop")
	cli(t, 0, "certs", "issue", "serve", "serve", "--ca", shop.at("ca"), "--out", shop.at("serve"), "--host", s.host)
	as := func(role string) client {
		cli(t, 0, "certs", "issue", role, "web", "--ca", shop.at("ca"), "--out", shop.at(role))
		own, err := tls.LoadX509KeyPair(shop.at(role+"/tls.crt"), shop.at(role+"/tls.key"))
		authority, unread := os.ReadFile(shop.at("ca/ca.crt"))
		if err = errors.Join(err, unread); err != nil {
			t.Fatal(err)
		}
		config := &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{own}}
		config.RootCAs.AppendCertsFromPEM(authority)
		return s.connect(config)
	}
	s.client = as("client")
	s.start("--model", shop.at("run"), "--credentials", shop.at("serve"), "--events", shop.at("live"), "--events-rate=1")
	refused(s.trySend(false, one), "403")
	for _, brought := range []wish{
		{"events": []wish{{"item": "p1", "action": "viewed"}}},
		{"events": []wish{{"item": "p1", "action": "viewed", "time": shopStart}}},
		{"context": wish{"hist_item": []string{"p1"}, "hist_action": []string{"viewed"}}},
	} {
		_, _, err := s.tryList(brought)
		refused(err, "does not know the action")
	}
	s.client = as("tracker")
	refused(s.trySend(false, event{"new", "p1", "view", shopStart}, event{"u1", "", "view", shopStart}), "event 2: it needs a user and an item")
	refused(s.trySend(false, event{"u1", "p1", "view", 9_000_000_000}), "ahead of the server's clock")
	refused(s.trySend(false, event{"u1", "p1\np2", "view", shopStart}), "control character")
	refused(s.trySend(false, event{"new", "p1", "viewed", shopStart}), "send one of its actions (purchase, view)")
	refused(s.trySend(false, slices.Repeat([]event{one}, 10_001)...), "413")
	if own := s.list(wish{"user": "new", "seen": "only"}); len(own) > 0 {
		t.Errorf("a refused request has left %v", own)
	}
	s.send(false, slices.Repeat([]event{one}, 9000)...)
	if err := s.trySend(false, slices.Repeat([]event{one}, 9000)...); !errors.Is(err, errBusy) {
		t.Errorf("beyond the rate, got %v", err)
	}
	s.send(true, one) // nothing is being written afterwards
	if err := errors.Join(os.Rename(shop.at("live"), shop.at("gone")), os.WriteFile(shop.at("live"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	refused(s.trySend(true, one), "not in their folder yet")
}

func TestVersionsShareTheUsers(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	shop := newShop(t, shopEvents(1, 1000, 0, 30))
	shop.train("first", 0)
	shop.publish("first")
	cli(t, 0, "store", "label", shop.at("store"), "stable", "first")
	shop.train("second", 0, "--set=spec.train.seed=2")
	shop.publish("second")
	newer := shop.result("second").ModelHash
	canaries := func(split string) (users []int) {
		s := serve(t, "--model", shop.at("store"), "--split", split)
		for user := range 500 {
			if _, hash, err := s.tryList(wish{"user": user}); err != nil {
				t.Fatal(err)
			} else if hash == newer {
				users = append(users, user)
			}
		}
		return users
	}
	few, more := canaries("stable=90,current=10"), canaries("stable=70,current=30")
	if len(few) < 30 || len(few) > 70 || len(more) < 120 || len(more) > 180 || slices.ContainsFunc(few, func(user int) bool { return !slices.Contains(more, user) }) {
		t.Errorf("a tenth of the users are %v, and three tenths %v", few, more)
	}
}

func TestOneCommandRunsTheLoop(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	shop, s := newShop(t, shopEvents(1, 1000, 0, 30)), reserve(t)
	s.client = s.connect(nil)
	r := process.StartRunIn(t, shop.at("loop"), nil, append([]string{"run", shop.at("job.yaml"), "--serve", s.http, "--set=spec.data.events.interval_seconds=1"}, small...)...)
	s.Process = r.Process
	s.until("it serves", func() bool { return s.shows(s.http+"/v1/models", `"version":"1"`) })
	// Neither a single event nor one that the model already has is held back.
	for _, version := range []string{"2", "3"} {
		s.send(true, event{"new", "p1", "view", shopStart + 30*day})
		s.until("the update is in service", func() bool { return s.shows(s.http+"/v1/models", `"version":"`+version+`"`) })
	}
	writeText(t, shop.at("asked.csv"), "user\nnew\n")
	if out, _ := cli(t, 0, "recommend", "--model", shop.at("loop"), "--data", shop.at("asked.csv"), "--seen=only"); !strings.Contains(out, "1,1,p1,") {
		t.Errorf("the model lacks the event:\n%s", out)
	}
}

func TestLiveEventsLiftAnItemUnlessTheyAreOfOneUser(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	shop := newShop(t, shopEvents(1, 1000, 0, 30))
	shop.train("run", 0)
	s := serve(t, "--model", shop.at("run"), "--events", shop.at("live"))
	var sale []event
	for i := range int64(300) {
		at := shopStart + 60*day + i // a month after the log
		sale = append(sale, event{"robot", "p210", "purchase", at}, event{fmt.Sprint("visitor", i), "p211", "view", at})
	}
	s.send(true, sale...)
	if list := s.list(wish{"user": "guest"}); list[0] != "p211" || slices.Contains(list, "p210") {
		t.Errorf("a guest gets %v", list)
	}
	if said := shop.train("next", 0, "--from="+shop.at("run"), "--set=spec.data.train="+shop.at("live"), "--fail-on-gate"); !strings.Contains(said, "live events are unusual") {
		t.Errorf("the gate does not warn: %s", said)
	}
}

func TestEventsAndRemovalsOutlastARollback(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	shop := newShop(t, shopEvents(1, 1000, 0, 30))
	s := reserve(t)
	s.client = s.connect(nil)
	writeText(t, shop.at("forget.csv"), "user\nnobody\n")
	flags := []string{"run", shop.at("job.yaml"), "--serve", s.http, "--set=spec.data.events.interval_seconds=1", "--set=spec.data.events.forget=[forget.csv]"}
	s.Process = process.StartRunIn(t, shop.at("loop"), nil, append(flags, small...)...).Process
	serves := func(version string) {
		s.until("it serves version "+version, func() bool { return s.shows(s.http+"/v1/models", `"version":"`+version+`"`) })
	}
	knows := func(s *server, user string) bool { return len(s.list(wish{"user": user, "seen": "only"})) > 0 }
	serves("1")
	if !knows(s, "u1") {
		t.Error("the user is unknown before the removal")
	}
	if _, err := os.Stat(shop.at("loop/log")); !os.IsNotExist(err) {
		t.Errorf("the run logs its lists, from which no removal takes a user: %v", err)
	}
	writeText(t, shop.at("forget.csv"), "user\nu1\n")
	s.send(true, event{"new", "p1", "view", shopStart + 30*day})
	serves("2")
	cli(t, 0, "store", "back", shop.at("loop/models"))
	serves("1")
	if started := serve(t, "--model", shop.at("loop/models")); knows(s, "u1") || knows(started, "u1") || !knows(started, "u2") {
		t.Error("the removal does not hold for the earlier version")
	}
	s.send(true, event{"u2", "p1", "view", shopStart + 31*day})
	serves("3")
	if !knows(serve(t, "--model", shop.at("loop/models")), "new") {
		t.Error("the next model lacks the event of the withdrawn one")
	}
}
