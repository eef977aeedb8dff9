// Package job owns the training job: its specification (the YAML a user
// writes), the defaults, the validation, and what can be computed from the
// specification alone. It is pure: no files, network, clock or randomness.
package job

import (
	"cmp"
	"strings"
	"time"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/compute/random"
)

// APIVersion and Kind are the only accepted header of a job file.
const (
	APIVersion = "fathom.dev/v1alpha1"
	Kind       = "TrainingJob"
)

// Job is one training job, in the shape of a Kubernetes object.
type Job struct {
	APIVersion string   `json:"apiVersion"`
	Kind       string   `json:"kind"`
	Metadata   Metadata `json:"metadata"`
	Spec       Spec     `json:"spec"`
}

// Metadata names the job.
type Metadata struct {
	// Name is a DNS label: lower-case letters, digits and '-', at most 63.
	Name string `json:"name"`
}

// Spec describes the data, the model and the training. Data, Model, Embedding, Train,
// Search, Budget, From and Updates fully determine the trained model; Cluster, Checkpoint and Gate never
// affect it. reference.go has the user's description of every setting.
type Spec struct {
	// Defaults says whether rules work out the omitted settings.
	Defaults Defaults   `json:"defaults,omitempty"`
	Data     Data       `json:"data"`
	Model    model.Spec `json:"model"`
	// Embedding says which rows of which tables make up a field's values.
	Embedding embedding.Spec `json:"embedding"`
	Train     Train          `json:"train"`
	// Search makes the job a dimension search; nil: the model is trained as it is.
	Search *Search `json:"search,omitempty"`
	// Budget bounds the memory for serving and for training.
	Budget  Budget  `json:"budget,omitzero"`
	Cluster Cluster `json:"cluster"`
	// Checkpoint says where checkpoints go and when they are made.
	Checkpoint Checkpoint `json:"checkpoint,omitzero"`
	// Gate has the thresholds of the publishing gate; nil means the defaults.
	Gate *Gate `json:"gate,omitempty"`
	// From is the earlier model of a warm start; nil means training from scratch.
	From *From `json:"from,omitempty"`
	// Updates lets rows expire and followers retrain; nil means neither.
	Updates *Updates `json:"updates,omitempty"`
	// Calibration corrects the predicted probabilities.
	Calibration Calibration `json:"calibration,omitzero"`
	// Auto lists the settings, by their paths below spec, that Resolve computes once the
	// training records are counted. Until then their values are placeholders. It is empty
	// when training starts.
	Auto []string `json:"auto,omitempty"`
}

