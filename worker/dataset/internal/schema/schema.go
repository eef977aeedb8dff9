// Package schema turns the data section of a job into what readers need: which columns are read, and how the values of
// each field become keys and weights.
package schema

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/normal"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
	"github.com/fathom-train/fathom/worker/dataset/internal/tokens"
)

// transform is what is done to a numeric value.
type transform int

const (
	TransformNone     transform = iota // the value scales the field's one row
	TransformLog                       // sign(x)*ln(1+|x|) scales the field's one row
	TransformBucket                    // the value becomes a category
	TransformQuantile                  // read like TransformNone; package derive does the rest
	TransformStandard                  // likewise
)

var transforms = map[string]transform{
	"": TransformNone, "none": TransformNone, "log": TransformLog, "bucket": TransformBucket,
	job.TransformQuantile: TransformQuantile, job.TransformStandard: TransformStandard,
}

const (
	TypeCategorical = "categorical"
	TypeNumeric     = "numeric"

	maxValuesDefault = 64
)

// Field is one field of the model that reads a column, ready for encoding.
type Field struct {
	Name, Column string
	Hash         shard.Hasher
	Numeric      bool
	Transform    transform
	Separator    string
	Sum          bool // pooling by sum, not mean
	ValuesMax    int
	Sequence     bool
	Words        bool        // the values are those of a text
	KeepLast     bool        // of more than ValuesMax values
	Absent       []shard.Key // of numbers that mean that a value is missing
	Padding      shard.Key   // of the events that a sequence drops, beside missing ones
	// Key and Size are those of job.Field. Keys has those of all fields with this column.
	Key  string
	Size int
	Keys []string
	// Weighted says that a text has values with weights. Without has the keys of those that are left out.
	Weighted, LogWeights bool
	// Pair is job.Field.Pair.
	Pair    []string
	Without map[shard.Key]bool
	// ValueWeight multiplies the values of a list or a text; 0 stands for 1.
	ValueWeight float32
	// Rarity is nil unless the pooling is job.PoolingTFIDF.
	Rarity *tokens.Rarity
	// Forms are those that the values had in training, where the job knows them. Speller rewrites values into them, or is nil.
	Forms   spelling.Forms
	Speller *spelling.Speller
	// Dated is Forms.Dated.
	Dated bool
	// Bracketed says that the field had lists in training, so that a text such as [a, b] is one. Single says that it
	// never had several values, so that requests with several are refused.
	Bracketed, Single bool
	// Part and TimeFormat are those of job.Field.
	Part, TimeFormat string
	// Until reads the second column of an age, and is nil for any other field.
	Until *Field
	// Statistic is that of job.Field. It does not change how values are read.
	Statistic string
	// ScoringValue is that of job.Field. Unread says that the column is not read for the field, so that its Col is -1.
	ScoringValue string
	Unread       bool
	// Col indexes Schema.Columns; -1 is column 0 of the record batch.
	Col int
}

// Schema says which columns are read and what becomes of them. A record batch
// has the label as column 0 and Columns[c] as column 1+c.
type Schema struct {
	Label string
	// Unlabelled says that there is no column of labels: see DropLabel.
	Unlabelled bool
	Fields     []Field // without the crosses
	Columns    []string
	// Sequences lists the fields of each.
	Sequences [][]int
	// Retrieval says that there is a catalog, and that only positives are read.
	Retrieval bool
	// Tasks are those of the job. Label is then the column of the first one that the files have.
	Tasks []Task
	// Dense are the dense inputs, which have DenseSize numbers together.
	Dense     []Dense
	DenseSize int
	// Weight and Group read the weight and the group of a sample, or are nil.
	Weight, Group *Field
	// Shown read the columns of job.Data.Shown.
	Shown []*Field
	// Held takes splits out of the training files, by the column that order reads, or is nil.
	Held  *job.Holdout
	Order *Field
	// Delayed reads the time by which only the records of Window are taken, or is nil.
	Delayed *Field
	Window  job.DelayWindow
	// Shifted reads the time by which Shift applies, or is nil.
	Shifted *Field
	Shift   job.LabelShift
	// Identity is set by Identify.
	Identity Identity
	// Rules is the version of the rules by which values are read (job.Data.Rules).
	Rules int
	// Normal brings values into their normal form; nil by the first rules.
	Normal *normal.Normalizer
	// Positive says which labels are 1, nil when 0 and 1 do.
	Positive *PositiveLabel
	// MissingIsNegative says that a record without a label is a negative.
	MissingIsNegative bool
	// Sparse says that the format has no named columns.
	Sparse bool
	// Scoring says that records need no label.
	Scoring bool
	// Tolerance says how far a file may differ from the job. None may lack a column of Required.
	Tolerance Tolerance
	Required  []string
	// Verbatim says that values are wanted as the file has them, and not for a model.
	Verbatim bool
	// DateOrder is job.Data.DateOrder.
	DateOrder string
	// Negatives is the share of the training split's negatives that is kept, not 0.
	Negatives float64
}

