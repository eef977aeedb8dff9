// Package trained makes the tables that servers or a checkpoint hold and the job they are of
// one model, writes it with ps/artifact, and opens it again with the job in it.
package trained

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"google.golang.org/grpc"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	psclient "github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/shard"
)

// serversSilentMax is how long an export waits for a server: longer than an election or a
// restart takes.
const serversSilentMax = 2 * time.Minute

// Tunnel is the coordinator of a cluster whose servers can only be dialled with more options.
type Tunnel struct {
	control.API
	Options []grpc.DialOption
}

// FromServers writes the model of a job that stands still from the servers that
// hold it. An artifact of the same model that is there already is kept. told hears which
// share of the weights it has read.
func FromServers(ctx context.Context, c control.API, self *identity.Source, s *proto.JobStatus, dir string, told func(share float64)) (m *artifact.Manifest, err error) {
	if m, err := artifact.ReadManifest(dir); err == nil && m.StateHash == s.GetModelHash() && m.StateHash != "" {
		return m, nil // the run was killed behind this point and resumed
	}
	groups, err := c.Groups(ctx, control.NameOf(s))
	if err != nil {
		return nil, err
	}
	options := []grpc.DialOption{grpc.WithTransportCredentials(self.Dialer(identity.PS)), grpc.WithNoProxy()}
	if t, ok := c.(Tunnel); ok {
		options = append(options, t.Options...)
	}
	ps := psclient.Dial(groups.GetJob(), groups.GetRun(), options...)
	ps.EndAfter(serversSilentMax)
	defer func() { err = errors.Join(err, ps.Close()) }()
	routes := psclient.RoutesOf(groups.GetShards())
	slices.SortFunc(routes, func(a, b psclient.Route) int { return int(a.Shard) - int(b.Shard) })
	ps.SetRoutes(routes)
	version, err := ps.Version(ctx)
	if err != nil {
		return nil, err
	}
	version = max(version, groups.GetFinalVersion()) // a server that has just started may still be replaying its log
	j, err := job.FromJSON(s.GetSpec())
	if err != nil {
		return nil, fmt.Errorf("spec of job %s from the coordinator: %w", s.GetJob(), err)
	}
	schema, _, err := ps.Describe(ctx, version)
	if err != nil {
		return nil, err
	}
	about, err := About(j, s.GetTrainedSpec(), schema.Tables, schema.Phase)
	if err == nil {
		err = AttachAs(ctx, &about, *j, s.GetJob(), "")
	}
	if err == nil {
		about.DataVersions, err = checkpoint.DataVersionsOf(s.GetSnapshot())
	}
	if err != nil {
		return nil, err
	}
	about.SpecDigest, about.StateHash, about.Fields = s.GetSpecDigest(), s.GetModelHash(), checkpoint.FieldsOf(s)
	about.MeasuredScores = checkpoint.MeasuredScoresOf(s)
	final := s.GetFinalStage() != nil || len(s.GetRecommender()) > 0
	for _, score := range s.GetScores() {
		if score.GetStage() == s.GetStage() && score.GetVersion() == version && score.GetCalibration() == nil && !score.GetSampled() && score.GetFinal() == final { // else the model has changed since
			about.Scores = append(about.Scores, checkpoint.ScoreOf(score))
		}
	}
	src := &followed{Source: artifact.FromServers(ps, routes, version, about.Tensors), told: told}
	for _, t := range s.GetTables() {
		src.all += t.GetParameters()
	}
	if m, err = writeTrained(ctx, j, dir, about, src); err != nil {
		return nil, err
	}
	return m, checkReported(m, s.GetTables())
}

// followed reports how much of a model has been read.
type followed struct {
	artifact.Source
	told      func(share float64)
	read, all uint64 // weights
}

func (f *followed) Read(ctx context.Context, i int, rows func(int, []shard.Key, []float32) error, dense func(uint16, []float32) error) error {
	return f.Source.Read(ctx, i, func(table int, keys []shard.Key, weights []float32) error {
		f.read += uint64(len(weights))
		f.told(float64(f.read) / float64(max(f.all, f.read)))
		return rows(table, keys, weights)
	}, dense)
}

