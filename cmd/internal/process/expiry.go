package process

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fathom-train/fathom/proto/identity"
)

const (
	// expirySoon is how long before its end a certificate is warned of.
	expirySoon = 14 * 24 * time.Hour
	// expiryLook is how often a process looks at its own.
	expiryLook = time.Hour
)

// CertificateEnds warns of a certificate that ends soon or has ended; "" when there is time.
func CertificateEnds(end, now time.Time) string {
	const renew = ": issue a new one into the same directory (fathom certs issue); it is taken up without a restart"
	switch left := end.Sub(now); {
	case left <= 0:
		return "the certificate expired at " + end.Format(time.RFC3339) + renew
	case left < expirySoon:
		return fmt.Sprintf("the certificate expires in %.1f days, at %s%s", left.Hours()/24, end.Format(time.RFC3339), renew)
	}
	return ""
}

// watchExpiry tells in the log and by a metric when the process's certificate ends.
func watchExpiry(ctx context.Context, self *identity.Source, log *slog.Logger, registry *prometheus.Registry) {
	if self == nil {
		return
	}
	registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "fathom_certificate_expires_timestamp_seconds",
		Help: "When the certificate of this process expires, in seconds since 1970."},
		func() float64 { return float64(self.Certificate().NotAfter.Unix()) }))
	go func() {
		look := time.Tick(expiryLook)
		for {
			if warning := CertificateEnds(self.Certificate().NotAfter, time.Now()); warning != "" {
				log.Warn(warning, "dir", self.Dir())
			}
			select {
			case <-look:
			case <-ctx.Done():
				return
			}
		}
	}()
}
