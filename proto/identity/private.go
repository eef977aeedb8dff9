package identity

import "strings"

// SeesData reports whether a caller may be shown values from the data of a job with some owner, which is empty for a job of the
// cluster itself. The zero Identity is a caller of a cluster without certificates.
func (i Identity) SeesData(owner string) bool {
	return i.Role == "" || i.Role == Admin || i.Role == Submitter && i.Name == owner
}

// WithoutData returns a message for a caller who may not see a job's data. Messages begin with the file and the line, and put values
// into double quotes. All from the first quote on is dropped, because a list of values may follow, and a clipped quote has no end.
func WithoutData(message string) string {
	if before, _, quotes := strings.Cut(message, `"`); quotes {
		return before + "... (the rest may quote data, so only its owner and admins see it)"
	}
	return message
}
