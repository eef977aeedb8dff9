package dataset

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/zeebo/xxh3"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/derive"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
	"github.com/fathom-train/fathom/worker/dataset/internal/storage"
	"github.com/fathom-train/fathom/worker/dataset/internal/synthetic"
	"github.com/fathom-train/fathom/worker/dataset/request"
)

// Set is the data of one job: up to three splits over one schema and one
// cache. It is safe for concurrent use.
type Set struct {
	files      *storage.Files
	settings   job.Data
	schema     *schema.Schema
	fields     []job.Field // of the model, as the job has them
	numbers    derive.Numbers
	fits       []job.Fit
	derived    *derive.Plan // nil if batches are delivered as they were read
	format     string
	windowRows int64
	runRows    int64
	fixed      request.ScoringValues
	inTime     bool // see Part
	splits     map[string]*Split
	cache      *cache
	spill      *spill
	decodings  atomic.Int64 // the calls of load
	encoders   sync.Pool
	// alsoEncoders serve as encode.Encoder.Also. They never get the memory for columns that the others have.
	alsoEncoders  sync.Pool
	teacher       *synthetic.Teacher // of synthetic data, else nil
	digest        string
	badRecords    int64
	repeated      []Notice  // see noteRepeated
	repeatedFiles []overlap // likewise
	members       []Notice  // about those of JSON Lines, and about absent columns
	found         findings  // of all units
	chooses       bool      // see job.Data.ChoosesIdentity
	weighing      weighing
	vocabulary    *vocabulary
	begun         []begun
	items         *Items
	uncatalogued  []Notice
	final         *Split // see TrainOnHeldOut
	log           *slog.Logger
	visit         func(*Batch) // see VisitTest
	// glanced says that only a few units are read after opening, so that none gets a checksum or is kept on disk.
	glanced bool
	// counted, unless it is nil, gets the counts of the files that are indexed, scanned their units, and dealt the unit.splits of these.
	counted *censuses
	scanned map[string]*inventoried
	dealt   map[unitPlace][]uint8
	// held has, by unitName, the held-out rows of training units, so that they are not decoded again to be indexed. holds says
	// that the training split is being indexed.
	holds     bool
	held      sync.Map
	heldBytes atomic.Int64
	// inventory saves the scans, and recalled says that it has saved the check of the records, too. taker is nil unless it has
	// blocks for the set.
	inventory Inventory
	recalled  bool
	taker     *taker
	// recognizes says that scored records are compared with those that the model has learned.
	recognizes bool
	enough     int   // see Excerpt.Rows; 0: all rows
	wholeUpTo  int64 // see Excerpt

	// What follows is nil unless the set is of a Pass. told is what its index says.
	parked     *source.Parked
	told       *report
	toldFields []FieldValues
	// anyOrder says that a unit costs the same whichever was decoded before it, as in local text files.
	anyOrder bool
	// decoders has an element for every unit that is being decoded for a lane.
	decoders chan struct{}

	// prefetching are the goroutines that read ahead or hand blocks over; stop ends them.
	stop        context.CancelFunc
	background  context.Context
	prefetching sync.WaitGroup
}

// Open indexes and checks all data of a job; the fields that a resolved job
// has filled in may be zero. It reads everything once, using all cores.
//
// A fault in the data or in its description is an *InputError (inside the
// error), a bad record beyond MaxBadRecords one with its line.
func Open(ctx context.Context, d job.Data, log *slog.Logger) (*Set, error) {
	return choosingIdentity(d, func(d job.Data) (*Set, error) { return openConfigured(ctx, d, log, func(*Set) {}) })
}

