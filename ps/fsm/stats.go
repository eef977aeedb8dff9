package fsm

// Stats tells the size of a shard.
type Stats struct {
	Configured bool
	Tables     []TableStats
	Dense      DenseStats
}

// TableStats tells the size of one table.
type TableStats struct {
	Name string
	Rows uint64
	// ComeAndGo says that values wait for rows, or rows leave.
	ComeAndGo bool
	// Waiting is the number of values that have no row yet, which a sketch can only estimate. Expired is that of rows that
	// have left since the job began, or was restored from a checkpoint.
	Waiting, Expired uint64
	// WaitingBytes are the counts of the values that wait, as a checkpoint has them.
	WaitingBytes uint64
	// MemoryBytes are held for rows and index, spare room included.
	MemoryBytes uint64
	Columns     []ColumnStats
}

// ColumnStats tells the size of one column over all rows.
type ColumnStats struct {
	Name       string
	Parameters uint64
	Bytes      uint64 // of the weights
	StateBytes uint64 // of weights and slots
}

// DenseStats tells the size of the dense tensors.
type DenseStats struct {
	Tensors int
	// Parameters counts the trained elements, without running statistics (optimizer "ema").
	Parameters uint64
	Bytes      uint64 // of the values
	StateBytes uint64 // of values and slots
}
