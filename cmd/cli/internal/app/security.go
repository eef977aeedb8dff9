package app

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/identity"
)

// CredentialsEnv is the default of --credentials.
const CredentialsEnv = "FATHOM_CREDENTIALS"

// SecurityFlags say how connections are secured.
type SecurityFlags struct {
	Dir      string
	Insecure bool
	// Anywhere: plain text on all addresses.
	Anywhere bool
}

// Add declares --credentials and --insecure.
func (f *SecurityFlags) Add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.Dir, "credentials", "",
		"directory of "+identity.CertFile+", "+identity.KeyFile+" and "+identity.CAFile+" (default $"+CredentialsEnv+")")
	cmd.Flags().BoolVar(&f.Insecure, "insecure", false, "disable TLS and authentication; allowed on loopback addresses only")
	cmd.MarkFlagsMutuallyExclusive("credentials", "insecure")
}

// load returns the credentials, or nil for plain text, which all of the
// addresses must be fit for: empty ones count as loopback.
func (f *SecurityFlags) load(log *slog.Logger, addresses ...string) (*identity.Source, error) {
	if f.Insecure {
		for _, a := range addresses {
			if !Loopback(a) && !f.Anywhere {
				return nil, fault.Input(fmt.Errorf("--insecure is for loopback addresses only, %s is none: give --credentials DIR (fathom certs makes one)", a))
			}
		}
		return nil, nil
	}
	dir := cmp.Or(f.Dir, os.Getenv(CredentialsEnv))
	if dir == "" {
		return nil, fault.Input(fmt.Errorf("no credentials: give --credentials DIR or set %s (fathom certs makes one), or --insecure if the cluster is so, too", CredentialsEnv))
	}
	s, err := identity.Load(dir, log)
	if err != nil {
		return nil, fault.Input(err)
	}
	return s, nil
}

// LoadAs is load for processes, whose certificate must be of their role and
// cover their name.
func (f *SecurityFlags) LoadAs(role identity.Role, name string, log *slog.Logger, addresses ...string) (*identity.Source, error) {
	s, err := f.load(log, addresses...)
	if err != nil || s == nil {
		return nil, err
	}
	if who := s.Identity(); who.Role != role || !who.Covers(name) {
		err := fmt.Errorf("the certificate in %s is of %s, this is %s %s", s.Dir(), who, role, name)
		if f.Dir == "" {
			err = fmt.Errorf("%w; that directory is in %s: give another one with --credentials, or unset the variable", err, CredentialsEnv)
		}
		return nil, fault.Input(err)
	}
	return s, nil
}

// OnlyOneTLS adds to an error of a connection what is at fault when only one side
// speaks TLS, which neither can know of the other.
func OnlyOneTLS(err error, self *identity.Source) error {
	// Who is hung up on finds out when he reads or when he writes.
	hungUp := func(text string) bool { return strings.Contains(err.Error(), text) }
	switch {
	case err == nil:
		return nil
	case self == nil && slices.ContainsFunc([]string{"error reading server preface", "write: broken pipe", "write: connection reset"}, hungUp):
		return fmt.Errorf("%w\nit hangs up on plain text, as a cluster with certificates does: give --credentials DIR instead of --insecure", err)
	case self != nil && (strings.Contains(err.Error(), "signed by unknown authority") || strings.Contains(err.Error(), "unknown certificate authority")):
		return fault.Input(fmt.Errorf("the credentials in %s are of another authority than those of the cluster: certificate signed by unknown authority", self.Dir()))
	case self != nil && strings.Contains(err.Error(), "first record does not look like a TLS handshake"):
		return fmt.Errorf("%w\nit speaks plain text, as a cluster without certificates does: give --insecure instead of --credentials", err)
	}
	return err
}

// Loopback reports whether only this machine reaches the address, which may be
// host:port or a URL.
func Loopback(address string) bool {
	if address == "" {
		return true
	}
	if u, err := url.Parse(address); err == nil && u.Host != "" {
		address = u.Host
	}
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		host = address
	}
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}
