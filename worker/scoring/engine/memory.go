package engine

import "sync"

// inMemory returns the rows that fill adds, outside the Go heap. On the heap, the collector would let garbage grow to the
// size of the tables. Closing the first rows frees all.
func (l layout) inMemory(fill func([]*filling) error) ([]*rows, error) {
	all, size := l.place()
	m, err := mapMemory(size)
	if err != nil {
		return nil, err
	}
	var populating sync.WaitGroup
	if len(l) == 1 { // a base fills all its room, and providing the pages takes as long as that
		populating.Go(m[:all[0].bucketsAt+bucketBytes*int(all[0].homes)].populate)
	}
	err = l.write(m, fill)
	if populating.Wait(); err != nil {
		m.release()
		return nil, err
	}
	all = l.view(m, nil)
	all[0].memory = m
	return all, nil
}

func (m region) WriteAt(p []byte, offset int64) (int, error) {
	return copy(m[offset:][:len(p)], p), nil
}
