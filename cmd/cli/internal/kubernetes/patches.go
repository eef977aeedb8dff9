package kubernetes

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/deploy/kube/manifest"
	"github.com/fathom-train/fathom/proto/fault"
)

// siteFlags fit the objects, of training or of serving, to a company's cluster.
type siteFlags struct{ files []string }

func (f *siteFlags) add(cmd *cobra.Command, caSecret *string) {
	cmd.Flags().StringArrayVar(&f.files, "patch", nil, "YAML file with settings to merge into the pods and other objects, such as pull secrets or tolerations (repeatable; see docs/kubernetes.md)")
	cmd.Flags().StringVar(caSecret, "ca-secret", "", "secret with the PEM certificates of a private authority to trust, such as that of your object store")
}

// patches reads the files, in their order.
func (f *siteFlags) patches() (all []manifest.Patch, err error) {
	for _, path := range f.files {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, fault.Input(fmt.Errorf("--patch: %w", err))
		}
		patches, err := manifest.ParsePatches(text)
		if err != nil {
			return nil, fault.Input(fmt.Errorf("--patch %s: %w", path, err))
		}
		all = append(all, patches...)
	}
	return all, nil
}
