package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/identity"
)

func dialControl(addrs []string, self *identity.Source, options ...grpc.DialOption) (control.API, error) {
	c, err := control.Dial(addrs, append(options, grpc.WithTransportCredentials(self.Dialer(identity.Coordinator)))...)
	if err != nil {
		return nil, err
	}
	return c, nil
}

// coordinatorEnv is the default of --coordinator.
const coordinatorEnv = "FATHOM_COORDINATOR"

// controlFlags are the flags of the commands that talk to a coordinator.
type controlFlags struct {
	coordinators []string
	security     securityFlags
	output       output
	cluster      clusterFlags
}

func (f *controlFlags) add(cmd *cobra.Command) {
	f.addTarget(cmd)
	f.output.add(cmd)
}

// addTarget is add without the output format.
func (f *controlFlags) addTarget(cmd *cobra.Command) {
	cmd.Flags().StringSliceVar(&f.coordinators, "coordinator", nil,
		"addresses of the coordinators (default $"+coordinatorEnv+")")
	f.security.add(cmd)
	f.cluster.add(cmd)
}

// addresses are those of --coordinator, or else of the environment.
func (f *controlFlags) addresses() []string {
	if env := os.Getenv(coordinatorEnv); len(f.coordinators) == 0 && env != "" {
		return strings.Split(env, ",")
	}
	return f.coordinators
}

// controlCommand completes a command that talks to the coordinators, and whose only argument may name a job.
func (a *app) controlCommand(cmd *cobra.Command, do func(ctx context.Context, c control.API, o output, job string) error) *cobra.Command {
	var f controlFlags
	f.add(cmd)
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		f.cluster.prefer(optional(args))
		return a.withControl(&f, func(c control.API) error { return do(cmd.Context(), c, f.output, optional(args)) })
	}
	return cmd
}

// withControl dials the coordinators, calls f, and hangs up.
func (a *app) withControl(f *controlFlags, do func(control.API) error) (err error) {
	if on, err := a.inCluster(&f.cluster); err != nil {
		return err
	} else if !on {
		return a.withIdentity(f, func(c control.API, _ *identity.Source) error { return do(c) })
	}
	c, job, err := f.cluster.find(a.interrupts.ctx)
	if err != nil {
		return err
	}
	return kubeError(c.Reach(a.interrupts.ctx, job, a.dial, do))
}

// withIdentity is withControl for commands that dial nodes, too.
func (a *app) withIdentity(f *controlFlags, do func(control.API, *identity.Source) error) (err error) {
	if on, err := a.inCluster(&f.cluster); err != nil || on {
		return errors.Join(err, fault.Input(errors.New("this command talks to the servers themselves, which only works inside the Kubernetes cluster")))
	}
	addrs := f.addresses()
	if len(addrs) == 0 {
		return fault.Input(fmt.Errorf("no coordinator: give --coordinator HOST:PORT or set %s", coordinatorEnv))
	}
	self, err := f.security.load(slog.New(slog.DiscardHandler), addrs...)
	if err != nil {
		return err
	}
	if self != nil {
		if warning := expiry(self.Certificate(), a.now()); warning != "" {
			a.warnf("%s: %s", self.Dir(), warning)
		}
	}
	c, err := a.dial(addrs, self)
	if err != nil {
		return fmt.Errorf("dial coordinator: %w", err)
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	return onlyOneTLS(do(c, self), self)
}

// output is the -o flag: text for people, json for programs.
type output string

const (
	outputText output = "text"
	outputJSON output = "json"
)

func (o *output) add(cmd *cobra.Command) {
	*o = outputText
	cmd.Flags().VarP(o, "output", "o", "output format: text or json")
}

// String, Set and Type make output a pflag.Value.
func (o *output) String() string { return string(*o) }

// Set accepts text and json.
func (o *output) Set(s string) error {
	switch output(s) {
	case outputText, outputJSON:
		*o = output(s)
		return nil
	}
	return errors.New("want text or json")
}

// Type is the flag's placeholder in the help.
func (o *output) Type() string { return "format" }

// writeJSON writes v indented, with a line end.
func writeJSON(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	return e.Encode(v)
}
