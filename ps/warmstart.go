package ps

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
)

// inherit builds a shard's first state in a warm start: from another job's model, from files of pretrained vectors, or from both.
func (s *Server) inherit(ctx context.Context, from *proto.RestoreSource, schema fsm.Schema, keys shard.Range) (*fsm.State, error) {
	builder, err := fsm.NewWarmStartBuilder(schema, from.GetVersion(), keys)
	if err != nil {
		return nil, err
	}
	defer builder.Close()
	switch {
	case from.GetLocation() == "":
	case from.GetArtifact():
		err = inheritArtifact(ctx, from, builder)
	default:
		err = s.inheritCheckpoint(ctx, from, schema, keys, builder)
	}
	if err == nil && len(from.GetForgetFor()) > 0 {
		err = forget(ctx, from.GetForgetFor(), keys, builder)
	}
	if err == nil && len(from.GetVectors()) > 0 {
		err = s.inheritVectors(ctx, from.GetVectors(), builder)
	}
	if err != nil {
		return nil, err
	}
	return builder.Finish(seedIndex), nil
}

// inheritCheckpoint takes over what belongs to the shard: from the state that this server still holds, if that is the
// checkpoint's, or else from the files that have its keys or its tensors.
func (s *Server) inheritCheckpoint(ctx context.Context, from *proto.RestoreSource, schema fsm.Schema, keys shard.Range, builder *fsm.WarmStartBuilder) (err error) {
	b, m, err := openCheckpoint(ctx, from)
	if err != nil {
		return err
	}
	earlier := m.TrainedSpec
	if len(earlier) == 0 {
		earlier = m.Spec
	}
	if err := s.reshape(ctx, builder, b, m, earlier, from.GetRearrangeFor()); err != nil {
		return err
	}
	wanted := map[uint32]bool{}
	for _, t := range m.Schema.Dense {
		wanted[t.ID] = slices.ContainsFunc(schema.Dense, func(d fsm.DenseTensor) bool { return d.Name == t.Name })
	}
	files := slices.DeleteFunc(slices.Clone(m.Files), func(f checkpoint.File) bool {
		return !f.Overlaps(keys) && !slices.ContainsFunc(f.Dense, func(id uint32) bool { return wanted[id] })
	})
	same := len(files) == 1 && files[0].Lo == uint64(keys.Lo) && files[0].Hi == uint64(keys.Hi)
	taken := false
	if held := s.retained.take(keys); held != nil {
		taken = same && fmt.Sprintf("%x", held.Hash()) == files[0].Hash
		if taken && (builder.Converts() || !builder.TakeOver(held)) {
			err = builder.Drain(ctx, held)
		}
		held.Close()
	}
	if !taken {
		err = inheritFiles(ctx, b, files, builder)
	}
	if err != nil {
		return err
	}
	if taken && !from.GetChained() {
		s.cfg.Logger.Info("a shard takes over the rows that the server holds", "job", schema.Job, "step", m.Step)
	}
	if from.GetChained() {
		s.cfg.Logger.Info("a shard continues from the last model", "job", schema.Job, "step", m.Step, "in_memory", taken)
		if same && from.GetAmends() {
			return amend(ctx, b, files[0], builder)
		}
		if same && m.Extensible() {
			builder.Track(files[0].Hash)
		}
	}
	return nil
}

// amend lets the new job's checkpoints include the changes of a file, if that is incremental.
func amend(ctx context.Context, b checkpoint.Bucket, f checkpoint.File, builder *fsm.WarmStartBuilder) (err error) {
	if len(f.Bases) == 0 {
		return nil
	}
	r, err := checkpoint.OpenFile(ctx, b, f)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	c, err := fsm.NewCheckpointReader(r)
	if err != nil {
		return err
	}
	return builder.Amend(c)
}

