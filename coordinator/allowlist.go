package coordinator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/bucket"
)

// A submitter's job is confined to the places that the cluster's operator has listed. The coordinator refuses what a request names
// outside of them. Links and the files themselves can name further places, so the job also takes an allowlist to every process.

// AllowedLocations has the absolute paths and URLs that submitters may use. In them, {user} stands for a submitter's name.
type AllowedLocations struct {
	Data, Checkpoints, Stores []string
}

// confinement is what one submitter may use. That of anybody else is nil.
type confinement struct {
	AllowedLocations
	// usual is the coordinator's folder of checkpoints, and taken are the stores of other people and of the follower.
	usual string
	taken []string
}

func (l *leader) confinementOf(who identity.Identity) *confinement {
	if who.Role != identity.Submitter {
		return nil
	}
	own := func(places []string) (all []string) {
		for _, p := range places {
			if strings.Trim(who.Name, ".") != "" { // the name ".." would widen a place
				all = append(all, strings.ReplaceAll(p, "{user}", who.Name))
			}
		}
		return all
	}
	c := &confinement{AllowedLocations: AllowedLocations{own(l.cfg.Allowed.Data), own(l.cfg.Allowed.Checkpoints), own(l.cfg.Allowed.Stores)}, usual: l.cfg.CheckpointDir}
	if f, err := l.follower.Following(); err == nil { // else there is none
		c.taken = append(c.taken, artifact.LineAt(f.GetModels()).Store)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	var claims []submission
	for _, e := range l.entries {
		claim := e.submitted
		claim.Publish = artifact.LineAt(claim.Publish).Store
		store := claim.Publish
		earlier := func(s submission) bool {
			return s.Publish == store || s.Owner != e.submitted.Owner && nested(s.Publish, store)
		}
		// A job that has failed has stored no model, and a later claim takes nothing from an earlier one.
		if store != "" && (!e.ended() || e.phase() == proto.Phase_PHASE_DONE) && !slices.ContainsFunc(claims, earlier) {
			claims = append(claims, claim)
		}
	}
	for _, s := range claims {
		if s.Owner != who.Name {
			c.taken = append(c.taken, s.Publish)
		}
	}
	return c
}

// nested reports whether one of two places is the other, or lies in it.
func nested(a, b string) bool {
	return within(a, []string{b}) == nil || within(b, []string{a}) == nil
}

func (c *confinement) allowlist() *proto.Fence {
	if c == nil {
		return nil
	}
	f := &proto.Fence{Read: c.Data, Write: slices.Concat(c.Checkpoints, c.Stores)}
	if c.usual != "" {
		f.Write = append(f.Write, c.usual)
	}
	return f
}

// confined returns the context for all that the coordinator reads and writes for a job.
func (e *entry) confined(ctx context.Context) context.Context {
	return bucket.Confine(ctx, e.submitted.Allowlist)
}

// check refuses a request that names other places. It opens none of them.
func (c *confinement) check(j *job.Job, r *proto.SubmitRequest) error {
	if c == nil {
		return nil
	}
	if len(c.Data) == 0 {
		return errors.New("this cluster lists no places for the jobs of submitters: ask its operator to start the coordinator with --allow-data")
	}
	d := j.Spec.Data
	for _, name := range d.Files() {
		at, _, err := bucket.Locate(d.Root, name)
		if err == nil {
			err = (&bucket.Allowlist{Read: c.Data}).Check(at, false)
		}
		if err != nil {
			return fmt.Errorf("spec.data: %w; move the files there, or ask the operator for --allow-data", err)
		}
	}
	models := []string{r.GetRestore()}
	if from := j.Spec.From; from != nil {
		models = append(models, from.Model, from.Replaces)
	}
	for _, model := range models {
		if err := within(model, slices.Concat(c.Data, c.allowlist().GetWrite())); err != nil {
			return fmt.Errorf("the model to continue from: %w; copy it there, or ask the operator for --allow-data", err)
		}
	}
	return c.checkWritten(j.Spec.Checkpoint.Dir, artifact.LineAt(r.GetPublish()).Store)
}

// checkWritten checks a job's folder of checkpoints and its store. Either may be empty.
func (c *confinement) checkWritten(dir, store string) error {
	if dir == "" && store == "" && c.usual == "" { // a submitter may not read the servers, which hold colleagues' models too
		return errNoCheckpointDir
	}
	if err := within(store, c.Stores); err != nil {
		return fmt.Errorf("--publish: %w; choose one of them, or ask the operator for --allow-stores", err)
	}
	if err := within(dir, c.Checkpoints); err != nil && dir != c.usual {
		return fmt.Errorf("spec.checkpoint.dir: %w; leave it out, or ask the operator for --allow-checkpoints", err)
	}
	for _, written := range []string{dir, store} {
		if written != "" && within(written, c.taken) == nil {
			return fmt.Errorf("%s is a model store to which somebody else publishes, or lies in one: choose another folder", written)
		}
	}
	if store != "" && slices.ContainsFunc(c.taken, func(taken string) bool { return taken != "" && nested(store, taken) }) {
		return fmt.Errorf("%s contains a model store to which somebody else publishes: choose a folder of your own in it", store)
	}
	return nil
}

// within fails unless a location is empty, or in one of some places.
func within(location string, places []string) error {
	at, err := bucket.Parse(location)
	if err != nil || location == "" {
		return err
	}
	return (&bucket.Allowlist{Read: places}).Check(at, false)
}
