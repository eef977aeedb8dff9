package chain

import "time"

// Settling finds the files that nobody writes any more: those that stood still for a while.
type Settling struct {
	Time time.Duration
	// since is how long each file has been as it is.
	since map[string]sighting
}

// sighting is a version of a file, and when it was first seen.
type sighting struct {
	file File
	at   time.Time
}

// Still returns those of the files found now that have not changed for the settling time. The time before the first look
// counts too. A second look must still confirm it, because a file server's clock may be behind.
func (s *Settling) Still(found []File, now time.Time) (still []File) {
	since := make(map[string]sighting, len(found))
	written := now
	if s.since == nil {
		written = lastWrite(found, now)
	}
	for _, f := range found {
		was, ok := s.since[f.Name]
		unchanged := ok && Same(was.file, f)
		if !unchanged {
			was = sighting{f, written}
		}
		since[f.Name] = was
		if !f.Uncommitted && (f.Whole || unchanged && now.Sub(was.at) >= s.Time) {
			still = append(still, f)
		}
	}
	s.since = since // files that vanished are forgotten
	return still
}

// lastWrite is one time for all files, so that those which were written together stay in one job. The version of a file on disk
// is the time of its last write.
func lastWrite(found []File, now time.Time) (last time.Time) {
	for _, f := range found {
		at, err := time.Parse(time.RFC3339Nano, f.Version)
		if !f.Whole && (err != nil || at.After(now)) {
			return now
		}
		if at.After(last) {
			last = at
		}
	}
	return last
}
