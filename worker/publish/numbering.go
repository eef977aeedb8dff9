package publish

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/report"
)

// numbersFile has the last number that each of a store's publishers has taken. A follower takes a number when its job begins, long
// before the model has a folder.
const numbersFile = "numbers.json"

// The keys of that file. That of a labelled follower ends with the label.
const (
	followerKey = "follower"
	jobsKey     = "jobs"
)

// Last implements follower.Storage.
func (*Publisher) Last(ctx context.Context, models string) (last uint64, err error) {
	names, err := artifact.LineAt(models).Models(ctx)
	for _, name := range names {
		if n, err := strconv.ParseUint(name, 10, 64); err == nil {
			last = max(last, n)
		}
	}
	return last, err
}

// TakeNumber implements follower.Storage.
func (*Publisher) TakeNumber(ctx context.Context, models string, least uint64) (uint64, error) {
	line := artifact.LineAt(models)
	return takeNumber(ctx, line.Store, strings.TrimSpace(followerKey+" "+line.Label), least)
}

// takeNumber returns a number from least on that no model has, and that no other key of numbersFile gets. A publisher that repeats
// the call, as after a kill, gets the same number.
func takeNumber(ctx context.Context, store, key string, least uint64) (number uint64, err error) {
	err = checkpoint.UpdateApart(ctx, store, numbersFile, func(write func([]byte) error) error {
		taken, err := readTaken(ctx, store, key)
		if err != nil {
			return err
		}
		used, err := numbers(ctx, store)
		if err != nil {
			return err
		}
		if number = taken[key]; number >= least && !slices.Contains(used, number) {
			return nil
		}
		number = max(least, slices.Max(slices.AppendSeq(append(used, 0), maps.Values(taken)))+1)
		taken[key] = number
		text, err := json.Marshal(taken)
		if err != nil {
			return err
		}
		return write(append(text, '\n'))
	})
	return number, err
}

// readTaken reads numbersFile for the publisher with a key.
func readTaken(ctx context.Context, store, key string) (taken map[string]uint64, err error) {
	text, err := checkpoint.ReadFile(ctx, store, numbersFile)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		taken, err = map[string]uint64{}, nil
	case err != nil:
		return nil, err
	case json.Unmarshal(text, &taken) != nil || taken == nil:
		return nil, fmt.Errorf("%s is damaged: delete it while no follower of the store has a job under way", checkpoint.Join(store, numbersFile))
	}
	if _, known := taken[followerKey]; !known && key != followerKey { // a follower of an earlier release has only its list of files
		taken[followerKey], err = follower.LastLink(ctx, store)
	}
	return taken, err
}

// numbers are those of the folders in a store, ascending, whether or not their models are complete.
func numbers(ctx context.Context, models string) (all []uint64, err error) {
	err = checkpoint.With(ctx, models, func(b checkpoint.Bucket) error {
		names, err := b.List(ctx, "")
		for _, name := range names {
			// The number of a withdrawn model is not used again, even if somebody deletes the model.
			folder, _, _ := strings.Cut(strings.TrimPrefix(name, artifact.WithdrawnDir+"/"), "/")
			if n, err := strconv.ParseUint(folder, 10, 64); err == nil {
				all = append(all, n)
			}
		}
		return err
	})
	slices.Sort(all)
	return slices.Compact(all), err
}

// modelName is the folder of the model with a number.
func modelName(number uint64) string { return fmt.Sprintf("%06d", number) }

// claim takes the next number of a store by writing a result there, because other single jobs may get the same number at the same time.
func claim(ctx context.Context, models string, r *report.Result, spent []string) (name string, err error) {
	var text bytes.Buffer
	if err := report.Write(&text, r); err != nil {
		return "", err
	}
	for taken := true; taken && err == nil; { // each further turn follows another job's success
		if name, err = nameFor(ctx, models, r, spent); err != nil {
			break
		}
		file := name + "/" + report.ResultFile
		err = checkpoint.Update(ctx, models, file, func(write func([]byte) error) error {
			there, err := report.Read(ctx, checkpoint.Join(models, file))
			if taken = err == nil && (there.Job != r.Job || there.ModelHash != r.ModelHash); errors.Is(err, fs.ErrNotExist) {
				return write(text.Bytes())
			}
			return err
		})
	}
	return name, err
}

// nameFor is the name that a single job's model gets in a store: the next one, or the last one if that is of the same model and not spent.
func nameFor(ctx context.Context, models string, r *report.Result, spent []string) (string, error) {
	used, err := numbers(ctx, models)
	if err != nil {
		return "", err
	}
	last := slices.Max(append(used, 0))
	there, err := report.Read(ctx, checkpoint.Join(models, modelName(last)+"/"+report.ResultFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	if err == nil && there.Job == r.Job && there.ModelHash == r.ModelHash && !slices.Contains(spent, modelName(last)) {
		return modelName(last), nil
	}
	next, err := takeNumber(ctx, models, jobsKey, last+1)
	return modelName(next), err
}
