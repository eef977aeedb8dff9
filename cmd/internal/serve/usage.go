package serve

import (
	"sync"
	"time"

	"github.com/fathom-train/fathom/cmd/internal/serve/triton"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// usage adds up the requests to one version, for Triton's statistics.
type usage struct {
	mu                        sync.Mutex
	last                      uint64 // in milliseconds since 1970
	answered, failed, records uint64
	read, wait, score, write  time.Duration // of answered requests
	lost                      time.Duration // of failed ones
}

// add counts a request that was read completely.
func (u *usage) add(r *engine.Request) {
	s, now := &r.Stages, time.Now()
	u.mu.Lock()
	defer u.mu.Unlock()
	u.last = uint64(now.UnixMilli())
	if s.Scored.IsZero() {
		u.failed++
		u.lost += now.Sub(s.Begun)
		return
	}
	u.answered++
	u.records += uint64(r.N)
	read, wait, score, write := spans(s, now)
	u.read += read
	u.wait += wait
	u.score += score
	u.write += write
}

// refuse counts a request that has waited in vain.
func (u *usage) refuse(waited time.Duration) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.last = uint64(time.Now().UnixMilli())
	u.failed++
	u.lost += waited
}

func (u *usage) statistics(model, version string) *triton.Statistics {
	took := func(n uint64, d time.Duration) *triton.Duration {
		return &triton.Duration{Count: &n, Ns: new(uint64(d))}
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	n := u.answered
	return &triton.Statistics{Name: model, Version: version, LastInference: new(u.last), InferenceCount: new(u.records), ExecutionCount: &n,
		InferenceStats: &triton.Durations{Success: took(n, u.read+u.wait+u.score+u.write), Fail: took(u.failed, u.lost), Queue: took(n, u.wait),
			ComputeInput: took(n, u.read), ComputeInfer: took(n, u.score), ComputeOutput: took(n, u.write), CacheHit: took(0, 0), CacheMiss: took(0, 0)}}
}
