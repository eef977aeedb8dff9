//go:build linux

package security

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/identity"
)

// What can be reached of a running cluster without a certificate, or with one
// that is for something else, is nothing; the run itself is not disturbed.
// Fault N08: a server reaches no etcd, which it does not use.
// Fault H08: raft messages from a process that is no server.
// Fault H15: secrets in logs and results.
func TestOnlyTheRightCertificatesGetIn(t *testing.T) {
	t.Parallel()
	r := start(t, nil, "run", writeFile(t, "small.yaml", smallJob), "--set", epochs)
	server, atFullSpeed := r.SlowBetween(5, 100, limit)
	address := server.Flag("--listen")
	groups, err := os.ReadDir(filepath.Join(server.Flag("--data-dir"), "groups"))
	if err != nil || len(groups) == 0 {
		t.Fatalf("groups: %v, %v", groups, err)
	}
	load := func(name string) *identity.Source {
		s, err := identity.Load(filepath.Join(r.Workdir, "credentials", name), nil)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	worker, ps, admin := load("worker-0"), load("ps-0"), load("admin")

	shardStatus := func(secure credentials.TransportCredentials) error {
		conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(secure))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		ctx, cancel := context.WithTimeout(context.Background(), limit)
		defer cancel()
		_, err = proto.NewParameterServerClient(conn).ShardStatus(ctx, &proto.ShardStatusRequest{Job: groups[0].Name()})
		return err
	}
	// In the handshake, before anything is said: it shows in what is read or written next.
	const hungUp = "error reading server preface|write: broken pipe|write: connection reset"
	for name, c := range map[string]struct {
		secure credentials.TransportCredentials
		want   codes.Code
		text   string
	}{
		"admin":          {admin.Dialer(identity.PS), codes.OK, ""},
		"server":         {ps.Dialer(identity.PS), codes.PermissionDenied, "ps ps-0 may not call /fathom.v1.ParameterServer/ShardStatus: it is for the roles"},
		"plain text":     {insecure.NewCredentials(), codes.Unavailable, hungUp},
		"no certificate": {credentials.NewTLS(&tls.Config{InsecureSkipVerify: true}), codes.Unavailable, hungUp},
	} {
		if err := shardStatus(c.secure); status.Code(err) != c.want || err != nil && !regexp.MustCompile(c.text).MatchString(err.Error()) {
			t.Errorf("%s: %v, want %v, %s", name, err, c.want, c.text)
		}
	}
	// To one who listens before he speaks it says why.
	silent, err := tls.Dial("tcp", address, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}})
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	if _, err := silent.Read(make([]byte, 1)); err == nil || err.Error() != "remote error: tls: certificate required" {
		t.Errorf("no certificate: %v", err)
	}
	coordinator := r.Children("coordinator")[0]
	_, text := cli(t, 1, "status", "--insecure", "--coordinator", coordinator.Flag("--listen"))
	if !strings.Contains(text, "\nfathom: it hangs up on plain text, as a cluster with certificates does: give --credentials DIR instead of --insecure\n") {
		t.Errorf("a command in plain text ends with %s", text)
	}
	r.Logged(`error="tls: first record does not look like a TLS handshake"`, limit)

	// A worker may not decide, and that it tried is in the audit trail.
	conn, err := grpc.NewClient(coordinator.Flag("--listen"), grpc.WithTransportCredentials(worker.Dialer(identity.Coordinator)))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	if _, err := proto.NewControlClient(conn).Cancel(ctx, &proto.CancelRequest{Job: "small"}, grpc.WaitForReady(true)); status.Code(err) != codes.PermissionDenied {
		t.Errorf("a worker cancels: %v", err)
	}
	r.Logged(`"method":"/fathom.v1.Control/Submit","job":"small","role":"admin"`, limit)
	r.Logged(`"method":"/fathom.v1.Control/Cancel","job":"small","role":"worker","name":"worker-0"`, limit)

	// Raft is for servers: others are hung up on before they can say a word.
	raft := func(s *identity.Source, within time.Duration) (closed bool) {
		conn, err := tls.Dial("tcp", address, s.Client("127.0.0.1", identity.PS))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		group := groups[0].Name() + "/0"
		if _, err := conn.Write(append([]byte{1, byte(len(group))}, group...)); err != nil {
			return true
		}
		if err := conn.SetReadDeadline(time.Now().Add(within)); err != nil {
			t.Fatal(err)
		}
		_, err = conn.Read(make([]byte, 1))
		if err == nil {
			t.Error("raft spoke first")
		}
		return !isTimeout(err)
	}
	if raft(ps, time.Second) {
		t.Error("a server's raft connection was closed")
	}
	if !raft(worker, limit) {
		t.Error("a worker may speak raft")
	}

	// etcd takes coordinators only.
	etcd := r.Children("etcd")[0].Flag("--client-url")
	for name, want := range map[string]bool{"coordinator": true, "ps-0": false, "worker-0": false, "admin": false} {
		if got := reaches(t, load(name), etcd[len("https://"):]); got != want {
			t.Errorf("%s reaches etcd: %v, want %v", name, got, want)
		}
	}
	old := load("coordinator").Client("127.0.0.1", identity.Etcd)
	old.MinVersion, old.MaxVersion = tls.VersionTLS12, tls.VersionTLS12
	if conn, err := tls.Dial("tcp", etcd[len("https://"):], old); err == nil {
		conn.Close()
		t.Error("etcd speaks TLS 1.2")
	}
	atFullSpeed()
	r.Result(limit)
	r.keepsItsSecrets()
}

