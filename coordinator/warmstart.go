package coordinator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/coordinator/internal/stored"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// changePrefix begins the notices that say how a warm start differs from the earlier job.
const changePrefix = "warm start: "

// predecessor is the earlier model of a warm start (spec.from).
type predecessor struct {
	job       *job.Job // the new one, as it goes on
	origin    origin
	source    *checkpoint.Source
	inherited []*proto.Inherited
	// changes are the differences between the two jobs that change scores.
	changes []*proto.Notice
	// unlearns names the changes after which training from scratch is better, if there are any.
	unlearns string
}

// readModel reads what the model at a location is, and says where it lies: a place of models stands for its newest.
func (l *leader) readModel(ctx context.Context, location string) (at string, of *checkpoint.Source, err error) {
	if err := stored.CheckLocation(location); err != nil {
		return "", nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, manifestTimeout)
	defer cancel()
	if l.cfg.Storage != nil {
		if at, err = l.cfg.Storage.Newest(ctx, location); err != nil {
			return "", nil, err
		}
	}
	at = cmp.Or(at, location)
	err = checkpoint.With(ctx, at, func(b checkpoint.Bucket) (err error) {
		of, err = checkpoint.ReadSource(ctx, b)
		return err
	})
	return at, of, err
}

// readPredecessor reads what the model at spec.from.model is, and how the job goes on from it.
func (l *leader) readPredecessor(ctx context.Context, j *job.Job) (*predecessor, error) {
	location, of, err := l.readModel(ctx, j.Spec.From.Model)
	if err != nil {
		return nil, err
	}
	if of.Compact {
		return nil, errors.New("the model was fitted into a budget and no longer has whole keys: continue from its checkpoint, or name the working directory or the model store that has it")
	}
	version, err := updatesOf(of)
	if err != nil {
		return nil, err
	}
	before, err := job.FromJSON(of.Spec)
	if err != nil {
		return nil, fmt.Errorf("spec of the model: %w", err)
	}
	before.Spec.Data = before.Spec.Data.WithForms(checkpoint.FormsOf(of.Fields))
	shape, err := foundShape(ctx, j, before, location, of)
	if err != nil {
		return nil, err
	}
	before = cmp.Or(shape.job, before)
	next, err := j.GoOn(before, version, of.StateHash)
	if err != nil {
		return nil, err
	}
	if next, err = l.withReplaced(ctx, next, version); err != nil {
		return nil, err
	}
	next = next.WithRowsBefore(int64(of.Rows)).WithEarlierRecords(before, cmp.Or(version, of.Step), of.Artifact)
	next.Spec.From.Cuts, next.Spec.From.Sifted = shape.cuts, shape.sifted
	layout, err := newLayout(next)
	if err != nil {
		return nil, err
	}
	p := &predecessor{job: next, source: of, origin: origin{Location: location, Step: of.Step, Hash: of.StateHash,
		WarmStart: true, Version: version, Artifact: of.Artifact, Frozen: map[string]string{}, Missing: checkpoint.EverMissing(of.Fields)}}
	changes, err := next.Changes(before)
	if err != nil {
		return nil, err
	}
	if len(changes) > 0 {
		if p.unlearns, err = next.Unlearns(before, j.Spec.From.NewLayers); err != nil {
			return nil, err
		}
	}
	changes = append(changes, shape.notices...)
	if of.Artifact && next.Spec.From.Schedule == job.ScheduleContinue {
		changes = append(changes, "spec.from.schedule is continue, and an artifact has no step count: the warm-up and the schedule start over")
	}
	if from := next.Spec.From; next.Spec.Budget.Any() && !of.Artifact && (version < of.Step || shape.job != nil) { // a winner's updates are counted anew
		from.SearchRows, from.SearchSteps = of.Rows, version
	} else if due := from.SearchDue(of.Rows, version); due != "" {
		changes = append(changes, due)
	}
	for _, c := range changes {
		l.log.Warn("the warm start changes the model", "job", j.Metadata.Name, "change", c)
		p.changes = append(p.changes, &proto.Notice{Text: changePrefix + c})
	}
	for _, f := range before.Spec.Data.Begun() {
		if f.Vectors.Frozen {
			p.origin.Frozen[f.Name] = f.Vectors.Digest
		}
	}
	for _, name := range before.Spec.Data.Constants() {
		if d := next.Spec.Data; slices.ContainsFunc(d.Fields, func(f job.Field) bool { return f.Name == name && f.NeedsFit() }) ||
			slices.ContainsFunc(d.Dense, func(in job.DenseInput) bool { return in.Name == name && in.Standardized() && in.Deviation == 0 }) {
			p.origin.Constants = append(p.origin.Constants, name)
		}
	}
	moves, err := next.Moves(before)
	if err != nil {
		return nil, err
	}
	p.origin.Rearranged = len(moves) > 0 || shape.job != nil || before.Spec.Model.FieldScales ||
		next.Spec.Data.VectorsOpen() // wide vectors widen the embedding
	some := shape.job != nil
	for _, part := range of.Inherit(layout.checkpointSchema()) {
		some = some || part.Weights > 0
		taken := part.String()
		if _, moved := moves[part.Name]; moved {
			taken = "continues, with fields, dense inputs and classes matched by name"
		}
		if shape.job == nil { // else its notice says what is kept
			p.inherited = append(p.inherited, &proto.Inherited{Name: part.Name, Taken: taken})
		}
	}
	for _, f := range next.Spec.Data.Begun() {
		if f.Vectors.Width == 0 { // the workers have not read them yet
			p.inherited = append(p.inherited, &proto.Inherited{Name: f.Name, Taken: "begins with its vectors; what is not as wide as they are starts afresh"})
		}
	}
	if !some {
		return nil, errors.New("the job has no table, column or tensor of that model: there is nothing to continue from")
	}
	return p, nil
}

