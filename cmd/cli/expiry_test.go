package cli

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/deploy/certs"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/worker/report/jobtest"
)

// TestCertificatesThatRunOutAreSeenComing by whoever uses them, and shown when it has happened.
// Fault T05: a certificate is about to expire.
func TestCertificatesThatRunOutAreSeenComing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ca, err := certs.Create(filepath.Join(dir, "ca"), "shop")
	if err != nil {
		t.Fatal(err)
	}
	anna := filepath.Join(dir, "anna")
	if err := ca.Issue(anna, certs.Request{Role: identity.Admin, Name: "anna", Life: 72 * time.Hour}); err != nil {
		t.Fatal(err)
	}
	a, out, errs := newTestApp(t, &fakeControl{jobs: []*proto.JobStatus{jobtest.Training(1)}})
	a.Now = time.Now
	if code := execute(a, []string{"status", "--coordinator", "127.0.0.1:1", "--credentials", anna}); code != 0 || !strings.Contains(errs.String(), "expires in 3.0 days") {
		t.Errorf("status: code %d, errors %q", code, errs.String())
	}
	a.Now = func() time.Time { return time.Now().Add(100 * time.Hour) }
	if code := execute(a, []string{"certs", "show", anna}); code != 0 || !strings.Contains(out.String(), "admin anna of cluster shop") || !strings.Contains(out.String(), "expired at") {
		t.Errorf("show: code %d, output %q", code, out.String())
	}
}

// TestCertsIssueReplacesNobodyElse: neither another role's credentials nor an authority.
func TestCertsIssueReplacesNobodyElse(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ca := filepath.Join(dir, "ca")
	if _, err := certs.Create(ca, "shop"); err != nil {
		t.Fatal(err)
	}
	x := filepath.Join(dir, "x")
	for _, c := range []struct {
		role, name, out string
		code            int
	}{
		{"ps", "x", x, 0}, {"ps", "x", x, 0}, {"admin", "x", x, app.ExitInput}, {"ps", "y", x, app.ExitInput}, {"admin", "ca", ca, app.ExitInput}, {"admin", "..", "", app.ExitInput},
	} {
		args := []string{"certs", "issue", c.role, c.name, "--ca", ca}
		if c.out != "" {
			args = append(args, "--out", c.out)
		}
		if code, _, errs := command(t, nil, args...); code != c.code {
			t.Errorf("issue %s %s into %s: code %d, errors %q", c.role, c.name, c.out, code, errs)
		}
	}
	if who, _, err := certs.Holder(x); err != nil || who.Role != identity.PS {
		t.Errorf("x is of %v, %v", who, err)
	}
}

// TestCredentialsOfAnotherAuthorityAreCalledThat.
func TestCredentialsOfAnotherAuthorityAreCalledThat(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ca, err := certs.Create(filepath.Join(dir, "ca"), "shop")
	if err != nil {
		t.Fatal(err)
	}
	if err := ca.Issue(filepath.Join(dir, "anna"), certs.Request{Role: identity.Admin, Name: "anna"}); err != nil {
		t.Fatal(err)
	}
	self, err := identity.Load(filepath.Join(dir, "anna"), nil)
	if err != nil {
		t.Fatal(err)
	}
	err = app.OnlyOneTLS(errors.New("no coordinator serves at x: tls: failed to verify certificate: x509: certificate signed by unknown authority"), self)
	if app.ExitCode(err) != app.ExitInput || !strings.Contains(err.Error(), "another authority") || strings.Contains(err.Error(), "no coordinator") {
		t.Errorf("error %v", err)
	}
}

func TestCertificatesOfNodesAreWarnedOf(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 12, 20, 0, 0, 0, 0, time.UTC)
	in := func(d time.Duration) int64 { return now.Add(d).Unix() }
	got := strings.Join(app.CertificateWarnings([]*proto.NodeStatus{
		{Node: "plain"}, {Node: "fresh", CertificateEndsUnix: in(90 * 24 * time.Hour)},
		{Node: "worker-0", CertificateEndsUnix: in(3 * 24 * time.Hour)}, {Node: "ps-1", CertificateEndsUnix: in(-time.Hour)},
	}, now), "\n")
	want := "worker-0: the certificate expires in 3.0 days"
	if !strings.HasPrefix(got, want) || !strings.Contains(got, "\nps-1: the certificate expired at 2026-12-19T23:00:00Z") || strings.Count(got, "\n") != 1 {
		t.Errorf("warnings:\n%s", got)
	}
}
