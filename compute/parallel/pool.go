package parallel

import "sync"

// Pool keeps buffers for reuse by any goroutine. Unlike a sync.Pool it drops none, so it has as many as were ever in use at once.
// The zero value is ready to use.
type Pool[T any] struct {
	mu   sync.Mutex
	idle []T
}

// Take returns an idle buffer, or else the result of create.
func (p *Pool[T]) Take(create func() T) T {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.idle) == 0 {
		return create()
	}
	last := p.idle[len(p.idle)-1]
	p.idle = p.idle[:len(p.idle)-1]
	return last
}

// Give takes back a buffer that its user is done with.
func (p *Pool[T]) Give(buffer T) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, buffer)
}
