package local

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fathom-train/fathom/proto/identity"
)

func TestTheEndOfALogIsTheCause(t *testing.T) {
	l := new(logFile)
	for _, writes := range [][]string{
		{"panic: ", "out of range\n", strings.Repeat("a stack\n", 2000)},
		{"fathom: ", "address already in use\n", startNote + "8908, start 9\n"},
	} {
		l.begin()
		for _, text := range writes {
			fmt.Fprint(l, text)
		}
		if got := l.end(); !strings.HasSuffix(got+"\n", writes[0]+writes[1]) {
			t.Errorf("the end is %q", got)
		}
	}
}

func TestCertificatesAreRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &Cluster{options: Options{WorkDir: t.TempDir()}, stopping: make(chan struct{})}
		defer close(c.stopping)
		go c.renew()
		var before []byte
		for range 2 {
			<-time.After(200 * 24 * time.Hour)
			now, err := os.ReadFile(filepath.Join(CredentialsDir(c.options.WorkDir, AdminName), identity.CertFile))
			if err != nil || bytes.Equal(now, before) {
				t.Fatalf("no new certificate: %v", err)
			}
			before = now
		}
	})
}
