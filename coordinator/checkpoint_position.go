package coordinator

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/coordinator/internal/stored"
	"github.com/fathom-train/fathom/coordinator/monitor"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// positionWithSearch is what a manifest says of where its job stood: with the search so
// far, if candidates have been scored or the winner is trained.
type positionWithSearch struct {
	positionRecord
	Search []byte `json:"search,omitempty"` // as searchRecord.encode has it
}

// positionAt is the job's position as it was when the shards reached a step of the
// stage under way, and its search. A checkpoint is committed after the job has gone
// on, so what came later is taken back. A score of exactly that step is dropped as
// well: it is computed again, with the same result, and what follows from it is
// decided by the same code. While candidates are scored the shards stand still:
// then the search goes on behind the generations that are stored.
func (r *run) positionAt(step uint64) (*position, *searchRecord) {
	p, record := r.position.clone(), r.record
	s := p.status
	s.Step = step
	if r.phase() != proto.Phase_PHASE_SEARCHING || step != p.LastStep {
		r.trainingAt(p, step)
		if p.SearchModel != modelWinner {
			record = nil
		}
	}
	s.Checkpoints, s.RestoredFrom, s.CheckpointError = nil, "", ""
	s.Error, s.ErrorIsInput, s.Detail, s.ModelHash = "", false, "", ""
	s.ErrorCause = ""
	s.ErrorFile = ""
	s.Spec, s.Tables, s.Usage, s.Resharding, s.Parts = nil, nil, nil, nil, nil // the workers tell the parts again
	p.Then, p.Origin, p.Generation, p.Pinned, p.CPU = nil, nil, 0, nil, nil
	p.Placed = false
	p.Restarts = 0
	p.Turn = 0
	return p, record
}

// trainingAt takes a position back to the training behind a step.
func (r *run) trainingAt(p *position, step uint64) {
	if p.stage() == stageScoringServed { // no step has been made
		return
	}
	s := p.status
	stageTraining.enter(p)
	r.trainTo(p, uint64(r.sequence().Stop(int64(max(step-p.Start, 1))-1)))
	if p.inFinalStage() { // all other scores are older
		s.Scores = slices.DeleteFunc(s.Scores, (*proto.Score).GetFinal)
		if s.FinalStage != nil {
			s.FinalStage.Level = nil
		}
		return
	}
	scores := s.Scores
	s.Scores = nil
	for _, score := range scores {
		if score.GetSplit() != splitTest && !score.GetCalibrated() && score.GetVersion() < step {
			s.Scores = append(s.Scores, score)
		}
	}
	p.Factor = monitor.Judge(r.job, s.GetSplits(), p.stageScores()).Factor
	s.LearningRateFactor, s.Stopped = p.Factor, ""
}

func encodeWithSearch(p *position, search *searchRecord) ([]byte, error) {
	r, err := p.record()
	if err != nil {
		return nil, err
	}
	at := positionWithSearch{positionRecord: r}
	if search != nil {
		at.Search = search.encode()
	}
	return json.Marshal(at)
}

func decodeWithSearch(b []byte) (*position, *searchRecord, error) {
	p, err := decodePosition(b)
	if err != nil {
		return nil, nil, err
	}
	var at positionWithSearch
	if err := json.Unmarshal(b, &at); err != nil {
		return nil, nil, err
	}
	if at.Search == nil {
		return p, nil, nil
	}
	search, err := decodeSearch(at.Search)
	if err != nil {
		return nil, nil, fmt.Errorf("search: %w", err)
	}
	return p, search, nil
}

// manifestSource is a checkpoint a new job goes on from.
type manifestSource struct {
	// job is the new one, with what it left open as the checkpoint's has it.
	job      *job.Job
	origin   origin
	position *position
	search   *searchRecord
	snapshot []byte
	// restoresBest: the stage that the checkpoint is of ends with the model of its best validation.
	restoresBest bool
}

