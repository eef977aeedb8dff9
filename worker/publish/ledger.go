package publish

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/report"
)

// ledgerDir is where a store remembers its jobs and models, also after their clusters are gone and the models are deleted.
const ledgerDir = "ledger"

// ledgerEntry is what a store remembers of one job, or of one model. With an empty key it remembers nothing.
type ledgerEntry struct{ models, key string }

// jobEntry is that of a job with an identity, as follower.IdentityOf gives it.
func jobEntry(models, identity string) ledgerEntry {
	if identity == "" {
		return ledgerEntry{}
	}
	return ledgerEntry{models, "job-" + identity}
}

// modelEntry is that of a trained model under a budget, which decides what is exported of it.
func modelEntry(models, hash string, budget job.Budget) ledgerEntry {
	sum := sha256.Sum256([]byte(budget.Serving + "\n" + budget.Cost))
	return ledgerEntry{models, fmt.Sprintf("model-%s-%.4x", hash, sum)}
}

// hashEntry begins before a model is exported under any budget. Models without it were published by earlier versions.
func hashEntry(models, hash string) ledgerEntry { return ledgerEntry{models, "model-" + hash} }

// The files of an entry. The last two have the name of a model.
const (
	beganFile     = ".began"
	claimedFile   = ".claimed"
	publishedFile = ".published" // it has been the current one
)

func (e ledgerEntry) file(suffix string) string { return ledgerDir + "/" + e.key + suffix }

// began returns when begin was first called, by the store's clock, or else the zero time.
func (e ledgerEntry) began(ctx context.Context) (time.Time, error) {
	if e.key == "" {
		return time.Time{}, nil
	}
	at, err := checkpoint.Modified(ctx, e.models, e.file(beganFile))
	if errors.Is(err, fs.ErrNotExist) {
		return time.Time{}, nil
	}
	return at, err
}

func (e ledgerEntry) begin(ctx context.Context) error {
	if at, err := e.began(ctx); err != nil || !at.IsZero() {
		return err
	}
	return e.write(ctx, beganFile, "")
}

// read returns the name in one of the entry's files, or "".
func (e ledgerEntry) read(ctx context.Context, suffix string) (string, error) {
	if e.key == "" {
		return "", nil
	}
	text, err := checkpoint.ReadFile(ctx, e.models, e.file(suffix))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return strings.TrimSpace(string(text)), err
}

func (e ledgerEntry) write(ctx context.Context, suffix, line string) error {
	if e.key == "" {
		return nil
	}
	return checkpoint.WriteFileAt(ctx, e.models, e.file(suffix), []byte(line+"\n"))
}

// Begin implements follower.Storage.
func (*Publisher) Begin(ctx context.Context, models, identity string) error {
	return jobEntry(artifact.LineAt(models).Store, identity).begin(ctx)
}

// remember enters a model of an earlier version, which knew no ledger, before it is deleted.
func remember(ctx context.Context, models, name string, r *report.Result) error {
	known, err := hashEntry(models, r.ModelHash).began(ctx)
	if err != nil || !known.IsZero() || r.Budget != nil { // the result does not have the budget as the job spelled it
		return err
	}
	return modelEntry(models, r.ModelHash, job.Budget{}).write(ctx, publishedFile, name)
}
