package publish

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/report"
)

// Last is the largest number that a model at a location has for its name.
func (*Publisher) Last(ctx context.Context, models string) (uint64, error) {
	all, err := numbers(ctx, models)
	return slices.Max(append(all, 0)), err
}

// numbers are those of the models at a location, ascending.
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

// claim takes the next number of a store by writing a result there, because other jobs may publish at the same time.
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

// nameFor is the name that a model gets at a place: the next one, or the last one if that is of the same model and not spent.
func nameFor(ctx context.Context, models string, r *report.Result, spent []string) (string, error) {
	last, err := new(Publisher).Last(ctx, models)
	if err != nil {
		return "", err
	}
	there, err := report.Read(ctx, checkpoint.Join(models, modelName(last)+"/"+report.ResultFile))
	switch {
	case err == nil && there.Job == r.Job && there.ModelHash == r.ModelHash && !slices.Contains(spent, modelName(last)):
		return modelName(last), nil
	case err == nil || errors.Is(err, fs.ErrNotExist):
		return modelName(last + 1), nil
	}
	return "", err
}