// New checks the fields and reports all faults in them at once.
func New(d job.Data, fields []job.Field) (*Schema, error) {
	s := &Schema{Label: cmp.Or(d.Label, "label"), Rules: max(d.Rules, job.RulesFirst), Sparse: Sparse(d.Format)}
	if s.Rules >= job.RulesNormal {
		s.Normal = normal.New(d.Missing, s.Rules)
		s.Normal.Placeholders = d.Scored != nil
	}
	s.DateOrder, s.Retrieval = d.DateOrder, d.Retrieval() != nil && len(d.Catalog) > 0
	s.MissingIsNegative = slices.Contains(d.MissingIsNegative, s.Label)
	if d.PositiveLabel != "" {
		var err error
		if s.Positive, err = newPositiveLabel(d.PositiveLabel, s.Normal); err != nil {
			return nil, err
		}
	}
	if len(fields) == 0 {
		return nil, &fault.InputError{Msg: "data.fields is empty: list the fields of the model"}
	}
	seen := make(map[string]int, len(fields))
	if there := slices.DeleteFunc(d.LabelColumns(), func(c string) bool { return slices.Contains(d.Lacking, c) }); len(d.Tasks) > 0 {
		s.Label = append(there, "\x00")[0] // without any, DropLabel follows
		seen[s.Label] = -1
	}
	read := func(column string) int {
		col, ok := seen[column]
		if !ok {
			col = len(s.Columns)
			seen[column] = col
			s.Columns = append(s.Columns, column)
		}
		return col
	}
	for i, jf := range fields {
		if jf.Crossed() {
			continue
		}
		f, err := newField(jf)
		if err != nil {
			return nil, fmt.Errorf("data.fields[%d]: %w", i, err)
		}
		if !s.Sparse && f.Column == s.Label {
			return nil, fmt.Errorf("data.fields[%d]: %w", i, &fault.InputError{
				Msg: fmt.Sprintf("field %q reads the label column %q: the model would see the answer", f.Name, s.Label)})
		}
		s.spell(&f, jf)
		f.Unread = f.ScoringValue != "" && slices.Contains(d.Lacking, f.Column)
		f.Col = -1
		if !f.Unread {
			f.Col = read(f.Column)
		}
		f.addUntil(jf.Until, read)
		s.Fields = append(s.Fields, f)
	}
	s.addSequences(fields)
	s.addKeys()
	s.addDense(d, read)
	if err := s.addTasks(d, read); err != nil {
		return nil, err
	}
	if d.Weight != "" {
		s.Weight = &Field{Name: d.Weight, Column: d.Weight, Numeric: true, ValuesMax: 1, Col: read(d.Weight)}
	}
	if d.Group != "" {
		s.Group = &Field{Name: d.Group, Column: d.Group, Hash: shard.NewHasher(d.Group), ValuesMax: 1, Col: read(d.Group)}
		s.Group.Absent = s.Normal.Keys(s.Group.Hash)
	}
	if s.Held = d.Holdout; s.Held != nil && s.Held.Column != "" {
		s.Order = &Field{Name: s.Held.Column, Column: s.Held.Column, Numeric: true, ValuesMax: 1, Col: read(s.Held.Column)}
	}
	if delay := d.LabelDelay; delay != nil && !delay.Open() && (len(d.Train) > 0 || delay.Window.Checked != 0) {
		s.Delayed = &Field{Name: delay.Column, Column: delay.Column, Col: read(delay.Column)}
		s.Window = delay.Window
	}
	if shift := d.LabelShift; shift != nil && len(d.Train) > 0 {
		s.Shifted = &Field{Name: shift.Column, Column: shift.Column, Col: read(shift.Column)}
		s.Shift = *shift
	}
	for _, column := range d.Shown {
		f := &Field{Name: column, Column: column, Col: -1}
		if column != s.Label {
			f.Col = read(column)
		}
		s.Shown = append(s.Shown, f)
	}
	s.Negatives = cmp.Or(d.NegativeRate, 1)
	s.Required = requiredColumns(d, s)
	return s, nil
}