// forget evicts the rows that have expired by a job's calendar, and lets its counts fade.
func forget(ctx context.Context, spec []byte, keys shard.Range, builder *fsm.WarmStartBuilder) error {
	j, err := job.FromJSON(spec)
	if err != nil {
		return err
	}
	c := j.Calendar()
	if c == nil || j.Spec.From == nil {
		return errors.New("the job has no calendar to forget by")
	}
	if len(c.ReplacedSteps) > 0 {
		if err := inheritAges(ctx, j.Spec.From.Replaces, c.ReplacedSteps, keys, builder); err != nil {
			return fmt.Errorf("ages of the rows in %s: %w", j.Spec.From.Replaces, err)
		}
	}
	builder.Forget(c.EvictBefore, j.LastingKeys(), c.Fade)
	return nil
}

// inheritAges gives the rows of a retrained model the ages that they have in the checkpoint at a location.
func inheritAges(ctx context.Context, location string, marks []uint64, keys shard.Range, builder *fsm.WarmStartBuilder) (err error) {
	b, m, err := checkpoint.OpenManifest(ctx, location)
	if err != nil {
		return err
	}
	for _, f := range m.Files {
		if !f.Overlaps(keys) {
			continue
		}
		if err := withFile(ctx, b, f, func(r *fsm.CheckpointReader) error { return builder.AddAges(r, marks) }); err != nil {
			return err
		}
	}
	return nil
}

// Shape is a smaller model that a budget's search has cut out of a checkpoint. It shares the checkpoint's tables.
type Shape struct {
	// Spec is the smaller model's job, and Dense has its tensors.
	Spec  []byte
	Dense [][]float32
	// Sources has, for each of its tables, the id of the checkpoint's table that supplies the rows.
	Sources []int
	// Maps has, for each of its tables, the matrix that projects these rows, or nothing if they stay as they are.
	Maps [][]float32
}

// reshape is rearrange for a checkpoint, which is first cut to a shape of its search if the job names one.
func (s *Server) reshape(ctx context.Context, builder *fsm.WarmStartBuilder, b checkpoint.Bucket, m *checkpoint.Manifest, earlier, spec []byte) error {
	if len(spec) == 0 {
		return nil
	}
	j, err := job.FromJSON(spec)
	if err != nil {
		return err
	}
	if j.Spec.From == nil || j.Spec.From.Cuts == "" {
		return rearrange(builder, earlier, spec, scalesOfCheckpoint(ctx, b, m))
	}
	if s.cfg.ReadShape == nil {
		return errors.New("the job continues a model that a search has cut, and this server has no Config.ReadShape")
	}
	shape, err := s.cfg.ReadShape(ctx, b, m.StateHash, j.Spec.From.Cuts)
	if shape == nil {
		return cmp.Or(err, fmt.Errorf("the shape that the job continues in: %w", checkpoint.ErrDamaged))
	}
	shaped, err := job.FromJSON(shape.Spec)
	if err != nil {
		return err
	}
	tables, err := shaped.StoredTables()
	if err = cmp.Or(err, rearrange(builder, shape.Spec, spec, scalesOfShape(shaped, shape))); err != nil {
		return err
	}
	if j.Spec.From.Sifted {
		builder.Sift()
	}
	builder.Reshape = func(source int) (p fsm.Projection) {
		if at := slices.Index(shape.Sources, source); at >= 0 {
			p.Schema.Name, p.Matrix = tables[at].Name, shape.Maps[at]
			for _, c := range tables[at].Columns {
				p.Schema.Columns = append(p.Schema.Columns, table.Column{Name: c.Name, Width: c.Width})
			}
		}
		return p
	}
	then := builder.Rearrange
	builder.Rearrange = func(t fsm.DenseTensor, _ []float32) (fsm.DenseTensor, []float32) {
		return then(fsm.DenseTensor{Name: t.Name, Size: len(shape.Dense[t.ID])}, shape.Dense[t.ID])
	}
	return nil
}

