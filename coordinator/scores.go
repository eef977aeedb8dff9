package coordinator

import (
	"fmt"
	"strconv"

	pb "google.golang.org/protobuf/proto"

	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/proto"
)

// scoresPerRecord is how many scores a record may have and be written again with one
// more.
const scoresPerRecord = 128

// scoreBytes is about what a score takes.
const scoreBytes = 100

// storedScores is how a job's scores are stored: apart from the position, which is written
// at every phase change and must not grow with them, in records that are named by the
// first score they have. Only the last record is written again.
//
// Release 0.1 kept all scores in the position. They are taken over at the
// job's next change; that release cannot go on with a job that was written since.
type storedScores struct {
	all  []*proto.Score // as read; they belong to the position then
	last int            // the first score of the last record
	n    int            // that are stored
}

// scoresKey pads the number so that the order of keys is that of the scores.
func (k keys) scores(number uint64, from int) string {
	return fmt.Sprintf("%sscores/%010d", k.job(number), from)
}

func (s *storedScores) decode(from string, value []byte) error {
	first, err := strconv.Atoi(from)
	if err != nil || first != s.n {
		return fmt.Errorf("it begins with score %s, want %d", from, s.n)
	}
	// A status, of which only the scores are set.
	record := new(proto.JobStatus)
	if err := pb.Unmarshal(value, record); err != nil {
		return err
	}
	s.all = append(s.all, record.GetScores()...)
	s.last, s.n = first, len(s.all)
	return nil
}

// positionOps are the operations that store a position, with the scores that are not stored yet;
// done is to be called once they are.
func (l *leader) positionOps(e *entry, p *position) (ops []store.Op, done func(), err error) {
	b, err := p.encode()
	if err != nil {
		return nil, nil, err
	}
	ops = []store.Op{store.Put(l.keys.plan(e.number), b)}
	next, all := e.scores, p.status.GetScores()
	if len(all) == next.n {
		return ops, func() {}, nil
	}
	if len(all) == 0 { // the job starts over
		return append(ops, store.DeleteAll(l.keys.job(e.number)+"scores/")), func() { e.scores = storedScores{} }, nil
	}
	if next.n-next.last >= scoresPerRecord {
		next.last = next.n
	}
	record, err := pb.Marshal(&proto.JobStatus{Scores: all[next.last:]})
	if err != nil {
		return nil, nil, fmt.Errorf("encode scores: %w", err)
	}
	next.n = len(all)
	return append(ops, store.Put(l.keys.scores(e.number, next.last), record)), func() { e.scores = next }, nil
}

// partBytes is about what the record of a part takes.
const partBytes = 50

// partsOp stores the parts of the training split: once, as they do not change.
func (l *leader) partsOp(e *entry, parts []*proto.Part) store.Op {
	record, err := pb.Marshal(&proto.JobStatus{Parts: parts})
	if err != nil {
		panic(fmt.Sprintf("coordinator: BUG: encode parts: %v", err))
	}
	return store.Put(l.keys.parts(e.number), record)
}

func decodeParts(value []byte) ([]*proto.Part, error) {
	record := new(proto.JobStatus)
	err := pb.Unmarshal(value, record)
	return record.GetParts(), err
}
