package fault

import "fmt"

// Needed words the absence of a column that a model needs. It completes "the record has".
func Needed(column string) string {
	return fmt.Sprintf("no column %q, which every training record had: check its spelling, or set it to null if its value is missing", column)
}
