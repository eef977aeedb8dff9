package trainer

// KeptRecords counts the samples of the lanes that can be recalled.
func (c *RecordCache) KeptRecords() (n int64) {
	for _, split := range c.last.splits {
		for _, l := range split.lanes[:split.sortedLanes] {
			n += int64(l.extras.N)
		}
	}
	return n
}

// DropIndex makes a Trainer gather by its plan, and reports whether it had an index.
func (t *Trainer) DropIndex() bool {
	had := t.lines != nil
	t.lines = nil
	t.separate = nil
	return had
}
