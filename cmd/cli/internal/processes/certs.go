package processes

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/process"
	"github.com/fathom-train/fathom/deploy/certs"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/identity"
)

func NewCerts(a *app.App) *cobra.Command {
	return app.ParentOf(&cobra.Command{
		Use:   "certs",
		Short: "Create TLS certificates for processes and people",
		Long: `Create TLS certificates for processes and people.

  fathom certs create --ca ca --cluster shop
  fathom certs issue ps ps-0 --ca ca --host ps-0.example.net --out ps-0
  fathom ps --name ps-0 --credentials ps-0 ...

fathom run creates its own certificates. To renew a certificate, issue it again into
the same directory; a running process picks it up within a second.`,
	}, newCertsCreate(a), newCertsIssue(a), newCertsShow(a))
}

func newCertsCreate(a *app.App) *cobra.Command {
	var dir, cluster string
	cmd := &cobra.Command{
		Use:   "create",
		Short: "Create a certificate authority",
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			// Its key may be kept elsewhere.
			if _, err := os.Lstat(filepath.Join(dir, identity.CAFile)); err == nil {
				return fault.Input(fmt.Errorf("create authority in %s: %w; name another directory with --ca", dir, certs.ErrExists))
			}
			if _, err := certs.Create(dir, cluster); err != nil {
				if errors.Is(err, certs.ErrExists) || errors.Is(err, identity.ErrIdentity) {
					return fault.Input(err)
				}
				return err
			}
			fmt.Fprintf(a.Out, "authority of cluster %s in %s; keep its key there secret\n", cluster, dir)
			return nil
		},
	}
	cmd.Flags().StringVar(&dir, "ca", "ca", "directory of the authority")
	cmd.Flags().StringVar(&cluster, "cluster", "fathom", "name of the cluster; certificates of another one are refused")
	return cmd
}

func newCertsIssue(a *app.App) *cobra.Command {
	var (
		dir, out string
		r        certs.Request
	)
	cmd := &cobra.Command{
		Use:   "issue ROLE NAME",
		Short: "Sign a certificate for etcd, coordinator, ps, worker, serve, client, tracker, admin, submitter or viewer",
		Args:  cobra.ExactArgs(2),
		RunE: func(_ *cobra.Command, args []string) error {
			r.Role, r.Name = identity.Role(args[0]), args[1]
			if r.Life < 0 {
				return fault.Input(fmt.Errorf("--life %s is in the past", r.Life))
			}
			ca, err := certs.Open(dir)
			if err != nil {
				return fault.Input(err)
			}
			if out == "" {
				if out = r.Name; filepath.Base(out) != out || out == "." || out == ".." {
					return fault.Input(fmt.Errorf("%q is not the name of a directory: name one with --out", r.Name))
				}
			}
			if err := ca.Replaceable(out, r); err != nil {
				return fault.Input(err)
			}
			if err := ca.Issue(out, r); err != nil {
				if errors.Is(err, identity.ErrIdentity) {
					return fault.Input(err)
				}
				return err
			}
			return showCertificate(a, out)
		},
	}
	cmd.Flags().StringVar(&dir, "ca", "ca", "directory of the authority")
	cmd.Flags().StringVar(&out, "out", "", "directory to write to (default NAME)")
	cmd.Flags().StringSliceVar(&r.Hosts, "host", nil, "host names and addresses at which the process is reached")
	cmd.Flags().DurationVar(&r.Life, "life", 0, "how long it is valid (default one year)")
	return cmd
}

func newCertsShow(a *app.App) *cobra.Command {
	return &cobra.Command{
		Use:   "show DIR",
		Short: "Show whose credentials are in a directory, and until when they are valid",
		Args:  cobra.ExactArgs(1),
		RunE:  func(_ *cobra.Command, args []string) error { return showCertificate(a, args[0]) },
	}
}

func showCertificate(a *app.App, dir string) error {
	who, cert, err := certs.Holder(dir)
	if err != nil {
		ca, caErr := certs.Open(dir)
		if caErr != nil {
			return fault.Input(fmt.Errorf("credentials in %s: %w", dir, err))
		}
		fmt.Fprintf(a.Out, "authority of cluster %s, in %s\n", ca.Cluster(), dir)
		return nil
	}
	hosts := cert.DNSNames
	for _, ip := range cert.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	fmt.Fprintf(a.Out, "%s of cluster %s, in %s, valid until %s, for %v\n",
		who, who.Cluster, filepath.Join(dir, identity.CertFile), cert.NotAfter.Format(time.RFC3339), hosts)
	if left := process.CertificateEnds(cert.NotAfter, a.Now()); left != "" {
		fmt.Fprintln(a.Out, left)
	}
	if _, err := identity.Load(dir, nil); err != nil && a.Now().Before(cert.NotAfter) {
		return fault.Input(err)
	}
	return nil
}
