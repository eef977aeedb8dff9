package job

import (
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/optim"
)

// Size is what is known of a job's data before they are read; 0: not known.
type Size struct {
	Records int64 // of the training split
	IDs     int64 // rows of all embedding tables
	Waiting int64 // values that min_count leaves without a row
	// Cores and ServerCores are those of a worker and of a server, for the estimate of time.
	Cores, ServerCores int
}

// Memory is what one parameter server is predicted to need, in bytes. It is an
// estimate for sizing, from above:
//
//	share   = ceil(shards * replicas / servers) / shards
//	row     = sum over columns of their weights and slots as they are stored + indexBytesPerRow
//	rows    = sum over tables of rows * row
//	counts  = the sketches, or waitingBytes for each value that waits for a row
//	network = 4 * sum over tensors of size * (1 + slots + pre-images)
//	total   = share * (rows + counts + network) + process
type Memory struct {
	// Row is one row with its optimizer state and its place in the index, of the
	// table where it is largest.
	Row int64
	// Rows, Counts, Dense and Process are the parts of Total: the server's share of the
	// rows, of the values that wait for one and of the tensors, and the process itself.
	Rows, Counts, Dense, Process, Total int64
	// Wanted is what the server should have: it takes new rows only while they, and as many as a
	// snapshot and a checkpoint may copy, fit into four fifths of its memory.
	Wanted int64
}

const (
	// indexBytesPerRow is a row's key, its place in the index, and what is free in its page: 18 to 24
	// bytes. A test of package ps holds it against a table.
	indexBytesPerRow = 24
	// copiedPart is the part of the rows that a snapshot and a checkpoint together may copy (table.AsidePart).
	copiedPart = 16
	// waitingBytes is a value that waits for its row with an exact count: its key, its count, the last step with it, and
	// its place in the index.
	waitingBytes = 29
	// idleBytes is the program with the spare room of its tables, and logBytes what replicas keep of their logs besides.
	idleBytes, logBytes = 96 << 20, 32 << 20
	// furtherLogBytes is what each replica beyond the first leastShards of a server takes while it catches up after a restart.
	furtherLogBytes = 16 << 20
	// stepCopies is how many times the bytes of a step a server holds in pulls, pushes and garbage. Replicas hold twice as many.
	stepCopies = 8
	// processBytesMax was measured with 80,000 new rows of 17 weights in each step. Larger steps are spread over more servers.
	processBytesMax = 256 << 20
)

// MemoryPerServer predicts the memory of the parameter server with the most
// shards, for tables of so many rows each. The job must be valid.
func (j *Job) MemoryPerServer(rows []int64) (Memory, error) {
	return j.MemoryOfServers(rows, j.Spec.Cluster.Shards, j.Spec.Cluster.PS)
}

// MemoryOfServers is MemoryPerServer of some servers that have some of the shards
// among them, such as a pool.
func (j *Job) MemoryOfServers(rows []int64, shards, servers int) (Memory, error) {
	return j.memory(rows, 0, shards, servers)
}

// MemoryFor is MemoryOfServers for data of a size.
func (j *Job) MemoryFor(size Size, shards, servers int) (Memory, error) {
	rows, _, err := j.RowsFor(size)
	if err != nil {
		return Memory{}, err
	}
	return j.memory(rows, size.Waiting, shards, servers)
}

// RowsFor is RowsMax for data of a size. The counters of statistics have a row for the values that wait, too.
func (j *Job) RowsFor(size Size) (rows []int64, known bool, err error) {
	if rows, known, err = j.RowsMax(size.IDs + size.Waiting); err != nil || size.Waiting == 0 {
		return rows, known, err
	}
	tables, err := j.Tables()
	if err != nil {
		return nil, false, err
	}
	admitted, _, err := j.RowsMax(size.IDs)
	copy(rows[:len(tables)], admitted)
	return rows, known, err
}

