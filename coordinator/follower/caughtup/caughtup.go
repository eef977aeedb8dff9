// Package caughtup keeps in a model store where its follower stood when it last caught up. A nightly follower is not there to be
// scraped, so the inference servers export that for it.
package caughtup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/fathom-train/fathom/ps/checkpoint"
)

// fileName is the file in the store; docs/formats/models.md describes it.
const fileName = "standing.json"

// Status is the content of that file.
type Status struct {
	// Of is the newest model then.
	Of string `json:"model"`
	// NewestDay is the time of the newest records in a published model, or zero if they have no times.
	NewestDay time.Time `json:"newest_day,omitzero"`
	// Stuck counts the periods that wait for a person.
	Stuck uint64 `json:"stuck"`
}

// Read returns nil if the store has no such file.
func Read(ctx context.Context, models string) (*Status, error) {
	text, err := checkpoint.ReadFile(ctx, models, fileName)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	s := new(Status)
	if err := json.Unmarshal(text, s); err != nil {
		return nil, fmt.Errorf("%s: %w", checkpoint.Join(models, fileName), err)
	}
	return s, nil
}

// Write replaces the file, unless it says the same.
func (s Status) Write(ctx context.Context, models string) error {
	text, err := json.Marshal(s)
	if err != nil {
		return err
	}
	text = append(text, '\n')
	return checkpoint.UpdateApart(ctx, models, fileName, func(write func([]byte) error) error {
		if was, err := checkpoint.ReadFile(ctx, models, fileName); err == nil && bytes.Equal(was, text) {
			return nil
		}
		return write(text)
	})
}