// Data says where the samples are and how to read them.
type Data struct {
	// Root is the directory relative file names are relative to; default: the
	// job file's own directory (filled in by the command line).
	Root string `json:"root,omitempty"`
	// Format is csv, tsv, jsonl, libsvm, libffm, parquet, arrow or synthetic.
	Format string `json:"format"`
	// Train, Valid and Test list files or globs; a glob's matches are sorted by
	// name. Valid and Test may be empty.
	Train []string `json:"train,omitempty"`
	Valid []string `json:"valid,omitempty"`
	Test  []string `json:"test,omitempty"`
	// Catalog lists the files with the items of a retrieval task.
	Catalog []string `json:"catalog,omitempty"`
	// SideTables are joined to the records.
	SideTables []SideTable `json:"side_tables,omitempty"`
	// Copies is where the side tables with a digest are read instead of their files, unless it is zero. It is no setting.
	Copies Copies `json:"-"`
	// Events makes the training files an event log.
	Events *Events `json:"events,omitempty"`
	// OfLog says that the files are the Records of an event log. It is no setting.
	OfLog bool `json:"-"`
	// Order is OrderTime, or empty: the records of all training files are shuffled together.
	Order string `json:"order,omitempty"`
	// Holdout takes the splits that name no files out of the training files.
	Holdout *Holdout `json:"holdout,omitempty"`
	// LabelDelay leaves out the records whose labels may still change.
	LabelDelay *LabelDelay `json:"label_delay,omitempty"`
	// LabelShift adjusts the records from before a lasting change.
	LabelShift *LabelShift `json:"label_shift,omitempty"`
	// Learned has fingerprints and samples (see learned.go) of the records that the earlier models have trained on, and in the job of
	// a trained model also those of its own. Seen names the held-out splits in which the workers have found a fingerprint, or no record.
	Learned []string `json:"learned,omitempty"`
	Seen    []string `json:"seen,omitempty"`
	// FeedbackUntil is when the newest file of feedback was written that a follower has trained on, in milliseconds since 1970.
	FeedbackUntil int64 `json:"feedback_until,omitempty"`
	// Identity decides the split and the fold of a record.
	Identity Identity `json:"identity,omitzero"`
	// Header reports whether csv and tsv files start with a line of column names
	// (default true). Without one, columns are named "0", "1", ...
	Header *bool `json:"header,omitempty"`
	// Width is the number of columns in training files without a header, or 0 if it is not known. See ScoredFiles.
	Width int `json:"width,omitempty"`
	// Delimiter of csv files (default ","); tsv has a tab.
	Delimiter string `json:"delimiter,omitempty"`
	// Label names the column of the 0/1 label (default "label"). libsvm and
	// libffm have it in front of the line.
	Label string `json:"label,omitempty"`
	// Tasks take the place of Label where the model predicts anything else than one binary label.
	Tasks []Task `json:"tasks,omitempty"`
	// Weight names the column of the samples' weights: how much they count in training and in the metrics.
	Weight string `json:"weight,omitempty"`
	// Group names the column of the groups within which records are ranked, such as the request or the user.
	Group string `json:"group,omitempty"`
	// NegativeRate is the share of the negatives of the training split that is
	// used (default 1); scores are corrected for it.
	NegativeRate float64 `json:"negative_rate"`
	// Rules is the version of the rules by which values are read, one of the
	// constants Rules...; 0, in jobs stored before there were others, is RulesFirst.
	// Parse fills in RulesDefault, WithDefaults nothing: a model keeps the rules it was
	// trained with.
	Rules int `json:"rules,omitempty"`
	// Encoding of text files: a name of the WHATWG's Encoding Standard. Empty: UTF-8,
	// and UTF-16 where a byte order mark says so.
	Encoding string `json:"encoding,omitempty"`
	// Quotes says what a quote at the start of a value means in csv and tsv files:
	// QuotesDouble (default of csv), QuotesBackslash, QuotesNone or QuotesAuto (of tsv).
	Quotes string `json:"quotes,omitempty"`
	// Decimal is "," if the numbers of csv and tsv files have decimal commas.
	Decimal string `json:"decimal,omitempty"`
	// DateOrder says what a date such as 04/08/2026 means: DayFirst or MonthFirst.
	DateOrder string `json:"date_order,omitempty"`
	// Missing lists the texts that mean that a value is missing, besides the empty
	// one; empty: MissingTexts.
	Missing []string `json:"missing,omitempty"`
	// PositiveLabel is the text of the label that is 1; every other one is 0. Empty:
	// labels are 0 and 1, or -1 and 1.
	PositiveLabel string `json:"positive_label,omitempty"`
	// MissingIsNegative lists the columns of binary labels in which a missing value is a negative.
	MissingIsNegative []string `json:"missing_is_negative,omitempty"`
	// Fields lists the fields of the model in order. For libffm and libsvm a
	// field's column is the number of the libffm field (libsvm: see docs).
	Fields []Field `json:"fields,omitempty"`
	// Logged are the columns of fields that an exported model has lost. The log of its requests keeps them for later jobs.
	Logged []LoggedColumn `json:"logged,omitempty"`
	// Dense lists the inputs that have no embeddings.
	Dense []DenseInput `json:"dense,omitempty"`
	// Synthetic configures format synthetic.
	Synthetic *Synthetic `json:"synthetic,omitempty"`
	// MaxBadRecords is how many malformed records may be skipped (default 0).
	MaxBadRecords int64 `json:"max_bad_records"`
	// ShuffleWindowRows is how many rows are permuted together (default 1048576).
	ShuffleWindowRows int64 `json:"shuffle_window_rows"`
	// ShuffleRunRows is how many consecutive rows stay together when they are shuffled; 0: none do.
	ShuffleRunRows int64 `json:"shuffle_run_rows,omitempty"`
	// ShuffleVersion is the version of the sample order, one of the constants Shuffle...; 0 is the first.
	ShuffleVersion int `json:"shuffle_version,omitempty"`
	// CacheBytes bounds the decoded records a worker keeps in memory (default 1 GiB).
	CacheBytes int64 `json:"cache_bytes"`
	// TestShare leaves out the test files of other shares. It is for fathom predict, and no setting of a job.
	TestShare Share `json:"-"`
	// Scored is set if the test files are a user's, who expects a result for each record. It is no setting.
	Scored *ScoredFiles `json:"-"`
	// TestName is what messages call the test files, if they stand for others. See Only.
	TestName string `json:"-"`
	// Lacking lists the columns of labels and of fields with a ScoringValue that are not read from the files to be scored. It is no
	// setting either.
	Lacking []string `json:"-"`
	// Needed lists, sorted, the columns that a record to be scored must have. It is no setting: see WithNeeded.
	Needed []string `json:"-"`
	// Shown lists further columns to read for dataset.Split.Texts, and is no setting.
	Shown []string `json:"-"`
	// Removed are unused fields that are read only to tell the split of a record. See Job.ForScoring.
	Removed []Field `json:"-"`
	// DrawnBy has the fields that tell the split of a record, if these data have those of another model. See Data.ReadAs.
	DrawnBy []Field `json:"-"`
}