// openConfigured is Open with one way to identify the records. It calls configure before any record is read.
func openConfigured(ctx context.Context, d job.Data, log *slog.Logger, configure func(*Set)) (*Set, error) {
	s, sources, err := prepare(ctx, d, false, true, trainingTolerance(ctx), log)
	if err != nil {
		return nil, err
	}
	if err := s.checkPresent(ctx, sources); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	configure(s)
	if err := s.readVectors(ctx, d); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	if err = s.indexAll(ctx, sources, d.MaxBadRecords); err == nil {
		s.weighing, err = s.foundWeights(), s.fit(s.foundFits())
	}
	if err == nil {
		s.digest = s.computeDigest()
		err = s.readItems(ctx, d)
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	s.warnSmallCache()
	return s, nil
}

// prepare makes a set without any rows, and the sources of each split. Data that are
// only scored need no labels, and those that are not labelled have no column of theirs.
func prepare(ctx context.Context, d job.Data, scoring, labelled bool, tolerance schema.Tolerance, log *slog.Logger) (*Set, map[string][]source.Source, error) {
	d, err := WithHoldoutBound(ctx, d)
	if err != nil {
		return nil, nil, err
	}
	s, err := newSet(d, scoring, labelled, log)
	if err != nil {
		return nil, nil, err
	}
	s.schema.Tolerance = tolerance
	sources := make(map[string][]source.Source)
	if d.Format == "synthetic" {
		err = s.addSynthetic(d, sources)
	} else {
		err = s.addFiles(ctx, d, sources)
	}
	if err != nil {
		return nil, nil, errors.Join(err, s.Close())
	}
	return s, sources, nil
}

// newSet makes a set without sources.
func newSet(d job.Data, scoring, labelled bool, log *slog.Logger) (*Set, error) {
	if d.ShuffleWindowRows <= 0 {
		d.ShuffleWindowRows = job.DefaultShuffleWindowRows
	}
	if d.Events != nil && len(d.Train) > 0 {
		return nil, errEventLog
	}
	if d.CacheBytes <= 0 {
		d.CacheBytes = job.DefaultCacheBytes
	}
	fields := d.Fields
	if len(fields) == 0 && d.Format == "synthetic" && d.Synthetic != nil {
		if err := synthetic.Check(d.Synthetic.WithDefaults()); err != nil {
			return nil, err
		}
		fields = d.Synthetic.Fields()
	}
	sc, err := schema.New(d, fields)
	if err != nil {
		return nil, err
	}
	sc.Scoring = scoring
	if d.Format != job.FormatSynthetic && (!scoring || len(d.Learned) > 0 || d.Holdout.Random() && len(d.Train) > 0) {
		if err := sc.Identify(d); err != nil {
			return nil, err
		}
	}
	if (!labelled || len(d.LabelColumns()) == 0) && !schema.Sparse(d.Format) {
		sc.DropLabel()
	}
	crosses, err := derive.New(job.Data{Fields: fields}.WithoutFits().Fields)
	if err != nil {
		return nil, err
	}
	fixed, err := request.ScoringValuesOf(sc)
	if err != nil {
		return nil, err
	}
	s := &Set{runRows: d.ShuffleRunRows, fixed: fixed, files: source.NewFiles(log), schema: sc, fields: fields, numbers: derive.NumbersOf(d), format: d.Format, vocabulary: newVocabulary(sc, crosses, fields), windowRows: d.ShuffleWindowRows, inTime: d.InTime(), splits: make(map[string]*Split), log: log}
	s.chooses = d.ChoosesIdentity() && !scoring
	s.recognizes = len(d.Learned) > 0
	s.settings, s.scanned, s.dealt = d, map[string]*inventoried{}, map[unitPlace][]uint8{}
	s.cache = &cache{capacity: d.CacheBytes, decode: s.read}
	s.spill = &spill{files: s.files, log: log}
	s.encoders.New = func() any { return encode.New(sc) }
	s.alsoEncoders.New = s.encoders.New
	s.background, s.stop = context.WithCancel(context.Background())
	s.decoders = make(chan struct{}, 2*source.Decoders()) // some wait for a store
	return s, nil
}

// blank returns a set of the same files that knows nothing of them yet. It reads no rows, and needs no Close.
func (s *Set) blank() *Set {
	return &Set{files: s.files, schema: s.schema, fields: s.fields, format: s.format, inTime: s.inTime, teacher: s.teacher, splits: map[string]*Split{},
		encoders: sync.Pool{New: s.encoders.New}, alsoEncoders: sync.Pool{New: s.encoders.New}, chooses: s.chooses, log: s.log}
}

// shared reports whether the set was opened by an index, and so reads only what it is asked for.
func (s *Set) shared() bool { return s.parked != nil }

// addSynthetic makes the generator the source of every split.
func (s *Set) addSynthetic(d job.Data, sources map[string][]source.Source) error {
	if d.Synthetic == nil {
		return &InputError{Msg: "data.synthetic is missing: format synthetic needs it"}
	}
	t, err := synthetic.NewTeacher(*d.Synthetic)
	if err != nil {
		return err
	}
	s.teacher = t
	for i, name := range schema.SplitNames {
		g, err := synthetic.NewGenerated(t, i, s.schema)
		if err != nil {
			return err
		}
		if g.Rows > 0 {
			sources[name] = []source.Source{g}
		}
	}
	return nil
}

// addFiles opens the files of every split.
func (s *Set) addFiles(ctx context.Context, d job.Data, sources map[string][]source.Source) error {
	patterns := map[string][]string{"train": d.Train, "valid": d.Valid, "test": d.Test}
	for _, name := range schema.SplitNames {
		if s.schema.HeldOut(name) {
			patterns[name] = d.Train
		}
		files, err := source.Resolve(ctx, s.files, d, name, patterns[name])
		if err != nil {
			return err
		}
		if sources[name], err = source.OpenAll(files, d, s.schema); err != nil {
			return err
		}
	}
	return nil
}

// read reads a unit again, for the cache: from the disk, or else it is decoded, and kept
// there for the next time.
func (s *Set) read(ctx context.Context, u *unit) (*block.Block, error) {
	if b := s.taker.block(u); b != nil {
		return b, nil
	}
	if u.disk.Size > 0 {
		if b := s.spill.read(u.disk); b != nil {
			return b, nil
		}
	}
	b, err := s.decode(ctx, u)
	if err == nil && !s.glanced && (!s.shared() || u.decoded) { // most units of a shared set are wanted once, or stay in memory
		u.disk = s.spill.keep(b)
	}
	u.decoded = true
	return b, err
}

// decode decodes a unit again and makes sure that it is what it was when the set was
// opened.
func (s *Set) decode(ctx context.Context, u *unit) (*block.Block, error) {
	b, err := s.load(ctx, u, func(*encode.Encoder, []fault.Record, *cells.Records) {})
	if err == nil && (b.Rows != u.rows || !s.glanced && b.Sum() != u.sum) {
		if s.shared() {
			return nil, fmt.Errorf("%s: %w: it has other records than when it was indexed. Every worker must see the same files, and a file that is rewritten must get a new modification time", u.Src.Name(), ErrChanged)
		}
		return nil, fmt.Errorf("%s: %w", u.Src.Name(), ErrChanged)
	}
	return b, err
}

// load decodes a unit and hands over what was found in every record batch, such as its
// bad records.
func (s *Set) load(ctx context.Context, u *unit, found func(*encode.Encoder, []fault.Record, *cells.Records)) (*block.Block, error) {
	if err := ctx.Err(); err != nil {
		return nil, context.Cause(ctx)
	}
	s.decodings.Add(1)
	e := s.encoders.Get().(*encode.Encoder)
	defer s.encoders.Put(e)
	e.Begin(u.split, u.number, u.Records)
	e.Surveys = u.rows == 0 && (s.chooses || s.recognizes || !s.schema.Scoring) && !s.schema.HeldOut(u.split) // while it is indexed
	e.Census = u.census
	var held []string
	defer func() { e.Also = nil }()
	for _, split := range schema.SplitNames[1:] {
		if s.holds && s.schema.HeldOut(split) && s.heldBytes.Load() < s.cache.capacity/4 {
			other := s.alsoEncoders.Get().(*encode.Encoder)
			defer s.alsoEncoders.Put(other)
			other.Begin(split, u.number, u.Records)
			held, e.Also = append(held, split), append(e.Also, other)
		}
	}
	var sibling *encode.Encoder
	if u.sibling != nil && s.cache.wants(u.sibling) {
		sibling = s.alsoEncoders.Get().(*encode.Encoder)
		defer s.alsoEncoders.Put(sibling)
		sibling.Begin(u.sibling.split, u.number, u.Records)
		e.Also = append(e.Also, sibling)
	}
	if err := encodeUnit(ctx, e, u.Unit, found); err != nil {
		return nil, err
	}
	if sibling != nil {
		if b := sibling.Out.Block(); b.Sum() == u.sibling.sum { // else whoever needs it finds that the file has changed
			s.cache.offer(u.sibling, b)
		}
	}
	for i, split := range held {
		b := e.Also[i].Out.Block()
		s.held.Store(unitName{split, u.number}, b)
		s.heldBytes.Add(b.Bytes())
	}
	return e.Out.Block(), nil
}

type unitName struct {
	split  string
	number int
}

// encodeUnit is load with an encoder that has begun the unit.
func encodeUnit(ctx context.Context, e *encode.Encoder, u *source.Unit, found func(*encode.Encoder, []fault.Record, *cells.Records)) error {
	e.SetFile(u.Src.Name())
	return u.Src.Load(ctx, u, func(r *cells.Records) error {
		faults, err := e.Encode(r)
		if err != nil {
			return &InputError{File: u.Src.Name(), Msg: err.Error()}
		}
		found(e, faults, r)
		return nil
	})
}

// Close stops reading ahead and frees the cache. Reads must have returned.
func (s *Set) Close() error {
	s.stop()
	s.files.Stop()
	s.prefetching.Wait()
	s.cache.drop()
	return errors.Join(s.spill.close(), s.files.Close())
}

// Digest returns a digest, in hexadecimal, of the schema and of everything
// that was decoded. It depends on keys, weights, labels and the order and
// grouping of rows, not on file names or the format.
func (s *Set) Digest() string { return s.digest }

// Fields returns the number of fields of every sample.
func (s *Set) Fields() int { return len(s.fields) }

// Split returns the split "train", "valid" or "test"; false when the job names
// no data for it. job.SplitLearned is the training split also after TrainOnHeldOut.
func (s *Set) Split(name string) (*Split, bool) {
	if s.final != nil && name == "train" {
		return s.final, true
	}
	if name == job.SplitLearned {
		name = "train"
	}
	p, ok := s.splits[name]
	return p, ok
}

// computeDigest hashes the schema and every unit's sum.
func (s *Set) computeDigest() string {
	h := xxh3.New()
	fields := job.Data{Fields: s.fields}.WithoutFits().Fields
	for i := range fields {
		fields[i].Vectors = nil
	}
	text, err := json.Marshal(fields)
	if err != nil {
		panic(fmt.Sprintf("worker/dataset: BUG: marshal fields: %v", err))
	}
	fmt.Fprintf(h, "fathom dataset 1\n%s\n", text)
	for _, b := range s.begun {
		fmt.Fprintf(h, "vectors %q %d %s\n", b.Field, b.Width, b.Digest)
	}
	for _, name := range schema.SplitNames {
		if p := s.splits[name]; p != nil {
			fmt.Fprintf(h, "%s %d\n", name, len(p.units))
			if p.inTime() {
				fmt.Fprintf(h, "parts %d\n", p.parts)
			}
			for _, u := range p.units {
				sum := u.sum.Bytes()
				fmt.Fprintf(h, "%d %x\n", u.rows, sum[:])
			}
		}
	}
	sum := h.Sum128().Bytes()
	return hex.EncodeToString(sum[:])
}

// SetCache says where copies of data from object stores and compressed files are kept on
// disk, and how many bytes of them: "DIR", "DIR,SIZE" or ",SIZE", as in
// "/scratch/fathom,200GB". The default is a folder of the user's caches, and half of what
// is free there. It is for the start of a process.
func SetCache(setting string) error { return source.SetCache(setting) }
