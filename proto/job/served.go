package job

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// ServedFile is a file of events that a server has written, or that a follower has merged from such files.
type ServedFile struct {
	// Written is when the server wrote it, or the newest of its parts.
	Written time.Time
	// ID tells it from others of that time.
	ID string
	// Follower is empty unless it is merged. That follower's models have its events from the number Model on.
	Follower string
	Model    uint64
}

const servedTime = "20060102T150405.000Z"

var servedName = regexp.MustCompile(`^served-(\d{8}T\d{6}\.\d{3}Z)-([a-z0-9]+)(?:-merged-([0-9a-f]+)-(\d{1,18}))?\.[a-z]+$`)

// ParseServed reads the path or URL of such a file. It returns false for any other.
func ParseServed(location string) (f ServedFile, ok bool) {
	if strings.Contains(location, "://") {
		location, _, _ = strings.Cut(location, "?")
	}
	parts := servedName.FindStringSubmatch(path.Base(location))
	if parts == nil {
		return f, false
	}
	written, err := time.Parse(servedTime, parts[1])
	model, _ := strconv.ParseUint(parts[4], 10, 64) // 0 if there is none
	return ServedFile{written, parts[2], parts[3], model}, err == nil
}

// Name is that of the file in its folder.
func (f ServedFile) Name(format string) string {
	name := "served-" + f.Written.UTC().Format(servedTime) + "-" + f.ID
	if f.Follower != "" {
		name += fmt.Sprintf("-merged-%s-%06d", f.Follower, f.Model)
	}
	return name + "." + format
}

// Day counts those since 1970, in UTC.
func (f ServedFile) Day() int64 { return f.Written.Unix() / 86_400 }

func (f ServedFile) period() int64 { return f.Written.Unix() / 300 }

// Trained records up to where a model has the files of servers. A file that comes late or is held back changes the checksum of its
// period, so it is never taken for trained.
type Trained struct {
	Follower string   `json:"follower"`
	Model    uint64   `json:"model"`
	Until    int64    `json:"until,omitempty"`
	Sums     []string `json:"sums,omitempty"`
}

// sumsMax bounds Trained.Sums. Older files are usually merged.
const sumsMax = 300

// NewTrained describes a follower's model that has some files.
func NewTrained(follower string, model uint64, files []ServedFile) *Trained {
	t := &Trained{Follower: follower, Model: model}
	for _, f := range files {
		t.Until = max(t.Until, f.Written.UnixMilli())
	}
	sums := t.sums(files)
	for _, period := range slices.Sorted(maps.Keys(sums))[max(0, len(sums)-sumsMax):] {
		t.Sums = append(t.Sums, strconv.FormatUint(sums[period], 36))
	}
	return t
}

func (t *Trained) sums(files []ServedFile) map[int64]uint64 {
	sums := map[int64]uint64{}
	for _, f := range files {
		if f.Follower != t.Follower && f.Written.UnixMilli() <= t.Until {
			sum := sha256.Sum256([]byte(f.Name("")))
			sums[f.period()] += binary.LittleEndian.Uint64(sum[:])
		}
	}
	return sums
}

// Among returns a test of whether the model certainly has one of the files that are in its folder now.
func (t *Trained) Among(files []ServedFile) func(ServedFile) bool {
	whole := map[int64]bool{}
	for period, sum := range t.sums(files) {
		whole[period] = slices.Contains(t.Sums, strconv.FormatUint(sum, 36))
	}
	return func(f ServedFile) bool {
		if f.Follower == t.Follower {
			return f.Model <= t.Model
		}
		return f.Written.UnixMilli() <= t.Until && whole[f.period()]
	}
}

// Silent reports whether Among may miss a file only because the record is full.
func (t *Trained) Silent(f ServedFile) bool {
	return f.Follower != t.Follower && len(t.Sums) == sumsMax
}
