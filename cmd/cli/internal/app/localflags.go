package app

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/ps/bucket"
)

// localFlags name a file or directory of this machine that is written to, in every command that has them.
var localFlags = []string{"audit-file", "average", "ca", "credentials", "data-dir", "embedded-etcd", "log-requests", "out", "profile", "tensorboard", "workdir"}

// TakesURL is the annotation of a command that names the one of these flags that it also takes as a URL.
const TakesURL = "takes-url"

// RefuseURLs keeps a URL in such a flag from being taken for a relative path, which would make a folder named s3:.
func RefuseURLs(cmd *cobra.Command) error {
	for _, name := range localFlags {
		if f := cmd.Flags().Lookup(name); f != nil && name != cmd.Annotations[TakesURL] && bucket.IsURL(f.Value.String()) {
			return fault.Input(fmt.Errorf("--%s %s: %s needs a path of this machine here, not a URL", name, bucket.Redact(f.Value.String()), cmd.CommandPath()))
		}
	}
	return nil
}