// rearrange makes the builder match the fields, dense inputs and classes of two jobs by name, and fold the scales of the
// earlier one. Without the second job, they are the same.
func rearrange(builder *fsm.WarmStartBuilder, earlier, spec []byte, scales tensorsOf) error {
	if len(spec) == 0 {
		return nil
	}
	before, err := job.FromJSON(earlier)
	if err != nil {
		return fmt.Errorf("job of the earlier model: %w", err)
	}
	j, err := job.FromJSON(spec)
	if err != nil {
		return err
	}
	if before.Spec.Model.FieldScales && !j.Spec.Model.FieldScales {
		if err := foldScales(builder, before, scales); err != nil {
			return fmt.Errorf("scales of the earlier model: %w", err)
		}
	}
	moves, err := j.Moves(before)
	builder.Rearrange = func(t fsm.DenseTensor, data []float32) (fsm.DenseTensor, []float32) {
		if m, moved := moves[t.Name]; moved {
			t.Size, data = m.Size(), m.Apply(data)
		}
		return t, data
	}
	for name, m := range moves {
		if m.New() {
			builder.AddTensor(fsm.DenseTensor{Name: name}, nil)
		}
	}
	return err
}

// inheritFiles reads each file once, except the first of a model with lazy tables whose header lacks the factors of the
// learning rates: they lie behind the rows that they are needed for, the same in all files.
func inheritFiles(ctx context.Context, b checkpoint.Bucket, files []checkpoint.File, builder *fsm.WarmStartBuilder) error {
	var factors []table.Factor
	add := func(r *fsm.CheckpointReader) error { return builder.Add(r, factors) }
	err := withFile(ctx, b, files[0], func(r *fsm.CheckpointReader) (err error) {
		if factors = r.Header.Factors; factors == nil && r.Header.Schema.Lazy() {
			factors, err = r.Factors()
			return err
		}
		files = files[1:]
		return add(r)
	})
	for i := 0; err == nil && i < len(files); i++ {
		err = withFile(ctx, b, files[i], add)
	}
	return err
}

// inheritArtifact does so from an exported model, which has no state of optimizers.
func inheritArtifact(ctx context.Context, from *proto.RestoreSource, builder *fsm.WarmStartBuilder) (err error) {
	a, err := artifact.OpenAt(ctx, from.GetLocation())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, a.Close()) }()
	if a.Manifest.Step != from.GetStep() {
		return fmt.Errorf("warm start from %s: the model has step %d, want %d", from.GetLocation(), a.Manifest.Step, from.GetStep())
	}
	tensors := map[string][]float32{}
	for i, t := range a.Manifest.Tensors {
		tensors[t.Name] = a.Dense(i)
	}
	if err := rearrange(builder, a.Manifest.Job, from.GetRearrangeFor(), func() (map[string][]float32, error) { return tensors, nil }); err != nil {
		return err
	}
	for i, t := range a.Manifest.Tables {
		if err := a.Scan(ctx, i, func(keys []shard.Key, weights []float32) error { return builder.AddRows(t.Schema, keys, weights) }); err != nil {
			return err
		}
	}
	for i, t := range a.Manifest.Tensors {
		builder.AddTensor(fsm.DenseTensor{Name: t.Name, Size: t.Size()}, a.Dense(i))
	}
	return nil
}

// inheritVectors reads the files of vectors that fields of a job begin with.
func (s *Server) inheritVectors(ctx context.Context, spec []byte, builder *fsm.WarmStartBuilder) error {
	read := s.cfg.ReadVectors
	if read == nil {
		return errors.New("the job has pretrained vectors, and this server has no Config.ReadVectors")
	}
	j, err := job.FromJSON(spec)
	if err != nil {
		return fmt.Errorf("job with vectors: %w", err)
	}
	plan, err := j.Embedding()
	if err != nil {
		return err
	}
	d := j.Spec.Data
	d.Root = cmp.Or(s.cfg.DataRoot, d.Root)
	for i, f := range d.Fields {
		if f.Vectors == nil {
			continue
		}
		to := plan.Tables[plan.Fields[i][0].Table].Name
		_, err := read(ctx, d, f.Name, s.cfg.Logger, func(keys []shard.Key, vectors []float32) error {
			return builder.AddVectors(to, model.Embedding, f.Vectors.Frozen, keys, vectors)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
