//go:build linux

package main

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// A process reads its roots once, so every case is a process of its own, which prints whom it trusts.
func TestMain(m *testing.M) {
	server := os.Getenv("FATHOM_TEST_SERVER")
	if server == "" {
		os.Exit(m.Run())
	}
	if err := trustPublicRoots([]string{os.Getenv("FATHOM_TEST_BUNDLE")}); err != nil {
		fmt.Println(err)
	}
	if answer, err := http.Get(server); err == nil {
		answer.Body.Close()
		fmt.Print("private ")
	}
	for root := range bundle.Roots() {
		if c, err := x509.ParseCertificate(root.Certificate); err == nil && c.Subject.CommonName == "Amazon Root CA 1" {
			if _, err := c.Verify(x509.VerifyOptions{CurrentTime: c.NotBefore}); err == nil {
				fmt.Print("public")
			}
		}
	}
}

func TestPrivateAuthoritiesAreAddedToThePublicOnes(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	dir, none := t.TempDir(), filepath.Join(t.TempDir(), "none")
	file := filepath.Join(dir, "ca.pem")
	if err := os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ name, bundle, file, dir, want string }{
		{"the image", none, none, none, "public"},
		{"the image with SSL_CERT_DIR", none, none, dir, "private public"},
		{"the image with SSL_CERT_FILE", none, file, none, "private public"},
		{"a system with a bundle", file, file, none, "private"},
	} {
		cmd := exec.Command(os.Args[0])
		cmd.Env = append(os.Environ(), "FATHOM_TEST_SERVER="+server.URL, "FATHOM_TEST_BUNDLE="+c.bundle, "SSL_CERT_FILE="+c.file, "SSL_CERT_DIR="+c.dir)
		if out, err := cmd.CombinedOutput(); err != nil || strings.TrimSpace(string(out)) != c.want {
			t.Errorf("%s trusts %q, want %q; error %v", c.name, out, c.want, err)
		}
	}
}
