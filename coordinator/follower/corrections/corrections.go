// Package corrections keeps the requests for a follower that may not be running, in its model store.
package corrections

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

const (
	// fileName is the file in the store; docs/formats/models.md describes it.
	fileName = "corrections.json"
	format   = 1
	// waitingMax bounds the file if no follower runs any more.
	waitingMax = 1000
)

// Correction is one command of a person.
type Correction struct {
	LeaveOut []string `json:"leave_out,omitempty"`
	Retry    []string `json:"retry,omitempty"`
}

// Request is what a running follower would have been asked.
func (c Correction) Request() *proto.FollowRequest {
	return &proto.FollowRequest{LeaveOut: c.LeaveOut, Retry: c.Retry}
}

func (c Correction) String() string {
	if len(c.LeaveOut) > 0 {
		return "leave-out " + strings.Join(c.LeaveOut, " ")
	}
	return "retry " + strings.Join(c.Retry, " ")
}

type file struct {
	Format  int          `json:"format"`
	Waiting []Correction `json:"waiting"`
}

// Waiting returns the corrections that no follower has carried out yet, oldest first.
func Waiting(ctx context.Context, models string) ([]Correction, error) {
	text, err := checkpoint.ReadFile(ctx, models, fileName)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var f file
	err = json.Unmarshal(text, &f)
	if err == nil && f.Format != format {
		err = fmt.Errorf("it has format %d, and this version of fathom reads format %d", f.Format, format)
	}
	if err != nil {
		return nil, fmt.Errorf("%s cannot be read: %w. Delete it, and repeat fathom follow retry or leave-out", checkpoint.Join(models, fileName), err)
	}
	return f.Waiting, nil
}

// Add appends a correction if check accepts all that would then wait. Repeating the last one changes nothing.
func Add(ctx context.Context, models string, c Correction, check func([]Correction) error) error {
	return change(ctx, models, func(waiting []Correction) ([]Correction, error) {
		if len(waiting) >= waitingMax {
			return nil, fmt.Errorf("%d corrections wait already: run the follower first", len(waiting))
		}
		if len(waiting) > 0 && waiting[len(waiting)-1].String() == c.String() {
			return waiting, nil
		}
		waiting = append(waiting, c)
		return waiting, check(waiting)
	})
}

// DropFirst removes the oldest correction. The file stays, because a follower need not have the right to delete.
func DropFirst(ctx context.Context, models string) error {
	return change(ctx, models, func(waiting []Correction) ([]Correction, error) {
		return slices.Delete(waiting, 0, min(1, len(waiting))), nil
	})
}

func change(ctx context.Context, models string, to func([]Correction) ([]Correction, error)) error {
	return checkpoint.UpdateApart(ctx, models, fileName, func(write func([]byte) error) error {
		waiting, err := Waiting(ctx, models)
		if err != nil {
			return err
		}
		if waiting, err = to(waiting); err != nil {
			return err
		}
		text, err := json.Marshal(file{format, waiting})
		if err != nil {
			return err
		}
		return write(append(text, '\n'))
	})
}
