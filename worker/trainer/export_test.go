package trainer

// KeptRecords counts the samples of all kept lanes.
func (c *RecordCache) KeptRecords() (n int64) {
	for _, l := range c.last.lanes {
		n += int64(l.extras.N)
	}
	return n
}
