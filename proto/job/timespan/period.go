// Package timespan finds the times that data files cover, and groups the files into periods.
//
// A warehouse cuts a day into any number of files. So the publishing gate and a follower go by periods: the files of one day,
// or in a table without times the parts of one export.
package timespan

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

const daySeconds = 24 * 60 * 60

// Span has the Unix times of the oldest and the newest records of some files. It is zero if they are unknown.
type Span struct {
	Oldest int64 `json:"oldest,omitempty"`
	Newest int64 `json:"newest,omitempty"`
}

// Dated reports whether the times are known.
func (s Span) Dated() bool { return s.Newest != 0 }

// Seconds is the length of the span.
func (s Span) Seconds() int64 { return s.Newest - s.Oldest }

func (s Span) middle() int64 { return s.Oldest + s.Seconds()/2 }

func (s Span) has(at int64) bool { return s.Oldest <= at && at <= s.Newest }

// SameDay goes by the middles, so that the days of any time zone stay whole.
func (s Span) SameDay(other Span) bool {
	return s.Dated() && other.Dated() && s.middle()/daySeconds == other.middle()/daySeconds
}

// Overlaps reports whether one span has the middle of the other. Neighbors that share some stragglers do not overlap.
func (s Span) Overlaps(other Span) bool {
	return s.Dated() && other.Dated() && (s.has(other.middle()) || other.has(s.middle()))
}

// With returns the span of both.
func (s Span) With(other Span) Span {
	if !s.Dated() || !other.Dated() {
		return cmp.Or(s, other)
	}
	return Span{min(s.Oldest, other.Oldest), max(s.Newest, other.Newest)}
}

// WholeDays widens the span of a column that has only dates to the end of its last day.
func (s Span) WholeDays() Span {
	if s.Dated() && s.Oldest%daySeconds == 0 && s.Newest%daySeconds == 0 {
		s.Newest += daySeconds - 1
	}
	return s
}

const (
	// nullPartition is where Hive, Spark and Trino put the records without a value in a partition's column.
	nullPartition = "=__HIVE_DEFAULT_PARTITION__/"
	yearPattern   = `((?:19|20)\d\d)`
	// Only partitions and hours may lie between a folder with a date and its files. Otherwise the date may be that of a project.
	belowPattern = `((?:/[^/=]+=[^/]*|/\d\d)*)$`
)

var (
	folderDates = []*regexp.Regexp{
		regexp.MustCompile(`(?:^|[/=])` + yearPattern + `-(\d\d)-(\d\d)(?:[ T_-][^/]*)?` + belowPattern),
		regexp.MustCompile(`(?:^|[/=])` + yearPattern + `(\d\d)(\d\d)` + belowPattern),
		regexp.MustCompile(`(?:^|/)` + yearPattern + `/(\d\d)/(\d\d)` + belowPattern),
		regexp.MustCompile(`=` + yearPattern + `/\w+=(\d\d?)/(?:\w+_)?(?i:day|dd|d)=(\d\d?)` + belowPattern),
	}
	folderHour = regexp.MustCompile(`^/(?:(?:\w+_)?(?i:hour|hr|hh|h)=)?(\d\d?)(?:/|$)`)
	nameDate   = regexp.MustCompile(`(?:^|[^0-9A-Fa-f])` + yearPattern + `-?(\d\d)-?(\d\d)(?:[^0-9A-Fa-f]|$)`)
	// partNumber is how Spark, Hive and DuckDB number the files of one export. Shorter numbers, as Arrow and Dask have them, are
	// also those of people's daily files, so they count only in a partition.
	partNumber = regexp.MustCompile(`^(?:part-\d{5}|data(?:_\d+)+|\d{6}_\d+)`)
	shortPart  = regexp.MustCompile(`^part[-.]\d`)
	// shardNumber is how BigQuery, Beam, Ray and Redshift number them, anywhere in the name. People do not pad that far.
	shardNumber = regexp.MustCompile(`(^|\D)(?:00\d{3,}|\d{4}_part)(?:_\d+)*(\D|$)`)
	// queryID begins the names of the files that Trino and Athena write. Its date is the query's, not that of the records.
	queryID  = regexp.MustCompile(`^\d{8}_\d{6}_\d{5}_[a-z0-9]{5}`)
	urlQuery = regexp.MustCompile(`\?[A-Za-z][A-Za-z0-9_]*=`)
)

