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