// Share is the one of Of consecutive and equal shares that has the Number, counted from 0. The zero value is the whole.
type Share struct{ Number, Of int }

// Range returns the share of n things.
func (s Share) Range(n int64) (lo, hi int64) {
	of := int64(max(s.Of, 1))
	return n * int64(s.Number) / of, n * int64(s.Number+1) / of
}

// Field turns one column, or a combination of other fields, into keys of the embedding table.
type Field struct {
	Name string `json:"name"`
	// Column is the column read (default: the field's name).
	Column string `json:"column,omitempty"`
	// Key selects one number of a column of maps or vectors. Size is the length of the vectors, and 0 for maps.
	Key  string `json:"key,omitempty"`
	Size int    `json:"size,omitempty"`
	// Weights says that the values have weights, also where they are written as text: WeightsPlain or WeightsLog.
	Weights string `json:"weights,omitempty"`
	// WithoutKeys are the values that such a field leaves to others.
	WithoutKeys []string `json:"without_keys,omitempty"`
	// Pair names the key and the number in a list of structs that such fields read.
	Pair []string `json:"pair,omitempty"`
	// Type is categorical (default), numeric or TypeText.
	Type string `json:"type,omitempty"`
	// Transform of a numeric field: none (the value scales the field's
	// one row), log (the same with sign(x)*ln(1+|x|)), bucket (categorical
	// floor(ln(x)^2) for x > 2, floor(x) otherwise, as for Criteo), TransformQuantile
	// or TransformStandard.
	Transform string `json:"transform,omitempty"`
	// TransformByDefault says that the job has left the transform to the defaults.
	TransformByDefault bool `json:"transform_by_default,omitempty"`
	// Bins is the most bins of a quantile field, or of each quantile field in a cross.
	Bins int `json:"bins,omitempty"`
	// Edges are the ascending edges of a quantile field's bins; empty until they are fitted.
	Edges []float32 `json:"edges,omitempty"`
	// EdgeWeight is what the rows of a number's two edges weigh together; 0 stands for the constant of that name.
	EdgeWeight float32 `json:"edge_weight,omitempty"`
	// Mean and Deviation are those of a standardized field; Deviation is 0 until they are fitted.
	Mean      float32 `json:"mean,omitempty"`
	Deviation float32 `json:"deviation,omitempty"`
	// Part makes a category of one part of a timestamp: one of TimeParts.
	Part string `json:"part,omitempty"`
	// Until names a second column of times. The number of the field is then an age: the seconds from its own column to that one.
	Until string `json:"until,omitempty"`
	// TimeFormat says that the numbers in the columns of a part or an age are digits of a date: one of TimeFormats.
	TimeFormat string `json:"time_format,omitempty"`
	// Cross names the fields whose combination is this field's value. Such a field reads no column.
	Cross []string `json:"cross,omitempty"`
	// Statistic replaces a value by a number about it: StatisticCount or StatisticTarget.
	Statistic string `json:"statistic,omitempty"`
	// Separator splits a categorical column into several values.
	Separator string `json:"separator,omitempty"`
	// Pooling of several values: mean (default), sum or PoolingTFIDF.
	Pooling string `json:"pooling,omitempty"`
	// ValueWeight multiplies each value of a list or a text; 0 stands for 1.
	ValueWeight float32 `json:"value_weight,omitempty"`
	// CommonWords are for PoolingTFIDF, separated by spaces, the most frequent first.
	CommonWords string `json:"common_words,omitempty"`
	// MaxValues bounds the values of one sample; more are cut off (default 64 of
	// a categorical field, a numeric one has one).
	MaxValues int `json:"max_values,omitempty"`
	// KeepValues says which values stay when there are more than MaxValues: KeepFirst
	// (default) or KeepLast.
	KeepValues string `json:"keep_values,omitempty"`
	// Sequence makes the values ordered events. Fields with the same one lie side by side.
	Sequence string `json:"sequence,omitempty"`
	// Padding is a value of a sequence's first field that stands for no event.
	Padding string `json:"padding,omitempty"`
	// Share makes this field use the rows of the named field.
	Share string `json:"share,omitempty"`
	// Forms says how the values were written in training; other spellings of them are rewritten. See WithForms.
	Forms string `json:"forms,omitempty"`
	// MinCount and ExpireSteps are those of the field's rows; 0: those of Spec.Embedding.
	MinCount    int64 `json:"min_count,omitempty"`
	ExpireSteps int64 `json:"expire_steps,omitempty"`
	// Unused keeps the field out of the model. It can still be part of crosses and of a record's identity.
	Unused bool `json:"unused,omitempty"`
	// Clock marks the quantile field that has the time of a record. Statistics then count only earlier periods.
	Clock bool `json:"clock,omitempty"`
	// FoldSpan is the length of a day in the numbers of a clock. Later records then get one fold for each day; 0: random folds.
	FoldSpan int64 `json:"fold_span,omitempty"`
	// ScoringValue replaces the value of the column everywhere but in training; empty: nothing does.
	ScoringValue string `json:"scoring_value,omitempty"`
	// Vectors are pretrained embeddings; nil means that all rows are initialized at random.
	Vectors *Vectors `json:"vectors,omitempty"`
}