// BareName is a file's name without the settings of its store. They say how it is reached, not which file it is.
func BareName(name string) string {
	if !strings.Contains(name, "://") {
		name, _, _ = strings.Cut(name, "?version=")
		return name
	}
	if at := urlQuery.FindStringIndex(name); at != nil {
		return name[:at[0]]
	}
	return name
}

// dayOf returns the day that the first three groups of a match name.
func dayOf(match []string) Span {
	if match == nil {
		return Span{}
	}
	day, err := time.Parse("2006 1 2", strings.Join(match[1:4], " "))
	if err != nil {
		return Span{}
	}
	return Span{day.Unix(), day.Unix()}.WholeDays()
}

// NameSpan returns the day that is part of the last element of a file's name, if any.
func NameSpan(name string) Span { return dayOf(nameDate.FindStringSubmatch(path.Base(BareName(name)))) }

// FolderSpan returns the day or the hour that a file's folders stand for, as dt=2026-03-01 does. A file with a date in its own
// name has none, because its folder may be that of an export.
func FolderSpan(name string) Span {
	if NameSpan(name).Dated() && !queryID.MatchString(path.Base(BareName(name))) {
		return Span{}
	}
	for _, form := range folderDates {
		match := form.FindStringSubmatch(path.Dir(BareName(name)))
		day := dayOf(match)
		if !day.Dated() {
			continue
		}
		if hour := folderHour.FindStringSubmatch(match[4]); hour != nil {
			if h, err := strconv.ParseInt(hour[1], 10, 64); err == nil && h < 24 {
				return Span{day.Oldest + h*3600, day.Oldest + h*3600 + 3599}
			}
		}
		return day
	}
	return Span{}
}

// InPartition reports whether a file's folder is named like a partition, as in batch=7.
func InPartition(name string) bool { return strings.Contains(path.Base(path.Dir(BareName(name))), "=") }

// IsPart reports whether a file is named like one of the parts of a partition.
func IsPart(name string) bool {
	base := path.Base(BareName(name))
	return InPartition(name) && (partNumber.MatchString(base) || shortPart.MatchString(base))
}

// exportOf is equal for the parts of one export.
func exportOf(name string) string {
	folder, base := path.Split(BareName(name))
	if IsPart(name) {
		return folder
	}
	return folder + shardNumber.ReplaceAllString(partNumber.ReplaceAllString(base, "*"), "$1*$2")
}

// Periods groups files, of which describe returns the names and the spans. The files of a period keep their order. The periods
// come in order of time, after those without one. Files of the partition for records without a date join the newest period.
func Periods[F any](files []F, describe func(F) (string, Span)) [][]F {
	spans := make([]Span, len(files))
	var dated, dateless []int
	anyDated := slices.ContainsFunc(files, func(f F) bool {
		_, span := describe(f)
		return span.Dated()
	})
	var groups [][]int
	exports := map[string]int{}
	for i, f := range files {
		var name string
		if name, spans[i] = describe(f); spans[i].Dated() {
			dated = append(dated, i)
			continue
		}
		if anyDated && strings.Contains(name, nullPartition) {
			dateless = append(dateless, i)
			continue
		}
		export := exportOf(name)
		if _, ok := exports[export]; !ok {
			exports[export] = len(groups)
			groups = append(groups, nil)
		}
		groups[exports[export]] = append(groups[exports[export]], i)
	}
	slices.SortStableFunc(dated, func(a, b int) int { return cmp.Compare(spans[a].middle(), spans[b].middle()) })
	var first Span // of the last period
	for _, i := range dated {
		// The parts of a longer export are alike, but their middles may lie on both sides of a midnight.
		alike := first.has(spans[i].middle()) && spans[i].has(first.middle())
		if !first.SameDay(spans[i]) && !alike {
			first = spans[i]
			groups = append(groups, nil)
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], i)
	}
	if len(dateless) > 0 {
		groups[len(groups)-1] = append(groups[len(groups)-1], dateless...)
	}
	periods := make([][]F, len(groups))
	for p, group := range groups {
		slices.Sort(group)
		for _, i := range group {
			periods[p] = append(periods[p], files[i])
		}
	}
	return periods
}

// LastingPeriods is how many periods in a row make a change a lasting one: see Gate.AcceptLasting.
const LastingPeriods = 3
