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
		switch s.answer(err).status {
		case http.StatusPreconditionFailed, http.StatusConflict:
			return &Error{What: callOf(ctx).what, Why: ErrChanged.Error(), kind: ErrChanged}
		case http.StatusNotImplemented:
			s.log.Warn("the store has no conditional writes, so only one job may publish to it at a time", "request", callOf(ctx).what)
			return s.bucket.Upload(ctx, key, bytes.NewReader(data), &plain)
		}
		return err
	})
}