// TypeText is the type of a field whose values are the words of a text.
const TypeText = "text"

// WordsDefault is how many words of a text count without PoolingTFIDF, unless the field has MaxValues.
const WordsDefault = 256

// PoolingTFIDF weighs the words of a text by their rarity, and gives all long texts the same norm.
const PoolingTFIDF = "tfidf"

// SyntheticDayMax is the last day that data can be generated of: the names of ids fit 31 bits.
const SyntheticDayMax = 100

// Synthetic describes generated data: Criteo-shaped fields with Zipf ids and
// labels drawn from a hidden teacher whose fields have planted embedding widths.
type Synthetic struct {
	TrainRows   int64   `json:"train_rows"`
	ValidRows   int64   `json:"valid_rows"`
	TestRows    int64   `json:"test_rows"`
	Numeric     int     `json:"numeric"`     // default 13, when categorical is 0 too
	Categorical int     `json:"categorical"` // default 26, when numeric is 0 too
	Vocabulary  int64   `json:"vocabulary"`  // ids of the largest field, default 100000
	Zipf        float64 `json:"zipf"`        // exponent of the id frequencies, default 1.1
	TeacherDim  int     `json:"teacher_dim"` // largest planted width, default 8
	Seed        uint64  `json:"seed"`
	// Day simulates drift: each day replaces some ids and changes the teacher slightly.
	Day int `json:"day,omitempty"`
	// LongTail gives every categorical field the whole vocabulary, and lets all its ids bear on the label.
	LongTail bool `json:"long_tail,omitempty"`
}

// VocabularyMax is the largest Vocabulary. Without LongTail, the generator has a table with all ids.
func (s Synthetic) VocabularyMax() int64 {
	if s.LongTail {
		return 1 << 31
	}
	return 1 << 24
}

