package identity

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync"
)

// ErrHost says that nobody can connect to an address, because the certificate of its process is for other hosts.
var ErrHost = errors.New("the certificate is not valid for the host that this process announces")

// Announced returns the address that a process tells others by default. It was told to listen on one address, and has bound
// the other. Others check the certificate against the host that they dial, so a name stays a name if the certificate has it.
func (s *Source) Announced(listen, bound string) string {
	host, _, _ := net.SplitHostPort(listen) // it is empty if the process was given a listener
	_, port, _ := net.SplitHostPort(bound)
	if unreachable(host, bound) {
		if _, told := warned.LoadOrStore(bound, true); !told {
			slog.Warn("no other machine can reach this process, because its name stands for a loopback address here, probably in /etc/hosts; "+
				"listen on all addresses, and announce the name, as in --listen :PORT --advertise NAME:PORT", "name", host, "address", bound)
		}
	}
	named := net.JoinHostPort(host, port)
	if s == nil || host == "" || s.CheckHost(named) != nil && s.CheckHost(bound) == nil {
		return bound
	}
	return named
}

// warned has the bound addresses that are unreachable, of which a process has a few at most.
var warned sync.Map

// unreachable reports whether a process was told a machine's name, and has bound a loopback address. Debian and Ubuntu resolve
// their own name in that way.
func unreachable(host, bound string) bool {
	at, err := netip.ParseAddrPort(bound)
	local := host == "" || net.ParseIP(host) != nil || strings.HasSuffix("."+strings.ToLower(host), ".localhost")
	return err == nil && at.Addr().IsLoopback() && !local
}

// CheckHost fails unless the certificate is valid for the host of an address. A nil Source checks nothing.
func (s *Source) CheckHost(address string) error {
	host, _, _ := net.SplitHostPort(address) // no certificate is valid for the empty host
	if s == nil || s.Certificate().VerifyHostname(host) == nil {
		return nil
	}
	c := s.Certificate()
	return fmt.Errorf("%w, %s: the one in %s has the names %v and the addresses %v; give one of them to --advertise, or issue it again with --host",
		ErrHost, address, s.dir, c.DNSNames, c.IPAddresses)
}
