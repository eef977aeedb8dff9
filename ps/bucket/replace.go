package bucket

import (
	"bytes"
	"context"
	"net/http"

	"gocloud.dev/blob"
)

// Replace writes a small object if it still has a version, or with "" if there is none. Otherwise the error wraps ErrChanged,
// which it also does if an earlier attempt has succeeded and its answer was lost.
func (s *Store) Replace(ctx context.Context, key, version string, data []byte) error {
	return s.do(ctx, "write", key, false, func(ctx context.Context) error {
		plain := blob.WriterOptions{ContentType: "application/octet-stream"}
		conditional := plain
		if conditional.IfNotExist = version == ""; version != "" {
			conditional.BeforeWrite = func(as func(any) bool) error { return s.ifVersion(as, version) }
		}
		// Not WriteAll, with which the driver for Azure panics when it fails.
		err := s.bucket.Upload(ctx, key, bytes.NewReader(data), &conditional)
		if err == nil {
			return nil
		}
		switch a := s.answer(err); {
		// S3 answers NoSuchKey if the object was deleted meanwhile.
		case a.status == http.StatusPreconditionFailed, a.status == http.StatusConflict, a.code == "NoSuchKey", a.code == "BlobNotFound":
			return &Error{What: callOf(ctx).what, Why: ErrChanged.Error(), kind: ErrChanged}
		case a.status == http.StatusNotImplemented:
			s.log.Warn("the store has no conditional writes, so only one job may publish to it at a time", "request", callOf(ctx).what)
			return s.bucket.Upload(ctx, key, bytes.NewReader(data), &plain)
		}
		return err
	})
}
