package cli

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/deploy/certs"
	"github.com/fathom-train/fathom/proto/identity"
)

// authority makes an authority and the credentials of an etcd server and its client.
func authority(t *testing.T) (server, client string) {
	t.Helper()
	dir := t.TempDir()
	ca, err := certs.OpenOrCreate(dir, "test")
	if err != nil {
		t.Fatal(err)
	}
	server, client = filepath.Join(dir, "etcd"), filepath.Join(dir, "coordinator")
	err = errors.Join(
		ca.Issue(server, certs.Request{Role: identity.Etcd, Name: "etcd-0", Hosts: []string{"127.0.0.1"}}),
		ca.Issue(client, certs.Request{Role: identity.Coordinator, Name: "c0"}))
	if err != nil {
		t.Fatal(err)
	}
	return server, client
}

// leadEtcd leads with a client's credentials, whatever refuses it meanwhile.
func leadEtcd(t *testing.T, url, client string, own *store.Embedded) (store.Store, store.Leadership) {
	t.Helper()
	secure, err := identity.ExternalDialer(client)
	if err != nil {
		t.Fatal(err)
	}
	s, err := store.OpenEtcd([]string{url}, secure, own)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for {
		l, err := s.Campaign(ctx, "e", store.Candidate{Node: client})
		if err == nil {
			return s, l
		}
		if ctx.Err() != nil {
			t.Fatalf("nobody can lead: %v", err)
		}
	}
}

// An authority is replaced as docs/security.md says, and nobody starts anything again.
// Fault E07: the certificate authority is replaced.
func TestReplacedAuthorityIsTakenUp(t *testing.T) {
	server, client := authority(t)
	nextServer, nextClient := authority(t)
	e, err := store.StartEmbedded(store.EmbeddedConfig{Name: "etcd-0", DataDir: t.TempDir(), ClientURL: "https://127.0.0.1:0",
		PeerURL: "https://127.0.0.1:0", CredentialsDir: server, LogFile: filepath.Join(t.TempDir(), "log")})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	direct, before := leadEtcd(t, e.ClientURL(), client, e)
	if err := before.Write(t.Context(), store.Put("k", []byte("v"))); err != nil {
		t.Fatal(err)
	}
	if err := before.Resign(t.Context()); err != nil {
		t.Fatal(err)
	}

	var both []byte
	for _, dir := range []string{server, nextServer} {
		text, err := os.ReadFile(filepath.Join(dir, identity.CAFile))
		if err != nil {
			t.Fatal(err)
		}
		both = slices.Concat(both, text)
	}
	for _, dir := range []string{server, client, nextClient} {
		path := filepath.Join(dir, identity.CAFile)
		if err := errors.Join(os.WriteFile(path+".new", both, 0o600), os.Rename(path+".new", path)); err != nil {
			t.Fatal(err)
		}
	}
	s, _ := leadEtcd(t, e.ClientURL(), nextClient, nil)
	if got, err := s.Get(t.Context(), "k"); err != nil || string(got.Value) != "v" {
		t.Errorf("after the authority was replaced: %q, %v", got.Value, err)
	}
	after, err := direct.Campaign(t.Context(), "other", store.Candidate{Node: client})
	if err == nil {
		err = errors.Join(after.Write(t.Context(), store.Put("k", []byte("w"))), after.Resign(t.Context()))
	}
	if err != nil {
		t.Errorf("direct calls do not reach the server that was started again: %v", err)
	}
}
