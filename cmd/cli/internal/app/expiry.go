package app

import (
	"time"

	"github.com/fathom-train/fathom/cmd/internal/process"
	"github.com/fathom-train/fathom/proto"
)

// CertificateWarnings warns of the certificates of a cluster's servers and workers: one without
// a valid one can no longer be reached, and nobody is told by it.
func CertificateWarnings(nodes []*proto.NodeStatus, now time.Time) (warnings []string) {
	for _, n := range nodes {
		if at := n.GetCertificateEndsUnix(); at != 0 {
			if warning := process.CertificateEnds(time.Unix(at, 0).UTC(), now); warning != "" {
				warnings = append(warnings, n.GetNode()+": "+warning)
			}
		}
	}
	return warnings
}
