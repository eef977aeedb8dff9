package app

import (
	"errors"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/identity"
)

// Whoever speaks TLS to one that does not, or the other way round, is told so.
func TestOnlyOneSideWithTLSIsTold(t *testing.T) {
	for text, c := range map[string]struct {
		self *identity.Source
		want string
	}{
		"error reading server preface: EOF":                                      {nil, "give --credentials DIR instead of --insecure"},
		"handshake failed: tls: first record does not look like a TLS handshake": {&identity.Source{}, "give --insecure instead of --credentials"},
		"write tcp 127.0.0.1:1->127.0.0.1:2: write: broken pipe":                 {nil, "give --credentials DIR instead of --insecure"},
		"error reading server preface: connection reset":                         {&identity.Source{}, ""},
		"connection refused": {nil, ""},
	} {
		err := errors.New(text)
		if c.want != "" {
			text += "\nit "
		}
		if got := OnlyOneTLS(err, c.self); !errors.Is(got, err) || !strings.HasPrefix(got.Error(), text) || !strings.HasSuffix(got.Error(), c.want) {
			t.Errorf("%v", got)
		}
	}
	if err := OnlyOneTLS(nil, nil); err != nil {
		t.Error(err)
	}
}

// TestPlainServersAnswerOnAnyAddress, metrics included: so a Deployment behind a proxy starts them.
func TestPlainServersAnswerOnAnyAddress(t *testing.T) {
	for _, c := range []struct {
		anywhere bool
		refused  bool
	}{{false, true}, {true, false}} {
		f := SecurityFlags{Insecure: true, Anywhere: c.anywhere}
		if self, err := f.load(nil, "127.0.0.1:1", ":9090"); self != nil || (err != nil) != c.refused {
			t.Errorf("anywhere %v: %v, %v", c.anywhere, self, err)
		}
	}
}
