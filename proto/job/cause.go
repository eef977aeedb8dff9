package job

// The causes of a failed job that a follower tells apart. The text of an error quotes the user's data, so nothing goes by that.
const (
	// CauseContent is a record or a file that cannot be understood.
	CauseContent = "content"
	// CauseSideTable is a side table that cannot be understood.
	CauseSideTable = "side_table"
	// CauseUnreachable is a file that cannot be found or opened.
	CauseUnreachable = "unreachable"
	// CauseTooFew is a split that is empty by chance or by the label delay, which more records will mend.
	CauseTooFew = "too_few"
	// CauseEmptySplit is a split that is empty because no record lies within its bounds.
	CauseEmptySplit = "empty_split"
)
