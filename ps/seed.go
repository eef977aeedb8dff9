package ps

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"sync/atomic"

	pb "google.golang.org/protobuf/proto"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/replica"
)

// referenceMagic begins a snapshot that is only a RestoreSource. Whoever loads it, after a restart or as a new replica,
// builds the state from that checkpoint.
const referenceMagic = "FATHREF1"

// referenceMax bounds such a snapshot, which may have a job in it.
const referenceMax = 16 << 20

// seeder writes the snapshot that a group begins from, and loads the group's snapshots.
type seeder struct {
	server *Server
	order  *proto.GroupOrder
	schema fsm.Schema
	// built is the state of the snapshot that was just written, so that it need not be read back.
	built atomic.Pointer[fsm.State]
}

// write writes the rows and tensors of a checkpoint that belong to the shard, however the checkpoint was cut, or a
// reference to them. Every replica reads the checkpoint by itself.
func (s *seeder) write(ctx context.Context, to io.Writer) error {
	from := s.order.GetRestore()
	state, err := s.build(ctx, from)
	if err != nil {
		return err
	}
	s.built.Store(state)
	if from.GetChained() {
		text, err := pb.MarshalOptions{Deterministic: true}.MarshalAppend([]byte(referenceMagic), from)
		if err == nil {
			_, err = to.Write(text)
		}
		return err
	}
	v := state.View()
	defer v.Release()
	_, err = v.WriteTo(to)
	return err
}

func (s *seeder) build(ctx context.Context, from *proto.RestoreSource) (*fsm.State, error) {
	read := readShard
	if from.GetHeir() {
		read = s.server.inherit
	}
	state, err := read(bucket.Confine(ctx, s.order.GetFence()), from, s.schema, keysOf(s.order))
	switch {
	case err == nil:
		return state, nil
	case from.GetLocation() == "":
		return nil, fmt.Errorf("begin shard %d: %w: %w", s.order.GetShard(), errVectors, err)
	}
	return nil, fmt.Errorf("restore shard %d from %s: %w: %w", s.order.GetShard(), from.GetLocation(), errCheckpoint, err)
}

// load is replica.Config.Load.
func (s *seeder) load(ctx context.Context, into *fsm.State, snapshot io.Reader) error {
	if state := s.built.Swap(nil); state != nil {
		into.Adopt(state)
		return nil
	}
	magic := make([]byte, len(referenceMagic))
	n, _ := io.ReadFull(snapshot, magic) // Restore meets the error again
	if string(magic) != referenceMagic {
		return into.Restore(io.MultiReader(bytes.NewReader(magic[:n]), snapshot))
	}
	text, err := io.ReadAll(io.LimitReader(snapshot, referenceMax))
	if err != nil {
		return err
	}
	from := new(proto.RestoreSource)
	if err := pb.Unmarshal(text, from); err != nil {
		return err
	}
	state, err := s.build(ctx, from)
	if err != nil {
		return fmt.Errorf("%w: %v", replica.ErrElsewhere, err) // not errCheckpoint: the job can wait for the store
	}
	into.Adopt(state)
	return nil
}

// close frees a state that no group has taken.
func (s *seeder) close() {
	if state := s.built.Swap(nil); state != nil {
		state.Close()
	}
}
