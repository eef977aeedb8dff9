package chain

// With a label delay, a job trains on records of earlier files, and the records of its own files wait.

// TooEarly is the link under way after its job has found too few records that are old enough. Its files go with the next ones.
func (c Chain) TooEarly() []Link {
	l := c.Active()
	l.State, l.Why = Aside, "too few records are old enough for data.label_delay, so these files go with the next ones"
	l.Early, l.Once, l.Failures = true, false, 0
	return []Link{*l}
}

// Barred names the files whose waiting records no job may take. Those that were skipped at the start are not among them, because
// the model that the chain began with has them.
func (c Chain) Barred() (names []string) {
	for _, l := range c {
		if l.State != Aside || l.Job == "" && l.Why != leftOut {
			continue
		}
		for _, f := range l.Files {
			names = append(names, f.Name)
		}
	}
	return names
}
