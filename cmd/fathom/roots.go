package main

import (
	"crypto/x509"
	"fmt"
	"os"
	"runtime"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// systemBundles are the files in which the distributions of Linux keep their root certificates.
var systemBundles = []string{
	"/etc/ssl/certs/ca-certificates.crt", "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem",
	"/etc/pki/tls/certs/ca-bundle.crt", "/etc/pki/tls/cacert.pem", "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
}

// trustPublicRoots gives a Linux system without any of the bundles, such as the container image, Mozilla's root
// certificates in addition to those of SSL_CERT_FILE and SSL_CERT_DIR. Go's own fallback would not do: it is dropped as
// soon as one private certificate is found. A system with a bundle decides itself whom it trusts.
func trustPublicRoots(bundles []string) error {
	if runtime.GOOS != "linux" {
		return nil
	}
	for _, name := range bundles {
		if _, err := os.Stat(name); err == nil {
			return nil
		}
	}
	pool, unread := x509.SystemCertPool()
	if unread != nil {
		pool, unread = x509.NewCertPool(), fmt.Errorf("only the public root certificates are trusted, because the others cannot be read: %w", unread)
	}
	for root := range bundle.Roots() {
		certificate, err := x509.ParseCertificate(root.Certificate)
		if err != nil {
			return fmt.Errorf("read the public root certificates: %w", err)
		}
		pool.AddCertWithConstraint(certificate, root.Constraint)
	}
	x509.SetFallbackRoots(pool)
	return unread
}