// keepsItsSecrets fails when a private key is found in what the run has logged or
// written, its credentials apart.
func (r *run) keepsItsSecrets() {
	r.T.Helper()
	keys, err := filepath.Glob(filepath.Join(r.Workdir, "credentials", "*", "*.key"))
	if err != nil || len(keys) < 7 {
		r.T.Fatalf("keys %v, %v", keys, err)
	}
	var secrets [][]byte
	for _, path := range keys {
		b, err := os.ReadFile(path)
		if err != nil {
			r.T.Fatal(err)
		}
		secrets = append(secrets, bytes.Split(b, []byte("\n"))[1]) // the first line of the key itself
	}
	written := 0
	err = filepath.WalkDir(r.Workdir, func(path string, e os.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.IsDir() && e.Name() == "credentials":
			return fs.SkipDir
		case e.IsDir():
			return nil
		}
		b, err := os.ReadFile(path)
		for i, s := range secrets {
			if bytes.Contains(b, s) {
				r.T.Errorf("%s holds the key of %s", path, keys[i])
			}
		}
		written++
		return err
	})
	if err != nil || written < 10 {
		r.T.Fatalf("%d files looked at: %v", written, err)
	}
	for i, s := range secrets {
		if bytes.Contains(r.Stdout.Bytes(), s) || bytes.Contains(r.Stderr.Bytes(), s) {
			r.T.Errorf("the run prints the key of %s", keys[i])
		}
	}
}

// The authority and all certificates are replaced while a job trains, as the
// documentation says: nothing is restarted for it, new connections are made
// with the new ones, those of before are refused in the end, and the model is the
// same.
func TestAuthorityIsReplacedWhileAJobTrains(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	want := undisturbed(t, smallJob, epochs)
	r := start(t, nil, "run", writeFile(t, "small.yaml", smallJob), "--set", epochs)
	server, atFullSpeed := r.SlowBetween(5, 100, limit)
	credentials := filepath.Join(r.Workdir, "credentials")
	old := filepath.Join(t.TempDir(), "old") // somebody who kept what he had
	if err := os.CopyFS(old, os.DirFS(filepath.Join(credentials, "admin"))); err != nil {
		t.Fatal(err)
	}
	read := func(dir, file string) []byte {
		text, err := os.ReadFile(filepath.Join(dir, file))
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	put := func(dir, file string, text []byte) {
		if err := errors.Join(os.WriteFile(filepath.Join(dir, "next"), text, 0o600), os.Rename(filepath.Join(dir, "next"), filepath.Join(dir, file))); err != nil {
			t.Fatal(err)
		}
	}
	var who []string
	for _, c := range r.Everyone() {
		who = append(who, filepath.Base(c.Flag("--credentials")))
	}
	who = append(who, "admin")
	if len(who) < 7 {
		t.Fatalf("only %v have certificates", who)
	}
	ca := filepath.Join(t.TempDir(), "ca")
	cli(t, 0, "certs", "create", "--ca", ca, "--cluster", "local")
	both := append(read(old, identity.CAFile), read(ca, identity.CAFile)...)
	for _, name := range who {
		put(filepath.Join(credentials, name), identity.CAFile, both)
	}
	settle := func() { <-time.After(2500 * time.Millisecond) } // a process looks once a second
	settle()
	for _, name := range who {
		role := strings.TrimRight(name, "-0123456789")
		issued := filepath.Join(t.TempDir(), name)
		cli(t, 0, "certs", "issue", role, name, "--ca", ca, "--host", "127.0.0.1", "--host", "localhost", "--out", issued)
		put(filepath.Join(credentials, name), identity.KeyFile, read(issued, identity.KeyFile))
		put(filepath.Join(credentials, name), identity.CertFile, read(issued, identity.CertFile))
	}
	settle()
	for _, name := range who {
		put(filepath.Join(credentials, name), identity.CAFile, read(ca, identity.CAFile))
	}
	settle()
	// A server begins anew: all of its connections are made with the new ones.
	r.Signal(syscall.SIGKILL, server)
	former, err := identity.Load(old, nil)
	if err != nil {
		t.Fatal(err)
	}
	address := r.Child("coordinator").Flag("--listen")
	conn, err := tls.Dial("tcp", address, former.Client("127.0.0.1", identity.Coordinator))
	if err == nil {
		conn.Close()
		t.Error("who has only the old authority believes the coordinator")
	} else if !strings.Contains(err.Error(), "certificate signed by unknown authority") {
		t.Error(err)
	}
	atFullSpeed()
	if got := r.Result(limit); got.ModelHash != want.ModelHash {
		t.Errorf("model hash %s, want %s", got.ModelHash, want.ModelHash)
	}
}

// reaches reports whether a TLS server lets the certificate in: it answers an
// HTTP/2 preface with its settings.
func reaches(t *testing.T, s *identity.Source, address string) bool {
	t.Helper()
	conn, err := tls.Dial("tcp", address, s.Client("127.0.0.1", identity.Etcd))
	if err != nil {
		return false
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(limit)); err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(conn, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\x00\x00\x00\x04\x00\x00\x00\x00\x00"); err != nil {
		return false
	}
	_, err = conn.Read(make([]byte, 1))
	return err == nil
}
