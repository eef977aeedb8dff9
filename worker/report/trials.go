package report

// Trials is the table of a tuning's trials on its page.
type Trials struct {
	Heads []string
	Rows  []TrialRow
}

// TrialRow is one trial. Its first cell is its number, and its last one says what it changes.
type TrialRow struct {
	Job   string
	Cells []string
	Error string
	Best  bool
	// Active says that the trial has not ended. Its second cell has its state.
	Active bool
	// Link leads to the page of its job; empty: the page has none.
	Link string
}
