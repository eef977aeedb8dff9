package storage

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"strconv"
	"strings"
)

// commits has what the marks say about the files of one folder. Each part is read when a file first needs it.
type commits struct {
	*walk
	folder string
	// checked has the extensions of the files that checkOtherTables has passed.
	checked map[string]bool
	// stream has the names of the files that a Spark stream has committed, and is nil if none writes here.
	stream map[string]bool
	// writers are the jobs that may be writing here.
	writers []*Writer
	// transactions are those of Databricks.
	transactions *transactions
}

// counts reports whether a file of the folder is part of its table, and notes a job that may still be writing it.
func (c *commits) counts(m *match) (counts bool, err error) {
	if c.checked == nil {
		c.checked = map[string]bool{}
		if c.stream, err = c.streamAbove(); err != nil {
			return false, err
		}
		if c.writers, err = c.writersAbove(c.folder); err != nil {
			return false, err
		}
	}
	name := path.Base(m.slashed())
	if !c.checked[path.Ext(name)] {
		if err := c.checkOtherTables(m); err != nil {
			return false, err
		}
		c.checked[path.Ext(name)] = true
	}
	if c.stream != nil {
		m.committed = true
		return c.stream[name], nil
	}
	if transactionID.MatchString(name) {
		if err := c.readTransactions(); err != nil || !c.transactions.count(name) {
			return false, err
		}
	}
	c.attribute(&m.File, c.writers)
	return true, nil
}

// streamAbove returns the committed files of the Spark stream that writes to the folder, or nil. Their names are unique, whereas
// the paths in the log are those of the machine that has written it.
func (c *commits) streamAbove() (map[string]bool, error) {
	folders := outputFolders(c.folder)
	root := folders[len(folders)-1]
	// The stream may have been given a folder that is named like a partition.
	for _, folder := range folders {
		if _, passed := c.hidden[path.Join(folder, streamLog)]; passed {
			root = folder
			break
		}
	}
	name := c.location(root).Name()
	if known, ok := c.streams[name]; ok {
		return known, nil
	}
	log, err := c.list(path.Join(root, streamLog))
	if _, passed := c.hidden[path.Join(root, streamLog)]; err != nil || len(log) == 0 && !passed {
		return nil, err
	}
	committed, err := c.readStream(log)
	if err != nil {
		return nil, blame(err, name, "is written by a Spark stream, and %v: copy the whole folder "+streamLog+" with it")
	}
	c.streams[name] = committed
	return committed, nil
}

// streamLog is the folder in which Spark's Structured Streaming has one file for each batch. N.compact replaces those up to N.
const streamLog = "_spark_metadata"

func (w *walk) readStream(log []match) (map[string]bool, error) {
	batches := map[int]File{}
	first, last := 0, -1
	for _, m := range log {
		number, compact := strings.CutSuffix(m.inside, ".compact")
		n, err := strconv.Atoi(number)
		if err != nil || n < 0 {
			continue // a checksum, or a batch that is not yet renamed
		}
		batches[n] = m.File
		last = max(last, n)
		if compact {
			first = max(first, n)
		}
	}
	committed := map[string]bool{}
	for n := first; n <= last; n++ {
		batch, ok := batches[n]
		if !ok {
			return nil, fmt.Errorf("batch %d is missing from its log", n)
		}
		if err := w.readRaw(w.ctx, batch, func(in io.ReaderAt, size int64) error {
			return readBatch(io.NewSectionReader(in, 0, size), committed)
		}); err != nil {
			return nil, fmt.Errorf("batch %d of its log cannot be read: %w", n, err)
		}
	}
	return committed, nil
}

func readBatch(in io.Reader, committed map[string]bool) error {
	lines := bufio.NewScanner(in)
	if !lines.Scan() || lines.Text() != "v1" {
		return errors.Join(lines.Err(), errors.New("it does not begin with v1"))
	}
	for lines.Scan() {
		var entry struct{ Path, Action string }
		if err := json.Unmarshal(lines.Bytes(), &entry); err != nil {
			return errors.Join(lines.Err(), err)
		}
		committed[unescape(path.Base(entry.Path))] = entry.Action != "delete"
	}
	return lines.Err()
}

// transactionID finds that of Databricks in the name of a data file.
var transactionID = regexp.MustCompile(`tid-(\d+)-`)

// transactions are what the files _started_ID and _committed_ID of a folder say.
type transactions struct {
	// listed has the transactions of which only the added files count: those that have begun, and those that name their files.
	listed         map[string]bool
	added, removed map[string]bool
}

func (t *transactions) count(name string) bool {
	return !t.removed[name] && (t.added[name] || !t.listed[transactionID.FindStringSubmatch(name)[1]])
}

func (c *commits) readTransactions() error {
	if c.transactions != nil {
		return nil
	}
	files, err := c.list(c.folder)
	if err != nil {
		return err
	}
	t := &transactions{listed: map[string]bool{}, added: map[string]bool{}, removed: map[string]bool{}}
	for _, m := range files {
		if id, ok := strings.CutPrefix(m.inside, "_started_"); ok {
			t.listed[id] = true
		}
	}
	for _, m := range files {
		id, ok := strings.CutPrefix(m.inside, "_committed_")
		if !ok {
			continue
		}
		var commit struct{ Added, Removed []string }
		if err := c.readRaw(c.ctx, m.File, func(in io.ReaderAt, size int64) error {
			return json.NewDecoder(io.NewSectionReader(in, 0, size)).Decode(&commit)
		}); err != nil && m.Size > 0 {
			return blame(err, m.at.Name(), "is a commit of Databricks that cannot be read: %v; copy it again, or write the folder again")
		}
		t.listed[id] = commit.Added != nil
		for _, name := range commit.Added {
			t.added[name] = true
		}
		for _, name := range commit.Removed {
			t.removed[name] = true
		}
	}
	c.transactions = t
	return nil
}
