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
	// Corrects says that it is the first to read a Revision.
	Corrects bool `json:"corrects,omitempty"`
	// Edit is the digest of the follower's job, if the link's model cannot continue under that job. The retrained model then has no rival.
	Edit string `json:"edit,omitempty"`
}

// Pending reports whether the training is still to be done. f may be nil.
func (f *Fresh) Pending() bool { return f != nil && f.Checkpoint == "" && f.Why == "" }

// Recent returns those of the files that are there whose records the newest model stands for, and that are less than so many
// seconds older than its newest ones, or all with 0. So are the unusual ones that it has passed by. A file that has
// changed since is not.
func (c Chain) Recent(present []File, seconds int64) (files []File) {
	first := c[len(c)-c.RecentLinks(seconds)].Number
	head := c.Head()
	for i, k := range c.locate(present) {
		sound := k.trained() || k.state().In(Unusual, Unfinished) && k.link.Number < head.Number
		if sound && k.link.Number >= first && Same(k.file, present[i]) {
			files = append(files, present[i])
		}
	}
	return files[max(0, len(files)-jobFilesMax):]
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

// Outdated reports whether updates have added a share of the bytes of the recent links, since the last training from scratch.
// It also reports whether numbers have left their bins for good since then.
func (c Chain) Outdated(seconds int64, share float64) bool {
	var added, recent int64
	first, refit := true, false
	old := len(c) - c.RecentLinks(seconds)
	for i, l := range c {
		if l.State != Trained {
			continue
		}
		bytes := l.withBytes().Bytes
		added += bytes
		if i >= old {
			recent += bytes
		}
		refit = (refit || l.Refit) && l.Fresh == nil
		if first || l.Fresh != nil {
			added = 0
		}
		first = false
	}
	return refit || added > 0 && float64(added) >= share*float64(recent)
}

// withBytes returns the link with its Bytes, which then stay when its files are replaced.
func (l Link) withBytes() Link {
	if l.Bytes == 0 {
		for _, f := range l.Files {
			l.Bytes += f.Size
		}
	}
	return l
}
