// The roots that trustPublicRoots sets must count even when SSL_CERT_DIR names a private authority. Without such roots
// this setting does nothing.
//go:debug x509usefallbackroots=1

// Command fathom trains click-through-rate models on a cluster of replicated
// parameter servers.
package main

import (
	"fmt"
	"os"

	"github.com/fathom-train/fathom/cmd/cli"
)

func main() {
	if err := trustPublicRoots(systemBundles); err != nil {
		fmt.Fprintln(os.Stderr, "fathom: warning:", err)
	}
	cli.Main()
}
