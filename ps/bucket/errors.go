package bucket

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"regexp"
	"strings"

	"github.com/fathom-train/fathom/proto/text"
)

var (
	// ErrNoBucket says that the store has no bucket of that name.
	ErrNoBucket = errors.New("there is no such bucket")
	// ErrChanged says that an object is no longer the one that was found or begun.
	ErrChanged = errors.New("the file changed while it was in use")
)

// Error is a call to a store that failed. It wraps fs.ErrNotExist only when the store said that the object is not
// there, fs.ErrPermission when the store refused, ErrNoBucket, ErrChanged, or the error of the caller's context. It
// never wraps a library's error: a missing file of credentials must not pass for a missing object.
type Error struct {
	What, Why string
	kind      error
	outage    bool // see Passing
}

// Error says what failed, and why.
func (e *Error) Error() string { return e.What + ": " + e.Why }

// Unwrap returns the kind of the failure, or nil.
func (e *Error) Unwrap() error { return e.kind }

// answer is an error that a store sent. Its status is that of HTTP, and 0 when there is no answer.
type answer struct {
	status        int
	code, message string
}

// String is the answer in one line.
func (a answer) String() string {
	s := fmt.Sprintf("%d %s", a.status, cmp.Or(a.code, http.StatusText(a.status)))
	if a.message != "" && a.message != http.StatusText(a.status) {
		s += ": " + a.message
	}
	return oneLine(s)
}

// explain tells what an answer means. Only a call that reads or deletes an object can miss that object.
func (a answer) explain(ofObject bool) (why string, kind error) {
	switch {
	case a.status == http.StatusUnauthorized || a.status == http.StatusForbidden:
		return fmt.Sprintf("the store refuses it (%v); check the credentials and their permissions", a), fs.ErrPermission
	case a.code == "NoSuchBucket" || a.code == "ContainerNotFound" || a.status == http.StatusNotFound && !ofObject && a.code != "NoSuchUpload":
		return fmt.Sprintf("%v (%v)", ErrNoBucket, a), ErrNoBucket
	case a.status == http.StatusNotFound && ofObject:
		return fs.ErrNotExist.Error(), fs.ErrNotExist
	}
	return fmt.Sprintf("the store answers %v", a), nil
}

// queries are those of URLs in errors. They may hold a signature, as Azure's SAS tokens do.
var queries = regexp.MustCompile(`(https?://[^\s"?]*)\?[^\s"]*`)

// describe is a library's error for people.
func describe(err error) string {
	s := oneLine(queries.ReplaceAllString(err.Error(), "$1"))
	if errors.As(err, new(x509.UnknownAuthorityError)) {
		s += "; to trust a private certificate authority, set SSL_CERT_DIR to a folder that has its PEM file"
	}
	return s
}

// oneLine makes what a store or a proxy has sent, which may be a whole page, fit for a terminal.
func oneLine(s string) string {
	return text.Line(fmt.Sprintf("%.800s", strings.Join(strings.Fields(s), " ")))
}
