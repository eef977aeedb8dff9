package coordinator

import (
	"errors"
	"fmt"
	"time"
)

// Dispensable is an error unless a server's disk may be thrown away: every shard that it has a
// replica of must have a majority in service on other servers, unless the job has stopped waiting for its servers, or has
// ended with a checkpoint. Only the leader knows that.
func (s *Service) Dispensable(server string) error {
	l := s.led.Load()
	if l == nil {
		return errors.New("this coordinator does not lead")
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	r := l.hosted()
	now := time.Now()
	if r == nil || r.placement == nil || !r.placement.Formed {
		return nil
	}
	saved := r.ended() && !r.unsaved()
	givenUp := !r.ended() && r.loss.overdue(now)
	if saved || givenUp {
		return nil
	}
	for _, shard := range r.placement.Shards {
		if _, hosted := shard.hosted(server); !hosted {
			continue
		}
		voters, serving := 0, 0
		for _, m := range shard.Members {
			if !m.votes() {
				continue
			}
			voters++
			if g := r.reportOf(shard, m, l.nodes); m.Node != server && g.GetHasData() && g.GetError() == "" && l.nodes[m.Node].alive(now) {
				serving++
			}
		}
		if 2*serving <= voters {
			return fmt.Errorf("shard %d has only %d of its %d replicas in service on other servers", shard.ID, serving, voters)
		}
	}
	return nil
}