// withReplaced gives a warm start from a retrained model of so many steps the calendar of the model that it replaces.
func (l *leader) withReplaced(ctx context.Context, j *job.Job, steps uint64) (*job.Job, error) {
	if j.Spec.From.Replaces == "" {
		return j, nil
	}
	_, of, err := l.readModel(ctx, j.Spec.From.Replaces)
	if err != nil {
		return nil, err
	}
	replaced, err := job.FromJSON(of.Spec)
	if err != nil {
		return nil, fmt.Errorf("spec of the replaced model: %w", err)
	}
	return j.Replacing(replaced, steps), nil
}

// updatesOf is how many steps the optimizers of a model have counted. Those of an artifact begin
// anew.
func updatesOf(of *checkpoint.Source) (uint64, error) {
	if of.Artifact {
		return 0, nil
	}
	at, err := decodePosition(of.Position)
	if err != nil {
		return 0, fmt.Errorf("position of the checkpoint: %w", err)
	}
	switch at.SearchModel {
	case modelSupernet:
		return 0, errors.New("the checkpoint is of the supernet of a search: continue from the model that was trained with its winner")
	case modelWinner:
		return of.Step - at.Start, nil
	}
	return of.Step, nil
}

// goOn changes the position of a new job to that of one with a predecessor.
func (p *predecessor) goOn(at *position) {
	at.Generation = 1
	at.inherit(&p.origin)
	at.status.Inherited, at.status.Notices = p.inherited, bounded(p.changes)
}

// inherit lets a position begin behind the steps of an earlier model.
func (p *position) inherit(from *origin) {
	p.Origin = from
	p.Start = from.Version
	p.LastStep = from.Version
	p.status.Step = from.Version
}

// notices returns all that a run has to say once its data are known: first what a warm start changes,
// then what the workers found. stage is the job with its defaults for so many training rows.
func (r *run) notices(stage *job.Job, rows int64, data *proto.DataReport) []*proto.Notice {
	// A restored job has the workers' notices already, from its checkpoint.
	all := slices.DeleteFunc(slices.Clone(r.position.status.GetNotices()), func(n *proto.Notice) bool { return !strings.HasPrefix(n.GetText(), changePrefix) })
	from := cmp.Or(r.position.Origin, &origin{})
	var texts []string
	for _, f := range stage.Spec.Data.Begun() {
		if f.Vectors.Frozen && cmp.Or(from.Frozen[f.Name], f.Vectors.Digest) != f.Vectors.Digest {
			texts = append(texts, changePrefix+"the frozen vectors of field "+f.Name+" have changed: they replace those that the network was trained with")
		}
	}
	for _, name := range from.Constants {
		if !slices.Contains(stage.Spec.Data.Constants(), name) {
			texts = append(texts, changePrefix+name+" was constant or empty so far, and is now fitted on the new data: the model begins to learn from it")
		}
	}
	texts = append(texts, stage.EarlyEviction(rows), stage.NoFinalStage())
	texts = append(texts, stage.Idle(rows)...)
	return bounded(slices.Concat(all, noticesOf(texts...), data.GetNotices()))
}

// noticesOf returns a notice for each text that is not empty.
func noticesOf(texts ...string) (all []*proto.Notice) {
	for _, text := range texts {
		if text != "" {
			all = append(all, &proto.Notice{Text: text})
		}
	}
	return all
}

// restoreSource is what the groups begin from; nil: from new rows. A checkpoint of the job itself has
// the vectors already that its fields began with.
func (r *run) restoreSource() *proto.RestoreSource {
	var s *proto.RestoreSource
	from := r.position.Origin
	if from != nil {
		s = &proto.RestoreSource{Location: from.Location, Step: from.Step, Heir: from.WarmStart, Version: from.Version, Artifact: from.Artifact, Chained: from.Chained}
		if from.Rearranged {
			s.RearrangeFor = r.stageSpec
		}
		s.Amends = from.Chained && from.Amends
		if from.WarmStart && !r.position.inFinalStage() && r.job.Calendar() != nil {
			s.ForgetFor = r.stageSpec
		}
	}
	if len(r.job.Spec.Data.Begun()) > 0 && (from == nil || from.WarmStart) {
		if s == nil {
			s = &proto.RestoreSource{Heir: true}
		}
		s.Vectors = r.stageSpec
	}
	return s
}