// spell tells a field how its values are written.
func (s *Schema) spell(f *Field, jf job.Field) {
	if s.Normal != nil && f.Separator == "" && !f.Words && !f.Unpacks() {
		f.Forms = spelling.Parse(jf.Forms)
		if f.Dated = f.Forms.Dated() && f.TimeFormat == ""; jf.Part+jf.Until == "" {
			f.Speller, f.Bracketed = spelling.New(f.Forms), f.Forms.Has(spelling.List)
		}
	}
	s.spellKeys(f, jf)
	f.Absent, f.Padding = s.Normal.Keys(f.Hash), f.Hash.Missing()
	if v := s.Normal.Value(new([]byte), []byte(jf.Padding)); len(v) > 0 {
		f.Padding = f.Hash.Bytes(v)
	}
}

func (s *Schema) addSequences(fields []job.Field) {
	var names []string
	for i, f := range slices.DeleteFunc(slices.Clone(fields), job.Field.Crossed) {
		if at := slices.Index(names, f.Sequence); at >= 0 {
			s.Sequences[at] = append(s.Sequences[at], i)
		} else if f.Sequence != "" {
			names, s.Sequences = append(names, f.Sequence), append(s.Sequences, []int{i})
		}
	}
}

// DropLabel is for files without a column of labels: that of the first field takes its
// place as column 0 of a record batch.
func (s *Schema) DropLabel() {
	s.Unlabelled = true
	s.Label = s.Columns[0]
	s.Columns = s.Columns[1:]
	others := []*Field{s.Weight, s.Group, s.Order, s.Delayed, s.Shifted, s.Identity.Group}
	for i := range s.Fields {
		s.Fields[i].Col = max(-1, s.Fields[i].Col-1)
		others = append(others, s.Fields[i].Until)
	}
	for _, f := range s.Identity.Removed {
		others = append(others, f, f.Until)
	}
	for i := range s.Dense {
		s.Dense[i].Col--
	}
	for _, f := range slices.Concat(others, s.Identity.Others, s.Shown) {
		if f != nil {
			f.Col--
		}
	}
}

// isLabel reports whether a column has the labels. If the file has none, a field's column takes their place.
func (s *Schema) isLabel(column string) bool {
	return column == s.Label && len(s.Tasks) == 0 && !slices.ContainsFunc(s.Fields, func(f Field) bool { return f.Column == column })
}

// ReadsNumbers reports whether the values of a column are read as numbers. Those of a holdout may be.
func (s *Schema) ReadsNumbers(column string) bool {
	reads := func(f *Field) bool {
		return f != nil && f.Numeric && !f.Sequence && f.Key == "" && f.Until == nil && f.Column == column
	}
	return s.isLabel(column) && (s.Positive == nil || s.Positive.Bound != nil) ||
		slices.ContainsFunc(s.Tasks, func(t Task) bool { return reads(&t.Field) }) || slices.ContainsFunc(s.Dense, func(in Dense) bool { return in.Size == 1 && reads(&in.Field) }) ||
		reads(s.Weight) || reads(s.Order) || slices.ContainsFunc(s.Fields, func(f Field) bool { return reads(&f) })
}

