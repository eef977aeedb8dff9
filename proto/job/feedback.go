package job

import (
	"path"
	"regexp"
	"strings"
	"time"
)

var feedbackName = regexp.MustCompile(`^feedback-(\d{8}T\d{6}\.\d{3}Z)-[a-z0-9]+\.jsonl$`)

// FeedbackName is that of a file of labelled records which a server writes. Such names sort by their times.
func FeedbackName(written time.Time, server string) string {
	return "feedback-" + written.UTC().Format(servedTime) + "-" + server + ".jsonl"
}

// ParseFeedback returns the name and the time in the path or URL of such a file, in milliseconds since 1970. It returns 0 for any other.
func ParseFeedback(location string) (name string, written int64) {
	if strings.Contains(location, "://") {
		location, _, _ = strings.Cut(location, "?")
	}
	parts := feedbackName.FindStringSubmatch(path.Base(location))
	if parts == nil {
		return "", 0
	}
	at, err := time.Parse(servedTime, parts[1])
	if err != nil {
		return "", 0
	}
	return parts[0], at.UnixMilli()
}
