package cost

// Work has a number for each kind of work: how much of it a process does in a step, or the seconds that a core takes for one unit.
type Work struct {
	// A worker does these.
	Record   float64 // shuffling one record, and its loss
	Weight   float64 // the matrix products of one record, for one dense weight
	Value    float64 // the rest of the model, for one value that a record reads
	Field    float64 // decoding one field of a record, and finding its row
	Pulled   float64 // asking for one row, and taking it from the answer
	Gradient float64 // collecting one weight of the gradient of a lane

	// A server does these.
	Read    float64 // looking up one row for a pull
	Added   float64 // adding one byte of a push to the others
	Merged  float64 // the same, for each level of the tree of lanes that the pushes span
	Row     float64 // finding one row for its update, or counting its value
	Update  float64 // updating one weight of a row
	Dense   float64 // updating one dense weight
	Logged  float64 // one byte of a Raft log
	Replica float64 // what Raft does for one replica in a step, whatever its size

	// Both do these.
	Call    float64 // one side of a remote call
	Section float64 // the part of one table in a pull or a push, whatever its rows
	Byte    float64 // sending or receiving one byte, with TLS
}

// At returns the seconds that the work takes at these prices.
func (w Work) At(p Work) float64 {
	worker := w.Record*p.Record + w.Weight*p.Weight + w.Value*p.Value + w.Field*p.Field + w.Pulled*p.Pulled + w.Gradient*p.Gradient
	server := w.Read*p.Read + w.Added*p.Added + w.Merged*p.Merged + w.Row*p.Row + w.Update*p.Update + w.Dense*p.Dense + w.Logged*p.Logged + w.Replica*p.Replica
	return worker + server + w.Call*p.Call + w.Section*p.Section + w.Byte*p.Byte
}

func (m Machines) slowdown() float64 { return max(1, m.Slowdown) }
