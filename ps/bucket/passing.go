package bucket

import (
	"context"
	"crypto/tls"
	"errors"
	"io/fs"
	"net"
	"net/http"
	"slices"
	"syscall"
)

// volumeFaults are what a network file system or a FUSE mount returns while its server is away.
var volumeFaults = []error{syscall.EIO, syscall.ESTALE, syscall.ENOTCONN, syscall.ETIMEDOUT, syscall.EHOSTDOWN, syscall.EHOSTUNREACH, syscall.ECONNABORTED}

// Passing reports whether an error is an outage of an object store or a volume, which is worth waiting for, as
// opposed to bad input or damage. All of fathom decides that here.
//
// seen says that the same files were found before. A missing file or a refusal is then no typo, but a volume that is
// not mounted or a key that is being rotated.
func Passing(err error, seen bool) bool {
	is := func(kind error) bool { return errors.Is(err, kind) }
	if is(ErrChanged) || is(context.Canceled) {
		return false
	}
	if e := (*Error)(nil); errors.As(err, &e) {
		return seen || e.outage
	}
	return slices.ContainsFunc(volumeFaults, is) || seen && (is(fs.ErrNotExist) || is(fs.ErrPermission) || is(syscall.ENOTDIR) || is(syscall.ELOOP))
}

// Outage returns the error of a service in front of a store, such as a catalog, that is away for now. It is Passing.
func Outage(what, why string) error { return &Error{What: what, Why: why, outage: true} }

// Misaddressed reports whether a connection has failed because of the endpoint's name, scheme or certificate.
func Misaddressed(err error) bool {
	var name *net.DNSError
	return errors.As(err, &name) && name.IsNotFound || errors.Is(err, http.ErrSchemeMismatch) ||
		errors.As(err, new(tls.RecordHeaderError)) || errors.As(err, new(*tls.CertificateVerificationError))
}
