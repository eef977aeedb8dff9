// Package spare keeps large buffers for reuse by any thread.
package spare

import "sync"

// Pool is a sync.Pool that holds only as many values as were in use at once. A plain one reserves a value for every processor,
// so a buffer that one thread takes and another gives back is allocated anew until all processors have one.
type Pool[T any] struct{ pool sync.Pool }

// filler takes the place that a sync.Pool reserves for its processor.
type filler struct{}

// Get returns a value that was put, or nil.
func (p *Pool[T]) Get() *T {
	for {
		switch v := p.pool.Get().(type) {
		case *T:
			return v
		case nil:
			return nil
		}
	}
}

// Put offers a value for reuse. The collector frees it if nobody takes it.
func (p *Pool[T]) Put(v *T) {
	p.pool.Put(&filler{})
	p.pool.Put(v)
}
