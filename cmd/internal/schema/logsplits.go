package schema

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
)

// An event log holds out its own events, so its job has only training files. Validation files join them if the user has named
// them or their folder. Test files never do.

// testSplit is the place of the test files in splitWords.
const testSplit = 2

// joinSplits leaves the data with only training files, and remarks on all others.
func (d *Draft) joinSplits(ctx context.Context, o Options) error {
	data := &d.data
	others, err := d.filesOf(ctx, o.Named, data.Train, data.Valid, data.Test)
	if err != nil {
		return err
	}
	withValid, err := d.filesOf(ctx, o.Named, data.Train, data.Test)
	if err != nil {
		return err
	}
	if len(others) > 0 {
		d.tell("left out %s: beside files that are named after their splits, only those are read", some(others, 4))
	}
	measured := slices.Concat(data.Valid, data.Test)
	if len(withValid) > len(others) {
		d.tell("the model also trains on %s, because it holds out its own events for validation", some(data.Valid, 2))
		data.Train, measured = slices.Concat(data.Train, data.Valid), data.Test
	}
	tests, err := d.dropTestFiles(ctx, o.Follows)
	if err != nil {
		return err
	}
	data.Valid, data.Test = nil, nil
	if measured = slices.Concat(measured, tests); len(measured) > 0 {
		const remark = "left out %s: held-out files are never trained on; measure the model with: fathom recommend --model WORKDIR --data %s --measure"
		d.tell(remark, some(measured, 4), quote(measured[len(measured)-1]))
	}
	return nil
}

// dropTestFiles takes the test files out of the folders and patterns of the training files. It returns those that only their names tell.
func (d *Draft) dropTestFiles(ctx context.Context, follows bool) (tests []string, err error) {
	all, err := d.filesOf(ctx, d.data.Train)
	if err != nil {
		return nil, err
	}
	rest, err := d.filesOf(ctx, d.data.Train, d.data.Test)
	if err != nil {
		return nil, err
	}
	var train []string
	shared := sharedFolder(all)
	for _, file := range rest {
		folders := strings.Split(path.Dir(strings.TrimPrefix(pathOf(file), shared)), "/")
		if splitOf(file) == testSplit || slices.Contains(folders, splitWords[testSplit][0]) {
			tests = append(tests, file)
		} else {
			train = append(train, file)
		}
	}
	switch {
	case len(train) == 0 || len(train) == len(all): // a word that all files have does not name a split
		return nil, nil
	case follows:
		return nil, fault.Input(fmt.Errorf("%s has test files, which must not be trained on: move them out of what is followed", some(d.data.Train, 2)))
	}
	d.data.Train = train
	return tests, nil
}

// sharedFolder returns the path of the deepest folder that has all of some files.
func sharedFolder(files []string) (folder string) {
	for i, file := range files {
		if i == 0 {
			folder, _ = path.Split(pathOf(file))
		}
		for !strings.HasPrefix(pathOf(file), folder) {
			folder, _ = path.Split(strings.TrimSuffix(folder, "/"))
		}
	}
	return folder
}

// filesOf lists the files that some patterns stand for, without those of other patterns and of the catalog.
func (d *Draft) filesOf(ctx context.Context, patterns []string, without ...[]string) (names []string, err error) {
	files, err := discovery.Arrivals(ctx, job.Data{Rules: d.data.Rules, Root: d.data.Root, Train: patterns, Test: slices.Concat(without...), Catalog: d.data.Catalog})
	for _, f := range files {
		names = append(names, f.Name)
	}
	return names, err
}
