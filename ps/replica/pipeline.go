package replica

import (
	"errors"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/fathom-train/fathom/compute/parallel"
)

// pipeline carries a leader's entries to one follower, with remedies for two
// things that raft's own pipeline does.
//
// It takes the answers off it without delay. Raft stops reading them at the first
// that is no success, as when the connection broke; a request that is being sent
// at that moment would then wait for ever for its turn, and the follower would get
// no entry any more while this leader lives, nor could raft be stopped.
//
// And it tells the follower at once what is committed. Raft does so with the next
// entries, or after CommitTimeout, and a worker that waits for the version of a
// follower sends no entries meanwhile.
type pipeline struct {
	raft.AppendPipeline
	transport *transport
	answers   chan raft.AppendFuture
	news      chan struct{} // to tell, capacity 1
	closed    chan struct{}
	once      sync.Once

	// turn lets one message be sent at a time. It holds the last one as it would be
	// repeated now, without entries; nil: there is none. A channel, as sending may take
	// long, for which the time of a simulation does not wait behind a mutex.
	turn chan *raft.AppendEntriesRequest
	// own are the messages that raft knows nothing of.
	own sync.Map // *raft.AppendEntriesRequest
}

// answersMax is more than raft sends before it notices that nobody reads.
const answersMax = 256

// AppendEntriesPipeline opens a pipeline that ends with the transport.
func (t *transport) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	inner, err := t.openPipeline(id, target)
	if err != nil {
		return nil, err
	}
	p := &pipeline{AppendPipeline: inner, transport: t, answers: make(chan raft.AppendFuture, answersMax),
		turn: make(chan *raft.AppendEntriesRequest, 1), news: make(chan struct{}, 1), closed: make(chan struct{})}
	t.mu.Lock()
	defer t.mu.Unlock()
	p.turn <- t.told[id]
	p.rouse()
	if t.shut {
		return nil, errors.Join(raft.ErrTransportShutdown, inner.Close())
	}
	t.open[p] = struct{}{}
	go p.forward()
	go p.tell()
	return p, nil
}

// onCommitted makes the pipelines tell the followers. It never blocks.
func (t *transport) onCommitted(index uint64) {
	t.committed.Store(index)
	t.mu.Lock()
	defer t.mu.Unlock()
	for p := range t.open {
		p.rouse()
	}
}

func (p *pipeline) rouse() { parallel.Wake(p.news) }

// AppendEntries sends a message of raft.
func (p *pipeline) AppendEntries(q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	if err := readCommands(p.transport.commands, q.Entries); err != nil {
		return nil, err
	}
	last := <-p.turn
	defer func() { p.turn <- last }()
	future, err := p.send(q, a)
	if err != nil {
		return nil, err
	}
	if p.transport.log != nil {
		p.transport.log.onSent(q.Entries)
	}
	last = behind(q)
	p.rouse() // something may have been committed while it was written
	return future, nil
}

// send passes a message on unless its term is over. The caller has the turn.
func (p *pipeline) send(q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	if p.transport.deposed(q.Term) {
		return nil, errDeposed
	}
	return p.AppendPipeline.AppendEntries(q, a)
}

// behind returns a message as it would be repeated once it is answered, without entries.
func behind(q *raft.AppendEntriesRequest) *raft.AppendEntriesRequest {
	empty := *q
	empty.Entries = nil
	if n := len(q.Entries); n > 0 {
		empty.PrevLogEntry, empty.PrevLogTerm = q.Entries[n-1].Index, q.Entries[n-1].Term
	}
	return &empty
}

// tell sends what raft would send after CommitTimeout as soon as there is something
// to be told: a message like the last one, of the same term, without entries.
func (p *pipeline) tell() {
	for {
		select {
		case <-p.news:
		case <-p.closed:
			return
		}
		last := <-p.turn
		// Entries that the follower does not have yet come with the news.
		if at := p.transport.committed.Load(); last != nil && at > last.LeaderCommitIndex && at <= last.PrevLogEntry {
			q := *last
			q.LeaderCommitIndex, last.LeaderCommitIndex = at, at
			p.own.Store(&q, nil)
			// Raft learns of a broken connection or a newer term with its next message.
			_, _ = p.send(&q, new(raft.AppendEntriesResponse))
		}
		p.turn <- last
	}
}

// Consumer returns the answers to raft's messages.
func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.answers }

func (p *pipeline) forward() {
	for {
		select {
		case a := <-p.AppendPipeline.Consumer():
			if _, own := p.own.LoadAndDelete(a.Request()); own {
				continue
			}
			select {
			case p.answers <- a:
			case <-p.closed:
				return
			}
		case <-p.closed:
			return
		}
	}
}

// Close leaves the transport.
func (p *pipeline) Close() error {
	p.once.Do(func() { close(p.closed) })
	p.transport.mu.Lock()
	delete(p.transport.open, p)
	p.transport.mu.Unlock()
	return p.AppendPipeline.Close()
}