// Train says how to train.
type Train struct {
	// Epochs bounds the passes over the training split, and BatchSize is the samples of one global step. Parse leaves their
	// defaults to the data (see Spec.Auto). WithDefaults alone gives 1 and 4096.
	Epochs    int `json:"epochs"`
	BatchSize int `json:"batch_size"`
	// BatchDoublings is how often the batch doubles until it has BatchSize, and BatchDoublingSteps how fast: see Job.Growth.
	BatchDoublings     int64 `json:"batch_doublings,omitempty"`
	BatchDoublingSteps int64 `json:"batch_doubling_steps,omitempty"`
	// Lanes is the number of slices of every batch (default: by the data). It affects the model,
	// because it fixes the order of every sum.
	Lanes int    `json:"lanes"`
	Seed  uint64 `json:"seed"`
	// Seeds trains the job once with each of them instead of Seed, one after the
	// other.
	Seeds []uint64 `json:"seeds,omitempty"`
	// Monitor says what a validation is judged by.
	Monitor Monitor `json:"monitor"`
	// Plateau lowers the learning rates when validations no longer improve.
	Plateau *Plateau `json:"plateau,omitempty"`
	// EarlyStopping ends the training when they no longer improve.
	EarlyStopping *EarlyStopping `json:"early_stopping,omitempty"`
	// RestoreBest scores the test split, and ends, with the model of the best
	// validation instead of the last one.
	RestoreBest bool `json:"restore_best,omitempty"`
	// FinalStage goes on through the held-out records; nil: it does not, except in an event log.
	FinalStage *FinalStage `json:"final_stage,omitempty"`
	// AverageWeights makes a moving average of the weights the model at each validation.
	AverageWeights bool `json:"average_weights,omitempty"`
	// StatePrecision is the format of the rows on the parameter servers; empty: see stateOf.
	StatePrecision string `json:"state_precision,omitempty"`
	// Mode is sync, the bit-identical mode, or async.
	Mode string `json:"mode"`
	// PipelineDepth k makes step s start from version s-1-k, so that a step is
	// computed while those in front of it are pushed and applied.
	PipelineDepth *int `json:"pipeline_depth,omitempty"`
	// Staleness is, in mode async, by how many steps a lane may be ahead of the
	// slowest one.
	Staleness *int `json:"staleness,omitempty"`
	// Compute is f32, bf16 or int8: the format of the operands of the
	// networks' matrix products.
	Compute string `json:"compute"`
	// Transfer is the format in which training sends the networks' matrices and their
	// gradients: f32 (empty), bf16 or bf16-rows.
	Transfer string `json:"transfer,omitempty"`
	// PositiveWeight is the weight of the samples of label 1 (default 1).
	PositiveWeight float32 `json:"positive_weight"`
	// Listwise is the weight of a softmax loss within each group; 0: there is none.
	Listwise float32 `json:"listwise,omitempty"`
	// Optimizer updates the embedding rows, DenseOptimizer (default: the same)
	// the tensors of the network.
	Optimizer      optim.Config  `json:"optimizer"`
	DenseOptimizer *optim.Config `json:"dense_optimizer,omitempty"`
	// LinearWeightDecay replaces the weight decay of Optimizer for the first-order weights; 0: it does not.
	LinearWeightDecay float32 `json:"linear_weight_decay,omitempty"`
	// LinearPrior is the L2 penalty of the first-order weights, from which a rule derives their weight decay; 0: the usual one.
	LinearPrior float32 `json:"linear_prior,omitempty"`
	// LinearRateFactor multiplies the learning rate of Optimizer for the first-order weights; 0: it does not.
	LinearRateFactor float32 `json:"linear_rate_factor,omitempty"`
	// ScaleRule turns rates and decays that are right for BaseBatchSize into those
	// for BatchSize: one of ScaleRules.
	ScaleRule string `json:"scale_rule"`
	// BaseBatchSize is the batch the settings were found with (default 1024, with a
	// scale rule).
	BaseBatchSize int `json:"base_batch_size,omitempty"`
	// ClipNorm is the most the norm of all gradients of a step may be; 0: any.
	ClipNorm float32 `json:"clip_norm"`
	// NoiseScale makes the rates of layers with noisy gradients fall; 0: they do not.
	NoiseScale float32 `json:"noise_scale"`
	// Freeze trains some layers of the network at a time.
	Freeze *Freeze `json:"freeze,omitempty"`
	// EmbeddingInit is the distribution of the rows' first values.
	EmbeddingInit random.Init `json:"embedding_init"`
	// NewRowBoost multiplies the first updates of a new embedding row; 0: no boost.
	NewRowBoost float32 `json:"new_row_boost,omitempty"`
	// SettledRateFactor is the least share of the learning rate that a row of a warm start falls to; 0: rows do not settle.
	SettledRateFactor float32 `json:"settled_rate_factor,omitempty"`
	// FrequentShare is the share of a batch above which the update of a row is scaled down; 0: none is.
	FrequentShare float32 `json:"frequent_share,omitempty"`
	// BiasInit is the first value of the output bias; nil or 0: as for any other bias.
	BiasInit *float32 `json:"bias_init,omitempty"`
	// BiasLearningRate makes plain SGD train the output bias; 0: DenseOptimizer does.
	BiasLearningRate float32 `json:"bias_learning_rate,omitempty"`
}

