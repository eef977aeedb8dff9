// Package history keeps a follower's history of quality in its model store. Each day has what the publishing gate has
// measured, which is entered once for each job, and an outcome, which is derived from the chain every time.
package history

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"strconv"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/report"
)

const (
	// fileName is the file in the store; docs/formats/models.md describes it.
	fileName = "history.json"
	format   = 1
	// daysMax is how many days it keeps.
	daysMax = 1000
)

// file is the content of that file.
type file struct {
	Format int `json:"format"`
	// Entered is the number up to which all links have ended and have their days, even if those were dropped since.
	Entered uint64       `json:"entered"`
	Days    []report.Day `json:"days"`
}

// Of carries out an order.
func Of(ctx context.Context, order follower.HistoryOrder) (h follower.History, err error) {
	var now *file
	change := func(write func([]byte) error) error {
		var was []byte
		var err error
		if now, was, err = read(ctx, order.Models); err != nil {
			return err
		}
		if h.Newest, err = newest(ctx, order.Models); err != nil {
			return err
		}
		if err := now.update(ctx, order, h.Newest); err != nil {
			return err
		}
		text, err := json.Marshal(now)
		if text = append(text, '\n'); err != nil || len(now.Days) == 0 || bytes.Equal(text, was) {
			return err
		}
		return write(text)
	}
	if order.Store {
		err = checkpoint.UpdateApart(ctx, order.Models, fileName, change) // a rollback must not wait for this
	} else {
		err = change(func([]byte) error { return nil })
	}
	if err != nil {
		return h, err
	}
	h.Gauges = gauges(now.Days)
	if order.Days > 0 {
		now.keep(order.Days)
	}
	h.Days, err = json.Marshal(now.Days)
	return h, err
}

// read returns the history of a store and its text. One that is missing or damaged begins anew.
func read(ctx context.Context, models string) (*file, []byte, error) {
	empty := &file{Format: format, Days: []report.Day{}}
	text, err := checkpoint.ReadFile(ctx, models, fileName)
	if errors.Is(err, fs.ErrNotExist) {
		return empty, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	f := new(file)
	err = json.Unmarshal(text, f)
	if f.Format > format {
		return nil, nil, fmt.Errorf("%s has format %d, and this version of fathom reads up to format %d", checkpoint.Join(models, fileName), f.Format, format)
	}
	if err != nil || f.Format != format || f.Days == nil {
		slog.Warn("the history is damaged, and begins anew with the models that are kept", "file", checkpoint.Join(models, fileName), "error", err)
		return empty, text, nil
	}
	return f, text, nil
}

// newest is the number of the follower's newest published model, or 0 if it has none with a number.
func newest(ctx context.Context, models string) (uint64, error) {
	name, err := artifact.LineAt(models).Newest(ctx)
	if err != nil {
		return 0, err
	}
	if number, err := strconv.ParseUint(name, 10, 64); err == nil {
		return number, nil
	}
	return 0, nil
}

// update brings the history up to date with a chain, of which the models up to newest are published.
func (f *file) update(ctx context.Context, order follower.HistoryOrder, newest uint64) error {
	if err := f.catchUp(ctx, order, newest); err != nil {
		return err
	}
	if j := order.Judged; j != nil {
		if err := f.enter(ctx, j); err != nil {
			return err
		}
	}
	f.sort()
	f.keep(daysMax)
	withdrawn := map[uint64]bool{}
	for _, l := range order.Links {
		if l.State != chain.Trained || l.Number <= newest || l.Checkpoint == "" {
			continue
		}
		instead, err := artifact.Replacement(ctx, artifact.LineAt(order.Models).Store, l.Name())
		if err != nil {
			return err
		}
		withdrawn[l.Number] = instead != ""
	}
	setOutcomes(f.Days, order.Links, newest, withdrawn)
	for i := range f.Days {
		f.Days[i].Unusual = unusual(f.Days[i], f.Days[:i])
	}
	return nil
}

func (f *file) keep(days int) { f.Days = f.Days[max(0, len(f.Days)-days):] }
