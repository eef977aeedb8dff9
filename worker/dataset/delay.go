package dataset

import (
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/job/timespan"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// delayedFilesMax is how many of the last files of a split are searched for young records, besides those with dates for folders.
const delayedFilesMax = 10_000

// marginDays allows for time zones, and for folders that go by the day of delivery.
const marginDays = 2

// timedFile is a file with the Unix times that its records span.
type timedFile struct {
	// name is for a job, and location tells whether two names mean the same file.
	name, location string
	oldest, newest int64
}

// timedFiles returns the files of some patterns. It passes over those without any time, such as empty ones.
func timedFiles(ctx context.Context, d job.Data, patterns []string) (all []timedFile, err error) {
	in := source.QuietFiles()
	defer in.Close() // read only
	var named []timedFile
	for _, pattern := range patterns {
		found, err := source.Find(ctx, in, d, "train", []string{pattern})
		if err != nil {
			return nil, err
		}
		for _, f := range found {
			named = append(named, timedFile{name: f.NameIn(d.Root, pattern), location: f.Name})
		}
	}
	var newest int64
	for _, f := range named {
		newest = max(newest, timespan.FolderSpan(f.name).Newest)
	}
	young := newest - int64((d.LabelDelay.Days+marginDays)*24*60*60)
	for i, f := range named {
		folder := timespan.FolderSpan(f.name)
		if folder.Dated() && folder.Newest < young {
			f.oldest, f.newest = folder.Oldest, folder.Newest
			all = append(all, f)
			continue
		}
		if !folder.Dated() && i < len(named)-delayedFilesMax {
			continue
		}
		d.Train = []string{f.name}
		texts, err := Inventory{}.sampleColumn(ctx, d, d.LabelDelay.Column)
		if err != nil {
			return nil, err
		}
		var times []int64
		for _, text := range texts {
			if at, ok := encode.RecordTime([]byte(text), d.DateOrder); ok {
				times = append(times, at)
			}
		}
		if len(times) > 0 {
			f.oldest, f.newest = withoutOutliers(times)
			all = append(all, f)
		}
	}
	return all, nil
}

// withDelay returns the data with the window of their label delay, and with the earlier files among the training files.
func withDelay(ctx context.Context, d job.Data) (job.Data, error) {
	if d.LabelDelay == nil || len(d.Train) == 0 {
		return d, nil
	}
	if d.LabelDelay.Open() {
		w, err := findWindow(ctx, d)
		if err != nil {
			return d, err
		}
		d = d.WithDelayWindow(w)
	}
	earlier := slices.DeleteFunc(slices.Clone(d.LabelDelay.Window.Earlier), func(name string) bool { return slices.Contains(d.Train, name) })
	d.Train = append(earlier, d.Train...)
	return d, nil
}

// findWindow takes the newest record for the time of the export.
func findWindow(ctx context.Context, d job.Data) (job.DelayWindow, error) {
	w := d.LabelDelay.Window
	files, err := timedFiles(ctx, d, d.Train)
	if err != nil {
		return w, err
	}
	if len(files) == 0 {
		return w, &InputError{Msg: fmt.Sprintf("column %q of data.label_delay has neither dates nor Unix times: name the column with the time of a record", d.LabelDelay.Column)}
	}
	held, err := timedFiles(ctx, d, slices.Concat(d.Valid, d.Test))
	if err != nil {
		return w, err
	}
	delay := int64(d.LabelDelay.Days * 24 * 60 * 60)
	w.Until = max(1, w.From)
	for _, f := range slices.Concat(files, held) {
		w.Until = max(w.Until, f.newest-delay+1)
		w.PromptUntil = max(w.PromptUntil, w.PromptFrom, f.newest+1)
	}
	for _, f := range files {
		if f.newest < w.From {
			w.Late = append(w.Late, f.name)
		}
	}
	// A file that reaches from the earlier bound to the present is a new export of the waiting records.
	again := slices.ContainsFunc(files, func(f timedFile) bool { return f.oldest <= w.From && f.newest >= w.From+delay })
	if again {
		w.Earlier = nil
	}
	if w.Earlier, w.Lost, err = presentNames(ctx, d, w.Earlier); err != nil {
		return w, err
	}
	earlier, err := timedFiles(ctx, d, w.Earlier)
	if err != nil {
		return w, fmt.Errorf("records of an earlier file wait for data.label_delay, so repair it, or export a file that includes its days: %w", err)
	}
	waited := slices.Clone(earlier)
	earlier = slices.DeleteFunc(earlier, func(old timedFile) bool { return slices.ContainsFunc(files, old.is) })
	if exportedAgain(earlier, files) {
		again, earlier, w.Late = true, nil, nil
	}
	for _, f := range files {
		if again || f.oldest < w.From || slices.ContainsFunc(waited, f.is) {
			w.Repeating = append(w.Repeating, f.name)
		}
	}
	w.Until = max(w.From, beforePause(w.Until, slices.Concat(earlier, files, held)))
	w.Earlier = nil
	for i, f := range slices.Concat(earlier, files) {
		if i < len(earlier) {
			w.Earlier = append(w.Earlier, f.name)
		}
		// The times are those of a sample, so a file stays a little longer than they say.
		if f.newest+(f.newest-f.oldest)/8 >= w.Until {
			w.Waiting = append(w.Waiting, f.name)
		}
	}
	w.PromptFrom = max(w.PromptFrom, w.From) // the job before may have had no prompt task
	if w.Prompt, err = promptTasks(ctx, d, w); len(w.Prompt) == 0 {
		w.PromptFrom, w.PromptUntil, w.Repeating = 0, 0, nil
	}
	return w, err
}

func (f timedFile) is(other timedFile) bool { return f.location == other.location }

// beforePause moves the end of a window back to the last records, if a pause lies before it. The files after the pause may have
// a wrong date, and the real days would then count as late ones, which are trained on without their labels.
func beforePause(until int64, files []timedFile) int64 {
	var last int64
	for _, f := range files {
		if f.oldest < until {
			last = max(last, f.newest)
		}
	}
	if last == 0 || until-last <= marginDays*24*60*60 {
		return until
	}
	return last + 1
}

// exportedAgain reports whether some files are a new export of all waiting ones: they have their days, and lie in another table.
// In the same table, they would be more records of those days.
func exportedAgain(waiting, files []timedFile) bool {
	for _, old := range waiting {
		covers := func(f timedFile) bool { return f.span().Overlaps(old.span()) }
		beside := func(f timedFile) bool { return f.table() == old.table() }
		if !slices.ContainsFunc(files, covers) || slices.ContainsFunc(files, beside) {
			return false
		}
	}
	return len(waiting) > 0
}

func (f timedFile) span() timespan.Span { return timespan.Span{Oldest: f.oldest, Newest: f.newest} }

// table returns the folder above the file's partitions.
func (f timedFile) table() string {
	name := f.location
	for timespan.InPartition(name) || timespan.FolderSpan(path.Dir(name)+"/file").Dated() {
		name = path.Dir(name)
	}
	return path.Dir(name)
}

// presentNames returns the files that now have the records of some earlier ones, and the names of those whose records are lost.
// Warehouses rewrite a partition under new names, so whatever its folder has now stands for a file that is gone.
func presentNames(ctx context.Context, d job.Data, names []string) (present, lost []string, err error) {
	listed := map[string][]discovery.Arrived{}
	list := func(pattern string) (found []discovery.Arrived, err error) {
		found, known := listed[pattern]
		if !known {
			found, err = discovery.Arrivals(ctx, job.Data{Root: d.Root, Rules: d.Rules, Train: []string{pattern}})
			listed[pattern] = found
		}
		return found, err
	}
	taken := map[string]bool{}
	for _, name := range names {
		found, err := list(name)
		if folder, ok := partitionOf(name); ok && err == nil && len(found) == 0 {
			found, err = list(folder)
		}
		if err != nil {
			return nil, nil, err
		}
		if len(found) == 0 {
			lost = append(lost, name)
		}
		for _, f := range found {
			if !taken[f.Name] {
				taken[f.Name] = true
				present = append(present, f.Name)
			}
		}
	}
	return present, lost, nil
}

// partitionOf returns the folder of a file, and whether that is named like a partition, as in dt=2026-03-01.
func partitionOf(name string) (folder string, ok bool) {
	bare := timespan.BareName(name)
	folder, _ = path.Split(bare)
	return folder + name[len(bare):], timespan.InPartition(bare)
}