// Freeze says how many hidden layers of the network are trained at a time.
type Freeze struct {
	Active int `json:"active"` // layers, default 1
	Every  int `json:"every"`  // steps until others are drawn, default 100
}

// Monitor says how often the validation split is scored and what counts as an
// improvement.
type Monitor struct {
	// Metric is one of Metrics.
	Metric string `json:"metric"`
	// Task is the one whose metric counts; empty: the weighted mean of all.
	Task string `json:"task,omitempty"`
	// PerEpoch is how many validations an epoch has (default 1), evenly spread;
	// the last one is at its end.
	PerEpoch int `json:"per_epoch"`
	// Records is the most that a validation during the training scores; 0: all.
	Records int64 `json:"records,omitempty"`
	// MinDelta is how much better than the best so far a validation must be
	// (default 1e-6).
	MinDelta float64 `json:"min_delta"`
	// MinEpochs is the number of epochs during which validations without improvement
	// are ignored (default 0), because some models start slowly.
	MinEpochs int `json:"min_epochs"`
}

// Metrics of a validation: some of compute/eval, and one that is made of two.
const (
	MetricAUC        = eval.AUC
	MetricLogLoss    = eval.LogLoss
	MetricGAUC       = eval.GAUC
	MetricAUCLogLoss = "auc-log_loss"
)

// Metrics lists the values of Monitor.Metric.
func Metrics() []string {
	var names []string
	for _, m := range eval.Metrics() {
		names = append(names, m.Name)
	}
	return append(names, MetricAUCLogLoss)
}

// metricsDoc says what the metrics are.
func metricsDoc() string {
	var text strings.Builder
	for _, m := range eval.Metrics() {
		text.WriteString(m.Name)
		if m.Doc != "" {
			text.WriteString(" (" + m.Doc + ")")
		}
		text.WriteString(", ")
	}
	return text.String() + "or " + MetricAUCLogLoss + " (the AUC minus the log loss)"
}

// Plateau multiplies all learning rates with a factor when Patience validations
// in a row brought no improvement, and again after as many more.
type Plateau struct {
	Factor   float32 `json:"factor"`   // default 0.1
	Patience int     `json:"patience"` // default 1
	// Least bounds the product of the factors from below (default 0.001).
	Least float32 `json:"least"`
}

// EarlyStopping ends the training when Patience validations in a row brought no
// improvement.
type EarlyStopping struct {
	Patience int `json:"patience"` // default 2
	// MinGain is the share of all gain over a constant that the remaining epochs must promise. Otherwise the next is the last, with lower learning rates.
	MinGain float64 `json:"min_gain,omitempty"`
}

// Checkpoint says where checkpoints go and when they are made; the result does
// not depend on it.
type Checkpoint struct {
	// Dir is a directory that all processes reach, or an s3:// URL; empty: no
	// checkpoints (fathom run puts them into its working directory).
	Dir string `json:"dir,omitempty"`
	// EverySteps and EveryMinutes make checkpoints automatically; 0: not.
	EverySteps   int64   `json:"every_steps"`
	EveryMinutes float64 `json:"every_minutes"`
	// Keep is how many of the newest are kept (default 3).
	Keep int `json:"keep"`
	// AtEnd keeps a checkpoint of the final model, so that another job can warm-start from it
	// with the optimizer state.
	AtEnd bool `json:"at_end,omitempty"`
}

// Cluster sizes the processes; the result does not depend on it.
type Cluster struct {
	Workers  int `json:"workers"`  // default 2
	PS       int `json:"ps"`       // parameter server processes, default 3
	Replicas int `json:"replicas"` // of every shard, default 3 (1 when ps is 1)
	Shards   int `json:"shards"`   // default: see ShardsFor
	// OutageMinutes is 0 for the default; see OutageLimit.
	OutageMinutes float64 `json:"outage_minutes,omitempty"`
}

// OutageLimit is how long the job may stand still because an object store or a volume is away.
func (c Cluster) OutageLimit() time.Duration {
	return time.Duration(cmp.Or(c.OutageMinutes, 360) * float64(time.Minute))
}

// Only returns the settings for reading some files that are no split, such as a catalog. Readers take them for the test
// split, and messages call them by the name.
func (d Data) Only(name string, files ...string) Data {
	d.Train, d.Valid, d.Holdout = nil, nil, nil
	d.Test = files
	d.TestName = name
	d.TestShare = Share{}
	d.Scored = nil
	d.Order = ""
	return d
}
