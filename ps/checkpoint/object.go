package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net/url"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/ps/bucket"
)

// object is a folder of an object store. Its files appear whole when they are
// closed; a cancelled writer leaves nothing.
type object struct {
	store *bucket.Store
	// prefix is empty, or ends with a slash.
	prefix string
	azure  bool
}

// inAzure spells the characters of a folder's name as checkpoints and models in Azure have always been stored.
var inAzure = strings.NewReplacer(`\`, "__0x5c__", `"`, "__0x22__", "#", "__0x23__", "%", "__0x25__", "?", "__0x3f__")

func openObject(ctx context.Context, l bucket.Location) (Bucket, error) {
	store, err := bucket.Connect(ctx, l, slog.Default())
	if err != nil {
		return nil, err
	}
	o := object{store: store, prefix: strings.Trim(spelled(l), "/"), azure: l.Scheme == "azblob"}
	if o.prefix != "" {
		o.prefix += "/"
	}
	return o, nil
}

// spelled returns the path of a location as its store has it.
func spelled(l bucket.Location) string {
	path := l.Path
	if plain, err := url.PathUnescape(path); err == nil {
		path = plain // in locations of checkpoints %20 has always been a space
	}
	if l.Scheme == "azblob" {
		return inAzure.Replace(path)
	}
	return path
}

// CheckSpelling fails if what is written to a location would not be found there as data, whose URLs have no escapes.
func CheckSpelling(location string) error {
	l, err := bucket.Parse(location)
	if err == nil && l.Scheme != "file" && spelled(l) != l.Path {
		return fmt.Errorf("%s: name a folder without %% and #, and write a space as a space", l.Name())
	}
	return err
}

func (o object) Create(ctx context.Context, name string, write func(io.Writer) error) error {
	return o.store.Write(ctx, o.prefix+name, partBytesMin, write)
}

func (o object) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	return o.store.Read(ctx, o.prefix+name)
}

func (o object) List(ctx context.Context, folder string) ([]string, error) {
	files, _, err := o.list(ctx, folder)
	return files, err
}

// list returns the files below a folder, and the objects that stand for folders, both ascending.
func (o object) list(ctx context.Context, folder string) (files, folders []string, err error) {
	if folder != "" {
		folder += "/"
	}
	for found, err := range o.store.List(ctx, o.prefix+folder) {
		if err != nil {
			return nil, nil, err
		}
		if name := strings.TrimPrefix(found.Key, o.prefix); found.Folder {
			folders = append(folders, name)
		} else {
			files = append(files, name)
		}
	}
	slices.Sort(files) // Data Lake Storage lists in an order of its own
	slices.Sort(folders)
	return files, folders, nil
}

// contents adds Azure's directory of the folder itself, which has no slash at its end and so is not listed below it.
func (o object) contents(ctx context.Context, folder string) (files, folders []string, err error) {
	if files, folders, err = o.list(ctx, folder); err != nil || !o.azure || folder == "" {
		return files, folders, err
	}
	switch own, err := o.store.Stat(ctx, o.prefix+folder); {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return nil, nil, err
	case own.Folder:
		folders = slices.Insert(folders, 0, folder)
	}
	return files, folders, nil
}

func (o object) Delete(ctx context.Context, name string) error {
	return o.store.Delete(ctx, o.prefix+name)
}
