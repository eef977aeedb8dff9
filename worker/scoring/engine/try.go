package engine

import "context"

// tryRecords is the number of empty records in a warm-up request.
const tryRecords = 64

// Try warms up every scorer, and fails if the model's scores are NaN.
func (m *Model) Try(ctx context.Context) error {
	for range cap(m.scorers) { // they take turns
		r := m.requests.Get().(*Request)
		r.Reset()
		r.N = tryRecords
		_, err := r.Score(ctx)
		m.requests.Put(r)
		if err != nil {
			return err
		}
	}
	return nil
}