// checkReported compares what was written with what the servers reported: they
// count by columns.
func checkReported(m *artifact.Manifest, reported []*proto.TableStatus) error {
	written := map[string]int64{}
	for i, t := range m.Tables {
		for _, c := range t.Schema.Columns {
			written[c.Name] += t.Rows * embedding.RowBytes(embedding.Stored(c.Name, m.PrecisionOf(i)), c.Width)
		}
	}
	for _, t := range reported {
		if n, ok := written[t.GetName()]; ok && n != int64(t.GetBytes()) {
			return fmt.Errorf("the artifact has %d bytes of %s, the servers reported %d", n, t.GetName(), t.GetBytes())
		}
	}
	return nil
}

// FromCheckpoint exports the checkpoint at a location.
func FromCheckpoint(ctx context.Context, location, dir string) (*artifact.Manifest, error) {
	return Incrementally(ctx, location, dir, "", nil)
}

// WithExport calls do with a temporary export of the checkpoint at a location.
func WithExport(ctx context.Context, location string, do func(*artifact.Artifact) error) error {
	return InScratch(func(dir string) error {
		if _, err := FromCheckpoint(ctx, location, dir); err != nil {
			return err
		}
		return WithArtifact(ctx, dir, do)
	})
}

// WithArtifact calls do with an artifact that this process has written, and so need not verify.
func WithArtifact(ctx context.Context, dir string, do func(*artifact.Artifact) error) error {
	a, err := artifact.OpenLazily(ctx, dir)
	if err != nil {
		return err
	}
	return errors.Join(do(a), a.Close())
}

// Incrementally is FromCheckpoint, but writes an incremental artifact if the checkpoint has the changes to a store's model
// of a name, whose manifest is since. That may be nil.
func Incrementally(ctx context.Context, location, dir, name string, since *artifact.Manifest) (m *artifact.Manifest, err error) {
	err = WithCheckpoint(ctx, location, func(location string, b checkpoint.Bucket, from *checkpoint.Manifest) error {
		j, err := CheckpointJob(from, nil)
		if err != nil {
			return err
		}
		src := artifact.FromCheckpoint(b, from)
		head, err := src.Head(ctx)
		if err != nil {
			return err
		}
		about, err := AboutCheckpoint(from, head)
		if err == nil {
			err = Attach(ctx, &about, j, location)
		}
		if err != nil {
			return err
		}
		write := func(src artifact.Source) (err error) {
			m, err = writeTrained(ctx, j, dir, about, src)
			return err
		}
		if since != nil {
			if changes, err := artifact.Increment(ctx, b, from, about, name, since); err == nil {
				return write(changes)
			} else if !errors.Is(err, artifact.ErrOtherModel) {
				return err
			}
		}
		// A reader need not be allowed to list the folder, and can do without what other nodes have sorted.
		if unsorted, err := artifact.Unsorted(ctx, b, from); err == nil && len(unsorted) == 0 {
			if err = write(artifact.FromSorted(b, from)); !errors.Is(err, artifact.ErrSorted) {
				return err
			}
			slog.Warn("the export reads the whole checkpoint", "checkpoint", location, "error", err)
		}
		return write(src)
	})
	if errors.Is(err, checkpoint.ErrDamaged) || errors.Is(err, fsm.ErrSnapshot) {
		return nil, fmt.Errorf("%w; fathom checkpoint verify checks the others", err)
	}
	return m, err
}

// AboutCheckpoint is About for the model of a checkpoint, without the attached files.
func AboutCheckpoint(from *checkpoint.Manifest, head artifact.Head) (artifact.About, error) {
	j, err := CheckpointJob(from, nil)
	if err != nil {
		return artifact.About{}, err
	}
	about, err := About(j, from.TrainedSpec, head.Schema.Tables, head.Schema.Phase)
	about.SpecDigest, about.StateHash, about.Fields = from.SpecDigest, from.StateHash, from.Fields
	about.Scores, about.MeasuredScores = append(about.Scores, from.Scores...), from.MeasuredScores
	if err == nil {
		about.DataVersions, err = checkpoint.DataVersionsOf(from.Snapshot)
	}
	return about, err
}

// FromSource is FromCheckpoint with the rows and tensors of a source.
func FromSource(ctx context.Context, from *checkpoint.Manifest, dir string, about artifact.About, src artifact.Source) (*artifact.Manifest, error) {
	j, err := CheckpointJob(from, nil)
	if err != nil {
		return nil, err
	}
	return writeTrained(ctx, j, dir, about, src)
}
