// Package bucket is the one way to object stores. It knows how people write where data and checkpoints lie, keeps one
// client for each bucket, gives every call a deadline and retries, and tells why a call failed. Protocols and
// credentials are left to the clouds' own libraries. docs/object-stores.md says what users can rely on.
//
//	l, err := bucket.Parse("s3://models/ctr?region=eu-west-1")
//	s, err := bucket.Connect(ctx, l, log) // all of models; l.Path is "ctr"
//	r, err := s.Read(ctx, "ctr/newest")
package bucket
