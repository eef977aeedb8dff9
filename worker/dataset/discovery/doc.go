// Package discovery tells which files a job's folders, patterns and tables stand for, without reading their records.
//
// A [Snapshot] pins a running job to the files that it began with. [Arrivals] and [TakeSurvey] show a follower what is there now.
package discovery