func (j *Job) memory(rows []int64, waiting int64, shards, servers int) (Memory, error) {
	var ids int64
	for _, n := range rows {
		ids += n
	}
	j = j.withStateFor(ids + waiting)
	tables, err := j.StoredTables()
	if err != nil {
		return Memory{}, err
	}
	dense, err := j.Dense()
	if err != nil {
		return Memory{}, err
	}
	var m Memory
	var tableBytes, denseFloats int64
	for i, t := range tables {
		row, err := j.rowBytes(t)
		if err != nil {
			return Memory{}, err
		}
		m.Row = max(m.Row, row)
		tableBytes += rows[i] * row
	}
	countBytes := j.countBytes(tables, ids, waiting)
	if budget := j.Spec.Budget.TrainingBytes(); budget > 0 {
		countBytes = min(countBytes, budget/sketchPart)
		tableBytes = min(tableBytes, budget-countBytes)
	}
	for _, d := range dense {
		n, err := floatsOf(d.Size, d.Optimizer)
		if err != nil {
			return Memory{}, fmt.Errorf("tensor %s: %w", d.Name, err)
		}
		// Its values before the last steps are kept too, for workers behind.
		denseFloats += n + int64(d.Size)*int64(j.PreImages())
	}
	m.Process = j.processBytes(tables, dense, shards, servers)
	m.Rows = j.OfServer(tableBytes, shards, servers)
	m.Dense = j.OfServer(4*denseFloats, shards, servers)
	m.Counts = j.OfServer(countBytes, shards, servers)
	held := m.Rows + m.Counts
	m.Total = held + m.Dense + m.Process
	m.Wanted = max(m.Total, (held+m.Dense+held/copiedPart)/4*5)
	return m, nil
}

// processBytes is what the fullest of some servers needs beside the model. The constants were fitted to the peak resident memory.
func (j *Job) processBytes(tables []Table, dense []Dense, shards, servers int) int64 {
	var step int64
	for _, t := range tables {
		pushed := int64(12) // a key and its count
		for _, c := range t.Columns {
			pushed += 4 * int64(c.Width)
		}
		step += int64(j.Spec.Train.BatchSize) * int64(len(t.Fields)) / 2 * pushed // about every second key of a batch is new in it
	}
	for _, d := range dense {
		step += 4 * int64(d.Size)
	}
	bytes := stepCopies * j.OfServer(step, shards, servers)
	var furtherLogs int64
	if replicas := j.Spec.Cluster.Replicas; replicas > 1 {
		bytes = 2*bytes + logBytes
		furtherLogs = int64(max(0, min(shards, shards*replicas/max(1, servers))-leastShards))
	}
	return min(idleBytes+bytes, processBytesMax) + furtherLogs*min(furtherLogBytes, stepCopies*step)
}

// rowBytes is what a row of a table takes on a server.
func (j *Job) rowBytes(t Table) (int64, error) {
	var numbers int64 // in bytes
	lazy := false
	for _, c := range t.Columns {
		n, err := floatsOf(c.Width, c.Optimizer)
		if err != nil {
			return 0, fmt.Errorf("column %s: %w", c.Name, err)
		}
		numbers += storedBytes(t.State, c, n)
		lazy = lazy || c.Optimizer.EveryRow
	}
	row := indexBytesPerRow + (numbers+3)&^3
	if lazy {
		row += 4 // the last step it has seen
	}
	if t.ExpireSteps > 0 {
		row += 4 // the last step with its value
	}
	if j.Spec.Train.NewRowBoost > 0 || j.Settles() {
		row += 4 // the number of its updates
	}
	if j.Spec.Budget.Any() {
		row += 8 // how often its value occurs
	}
	return row, nil
}

// storedBytes is what the so many weights and slots of a column take in a format: see table.Int8.
func storedBytes(state string, c Column, numbers int64) int64 {
	width := int64(c.Width)
	switch {
	case state == "":
		return 4 * numbers
	case state != embedding.Int8 || width < 3:
		return 2 * numbers
	case c.Optimizer.WithDefaults().HasMoments():
		return 2*numbers - 2*(width-1)
	}
	return 2*numbers - (width - 1)
}

