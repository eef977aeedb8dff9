package control

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/fathom-train/fathom/proto"
)

const (
	// indexPartBytes is how much of a blob one message has. The coordinator holds a few of them for each worker.
	indexPartBytes = 64 << 10
	// indexBytesMax bounds a blob, and all that a worker sends in one step together.
	indexBytesMax = 1 << 30
)

// CountingShape begins the shape of a pass that follows the first one, and that the workers with lanes do before their first step.
const CountingShape = "frequent values of "

// IndexStream is either end of proto.Indexing.Share.
type IndexStream interface {
	Send(*proto.IndexMessage) error
	Recv() (*proto.IndexMessage, error)
}

// SendIndexStep sends a step with its blobs, and sets its sizes.
func SendIndexStep(stream IndexStream, step *proto.IndexMessage, blobs ...[]byte) error {
	step.Sizes = nil
	for _, b := range blobs {
		step.Sizes = append(step.Sizes, uint64(len(b)))
	}
	if err := stream.Send(step); err != nil {
		return err
	}
	for _, b := range blobs {
		for part := range slices.Chunk(b, indexPartBytes) {
			if err := stream.Send(&proto.IndexMessage{Part: part}); err != nil {
				return err
			}
		}
	}
	return nil
}

// ReceiveIndexStep receives a step with its blobs.
func ReceiveIndexStep(stream IndexStream) (step *proto.IndexMessage, blobs [][]byte, err error) {
	return receiveIndexStep(stream, indexBytesMax)
}

// receiveIndexStep accepts blobs of so many bytes together.
func receiveIndexStep(stream IndexStream, room uint64) (step *proto.IndexMessage, blobs [][]byte, err error) {
	if step, err = stream.Recv(); err != nil {
		return nil, nil, err
	}
	for _, size := range step.GetSizes() {
		if size > room {
			return nil, nil, errIndexTooLarge
		}
		room -= size
		var parts [][]byte
		if err := ReceiveIndexBlob(stream, size, func(part []byte) { parts = append(parts, part) }); err != nil {
			return nil, nil, err
		}
		blobs = append(blobs, slices.Concat(parts...))
	}
	return step, blobs, nil
}

var errIndexTooLarge = fmt.Errorf("a step of the first pass has more than %d bytes", indexBytesMax)

// ReceiveIndexBlob receives the next blob of a step, and hands it to take part by part.
func ReceiveIndexBlob(stream IndexStream, size uint64, take func(part []byte)) error {
	if size > indexBytesMax {
		return errIndexTooLarge
	}
	for size > 0 {
		m, err := stream.Recv()
		if err != nil {
			return err
		}
		n := uint64(len(m.GetPart()))
		if n == 0 || n > size {
			return errors.New("the parts of a step of the first pass do not have its sizes")
		}
		take(m.GetPart())
		size -= n
	}
	return nil
}

// IndexWork does a step of the first pass, and returns the answer.
type IndexWork func(ctx context.Context, step *proto.IndexMessage, blobs [][]byte) (*proto.IndexMessage, [][]byte, error)

// ShareIndex takes part in the first pass over a job's data, and returns their index. It follows the leader until ctx ends
// or work fails.
func (s *Session) ShareIndex(ctx context.Context, join *proto.IndexMessage, work IndexWork) ([]byte, error) {
	var pace backoff
	for {
		index, again, err := s.shareIndex(ctx, join, work)
		if !again {
			return index, err
		}
		s.log.Debug("the first pass is joined again", "error", err)
		if pace.sleep(ctx); ctx.Err() != nil {
			return nil, fmt.Errorf("share the first pass over the data: %w, last: %w", ctx.Err(), err)
		}
	}
}

// shareIndex lives through one stream. again says that another one may succeed.
func (s *Session) shareIndex(ctx context.Context, join *proto.IndexMessage, work IndexWork) (index []byte, again bool, err error) {
	conn, err := s.route.get()
	if err != nil {
		return nil, !errors.Is(err, errClosed) && !errors.Is(err, errNoAddress), err
	}
	defer s.route.put(conn)
	// The node's own session notices a coordinator that hangs, and closes the connection.
	call, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := proto.NewIndexingClient(conn).Share(call)
	answer, blobs := join, [][]byte(nil)
	for err == nil {
		if err = SendIndexStep(stream, answer, blobs...); err != nil && err != io.EOF { // after EOF, receiving tells why
			break
		}
		var step *proto.IndexMessage
		if step, blobs, err = receiveIndexStep(stream, math.MaxUint64); err != nil { // a merge has the results of all workers
			break
		}
		if step.GetStep() == proto.IndexStep_INDEX_STEP_INDEX && len(blobs) == 1 {
			return blobs[0], false, nil
		}
		if answer, blobs, err = work(ctx, step, blobs); err != nil {
			return nil, false, err
		}
	}
	return nil, !final(err), fmt.Errorf("share the first pass over the data: %w", err)
}
