package bucket

import (
	"context"
	"fmt"
	"log/slog"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"gocloud.dev/blob"
)

// cloud is what differs between the vendors' libraries.
type cloud struct {
	// open makes a client whose requests are watched, and whose library repeats them up to attempts times.
	open func(ctx context.Context, u *url.URL) (*blob.Bucket, error)
	// answer finds the store's answer in an error, if it has one.
	answer func(error) answer
	// details reads an item of a listing, the attributes of an object or a reader, if it is of this library.
	details func(from source) (details, bool)
	// beforeList, beforeRead and beforeWrite adjust a request. They may be nil.
	beforeList, beforeRead, beforeWrite func(as func(any) bool) error
	// ifVersion makes a write depend on the version of the object.
	ifVersion func(as func(any) bool, version string) error
}

// clouds are by scheme. Each file of a vendor adds its own.
var clouds = map[string]*cloud{}

// source is a blob.ListObject, blob.Attributes or blob.Reader.
type source = interface{ As(any) bool }

// details are what the portable types leave out.
type details struct {
	// version tells an object's state from earlier and later ones. It is the ETag, or the generation in Google's store.
	version string
	// key is the name as the store has it, where the portable one may differ.
	key string
	// folder marks an object that stands for a folder. encoding is a reader's Content-Encoding.
	folder   bool
	encoding string
}

// open opens the bucket of a location, not only what is below its path, with a client of its own. Credentials
// are found as every program of that cloud finds them: in the environment, in its
// files, or by the machine's role. A location on this machine has no bucket.
func open(ctx context.Context, l Location) (*blob.Bucket, error) {
	if l.Bucket == "" {
		return nil, fmt.Errorf("%s: is not in an object store", l)
	}
	if _, known := settings[l.Scheme]; !known || l.Scheme == Catalog {
		return nil, fmt.Errorf("%s: fathom keeps and reads files only on disks, and at s3://, gs:// and azblob://", l)
	}
	c := clouds[l.Scheme]
	if c == nil {
		return nil, fmt.Errorf("open %s: this program was built without %s://: build it without the tags s3only and nocloud, as docs/install.md shows", l, l.Scheme)
	}
	b, err := c.open(ctx, &url.URL{Scheme: l.Scheme, Host: l.Bucket, RawQuery: l.settings})
	if err != nil {
		return nil, &Error{What: "open " + l.String(), Why: describe(err)}
	}
	return b, nil
}

// client is a bucket that stays open, with its connections and credentials, until the process ends.
type client struct {
	*cloud
	bucket *blob.Bucket
	// reached says that the store has answered a request, be it with an error.
	reached atomic.Bool
	// warned is when a failed request was last logged.
	warned atomic.Pointer[time.Time]
}

// clients are by Location.Store.
var clients sync.Map

// Connect returns the bucket of a location, not only what is below its path. It is cheap, because a process has one
// client for each bucket, and there is nothing to close. Requests that fail and are tried again are told to log.
func Connect(ctx context.Context, l Location, log *slog.Logger) (*Store, error) {
	known, ok := clients.Load(l.Store())
	if !ok {
		b, err := open(ctx, l)
		if err != nil {
			return nil, err
		}
		if known, ok = clients.LoadOrStore(l.Store(), &client{cloud: clouds[l.Scheme], bucket: b}); ok {
			b.Close() // another caller was faster, and this one was never used
		}
	}
	l.Path = ""
	return &Store{client: known.(*client), root: l, log: log, stall: stall, patience: patience}, nil
}

// value is what a library's optional field holds.
func value[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}

// Reconnect makes later calls of Connect read the environment again. Stores that are in use keep their clients.
func Reconnect() { clients.Clear() }
