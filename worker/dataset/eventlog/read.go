package eventlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

// Event is a line of an event log. User and Item are keys of dataset.IDs, and Time is in microseconds, or 0 if the log has none.
type Event struct {
	User, Item     uint64
	ItemID, Action string
	Time           int64
	UserID         string
	// Where returns the file and the line. It is valid only while ReadEvents calls back with the event.
	Where func() string
}

// ReadEvents calls f with the events in a share of the training files. It returns how many bad records it has skipped.
func ReadEvents(ctx context.Context, d job.Data, share job.Share, f func(Event) error) (bad int64, err error) {
	in := source.QuietFiles()
	defer in.Close() // read only
	roles, ids := [...]string{d.Events.User, d.Events.Item, d.Events.Time, d.Events.Action}, dataset.IDsOf(d)
	d = d.Only("the event log", d.Train...)
	d.TestShare = share
	var columns []string
	var roleOf []int // by column
	for role, name := range roles {
		if name != "" {
			columns = append(columns, name)
			roleOf = append(roleOf, role)
		}
	}
	files, err := source.Resolve(ctx, in, d, "test", d.Test)
	if err = cmp.Or(err, source.CheckMembers(d, columns, files)); err != nil {
		return 0, err
	}
	opened, err := source.OpenTexts(ctx, d, columns, files, schema.Strict)
	if err != nil {
		return 0, err
	}
	consume := func(r *cells.Records) (err error) {
		broken := r.Broken
		n := 0
		line := func() string {
			at := r.At(n, -1)
			return strings.TrimSuffix(at.Error(), ": ")
		}
		for ; n < int(r.Rec.NumRows()) && err == nil; n++ {
			row := [len(roles)]string{2: "0"}
			var rounded error
			for c, role := range roleOf {
				column := opened.Column(r, c)
				row[role] = cells.Shown(column, n)
				if role < 2 && encode.RoundedCell(column, row[role]) && ids.Key(row[role]) != 0 {
					rounded = fmt.Errorf("in column %q, %s", roles[role], encode.RoundedID)
				}
			}
			at, wrong := EventTime(row[2], &d)
			wrong = cmp.Or(wrong, rounded)
			for ; len(broken) > 0 && broken[0].Row == n; broken = broken[1:] {
				wrong = errors.New(broken[0].Msg)
			}
			if wrong == nil {
				err = f(Event{ids.Key(row[0]), ids.Key(row[1]), strings.TrimSpace(row[1]), strings.TrimSpace(row[3]), at, strings.TrimSpace(row[0]), line})
			} else if bad++; bad > d.MaxBadRecords {
				err = r.Bad(n, -1, "%v; correct it, or raise spec.data.max_bad_records", wrong)
			}
		}
		return err
	}
	for i := 0; i < len(opened.Sources) && err == nil; i++ {
		err = source.ReadAll(ctx, opened.Sources[i], consume)
	}
	return bad, err
}

// EventTime returns microseconds. It takes a number for seconds, or for a smaller unit if it is too large for that.
func EventTime(text string, d *job.Data) (int64, error) {
	if text = strings.TrimSpace(text); d.Decimal == "," && !strings.Contains(text, " ") {
		text = strings.Replace(text, ",", ".", 1)
	}
	if x, err := decimal.Parse(text, 64); err == nil && math.Abs(x) < 1e20 {
		unit := 1e6
		for math.Abs(x)*unit >= 1e17 {
			unit /= 1000
		}
		return int64(math.Round(x * unit)), nil
	}
	t, err := spelling.ParseTime([]byte(text), "", d.DateOrder)
	if err != nil {
		return 0, fmt.Errorf("column %q has the time %s: %w", d.Events.Time, fault.Clip(text), err)
	}
	return t.UnixMicro(), nil
}

// VisitPause is the longest pause within one visit of a user, in a log whose times run from one microsecond to another.
func VisitPause(from, to int64) int64 {
	pause := (30 * time.Minute).Microseconds()
	if !dataset.IsClock(to) {
		pause = min(pause, (to-from)/1000)
	}
	return pause
}
