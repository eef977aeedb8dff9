// Package fsm is the deterministic state machine of one shard: it applies
// committed commands to tables and dense tensors and answers reads at a named
// version. Equal commands in equal order give equal bits on every replica and
// machine. So it imports no raft and reads no clock. A call may divide its work
// among goroutines, but only into parts that share no sum, and it waits for them.
//
// A push is keyed by (phase, step, lanes, chunk). The chunks of step version+1,
// and with a pipeline of depth k those of the k steps behind it, are kept
// until all lanes are complete, whatever their order of arrival; then the step
// is applied at once, keys ascending, lanes summed by a fixed tree. Steps are
// applied in their order, also when a later one is complete first. So neither
// retries, nor duplicates, nor the number of workers can be seen in the model.
// Adding lanes as they arrive would save the memory of the open steps, but the sums
// would depend on the order of arrival.
//
// Whether a value has a row (min_count, expire_steps, a budget) follows from the steps applied,
// and is read with the version that a step is computed on. So all lanes agree, and
// gradients of a row that is not there are dropped: they went to the common row, or
// the row has left since.
//
// Apply has a single caller at a time. Everything else may run beside it and
// beside itself; Restore and Close must not run beside Apply.
//
//	s := fsm.New()
//	schemaBytes, err := fsm.MarshalSchema(schema)
//	s.Apply(1, wire.AppendConfigure(nil, schemaBytes))
//	for i, cmd := range push.Chunks() {
//		r := s.Apply(uint64(2+i), cmd)
//	}
//	n, err := s.Floats(&request)
//	weights := make([]float32, n)
//	err = s.Lookup(version, &request, weights)
package fsm
