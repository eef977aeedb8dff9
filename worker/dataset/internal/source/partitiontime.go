package source

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fathom-train/fathom/worker/dataset/internal/storage"
)

// PartitionTime is the column with the time that folders such as year=2026/month=9/day=22 stand for.
const PartitionTime = "partition_time"

// timePartNames are the usual names of the year, the month, the day and the hour.
var timePartNames = [...][]string{{"year", "yr", "yyyy", "y"}, {"month", "mon", "mo", "mm", "m"}, {"day", "dd", "d"}, {"hour", "hr", "hh", "h"}}

// PartitionsOf returns the columns of a file's folders, with PartitionTime if they have a time.
func PartitionsOf(f storage.File) []storage.Partition {
	parts := TimeParts(f)
	if parts == nil || slices.ContainsFunc(f.Partitions, func(p storage.Partition) bool { return p.Column == PartitionTime }) {
		return f.Partitions
	}
	text, ok := timeOf(parts)
	return append(slices.Clip(f.Partitions), storage.Partition{Column: PartitionTime, Value: text, Missing: !ok})
}

// TimeParts returns the partitions that make up PartitionTime, from the year down. It takes a year and a month at least.
// Their names may have a prefix, as event_year has.
func TimeParts(f storage.File) (parts []storage.Partition) {
	for _, names := range timePartNames {
		i := slices.IndexFunc(f.Partitions, func(p storage.Partition) bool {
			return slices.Contains(names, strings.ToLower(p.Column[strings.LastIndex(p.Column, "_")+1:]))
		})
		if i < 0 {
			break
		}
		parts = append(parts, f.Partitions[i])
	}
	if len(parts) < 2 {
		return nil
	}
	return parts
}

// timeOf spells the start of the period that some TimeParts name. ok is false if they name none.
func timeOf(parts []storage.Partition) (text string, ok bool) {
	numbers := [len(timePartNames)]int{0, 1, 1, 0}
	for i, p := range parts {
		var err error
		if numbers[i], err = strconv.Atoi(p.Value); err != nil {
			return "", false
		}
	}
	at := time.Date(numbers[0], time.Month(numbers[1]), numbers[2], numbers[3], 0, 0, 0, time.UTC)
	if at.Year() < 1000 || at.Year() > 9999 || numbers != [...]int{at.Year(), int(at.Month()), at.Day(), at.Hour()} {
		return "", false
	}
	if len(parts) == len(timePartNames) {
		return at.Format(time.DateTime), true
	}
	return at.Format(time.DateOnly), true
}