// readSource reads the manifest of the checkpoint at a location and refuses it
// when the job has other tables, naming every difference.
func readSource(ctx context.Context, j *job.Job, location string) (*manifestSource, error) {
	if err := stored.CheckLocation(location); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, manifestTimeout)
	defer cancel()
	_, m, err := checkpoint.OpenManifest(ctx, location)
	if err != nil {
		return nil, err
	}
	p, search, err := decodeWithSearch(m.Position)
	if err != nil {
		return nil, fmt.Errorf("position of the checkpoint: %w", err)
	}
	if control.Ended(p.status.GetPhase()) {
		return nil, errors.New("position of the checkpoint: the job has ended there")
	}
	if len(j.Spec.Auto) > 0 || j.Spec.From != nil || j.Spec.Data.NeedsFit() || j.Spec.Data.Holdout.AwaitsBound() || j.Spec.Data.LabelDelay.Open() {
		of, err := job.FromJSON(m.Spec)
		if err != nil {
			return nil, fmt.Errorf("spec of the checkpoint: %w", err)
		}
		shards := max(j.Spec.Cluster.Shards, of.Spec.Cluster.Shards)
		if j.ShardsOpen() {
			j = j.WithShards(shards) // the servers may be more than the checkpoint's
		}
		if j = j.Like(of); j.Spec.From != nil {
			if of.Spec.From == nil {
				return nil, errors.New("the job has spec.from, the checkpoint's had none: leave it out, or begin a new job")
			}
			if j, err = j.GoOn(of, uint64(of.Spec.Train.Optimizer.Since), of.Spec.From.StateHash); err != nil {
				return nil, err
			}
			j.Spec.From.KeepFindings(of.Spec.From)
		}
	}
	if (p.SearchModel == "") != (j.Spec.Search == nil) {
		return nil, errors.New("the job cannot continue from this checkpoint: one of the two has spec.search, the other has not")
	}
	if p.SearchModel == modelSupernet {
		if err := sameSupernet(m.Spec, j); err != nil {
			return nil, err
		}
	}
	// The tables are those of the stage the checkpoint is of.
	r, err := newRun(nil, &entry{name: j.Metadata.Name, spec: j.JSON(), position: p, record: search})
	if err != nil && p.SearchModel == modelWinner {
		return nil, fmt.Errorf("the job cannot continue from this checkpoint: it is of the winner of a search with other settings; another search begins from the supernet "+
			"that keep_supernet: true keeps, which is search.checkpoint in result.json (%w)", err)
	}
	if err != nil {
		return nil, fmt.Errorf("the job cannot continue from this checkpoint: %w", err)
	}
	if d := checkpoint.Differences(m.Schema, r.layout.checkpointSchema()); len(d) > 0 {
		return nil, fmt.Errorf("the job cannot continue from this checkpoint:\n  %s", strings.Join(d, "\n  "))
	}
	s := &manifestSource{job: j, position: p, search: search, snapshot: m.Snapshot, restoresBest: r.restoresBest() && !p.inFinalStage(),
		origin: origin{Location: location, Step: m.Step, Hash: m.StateHash, DataDigest: m.DataDigest}}
	return s, s.pinBest(ctx, m)
}

// sameSupernet refuses a checkpoint of the supernet of a job that has learned something
// else than another job's search needs. Tensors of the same size may mean different things.
func sameSupernet(spec []byte, j *job.Job) error {
	of, err := job.FromJSON(spec)
	if err != nil {
		return fmt.Errorf("spec of the checkpoint: %w", err)
	}
	if of.Spec.Search == nil {
		return errors.New("spec of the checkpoint: it has no search, and the checkpoint is of a supernet")
	}
	if has, wants := of.Learns(), j.Learns(); has != wants {
		return fmt.Errorf("the job cannot continue from this checkpoint: its supernet has learned %s; strategy %s with the other settings of spec.search needs one that has learned %s: "+
			"take the strategy, gates, pruning, rows and oov of the checkpoint's job (strategy %s), or train a supernet without --restore", has, j.Spec.Search.Strategy, wants, of.Spec.Search.Strategy)
	}
	return nil
}

// positionFrom is the position of a new job that goes on from a checkpoint.
func positionFrom(from *manifestSource, j *job.Job, now time.Time) *position {
	p := from.position.clone()
	p.Generation, p.Origin = 1, &from.origin
	p.Then = &target{Phase: p.status.GetPhase(), Split: p.Split, LastStep: p.LastStep}
	// The workers must find the same data again; see inspected.
	p.Digest, p.Split, p.EnteredNano = "", "", now.UnixNano()
	s := p.status
	s.Job, s.Phase, s.RestoredFrom = j.Metadata.Name, proto.Phase_PHASE_PENDING, from.origin.Location
	s.Epochs, s.SpecDigest = uint64(j.Spec.Train.Epochs), j.Digest()
	s.CreatedUnixNano, s.StartedUnixNano, s.EndedUnixNano = now.UnixNano(), 0, 0
	return p
}
