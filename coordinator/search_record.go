package coordinator

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/fathom-train/fathom/compute/supernet/strategy"
	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/proto/job"
)

// searchRecord is the stored state of a search: its space and its trials, from
// which the same search goes on. It is written once per generation, twice when
// that is screened.
type searchRecord struct {
	Survey *strategy.Survey `json:"survey"`
	Trials []strategy.Trial `json:"trials"`
	// Passes and CPUSeconds are for the report.
	Passes     int64              `json:"passes"`
	CPUSeconds map[string]float64 `json:"cpu_seconds"`

	size int // as stored
}

// encode compresses the record: widths and scores repeat much, and the store
// bounds the size of a value.
func (s *searchRecord) encode() []byte {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	if err := errors.Join(json.NewEncoder(z).Encode(s), z.Close()); err != nil {
		panic(fmt.Sprintf("coordinator: BUG: encode search: %v", err))
	}
	s.size = b.Len()
	return b.Bytes()
}

// searchBytesMax bounds a record when it is read.
const searchBytesMax = 64 << 20

func decodeSearch(b []byte) (*searchRecord, error) {
	z, err := gzip.NewReader(bytes.NewReader(b))
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(io.LimitReader(z, searchBytesMax))
	if err != nil {
		return nil, err
	}
	s := &searchRecord{size: len(b)}
	if err := json.Unmarshal(text, s); err != nil {
		return nil, err
	}
	return s, nil
}

// resume restores the search from its record; a job whose supernet is not
// surveyed yet has none.
func (s *widthSearch) resume(full *job.Job) error {
	s.trials = nil
	record := s.run.record
	if record == nil {
		return nil
	}
	space, err := searchSpace(full, record.Survey)
	if err != nil {
		return err
	}
	s.trials, err = strategy.Resume(full.SearchConfig(), space, record.Trials)
	return err
}

// withRecord adds the storing of a search record to a write.
func (s *widthSearch) withRecord(w *write, record *searchRecord) *write {
	w.ops = append(w.ops, store.Put(s.leader.keys.search(s.run.number), record.encode()))
	return w.then(func() { s.run.record = record })
}
