package chain

import "slices"

// Fresh is a training from scratch on the recent files of a link's model. If it predicts the next files better than that
// model does, the next link continues from it. It is never published itself, so it takes no number.
type Fresh struct {
	Job string `json:"job"`
	// JobNumber is 0 once the job's checkpoints are deleted, and in another cluster.
	JobNumber uint64 `json:"job_number,omitempty"`
	// Checkpoint is where its model lies, as long as that is kept.
	Checkpoint string `json:"checkpoint,omitempty"`
	Hash       string `json:"state_hash,omitempty"`
	// Failures counts the attempts that came to no model, and Why is set once it is given up.
	Failures int    `json:"failures,omitempty"`
	Why      string `json:"why,omitempty"`
}

// Pending reports whether the training is still to be done. f may be nil.
func (f *Fresh) Pending() bool { return f != nil && f.Checkpoint == "" && f.Why == "" }

// Recent returns the files of the newest model whose records are less than so many seconds older than its newest ones, or
// all with 0. older says that the model has others, too.
func (c Chain) Recent(seconds int64) (files []File, older bool) {
	first := len(c) - c.RecentLinks(seconds)
	for _, l := range slices.Backward(c[first:]) {
		if l.State == Trained {
			files = append(files, l.Files...)
		}
	}
	return files, first > 0
}

// RecentLinks is how many of the newest links have the Recent files.
func (c Chain) RecentLinks(seconds int64) int {
	var elapsed, later int64
	for i, l := range slices.Backward(c) {
		if l.State != Trained {
			continue
		}
		elapsed += max(0, later-l.Age) // a calendar starts over when a checkpoint is lost
		later = l.Age
		if seconds > 0 && elapsed >= seconds {
			return len(c) - 1 - i
		}
	}
	return len(c)
}

// Outdated reports whether updates have added a share of the bytes of the recent files, since the last training from scratch.
func (c Chain) Outdated(recent []File, share float64) bool {
	var added int64
	first := true
	for _, l := range c {
		if l.State != Trained {
			continue
		}
		added += bytesOf(l.Files)
		if first || l.Fresh != nil {
			added = 0
		}
		first = false
	}
	return added > 0 && float64(added) >= share*float64(bytesOf(recent))
}

func bytesOf(files []File) (total int64) {
	for _, f := range files {
		total += f.Size
	}
	return total
}

// Locate returns files by the names that they have now, in the order of those seen. missing is one that is gone. A file that
// has changed counts as it is now.
func Locate(files, seen []File) (found []File, missing *File) {
	wanted := map[string]File{}
	for _, f := range files {
		wanted[bare(f.Name)] = f
	}
	for _, f := range seen {
		if _, ok := wanted[bare(f.Name)]; ok {
			found = append(found, f)
			delete(wanted, bare(f.Name))
		}
	}
	if at := slices.IndexFunc(files, func(f File) bool { return wanted[bare(f.Name)].Name != "" }); at >= 0 {
		return nil, &files[at]
	}
	return found, nil
}

// FitOneJob reports whether one job can name all of some files.
func FitOneJob(files []File) bool {
	size := 0
	for _, f := range files {
		size += len(f.Name) + fileOverhead
	}
	return size <= filesBytes
}
