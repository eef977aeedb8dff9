package bucket

import (
	"errors"
	"net/http"
)

// sign is nil in a build without S3.
var sign func(r *http.Request, service string, store Location) error

// Sign signs a request without a body for a service of AWS, with Signature Version 4 and the credentials that S3 uses with the
// settings of a location.
func Sign(r *http.Request, service string, store Location) error {
	if sign == nil {
		return errors.New("this program was built without the libraries of AWS: build it without the tag nocloud, as docs/install.md shows")
	}
	return sign(r, service, store)
}