// Reads reports whether a column must have a single value in each record, and the separator of a field that splits it.
func (s *Schema) Reads(column string) (single bool, separator string) {
	for _, f := range s.Fields {
		if f.Column == column && separator == "" {
			separator = f.Separator
		}
	}
	labels := s.isLabel(column) || slices.ContainsFunc(s.Tasks, func(t Task) bool { return t.Column == column })
	return s.ReadsNumbers(column) || labels || s.Group != nil && s.Group.Column == column, separator
}

// Named returns the field of a column of an encoder: after those of the model come the
// group and the label.
func (s *Schema) Named(i int) *Field {
	switch {
	case i < len(s.Fields):
		return &s.Fields[i]
	case i == len(s.Fields) && s.Group != nil:
		return s.Group
	}
	return &Field{Name: s.Label}
}

// newField fills in the defaults of one field and refuses what it cannot do.
func newField(j job.Field) (Field, error) {
	f := Field{Name: j.Name, Column: j.Column, Separator: j.Separator, ValuesMax: j.MaxValues, KeepLast: j.KeepValues == job.KeepLast,
		Part: j.Part, TimeFormat: j.TimeFormat, Statistic: j.Statistic, Sequence: j.Sequence != "", ScoringValue: j.ScoringValue}
	f.Key, f.Size, f.Pair = j.Key, j.Size, j.Pair
	f.Weighted, f.LogWeights = j.Weights != "", j.Weights == job.WeightsLog
	fail := func(format string, a ...any) (Field, error) {
		return f, &fault.InputError{Msg: fmt.Sprintf("field %q: ", j.Name) + fmt.Sprintf(format, a...)}
	}
	if j.Name == "" {
		return fail("it has no name")
	}
	f.Column = cmp.Or(f.Column, j.Name)
	if f.ValuesMax <= 0 {
		f.ValuesMax = maxValuesDefault
	}
	f.Hash = shard.NewHasher(cmp.Or(j.Share, j.Name))
	switch j.Type {
	case "", TypeCategorical:
	case TypeNumeric:
		f.Numeric = true
	case job.TypeText:
		f.Words = true
	default:
		return fail("type %q is neither categorical nor numeric nor text", j.Type)
	}
	var known bool
	if f.Transform, known = transforms[j.Transform]; !known {
		return fail("transform %q is none of none, log, bucket, quantile, standard", j.Transform)
	}
	f.ValueWeight = j.ValueWeight
	switch j.Pooling {
	case "", "mean":
	case "sum":
		f.Sum = true
	case job.PoolingTFIDF:
		f.Sum = true
		f.Rarity = tokens.NewRarity(j.CommonWords)
	default:
		return fail("pooling %q is neither mean nor sum", j.Pooling)
	}
	if f.Numeric && !f.Sequence && f.Separator != "" {
		return fail("a numeric field cannot have a separator")
	}
	if !f.Numeric && f.Transform != TransformNone {
		return fail("a categorical field cannot have a transform")
	}
	return f, nil
}

// SplitNames are the splits in the order they are indexed.
var SplitNames = [...]string{"train", "valid", "test"}

// HeldOut reports whether a split is taken out of the training files.
func (s *Schema) HeldOut(split string) bool {
	return split == SplitNames[1] && s.Held.Validates() || split == SplitNames[2] && s.Held.Tests()
}

// Sparse reports whether a format is one of sparseDialect.
func Sparse(format string) bool { return job.FormatNamed(format).Sparse() }

// WeightOf returns the weight of the only value that a categorical field has in a record.
func (f *Field) WeightOf(k shard.Key) float32 {
	if f.ValueWeight == 0 || k == f.Hash.Missing() {
		return 1
	}
	return f.ValueWeight
}
