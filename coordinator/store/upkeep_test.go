package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
)

func openEtcd(t *testing.T, url string, secure credentials.TransportCredentials) Store {
	t.Helper()
	s, err := OpenEtcd([]string{url}, secure, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

// freeAddress is one of the loopback that was free just now.
func freeAddress(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

// campaign waits until the node leads, whatever refuses it meanwhile.
func campaign(t *testing.T, s Store, node string) Leadership {
	t.Helper()
	ctx := testContext(t)
	for {
		l, err := s.Campaign(ctx, "e", Candidate{Node: node, Address: node + ":1"})
		if err == nil {
			return l
		}
		if ctx.Err() != nil {
			t.Fatalf("nobody can lead: %v", err)
		}
	}
}

const smallQuota = 16 << 20

func smallServer(t *testing.T, dir string) EmbeddedConfig {
	return EmbeddedConfig{Name: "etcd-0", DataDir: dir, ClientURL: "http://127.0.0.1:0", PeerURL: "http://127.0.0.1:0",
		LogFile: filepath.Join(t.TempDir(), "log"), quota: smallQuota}
}

// A leader may write many times its quota, one value over the other.
// Fault E01: etcd's history grows fast.
func TestHistoryDoesNotFillTheServer(t *testing.T) {
	e, err := StartEmbedded(smallServer(t, t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	s := openEtcd(t, e.ClientURL(), insecure.NewCredentials())
	l := campaign(t, s, "a")
	// put writes, however often the server is full: this is faster than the upkeep looks,
	// and the server mends it.
	put := func(value []byte) {
		t.Helper()
		err := l.Write(testContext(t), Put("k", value))
		for errors.Is(err, rpctypes.ErrNoSpace) || errors.Is(err, ErrFenced) {
			l = campaign(t, s, "a")
			err = l.Write(testContext(t), Put("k", value))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	value := bytes.Repeat([]byte{1}, 256<<10)
	for range 4 * smallQuota / len(value) {
		put(value)
	}
	put(nil)
}

// A server that an earlier version has left full takes leases and writes again.
// Fault E02: a full etcd.
func TestFullServerRecovers(t *testing.T) {
	cfg := smallServer(t, t.TempDir())
	full, err := embeddedConfig(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := embeddedLog(full, cfg); err != nil {
		t.Fatal(err)
	}
	server, err := start(testContext(t), full, slog.Default()) // without upkeep
	if err != nil {
		t.Fatal(err)
	}
	s := openEtcd(t, "http://"+server.Clients[0].Addr().String(), insecure.NewCredentials())
	l := lead(t, s, "e", "a")
	write(t, l, Put("kept", []byte("v")))
	for err == nil { // as nobody's leader: a lease runs out where the machine is busy
		_, err = s.(*etcdStore).client.Put(testContext(t), "k", strings.Repeat("x", 1<<20))
	}
	isFull := func(a *pb.AlarmMember) bool { return a.GetAlarm() == pb.AlarmType_NOSPACE }
	if !errors.Is(err, rpctypes.ErrNoSpace) || !slices.ContainsFunc(server.Server.Alarms(), isFull) {
		t.Fatalf("the server should be full: %v, alarms %v", err, server.Server.Alarms())
	}
	s.Close()
	server.Close()

	e, err := StartEmbedded(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	s = openEtcd(t, e.ClientURL(), insecure.NewCredentials())
	write(t, campaign(t, s, "b"), Put("k", bytes.Repeat([]byte{1}, 1<<20)))
	if got, err := s.Get(testContext(t), "kept"); err != nil || string(got.Value) != "v" {
		t.Errorf("what was stored before: %q, %v", got.Value, err)
	}
}

// asked is what the proxy of this test binary's environment was asked for. The
// environment is read once, so it is set before any test.
var asked = make(chan string, 100)

func TestMain(m *testing.M) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked <- r.Host
		w.WriteHeader(http.StatusForbidden)
	}))
	os.Setenv("HTTPS_PROXY", proxy.URL)
	for _, other := range []string{"https_proxy", "NO_PROXY", "no_proxy"} {
		os.Unsetenv(other)
	}
	code := m.Run()
	proxy.Close()
	os.Exit(code)
}

// Fault E08: a proxy in the environment.
func TestStoreIsReachedWithoutAProxy(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	// Go asks no proxy for the loopback, but it recognizes that name only in lower case.
	url := fmt.Sprintf("https://LOCALHOST:%d", l.Addr().(*net.TCPAddr).Port)
	if proxy, err := http.ProxyFromEnvironment(httptest.NewRequest(http.MethodGet, url, nil)); proxy == nil {
		t.Fatalf("no client would ask the proxy for %s, so this test shows nothing (error: %v)", url, err)
	}
	reached := make(chan struct{})
	go func() {
		if conn, err := l.Accept(); err == nil {
			conn.Close()
			close(reached)
		}
	}()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	go openEtcd(t, url, insecure.NewCredentials()).Get(ctx, "k") // only to make it connect
	select {
	case <-reached:
	case host := <-asked:
		t.Errorf("the proxy was asked for %s", host)
	case <-ctx.Done():
		t.Error("the store connected to nobody")
	}
}
