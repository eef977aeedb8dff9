package checkpoint

import (
	"context"
	"errors"

	"github.com/fathom-train/fathom/ps/bucket"
)

// tryName is the file that Try writes. It is always the same one: should it stay
// behind, where files may not be deleted, there is never more than one.
const tryName = ".fathom-writes-here"

// Try fails unless files can be written to the bucket. It leaves nothing behind where
// files may be deleted, too.
func Try(ctx context.Context, b Bucket) error {
	err := WriteFile(ctx, b, tryName, []byte("fathom tried whether it may write checkpoints here\n"))
	if err != nil {
		return err
	}
	_ = b.Delete(ctx, tryName) // checkpoints can be made all the same; see tryName
	return nil
}

// IgnoresConditions reports whether an object store takes a conditional write that it should refuse. Writers can then
// overwrite each other in Update.
func IgnoresConditions(ctx context.Context, b Bucket) (bool, error) {
	o, remote := b.(object)
	if !remote {
		return false, nil
	}
	text := []byte("fathom tried whether the store obeys conditions\n")
	err := o.store.Replace(ctx, o.prefix+tryName, "", text)
	if err == nil { // now it exists, so the same write must fail
		err = o.store.Replace(ctx, o.prefix+tryName, "", text)
	}
	_ = b.Delete(ctx, tryName) // see tryName
	if errors.Is(err, bucket.ErrChanged) {
		return false, nil
	}
	return err == nil, err
}