// WithRowsBefore returns a warm start from a model of so many rows, which count as its ids if they are enough for fewer bits.
func (j *Job) WithRowsBefore(rows int64) *Job {
	if s := j.withStateFor(rows); s.Spec.Train.roundsState() {
		return s
	}
	return j
}

// withStateFor returns the job with the format of its rows as it will be for so many ids, if it leaves that open.
func (j *Job) withStateFor(ids int64) *Job {
	if !slices.Contains(j.Spec.Auto, autoState) {
		return j
	}
	s := j.without(autoState)
	s.Spec.Train.StatePrecision = ""
	if s.resolverFor(Facts{Values: map[string]int64{"": ids}}).manyRows() {
		s.Spec.Train.StatePrecision = embedding.Int8
	}
	return s
}

// OfServer returns the share of the given bytes that the fullest server holds. Shards are spread evenly, so
// it has their number rounded up.
func (j *Job) OfServer(bytes int64, shards, servers int) int64 {
	k := j.Spec.Cluster
	return bytes / int64(k.Shards) * int64((shards*k.Replicas-1)/servers+1)
}

// floatsOf returns how many floats are stored for a layer of n weights.
func floatsOf(n int, c optim.Config) (int64, error) {
	o, err := optim.New(c)
	if err != nil {
		return 0, err
	}
	return int64(n + o.Slots(n)), nil
}

// bucketsMax bounds the categories of a generated numeric field after its
// transform: floor(ln(x)^2) of any count that fits 32 bits, and the small values.
const bucketsMax = 512

// RowsMax bounds the rows that training can create in every table, as far as
// the job alone tells: where the values of synthetic data do, and where values
// share a fixed number of rows. unknown stands for all embedding tables together of which it
// tells nothing. A table of counts has the share of these ids that its fields have. The job must be valid.
func (j *Job) RowsMax(unknown int64) (rows []int64, known bool, err error) {
	tables, err := j.StoredTables()
	if err != nil {
		return nil, false, err
	}
	d := j.Spec.Data
	var open []int
	columns := map[string]bool{}
	for _, f := range d.Fields {
		if f.Type != "numeric" && !f.Crossed() {
			columns[f.Column] = true
		}
	}
	known = true
	for i, t := range tables {
		n := t.RowsMax
		if n == 0 {
			for _, f := range t.Fields {
				n += d.ids(d.Fields[f])
			}
			if known = known && n > 0; n == 0 && t.Columns[0].Name == embedding.CounterColumn {
				n = unknown / int64(max(1, len(columns))) * int64(max(1, len(d.Fields[t.Fields[0]].Cross)))
			} else if n == 0 {
				open = append(open, i)
			}
		}
		rows = append(rows, n)
	}
	for k, i := range open {
		rows[i] = (unknown + int64(k)) / int64(len(open))
	}
	return rows, known, nil
}

// ids bounds the different values of a field of synthetic data: no more than
// there are, nor than samples. 0: nobody knows.
func (d Data) ids(f Field) int64 {
	if d.Format != FormatSynthetic || d.Synthetic == nil {
		return 0
	}
	n := d.Synthetic.Vocabulary + 1
	if f.Type == "numeric" {
		n = bucketsMax
		if f.Transform != "bucket" {
			n = 2 // the value's row and the one of a missing value
		}
	}
	return min(n, d.Synthetic.TrainRows)
}

// DenseParameters counts the trained weights of the network; running statistics
// are none.
func (j *Job) DenseParameters() (int64, error) {
	dense, err := j.Dense()
	if err != nil {
		return 0, err
	}
	var n int64
	for _, d := range dense {
		if !d.Running {
			n += int64(d.Size)
		}
	}
	return n, nil
}

// WaitingBytes predicts what a number of values take in one replica while min_count keeps them without a row, and reports
// whether they may be counted in sketches.
func (j *Job) WaitingBytes(tables []Table, values int64) (bytes int64, sketched bool) {
	if !j.maySketch() {
		return values * waitingBytes, false
	}
	return j.countBytes(tables, 0, values), true
}
