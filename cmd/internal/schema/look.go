package schema

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/dataset/preview"
)

// validRecords is the most records of the validation files that are looked at.
const validRecords = 10_000

// Look finds out how to read the data and proposes a job for them.
func Look(ctx context.Context, o Options) (_ *Draft, err error) {
	if os.Getenv("GOGC") == "" { // the sample has millions of strings, which every collection visits
		defer debug.SetGCPercent(debug.SetGCPercent(250))
		defer runtime.KeepAlive(ballast())
	}
	joins, err := joinSideTables(ctx, &o)
	if err != nil {
		return nil, err
	}
	if o.Data, err = preview.Recognise(ctx, o.Data); err != nil {
		return nil, err
	}
	remarks, err := takeSides(ctx, &o)
	if err != nil {
		return nil, err
	}
	made, err := look(ctx, o)
	if err == nil {
		made.remarks = slices.Concat(joins, made.remarks, remarks)
	}
	return made, err
}

// takeSides makes the data read the files that LightGBM would read beside them, and returns what the user should know.
func takeSides(ctx context.Context, o *Options) (remarks []string, err error) {
	if o.Events || !job.FormatNamed(o.Data.Format).Text {
		return nil, nil
	}
	files, err := preview.SideFiles(ctx, o.Data)
	take := func(role *string, column, what string) {
		if file := files[filepath.Ext(column)]; file != "" && *role == "" {
			*role = column
			remarks = append(remarks, fmt.Sprintf("%s has the %s", file, what))
		}
	}
	take(&o.Data.Weight, job.WeightFile, "sample weights")
	take(&o.Data.Group, job.QueryFile, "sizes of the groups")
	if file := files[".init"]; file != "" {
		remarks = append(remarks, fmt.Sprintf("warning: the initial scores in %s are not read; to use them, add them to the data as a column", file))
	}
	return remarks, err
}

// look is Look for data that are known to be readable.
func look(ctx context.Context, o Options) (_ *Draft, err error) {
	d := o.Data
	if job.FormatNamed(d.Format).Sparse() && !o.Events {
		return lookSparse(ctx, o)
	}
	var t Tables
	t.Train, err = preview.LookAt(ctx, d, "train", sampleRecords)
	if err != nil {
		return nil, err
	}
	made, couldBeEvents, err := proposeEvents(ctx, t.Train, o)
	if made != nil || err != nil {
		return made, err
	}
	if len(d.Valid) > 0 {
		t.Valid, err = preview.LookAt(ctx, d, "valid", validRecords)
	}
	if err == nil && len(d.Test) > 0 {
		t.Test, err = preview.LookAt(ctx, d, "test", 1) // for its columns
	}
	if err != nil {
		return nil, err
	}
	made, err = New(t, o)
	if err != nil && (couldBeEvents || errors.As(err, new(noLabel))) {
		return nil, fault.Input(fmt.Errorf("%w; %s", err, eventsHint))
	} else if err != nil {
		return nil, fault.Input(err)
	}
	if couldBeEvents && !made.label.flag() {
		made.remarks = append(made.remarks, eventsHint)
	}
	for _, l := range made.labels {
		if !l.multiclass() {
			continue
		}
		if err := made.completeClasses(ctx, l, o.Types[l.name]); err != nil {
			return nil, err
		}
	}
	return made, nil
}

// ballast returns memory that the collector counts, so that it runs seldom. It is never touched, so the system does not count it.
// It comes in pieces, because Go clears a whole allocation if any of its pages has been used before.
func ballast() (pieces [][]byte) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	for range 48 {
		pieces = append(pieces, make([]byte, 2<<20))
	}
	return pieces
}

// WriteIn makes the draft find its files, whose names start at the current directory, from a job file in dir.
func (d *Draft) WriteIn(dir string) error {
	if !slices.ContainsFunc(d.data.Files(), func(f string) bool { return !filepath.IsAbs(f) && !bucket.IsURL(f) }) {
		return nil
	}
	here, err := os.Getwd()
	if err != nil {
		return err
	}
	if !filepath.IsAbs(dir) {
		dir = filepath.Join(here, dir)
	}
	root, err := filepath.Rel(dir, here)
	if err != nil || !sameDir(dir+string(filepath.Separator)+root, here) { // behind a symbolic link, .. leads elsewhere
		root = here
	}
	if root != "." {
		d.root = filepath.ToSlash(root)
	}
	return nil
}

func sameDir(a, b string) bool {
	x, errA := os.Stat(a)
	y, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(x, y)
}
