//go:build linux

package serving

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/fathom-train/fathom/e2e/process"
)

func valkey(t *testing.T) string {
	program := os.Getenv("FATHOM_VALKEY")
	if program == "" {
		t.Skip("needs the path of valkey-server or redis-server in FATHOM_VALKEY, which .ci/run sets")
	}
	return program
}

func TestServersShareEventsThroughRedis(t *testing.T) {
	t.Parallel()
	program := valkey(t)
	shop := newShop(t, shopEvents(1, 1000, 0, 30))
	shop.train("run", 0)
	_, next := process.Loopback(t)
	address := next()
	host, port, _ := net.SplitHostPort(address) // Loopback has joined them
	startRedis := func() *process.Process {
		return process.Start(t, exec.Command(program, "--bind", host, "--port", port, "--save", "", "--dir", shop.dir, "--requirepass", "secret"))
	}
	sharing := func(folder string) *server { // it writes no file, so only Redis can bring the events of others
		return serve(t, "--model", shop.at("run"), "--events", shop.at(folder), "--events-flush=1h", "--events-redis", "redis://:secret@"+address)
	}
	up := func(s *server, value string) {
		s.until("the metric is "+value, func() bool { return s.shows(s.metrics+"/metrics", `fathom_serve_events_up{part="redis"} `+value) })
	}
	has := func(s *server, user string) bool { return len(s.list(wish{"user": user, "seen": "only"})) == 1 }

	redis := startRedis()
	first := sharing("live")
	second := sharing("live")
	first.send(false, event{"early", "p1", "view", shopStart + 31*day})
	second.until("the event has come", func() bool { return has(second, "early") })
	if !has(sharing("live"), "early") {
		t.Error("a server that starts later lacks the event")
	}
	if has(sharing("another-shop"), "early") {
		t.Error("the server of another folder has the event")
	}

	if err := redis.Cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	redis.Wait(limit)
	up(first, "0")
	first.send(false, event{"meanwhile", "p2", "view", shopStart + 31*day})
	if !has(first, "meanwhile") || !has(second, "early") {
		t.Error("without Redis, the servers lack events that they have had")
	}
	startRedis()
	second.until("the event has come after the outage", func() bool { return has(second, "meanwhile") })
	up(first, "1")
	first.end(syscall.SIGTERM)
	if log := first.Stderr.String(); !strings.Contains(log, "Redis cannot be used") || strings.Contains(log, "secret") {
		t.Errorf("the log should tell of the outage, and not the password:\n%s", log)
	}
}

func TestRedisMayBeFullOrAClusterOrBehindSentinel(t *testing.T) {
	t.Parallel()
	program := valkey(t)
	shop := newShop(t, shopEvents(1, 1000, 0, 30))
	shop.train("run", 0)
	_, next := process.Loopback(t)
	apart := func(address string) string { return strings.Replace(address, ":", " ", 1) }
	// start returns the address of a server, and a function that repeats a command until it works.
	start := func(settings string, flags ...string) (string, func(string)) {
		address := next()
		dir := t.TempDir()
		host, port, _ := net.SplitHostPort(address) // Loopback has joined them
		writeText(t, dir+"/conf", fmt.Sprintf("bind %s\nbind-source-addr %[1]s\nprotected-mode no\nport %s\ndir %s\n%s\n", host, port, dir, settings))
		process.Start(t, exec.Command(program, append([]string{dir + "/conf"}, flags...)...))
		client := redis.NewClient(&redis.Options{Addr: address, MaxRetries: 100})
		t.Cleanup(func() { client.Close() })
		return address, func(command string) {
			var words []any
			for word := range strings.FieldsSeq(command) {
				words = append(words, word)
			}
			if err := client.Do(t.Context(), words...).Err(); err != nil {
				t.Fatalf("%s: %v", command, err)
			}
		}
	}
	shares := func(url string, burst int) {
		flags := []string{"--model", shop.at("run"), "--events", t.TempDir(), "--events-flush=1h", "--events-rate=1000000", "--events-redis", url}
		first, second := serve(t, flags...), serve(t, flags...)
		for range burst {
			first.send(false, slices.Repeat([]event{{strings.Repeat("u", 200), "p1", "view", shopStart}}, 3000)...)
		}
		first.send(false, event{"new", "p1", "view", shopStart + 31*day})
		second.until("the event has come through "+url, func() bool { return len(second.list(wish{"user": "new", "seen": "only"})) == 1 })
	}

	master, _ := start("maxmemory 4mb")
	sentinel, _ := start("sentinel monitor shop "+apart(master)+" 1", "--sentinel")
	shares("redis://"+sentinel+"?master_name=shop", 0)
	shares("redis://"+master, 10)

	busPort := func() string { return strings.Fields(apart(next()))[1] }
	bus := busPort()
	owner, tellOwner := start("cluster-enabled yes\ncluster-port " + bus)
	empty, tellEmpty := start("cluster-enabled yes\ncluster-port " + busPort())
	tellOwner("cluster addslotsrange 0 16383")
	tellEmpty("cluster meet " + apart(owner) + " " + bus)
	shares("redis://"+empty, 0)

	// These servers know only the node that has the stream, and that node stops listening.
	flags := []string{"--model", shop.at("run"), "--events", t.TempDir(), "--events-flush=1h", "--events-redis", "redis://" + owner}
	first := serve(t, flags...)
	second := serve(t, flags...)
	lost := redis.NewClient(&redis.Options{Addr: owner, MaxRetries: -1})
	defer lost.Close()
	tellEmpty("cluster replicate " + lost.ClusterMyID(t.Context()).Val())
	if err := lost.ShutdownNoSave(t.Context()).Err(); err != nil {
		t.Fatal(err)
	}
	tellEmpty("cluster failover takeover")
	first.send(false, event{"later", "p1", "view", shopStart + 31*day})
	second.until("the event has come after a failover", func() bool { return len(second.list(wish{"user": "later", "seen": "only"})) == 1 })
}
