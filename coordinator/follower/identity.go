package follower

import (
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/unicode15"
)

// Written stands for a job's name and settings as its file has them, before a model store in spec.from is resolved.
func Written(j *job.Job) string {
	from := ""
	if j.Spec.From != nil {
		from = j.Spec.From.Model
	}
	return unicode15.Escape(fmt.Sprintf("%q %s %q %v", j.Metadata.Name, j.Digest(), from, j.Spec.Budget))
}

// identity is the same for every training of a job file on the same data. It is empty until the data are known.
func (p *Publication) identity(e *Job) string {
	if e.Data == "" {
		return ""
	}
	return fmt.Sprintf("%.16x", sha256.Sum256([]byte(p.Written+e.Data)))
}

type identityKey struct{}

// IdentityOf returns the identity of the job whose model is published with a context, or "".
func IdentityOf(ctx context.Context) string {
	identity, _ := ctx.Value(identityKey{}).(string) // other callers give none
	return identity
}

// begin tells the store of a job that trains. One that continues from a checkpoint has begun earlier.
func (p *Publication) begin(ctx context.Context, e *Job) error {
	if !e.underWay() || e.Data == "" || e.Number == p.begun || e.GetRestoredFrom() != "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, manifestTimeout)
	defer cancel()
	if err := p.Storage.Begin(ctx, p.Models, p.identity(e)); err != nil {
		return err
	}
	p.begun = e.Number
	return nil
}
