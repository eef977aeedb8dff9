package job

import (
	"maps"
	"math"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/optim"
)

// rule says what a field of the job means and accepts. The validation, the
// JSON Schema and docs/job.md are all made from it.
type rule struct {
	// doc is Markdown; a line break starts a new line in its table cell.
	doc string
	// min and max bound a number when ranged is set.
	ranged   bool
	min, max float64
	// oneOf lists the accepted strings.
	oneOf []string
	// required fields have no default and must be given.
	required bool
	// def describes a default that is not one plain value.
	def string
}

func (r rule) in(lo, hi float64) rule {
	r.ranged, r.min, r.max = true, lo, hi
	return r
}

func (r rule) of(values ...string) rule {
	r.oneOf = values
	return r
}

func (r rule) mustBeGiven() rule {
	r.required = true
	return r
}

func (r rule) byDefault(text string) rule {
	r.def = text
	return r
}

func means(doc string) rule { return rule{doc: doc} }

const (
	rowsMax   = 1 << 40
	fieldsMax = model.FieldsMax
	// pipelineDepthMax is what the state machine of a shard allows.
	pipelineDepthMax = 8
	stalenessMax     = 64
)

// rules has one entry for every field of the job, by pattern; a test compares
// it with the types. Ranges of the model, the optimizers and the initial
// distribution are checked by their own packages.
var rules = merge(jobRules, dataRules, identityRules, transformRules, rankingRules, taskRules, denseRules, historyRules, retrievalRules, sideTableRules, eventRules, finalRules, updatesRules, settlingRules, delayRules, shiftRules, blockRules(), embeddingRules, sketchRules, trainRules, searchRules, gateRules, budgetRules, resourceRules,
	optimizerRules("spec.train.optimizer"), optimizerRules("spec.train.dense_optimizer"))

func merge(parts ...map[string]rule) map[string]rule {
	all := map[string]rule{}
	for _, part := range parts {
		maps.Copy(all, part)
	}
	return all
}

var jobRules = map[string]rule{
	"apiVersion":    means("The version of the job file format.").of(APIVersion).mustBeGiven(),
	"kind":          means("The kind of object that the file describes.").of(Kind).mustBeGiven(),
	"metadata":      means("Identifies the job.").mustBeGiven(),
	"metadata.name": means("The name of the job: up to 63 lower-case letters, digits and hyphens, with no hyphen at either end.").mustBeGiven(),
	"spec":          means("Describes the data, the model and the training.").mustBeGiven(),

	"spec.auto": means("Filled in by fathom; do not set it. It lists the settings, by their paths below `spec`, that the job leaves out and that are computed once the workers have counted the training records. The list is empty by the time training starts.").byDefault("the omitted [data-dependent settings](defaults.md)"),

	"spec.model":                  means("The model architecture; see [models](models.md). A setting that only some models have lists them in parentheses. It is an error to give a setting that the chosen model does not have."),
	"spec.model.name":             means("The model to train.").of(append(model.Names(), model.TwoTower, model.Custom)...).byDefault("`deepfm`; `shared_bottom` for several outputs, `two_tower` for retrieval, and `custom` with `blocks`"),
	"spec.model.embedding_dim":    means("The embedding dimension: the length of the vector that represents one value of a field (all models except `lr`). `ffm` learns one such vector for each of the other fields. The default of `two_tower` is 64.").in(0, model.EmbeddingDimMax),
	"spec.defaults":               means("`none` turns off the [rules for omitted settings](defaults.md#without-the-rules), so that the job trains exactly as it is written. `2` names these rules, and can be left out.").in(float64(DefaultsNone), float64(DefaultsByRules)).byDefault("`2`"),
	"spec.model.field_scales":     means("Multiplies each dimension of each field by a [trained factor](optimizers.md#few-epochs).").byDefault("`false`"),
	"spec.model.center_gradients": means("Subtracts most of a field's [mean gradient](optimizers.md#few-epochs) from the gradients of its rows.").byDefault("`false`"),
	"spec.model.fm_fields":        means("The fields whose pairs the factorization machine multiplies (`deepfm`).").byDefault("all fields"),
	"spec.model.fm_scale":         means("The factor of the factorization machine's output (`deepfm`).").in(0, 1000).byDefault("`1`"),
	"spec.model.hidden":           means("The sizes of the hidden layers of the MLP, from first to last. Leave it out for models without an MLP: `lr`, `fm`, `fwfm`, `ffm`, `afm`, `autoint`, and `cross_structure: crossnet_only`.").byDefault("`[400, 400, 400]`; `[100, 100, 100]` with the towers `hourglass` and `parallel`"),
	"spec.model.dropout":          means("The dropout probability, below 1. It applies to the hidden units of the MLP, or to the attention weights (`autoint`, `autoint_plus`, `afm`).").in(0, 1),
	"spec.model.fixed_batch_norm": means("Makes batch normalization use its running statistics in training too, and keeps them fixed. Otherwise a file that covers only one segment of the traffic would shift all scores."),
	"spec.model.batch_norm":       means("Applies batch normalization to every hidden layer of the MLP, before the activation. The statistics are computed per lane (see `spec.train.lanes`).").byDefault("`false`; in a warm start, that of the earlier model"),

	"spec.model.tower":          means("The structure of the MLP. All choices except `mlp` are experimental.\n`mlp`: a stack of fully connected layers.\n`hourglass`: a stack of residual blocks, one per entry of `hidden`, each of which adds W relu(W norm(z) + b) + b to a wide vector z.\n`parallel`: the same blocks side by side, all reading the initial z.\n`routed`: an MLP in which a record uses half of the units, three eighths that all records share and one eighth that a router selects (following MoHD).").of(append([]string{""}, model.Towers()...)...).byDefault("`mlp`"),
	"spec.model.tower_width":    means("The length of the wide vector that the residual blocks add to (experimental towers `hourglass` and `parallel`).").in(0, model.HiddenWidthMax).byDefault("`400` with these towers"),
	"spec.model.norm_placement": means("Where layer normalization is applied in the towers `hourglass` and `parallel`. `pre` normalizes before every block and after the last one. `peri` also normalizes after every block and before the first one. For `autoint` and `autoint_plus` with `layer_norm`, `peri` normalizes before and after the attention, and leaves the residual path alone.").of(append([]string{""}, model.NormPlacements()...)...).byDefault("`pre` with these towers"),

	"spec.model.cross_layers":     means("The number of cross layers (`dcn`, `dcnv2`).").in(0, model.CrossLayersMax).byDefault("`3`"),
	"spec.model.cross_structure":  means("How the MLP is combined with the cross network (`dcn`, `dcnv2`). `parallel` puts it beside the cross layers, `stacked` on top of them (`dcnv2` only), and `crossnet_only` omits it.").of(append([]string{""}, model.CrossStructures()...)...).byDefault("`parallel`"),
	"spec.model.low_rank":         means("Replaces the weight matrix of every cross layer with a mixture of low-rank experts of this rank. 0 keeps the full matrix (`dcnv2`).").in(0, model.LowRankMax),
	"spec.model.experts":          means("The number of experts in each cross layer (`dcnv2` with `low_rank`), or of those that all tasks share (`mmoe`, `ple`).").in(0, model.ExpertsMax).byDefault("`4`; `2` for `ple`"),
	"spec.model.cin_units":        means("The number of feature maps in each layer of the compressed interaction network (`xdeepfm`).").byDefault("`[16, 16, 16]`"),
	"spec.model.attention_layers": means("The number of self-attention layers (`autoint`, `autoint_plus`).").in(0, model.AttentionLayersMax).byDefault("`2`"),
	"spec.model.attention_dim":    means("The total size of all attention heads (`autoint`, `autoint_plus`), or the hidden size of the attention network (`afm`).").in(0, model.AttentionDimMax).byDefault("`8`; `10` for `afm`"),
	"spec.model.heads":            means("The number of attention heads (`autoint`, `autoint_plus`) or of heads in the fusion layer (`finalmlp`). It must divide the size that is split among the heads.").in(0, model.HeadsMax).byDefault("`1`"),
	"spec.model.residual":         means("Adds the input of each attention layer to its output (`autoint`, `autoint_plus`).").byDefault("`true` for these models"),
	"spec.model.scale":            means("Divides attention scores by the square root of the head size (`autoint`, `autoint_plus`)."),
	"spec.model.layer_norm":       means("Applies layer normalization to the output of each attention layer, before the activation (`autoint`, `autoint_plus`)."),
	"spec.model.wide":             means("Adds a linear term with one weight per value, as in Wide & Deep (`autoint`, `autoint_plus`)."),
	"spec.model.linear_type":      means("The form of the linear term (`fwfm`). `LW` learns one weight per value, `FeLV` one vector per value, and `FiLV` one vector per field.").of(append([]string{""}, model.LinearTypes()...)...).byDefault("`FiLV`"),
	"spec.model.interaction":      means("The input of the MLP (`dlrm`). `dot` uses the dot products of all pairs of embeddings, and `cat` the concatenated embeddings.").of(append([]string{""}, model.Interactions()...)...).byDefault("`dot`"),
	"spec.model.hidden2":          means("The sizes of the hidden layers of the second MLP (`finalmlp`).").byDefault("the same as `hidden`"),
	"spec.model.dropout2":         means("The dropout probability of the second MLP (`finalmlp`) or of the pooled pairwise products (`afm`).").in(0, 1),
	"spec.model.batch_norm2":      means("Applies batch normalization to every hidden layer of the second MLP (`finalmlp`)."),
	"spec.model.gate_hidden":      means("The hidden layer sizes of the feature-selection gates in front of the two MLPs (`finalmlp`).").byDefault("no gates"),
	"spec.model.context1":         means("The fields that feed the gate of the first MLP, as zero-based positions in `spec.data.fields` (`finalmlp`).").byDefault("none: the gate is the same for all records"),
	"spec.model.bottom_hidden":    means("The hidden layer sizes of the bottom MLP, which turns the dense inputs into one more embedding (`dlrm`). A layer of `embedding_dim` follows them.").byDefault("none"),
	"spec.model.task_hidden":      means("The hidden layer sizes of each task's own MLP (`shared_bottom`, `mmoe`, `ple`). In these models, `hidden` describes the shared MLP or each expert.").byDefault("`[32]`"),
	"spec.model.task_experts":     means("The number of experts that each task has for itself (`ple`).").in(0, model.ExpertsMax).byDefault("`1`"),
	"spec.model.levels":           means("The number of levels of experts (`ple`).").in(0, model.HiddenLayersMax).byDefault("`2`"),
	"spec.model.context2":         means("The fields that feed the gate of the second MLP. A field can feed only one of the two gates (`finalmlp`).").byDefault("none"),

	"spec.checkpoint":               means("Where and when checkpoints are written. These settings do not affect the trained model."),
	"spec.checkpoint.dir":           means("Where checkpoints are stored: a directory that all processes reach by the same path, or the URL of an [object store](object-stores.md), such as `s3://BUCKET/PREFIX?region=R`. A relative path is relative to the job file.").byDefault("none; `fathom run` uses `checkpoints/` in its working directory"),
	"spec.checkpoint.every_steps":   means("Writes a checkpoint at this interval of steps; 0 turns this off. In `async` mode the checkpoint is written at the next validation.").in(0, 1<<40),
	"spec.checkpoint.every_minutes": means("Writes a checkpoint when the last one is this many minutes old; 0 turns this off. In `async` mode the checkpoint is written at the next validation.").in(0, 1<<20),
	"spec.checkpoint.keep":          means("The number of recent checkpoints to keep. Older ones are deleted.").in(1, 1000),

	"spec.checkpoint.at_end": means("Keeps a checkpoint of the final model, so that a later job can warm-start from it with the optimizer state intact."),

	"spec.calibration":        means("Corrects the predicted probabilities after training. See [calibration](calibration.md)."),
	"spec.calibration.method": means("`platt` fits a slope and an offset of the logit on the validation split, and stores them in the model. `none` fits nothing and turns off the warning about a bad calibration.").of("", CalibrationPlatt, CalibrationNone).byDefault("nothing is fitted"),
	"spec.calibration.slope":  means("Filled in by fathom. The factor that the logit is multiplied by. A warm start inherits it from the earlier model.").in(0, eval.SlopeMax),
	"spec.calibration.offset": means("Filled in by fathom. The number that is then added to the logit.").in(-1000, 1000),

	"spec.from":            means("Warm start: initializes the training from an earlier model. The flag `--from` sets it. See [warm starts](warm-starts.md)."),
	"spec.from.model":      means("The location of the earlier model: a checkpoint, an artifact (which has the weights but no optimizer state), or a model store. It is a URL, or a directory that all processes reach by the same path.").mustBeGiven(),
	"spec.from.state_hash": means("The hash of the earlier model. If you set it, a model with any other hash is refused. Otherwise fathom fills it in, so that the stored job identifies everything that the result depends on."),
	"spec.from.lanes":      means("Filled in by releases up to 0.9. It has no effect.").in(0, 256),
	"spec.from.new_fields": means("Filled in by fathom. It names the fields that the earlier model lacks, whose unknown values are no cause for a warning."),
	"spec.from.new_layers": means("Allows a [change of the job](warm-starts.md#changing-the-job-between-days) after which layers begin again with random weights. fathom then sets it to whether the network has untrained weights, which get a higher learning rate."),
	"spec.from.zero_rows":  means("Filled in by fathom. It is true if new embedding rows start at zero instead of `embedding_init`, which is the case unless they would get no gradient there, as with embedding dimensions that the earlier model lacks."),
	"spec.from.schedule":   means("Whether the warm-up and the learning rate schedule start over (`restart`) or resume at the step count of the earlier model (`continue`). `continue` needs a checkpoint, and a schedule that has not yet fallen to 0.").of(ScheduleRestart, ScheduleContinue).byDefault("`restart`"),

	"spec.cluster":                means("The size of the cluster. These settings do not affect the trained model."),
	"spec.cluster.outage_minutes": means("How many minutes the job [waits for an object store or a volume](object-stores.md#outages) before it fails.").in(0, 1<<20).byDefault("`360`"),
	"spec.cluster.workers":        means("The number of worker processes, which read the data and compute gradients. If it is left out, `fathom run` starts only one.").in(1, 1024),
	"spec.cluster.ps":             means("The number of parameter servers. If the job sets neither `ps` nor `replicas`, `fathom run` starts only one, because replicas on a single disk add no safety.").in(1, 1024),
	"spec.cluster.replicas":       means("The number of copies of each shard, kept on different servers: 1, 3 or 5. With 3, training survives the loss of any one server.").in(1, 5).byDefault("`3`, or `1` if `ps` is below 3"),
	"spec.cluster.shards":         means("The number of partitions of the parameters. Each shard is replicated as one Raft group. It does not affect the model, and `fathom reshard` changes it while the job runs.").in(1, ShardsMax).byDefault("one per server and at least 4; [more for large tables, and one for a small local job](scaling.md#shards)"),
}

var dataRules = map[string]rule{
	"spec.data":                     means("Where the records are and how to read them. See [data](data.md).").mustBeGiven(),
	"spec.data.root":                means("The directory or URL (`s3://`, `gs://`, `azblob://`, `file://`) that file names are relative to. A relative root is resolved against the job file, or against the current directory if it is given with `--set`.").byDefault("the directory of the job file"),
	"spec.data.format":              means("The file format. `synthetic` generates records instead of reading files.").of(FormatNames(nil)...).mustBeGiven(),
	"spec.data.train":               means("The files, globs, folders or URLs of the training split, or a [Delta Lake or Iceberg table](lakehouse.md). The matches of a glob are read in order of their names. Leave it out for the `synthetic` format."),
	"spec.data.valid":               means("The files or globs of the validation split."),
	"spec.data.test":                means("The files or globs of the test split."),
	"spec.data.order":               means("With `time`, the training files are trained on one after another, in the order in which `train` lists them. Records are shuffled only within a file, and each file is evaluated before it is trained on (progressive validation). See [training in time order](warm-starts.md#training-in-time-order).").of("", OrderTime).byDefault("all files are shuffled together"),
	"spec.data.holdout":             means("Takes the validation and test splits out of the training files, either at random or by the value of a column.").byDefault("none: each split has its own files"),
	"spec.data.holdout.valid":       means("The fraction of records that is drawn at random for the validation split.").in(0, holdoutMax),
	"spec.data.holdout.test":        means("The fraction of records that is drawn at random for the test split.").in(0, holdoutMax),
	"spec.data.holdout.group":       means("A column, such as a user id, whose values are drawn instead of single records. All records of a group are then in one split, and the scores are those of new groups.").byDefault("none"),
	"spec.data.holdout.column":      means("A column, such as a timestamp, by which the records are split instead of at random. Use it with `valid_from` and `test_from`.").byDefault("none"),
	"spec.data.holdout.valid_from":  means("The value of `column` at which the validation split begins. Numbers are compared numerically and everything else as text, so write dates with the year first.").byDefault("none"),
	"spec.data.holdout.updates":     means("The fraction of records that [a warm start](warm-starts.md#the-splits-of-an-update) draws at random for validation, in place of the other fractions and bounds. It lets one job file serve the first training and all updates.").in(0, holdoutMax).byDefault("none: a warm start is split like any other job"),
	"spec.data.holdout.test_from":   means("The value of `column` at which the test split begins.").byDefault("none"),
	"spec.data.header":              means("Whether CSV and TSV files start with a line of column names. Without a header, the columns are named \"0\", \"1\" and so on.").byDefault("`true` for CSV and TSV"),
	"spec.data.delimiter":           means("The single-byte character that separates the columns of CSV and TSV files.").byDefault("a comma for CSV, a tab for TSV"),
	"spec.data.label":               means("The column that holds the binary label in " + those(columned) + " files. In libsvm and libffm files, the label is the first item of each line.").byDefault("`label`"),
	"spec.data.fields":              means("The input features of the model.").byDefault("for `synthetic` data, all generated fields: i1, i2, ... (numeric, bucketed), then c1, c2, ..."),
	"spec.data.rules":               means("The version of the [rules for parsing values](data.md). Artifacts and checkpoints record their version, so an old model keeps reading values the way it was trained.").in(0, RulesRecords).byDefault("`4`"),
	"spec.data.encoding":            means("The character encoding of text files, by its WHATWG name, such as `windows-1252`, `shift_jis` or `utf-16le`.").byDefault("UTF-8, or UTF-16 if the file has a byte order mark"),
	"spec.data.quotes":              means("How quoted values in CSV and TSV files are parsed.\n`double`: a quote inside a quoted value is written twice.\n`backslash`: it is preceded by a backslash, as Spark writes it.\n`none`: quotes are ordinary characters.\n`auto`: `double` for a TSV file that is quoted as pandas and DuckDB write it, and otherwise `none`.").of("", QuotesDouble, QuotesBackslash, QuotesNone, QuotesAuto).byDefault("`double` for CSV, `auto` for TSV"),
	"spec.data.decimal":             means("The decimal separator of numbers in CSV and TSV files. With a comma, `1.234,5` is read as 1234.5.").of("", ".", ",").byDefault("a point"),
	"spec.data.date_order":          means("Whether the day or the month comes first in [dates](data.md#dates) such as `04/08/2026`.").of("", DayFirst, MonthFirst).byDefault("such dates are refused"),
	"spec.data.missing":             means("The strings that mean a missing value. The empty string always does; write `[\"\"]` to make it the only one.").byDefault("`NaN`, `nan`, `NULL`, `null`, `None`, `\\N`, `N/A`, `n/a`, `#N/A`, `<NA>`"),
	"spec.data.positive_label":      means("The label value that counts as positive, such as `yes`, or a condition on a number, such as `>= 4`. `<30` is a condition if the labels are numbers and a text otherwise; `= <30` is always the text. Every other value counts as negative.").byDefault("labels are 0 and 1, -1 and 1, or false and true"),
	"spec.data.missing_is_negative": means("The columns of binary labels in which a missing value is a negative, as after a left join of impressions with clicks.").byDefault("none: such a record has no label"),
	"spec.data.width":               means("The number of columns in training files without a header. It tells whether a [file to score](data.md#files-to-score) lacks the label.").in(0, rowsMax).byDefault("counted in the training files"),
	"spec.data.weight":              means("A column of [sample weights](splits.md#sample-weights), which apply to training, calibration and all metrics. Only their ratios matter. Supported for " + those(named) + " data.").byDefault("none: every record has weight 1"),
	"spec.data.group":               means("The column of the [groups](ranking.md) within which records are ranked, such as the request or the user. For libsvm and libffm it is `qid`.").byDefault("none"),
	"spec.data.negative_rate":       means("Negative downsampling: the fraction of negative training records to keep. The odds of every prediction are multiplied by this rate, so that predictions stay calibrated for the full data.").in(0, 1),
	"spec.data.max_bad_records":     means("The number of malformed records that may be skipped before the job fails.").in(0, rowsMax),
	"spec.data.shuffle_window_rows": means("The size of the shuffle buffer, in records. For an event log, the default is 131,072.").in(1, 1<<30),
	"spec.data.shuffle_version":     means("The version of the [sample order](data.md#sample-order). With `1` every worker reads all data, and with `2` only its share. They differ only for more training records than `shuffle_window_rows`. A checkpoint continues with the version that it began with.").in(0, ShuffleByLane).byDefault("`2` for large data"),
	"spec.data.cache_bytes":         means("The memory limit of each worker's cache of decoded and [indexed records](scaling.md#the-cache-of-records), in bytes. For an event log, the default is 64 MiB.").in(1<<20, 1<<50),

	"spec.data.fields[]":             means("A field is one input feature. It reads one column, or combines other fields, and looks up its values in an embedding table."),
	"spec.data.fields[].name":        means("The name of the field. It is hashed together with each value to find the value's row, so equal values of different fields have different rows.").mustBeGiven(),
	"spec.data.fields[].column":      means("The column to read, or a path such as `device.os` to a [field inside a struct](data.md#fields-inside-structs). For libffm it is the field number. For libsvm it is a feature index, a range of indices `lo-hi`, or `*` for all.").byDefault("the field's name"),
	"spec.data.fields[].type":        means("Whether the column holds categories such as ids, numbers, or [text](features.md#text).").of("categorical", "numeric", TypeText),
	"spec.data.fields[].transform":   means("How a numeric field is [encoded](features.md#numbers).\n`none`: the field has one embedding, which is multiplied by the value x.\n`log`: the embedding is multiplied by sign(x) ln(1 + |x|).\n`bucket`: x becomes a category, floor(ln(x)^2) if x > 2 and floor(x) otherwise.\n`quantile`: the embedding is interpolated between those of the two nearest `edges`, and a trend over all bins is added.\n`standard`: the embedding is multiplied by (x - `mean`) / `deviation`.").of("", "none", "log", "bucket", TransformQuantile, TransformStandard).byDefault("`quantile` in a format with columns, and otherwise `none`, as with `defaults: none`. A warm start keeps that of the earlier model"),
	"spec.data.fields[].separator":   means("Makes a categorical field multi-valued by splitting its text at this string.").byDefault("one value per column"),
	"spec.data.fields[].pooling":     means("How the embeddings of a multi-valued field are combined into one. `tfidf` is for [text](features.md#text).").of("", "mean", "sum", PoolingTFIDF).byDefault("`mean` for categorical fields and text"),
	"spec.data.fields[].max_values":  means("The maximum number of values of this field in one record. Longer lists are truncated.").in(0, 65535).byDefault("`64` for categorical fields, `256` for text, `4096` with `pooling: tfidf`, and `1000` in a sequence"),
	"spec.data.fields[].keep_values": means("Which end of a list survives truncation to `max_values`. Use `last` for histories that are written oldest first.").of("", KeepFirst, KeepLast).byDefault("`first`"),
	"spec.data.fields[].forms":       means("How the field's times, decimals or booleans were written when the model was first trained, so that [other spellings](data.md#one-score-for-every-format) can be converted. Filled in by fathom at a warm start. `text` turns the conversion off, and `list` reads a text such as `['a', 'b']` as a list.").byDefault("those of the model in `spec.from`"),
	"spec.data.fields[].share":       means("The name of another field whose embeddings this field uses, for example to let a click history share those of the item id.").byDefault("none: the field has its own embeddings"),

	"spec.data.fields[].key":          means("Reads one number of a [map or a vector](features.md#maps-and-vectors): the name of an entry, a libsvm index, or a position from 0.").byDefault("the whole column"),
	"spec.data.fields[].size":         means("With `key`, the length of the column's vectors.").in(0, denseMax).byDefault("the column has maps"),
	"spec.data.fields[].weights":      means("Reads values with weights, also from a text such as `a:0.7,b:0.3`. `plain` takes a weight x as it is, and `log` as sign(x) ln(1 + |x|).").of("", WeightsPlain, WeightsLog).byDefault("only maps and JSON objects have weights"),
	"spec.data.fields[].pair":         means("With `key` or `weights`, the names of the key and of the number in a list of structs, such as `[tag_id, score]`.").byDefault("`key` and `value`, or else their order"),
	"spec.data.fields[].without_keys": means("With `weights`, the entries that are left out because other fields read them.").byDefault("none"),
	"spec.data.fields[].common_words": means("With `pooling: tfidf`, the most frequent words in descending order, separated by spaces. `fathom init` lists them.").byDefault("all words are equally rare"),

	"spec.data.fields[].min_count":    means("Overrides `spec.embedding.min_count` for this field. With 1, every value gets a row immediately.").in(0, embedding.MinCountMax).byDefault("`spec.embedding.min_count`"),
	"spec.data.fields[].value_weight": means("Multiplies each value of a list or a text. Half the weight gives its first-order weights four times the L2 penalty. `fathom init` [chooses it](init.md#texts-and-tags).").in(0, 1000).byDefault("`1`"),
	"spec.data.fields[].expire_steps": means("Overrides `spec.embedding.expire_steps` for this field.").in(0, embedding.ExpireStepsMax).byDefault("`spec.embedding.expire_steps`"),

	"spec.data.fields[].vectors":        means("Initializes the field with [pretrained embeddings](embeddings.md#pretrained-embeddings). Their length becomes the embedding dimension of the field.").byDefault("none"),
	"spec.data.fields[].vectors.file":   means("A Parquet, Arrow, CSV or TSV file with one id and one vector per record, relative to `spec.data.root` or as a URL. `fathom embed` writes such files.").mustBeGiven(),
	"spec.data.fields[].vectors.id":     means("The column that holds the ids.").byDefault("the field's column"),
	"spec.data.fields[].vectors.vector": means("The column that holds each vector as a list of numbers or as a text such as `[0.5, -1]`, or the common prefix of numbered columns, such as `v` for `v0`, `v1`, `v2`.").byDefault("`vector` or `v`"),
	"spec.data.fields[].vectors.frozen": means("Keeps the vectors of the file fixed during training. Linear weights, and the embeddings of ids that are not in the file, are still trained.").byDefault("`false`"),
	"spec.data.fields[].vectors.width":  means("The length of the vectors. Filled in by fathom when it reads the file.").in(0, model.EmbeddingDimMax).byDefault("taken from the file"),
	"spec.data.fields[].vectors.digest": means("A checksum of the ids and vectors that does not depend on the file format. Filled in by fathom when it reads the file. If you set it, a file with other contents is refused.").byDefault("taken from the file"),

	"spec.data.synthetic":             means("Settings of the `synthetic` format, which generates records that resemble the Criteo data set. Labels are drawn from a hidden teacher model.").byDefault("none"),
	"spec.data.synthetic.train_rows":  means("The number of training records.").in(1, rowsMax).mustBeGiven(),
	"spec.data.synthetic.valid_rows":  means("The number of validation records.").in(0, rowsMax),
	"spec.data.synthetic.test_rows":   means("The number of test records.").in(0, rowsMax),
	"spec.data.synthetic.numeric":     means("The number of numeric fields.").in(0, generatedFieldsMax).byDefault("`13` if `categorical` is also left out"),
	"spec.data.synthetic.categorical": means("The number of categorical fields.").in(0, generatedFieldsMax).byDefault("`26` if `numeric` is also left out"),
	"spec.data.synthetic.vocabulary":  means("The number of distinct ids in the largest field. Above 16,777,216 it needs `long_tail`.").in(4, 1<<31),
	"spec.data.synthetic.long_tail":   means("Gives every categorical field the whole vocabulary, and lets all ids bear on the label. Without it, only the 200 most frequent ids of a field do."),
	"spec.data.synthetic.zipf":        means("The exponent of the Zipf distribution that ids are drawn from.").in(0.1, 3),
	"spec.data.synthetic.teacher_dim": means("The largest embedding dimension of the teacher model.").in(1, 64),
	"spec.data.synthetic.seed":        means("The random seed of the generator."),
	"spec.data.synthetic.day":         means("The day to generate, for simulating drift. From one day to the next, a tenth of the ids is replaced and the teacher model changes slightly.").in(0, SyntheticDayMax),
}

var embeddingRules = map[string]rule{
	"spec.embedding":                   means("How the values of a field map to rows of embedding tables. By default, every distinct value has its own row. See [embeddings](embeddings.md)."),
	"spec.embedding.tables":            means("With `shared`, fields that have the same dimension and method are stored in one table. With `per_field`, every field has its own tables (not available for the method `unified`).").of(embedding.Shared, embedding.PerField).byDefault("`shared`; `per_field` with a search, `min_count` or `expire_steps`; with `spec.from`, that of the earlier model"),
	"spec.embedding.method":            means("How a value finds its embedding.\n`rows`: one row per distinct value.\n`hash`: the hashing trick, with a fixed number of rows per field.\n`qr`: quotient-remainder embeddings, which combine two rows that are chosen by the quotient and the remainder of the value's hash.\n`unified`: concatenated chunks from tables that all fields share (feature multiplexing).").of(embedding.Methods()...),
	"spec.embedding.buckets":           means("The number of rows per field (`hash`), of quotient rows per field (`qr`), or of rows per shared table (`unified`).").in(0, embedding.BucketsMax),
	"spec.embedding.remainders":        means("The number of remainder rows per field (`qr`).").in(0, embedding.BucketsMax),
	"spec.embedding.combine":           means("How `qr` combines its two embeddings: by element-wise product (`mult`), sum (`add`) or concatenation (`concat`). With `mult`, each factor is initialized with the square root of `embedding_init.scale`.").of("", embedding.Mult, embedding.Add, embedding.Concat).byDefault("`mult` for `qr`"),
	"spec.embedding.shared_tables":     means("The number of shared tables (`unified`).").in(0, embedding.TablesMax).byDefault("`1` for `unified`"),
	"spec.embedding.chunk_width":       means("The length of one chunk, which is one row of a shared table (`unified`).").in(0, model.EmbeddingDimMax).byDefault("`8` for `unified`"),
	"spec.embedding.width":             means("The number of embedding dimensions that each field stores. The remaining dimensions, up to `embedding_dim`, are zero (`rows`, `hash`, `qr`).").in(0, model.EmbeddingDimMax).byDefault("`embedding_dim`"),
	"spec.embedding.precision":         means("Quantization-aware training: the number format of the embedding weights in the forward pass and in the artifact. `f16` halves their size and `f8` (E5M2) quarters it. `int8` to `int1` take that many bits per weight, plus one byte per row for its scale. Linear weights stay in float32, as does the copy that the parameter servers update. See [quantization](budgets.md#quantization).").of(embedding.Precisions()...),
	"spec.embedding.scales":            means("Quantization scales that all rows share (`int8` to `int2`): one for the table, or one per dimension. Set by `fathom export`. Training works better with the default, one scale per row.").byDefault("none"),
	"spec.embedding.head":              means("Gives frequent values a second row, which is added to their first. The first rows, which rare values rely on, can then be narrow, coarsely quantized, hashed or absent.").byDefault("none"),
	"spec.embedding.head.min_count":    means("The number of occurrences in training at which a value gets its second row.").in(0, embedding.MinCountMax),
	"spec.embedding.head.width":        means("The embedding dimension of the second rows.").in(0, model.EmbeddingDimMax).byDefault("`embedding_dim`"),
	"spec.embedding.head.precision":    means("The number format of the second rows.").of(append([]string{""}, embedding.Precisions()...)...).byDefault("`f32`"),
	"spec.embedding.min_count":         means("Frequency filter: the number of occurrences in the training records at which a value gets its own row. Each record counts once, however many epochs there are. Until then it uses the field's out-of-vocabulary row, which is trained on all such values. It applies to fields with one row per value.").in(0, embedding.MinCountMax),
	"spec.embedding.expire_steps":      means("Evicts a row once its value has not occurred for this many steps; the eviction can be late by up to an eighth of that number. The age of a row carries over into a warm start from a checkpoint. 0 keeps rows forever.").in(0, embedding.ExpireStepsMax),
	"spec.embedding.selector":          means("Experimental, and set by a search with the strategy `ihas`. A small network assigns each record to a cluster, and the record uses only the embedding dimensions of that cluster.").byDefault("none: every record uses all dimensions"),
	"spec.embedding.selector.clusters": means("The number of clusters.").in(0, ClustersMax).mustBeGiven(),
	"spec.embedding.selector.hidden":   means("The size of the hidden layer of the selector network.").in(0, SelectorHiddenMax).mustBeGiven(),
	"spec.embedding.fields":            means("Overrides of these settings for individual fields.").byDefault("none"),

	"spec.embedding.fields[]":                means("The embedding settings of one field."),
	"spec.embedding.fields[].name":           means("The name of the field. It must have its own embeddings, that is, no `share`.").mustBeGiven(),
	"spec.embedding.fields[].method":         means("Overrides `spec.embedding.method`. The additional choice `none` removes the field's embedding and leaves only its linear weights, in models that have them.").of(append([]string{""}, embedding.FieldMethods()...)...).byDefault("`spec.embedding.method`"),
	"spec.embedding.fields[].buckets":        means("Overrides `spec.embedding.buckets`.").in(0, embedding.BucketsMax).byDefault("`spec.embedding.buckets`"),
	"spec.embedding.fields[].remainders":     means("Overrides `spec.embedding.remainders`.").in(0, embedding.BucketsMax).byDefault("`spec.embedding.remainders`"),
	"spec.embedding.fields[].combine":        means("Overrides `spec.embedding.combine`.").of("", embedding.Mult, embedding.Add, embedding.Concat).byDefault("`spec.embedding.combine`"),
	"spec.embedding.fields[].chunks":         means("The number of chunks that make up the field's embedding (`unified`).").in(0, embedding.ChunksMax).byDefault("enough to fill `embedding_dim`"),
	"spec.embedding.fields[].width":          means("Overrides `spec.embedding.width`.").in(0, model.EmbeddingDimMax).byDefault("`spec.embedding.width`"),
	"spec.embedding.fields[].precision":      means("Overrides `spec.embedding.precision`. Requires `tables: per_field`.").of(append([]string{""}, embedding.Precisions()...)...).byDefault("`spec.embedding.precision`"),
	"spec.embedding.fields[].scales":         means("The shared quantization scales for the field's own `precision`, as in `spec.embedding.scales`.").byDefault("none"),
	"spec.embedding.fields[].head":           means("Overrides `spec.embedding.head`. Requires `tables: per_field`.").byDefault("`spec.embedding.head`"),
	"spec.embedding.fields[].head.min_count": means("The number of occurrences in training at which a value gets its second row.").in(0, embedding.MinCountMax),
	"spec.embedding.fields[].head.width":     means("The embedding dimension of the second rows.").in(0, model.EmbeddingDimMax).byDefault("`embedding_dim`"),
	"spec.embedding.fields[].head.precision": means("The number format of the second rows.").of(append([]string{""}, embedding.Precisions()...)...).byDefault("`f32`"),
	"spec.embedding.fields[].dims":           means("Which dimensions of the embedding the field stores: `width` zero-based positions in ascending order (`rows`). Set by a search that selects individual dimensions.").byDefault("the first `width` dimensions"),
	"spec.embedding.fields[].oov":            means("Gives the field an out-of-vocabulary row, which is used for values whose embedding is all zero (`rows` with `own_linear`). Set by a search with `oov`, for the values whose rows it pruned.").byDefault("`false`"),
	"spec.embedding.fields[].own_linear":     means("Stores the field's linear weights in a separate table with one row per value (`rows` and `hash`, with `tables: per_field`). Set by a search that prunes rows.").byDefault("`false`"),
}

var trainRules = map[string]rule{
	"spec.train":                         means("The training schedule and the optimizers."),
	"spec.train.epochs":                  means("The maximum number of passes over the training split.").in(1, 10000),
	"spec.train.batch_size":              means("The global batch size: the number of records in one step, regardless of the number of workers.").in(1, 1<<20),
	"spec.train.batch_doublings":         means("Starts the training with a [smaller batch](optimizers.md#large-batches), which doubles this many times until it has `batch_size`. With 0 the batch is constant. A warm start ignores it.").in(0, doublingsMax),
	"spec.train.batch_doubling_steps":    means("The number of steps between two doublings of the batch. The first size lasts twice as long.").in(0, 1<<20),
	"spec.train.lanes":                   means("The number of slices that each batch is divided into. One worker computes each slice, so workers beyond this number stay idle. Lanes fix the order in which gradients are summed, so changing their number changes the model. A power of two works best.").in(1, 256),
	"spec.train.seed":                    means("The random seed for shuffling, weight initialization and dropout."),
	"spec.train.seeds":                   means("Trains the job once for each of up to 100 seeds, under the names NAME-seed-N, and reports the mean and standard deviation of the metrics.").byDefault("none: one training, with `seed`"),
	"spec.train.monitor":                 means("How often the model is validated, and what counts as an improvement for `early_stopping`, `plateau` and `restore_best`. Requires validation data."),
	"spec.train.monitor.metric":          means("The validation metric: " + metricsDoc() + ".").of(Metrics()...).byDefault("`auc`; `ndcg` for retrieval, and `log_loss` for other tasks that are not binary"),
	"spec.train.monitor.per_epoch":       means("The number of evenly spaced validations per epoch. The last one is at the end of the epoch.").in(1, 1000),
	"spec.train.monitor.records":         means("The most records that a validation during training scores. A larger split is [sampled](scaling.md#evaluation) in blocks of 16,384 records, and scored as a whole once training has ended. 0 scores all of it every time.").in(0, 1<<40),
	"spec.train.monitor.min_delta":       means("The margin by which a validation must beat the best one so far to count as an improvement.").in(0, 1),
	"spec.train.monitor.min_epochs":      means("Validations without improvement are ignored until this many epochs are complete. Use it for models that start slowly.").in(0, 10000),
	"spec.train.plateau":                 means("Reduces all learning rates when the validation metric stops improving. Write `{}` to turn it on with its defaults.").byDefault("off"),
	"spec.train.plateau.factor":          means("The factor by which the learning rates are multiplied at each reduction.").in(0, 1),
	"spec.train.plateau.patience":        means("The number of consecutive validations without improvement before each reduction.").in(1, 10000),
	"spec.train.plateau.least":           means("The learning rates are never reduced below this fraction of their original values.").in(0, 1),
	"spec.train.early_stopping":          means("Stops training when the validation metric stops improving. Write `{}` to turn it on with its defaults.").byDefault("off"),
	"spec.train.restore_best":            means("Tests and exports the model of the best validation instead of the last model. Requires `spec.checkpoint.dir`, which `fathom run` sets. In a search, it applies to the final retraining."),
	"spec.train.average_weights":         means("Keeps a moving average of all weights over about the last third of the steps, and makes it the model that is validated, checkpointed and exported at each validation. Training goes on from the weights themselves. It takes a third more memory, and needs `optimizer.every_row`. A warm start ignores it, because its learning rates fall to 0 instead."),
	"spec.train.linear_weight_decay":     means("The weight decay of the first-order weights, where it differs from `optimizer.weight_decay`.").in(0, 1<<20).byDefault("that of `optimizer`"),
	"spec.train.linear_prior":            means("The L2 penalty of the first-order weights, beside the sum of all records' losses. It sets the [default](defaults.md#the-rules) of `linear_weight_decay`, and unlike that stays right as the data grow. Lower it if ids with few records differ much.").in(0, 1<<20).byDefault("`10`, and `5` without hidden layers"),
	"spec.train.early_stopping.min_gain": means("If the remaining epochs are expected to add less than this share to what the validation loss has gained over a constant, the next is the last one, and has a quarter of the learning rates.").in(0, 1).byDefault("off"),
	"spec.train.early_stopping.patience": means("The number of consecutive validations without improvement before training stops.").in(1, 10000).byDefault("[a rule](defaults.md#the-rules) if `early_stopping` is left out; otherwise `2`"),
	"spec.train.positive_weight":         means("The loss weight of positive records; negative records have weight 1. It is multiplied by `spec.data.weight`. A value above 1 makes the model predict more than the true rate of positives.").in(0, 1<<20),
	"spec.train.mode":                    means("`sync` waits for all lanes of a step, and trains a bit-identical model on every run and cluster. `async` applies each lane as soon as it is ready, still exactly once, so two runs give different models. `async` is faster when workers differ greatly in speed, and slower otherwise, because the servers then make one update per lane instead of one per step.").of(ModeSync, ModeAsync),
	"spec.train.staleness":               means("The number of steps by which a lane may run ahead of the slowest lane (`async` mode).").in(0, stalenessMax).byDefault("`4` in `async` mode"),
	"spec.train.pipeline_depth":          means("Overlaps computation with communication. With depth k, the gradients of step s are computed from the parameters after step s-1-k. 0 is plain synchronous training. Changing it changes the model.").in(0, pipelineDepthMax).byDefault("`0`"),
	"spec.train.compute":                 means("The precision of the network's matrix multiplications. Weights always stay in float32. `int8` [trains on bytes](scaling.md#multiplying-bytes), which takes about half the time, and scores in float32. `bf16` rounds the operands to bfloat16, also in scoring, and is faster only on AMD processors with AVX512_BF16. The model differs slightly from that of `f32`, and is still bit-identical on every processor.").of(model.Computes()...).byDefault("`f32`"),
	"spec.train.optimizer":               means("The optimizer of the embedding tables. If it is not LAMB and there is no `dense_optimizer`, its settings hold for the network too. A setting that only some optimizers have lists them in parentheses. See [optimizers](optimizers.md)."),
	"spec.train.dense_optimizer":         means("The optimizer of the network's dense parameters. If `name` is left out, it is that of `optimizer`. Other omitted settings take the defaults of the named optimizer.").byDefault("the algorithm of `optimizer`; its settings too if it is not LAMB, or with `defaults: none`"),
	"spec.train.scale_rule":              means("Rescales hyperparameters that were tuned for `base_batch_size` to `batch_size`, which is k times as large.\n`linear`: multiplies the learning rates by k.\n`lamb`: multiplies them by the square root of k.\n`cowclip`: multiplies the embeddings' weight decay by k and the network's learning rate by the square root of k; requires the optimizer `cowclip`.\nEvery rule divides `decay_steps` by k, and every rule except `lamb` also divides `warmup_steps`.").of(ScaleRules()...),
	"spec.train.base_batch_size":         means("The batch size that the learning rates, weight decay and schedules were tuned for. Used with `scale_rule`.").in(0, 1<<20).byDefault("`1024` with a `scale_rule`"),
	"spec.train.linear_rate_factor":      means("Multiplies the learning rate of the first-order weights, which cannot overfit as embeddings can. 0 stands for 1.").in(0, 100).byDefault("`1`"),
	"spec.train.new_row_boost":           means("Makes new ids learn quickly despite a low learning rate. Updates 2 to 16 of a new embedding row are multiplied by this factor. Rows that come from an earlier model are not boosted. 0 turns it off.").in(0, 1000),
	"spec.train.frequent_share":          means("Scales down the update of an embedding row whose value occurs in more than this fraction of a batch: at twice the fraction, the update is halved. Such rows, like those of numeric fields, move all scores at once. 0 turns it off.").in(0, 1),
	"spec.train.bias_init":               means("The initial value of the output bias. With 0 it is initialized like any other bias.").in(-100, 100).byDefault("`0`"),
	"spec.train.bias_learning_rate":      means("Trains the output bias with plain SGD at this learning rate, on the schedule of the network's optimizer. With 0 that optimizer trains it.").in(0, 1<<20),
	"spec.train.clip_norm":               means("Gradient clipping: the maximum global norm of a step's gradients, not counting weight decay. 0 turns clipping off.").in(0, math.MaxFloat32),
	"spec.train.noise_scale":             means("Lowers the learning rate of layers with noisy gradients; 0 turns this off. Let H be a layer's mean gradient variance across the lanes of a step, and a = scale / sqrt(scale^2 + H). The layer's learning rate is multiplied by sqrt(a / max a). A layer is a dense tensor or one column of an embedding table.").in(0, math.MaxFloat32),
	"spec.train.transfer":                means("The precision in which the network's matrices and their gradients are sent during training. `bf16` halves their network traffic and their size in the Raft logs. `bf16-rows` also rounds the summed gradients of embedding rows, which nearly halves the rest of the logs, except in a dimension search. The model differs slightly from that of `f32`, and is still bit-identical on every cluster. The servers keep float32 weights, which evaluation and export use.").of("", model.F32, model.BF16, transferRows).byDefault("`f32`"),
	"spec.train.freeze":                  means("Trains only a random subset of the hidden layers at a time (LISA). The output layer, the embeddings and parameters outside the numbered layers are always trained.").byDefault("all layers are trained"),
	"spec.train.freeze.active":           means("The number of hidden layers that are trained at a time.").in(1, 1<<16),
	"spec.train.freeze.every":            means("The number of steps after which a new subset is drawn.").in(1, 1<<31-1),
	"spec.train.embedding_init":          means("The distribution that embedding weights are initialized from.").byDefault("`normal` with scale 0.01"),
	"spec.train.embedding_init.kind":     means("`normal` has mean 0 and standard deviation `scale`. `uniform` covers [-scale, scale). `constant` sets every weight to `scale`.").of("", "normal", "uniform", "constant"),
	"spec.train.embedding_init.scale":    means("The scale of the distribution.").in(-math.MaxFloat32, math.MaxFloat32),
}

// optimizerRules documents the fields of one optim.Config.
func optimizerRules(path string) map[string]rule {
	of := func(setting string) string { return " (" + optim.With(setting) + ")." }
	return map[string]rule{
		path + ".name":          means("The optimization algorithm: " + optim.About() + ".").of(optim.Names()...),
		path + ".version":       means("The version of the optimizer's arithmetic. Version 2 sets tiny numbers to zero, and lets lamb, adam and adamw [catch up on a row's missed steps](optimizers.md#weight-decay-for-rare-values) in closed form. Version 1 replays those steps exactly, which is much slower for large tables. Version 3 is only for lamb on embeddings, and keeps [two numbers for each row](optimizers.md#few-epochs).").in(0, optim.CountingVersion).byDefault("`2`"),
		path + ".learning_rate": means("The learning rate.").byDefault(optim.Defaults("learning_rate")),
		path + ".beta1":         means("The decay rate of the moving average of gradients" + of("beta1")).byDefault("`0.9`"),
		path + ".look_ahead":    means("[Corrects for stale gradients](optimizers.md#stability) by keeping the weights this many steps ahead along the momentum"+of("look_ahead")).in(0, 64).byDefault("`0`"),
		path + ".average_stops": means("Filled in by fathom, like `average_steps`. It is the number of validations in an epoch.").in(0, 1000),
		path + ".beta2":         means("The decay rate of the moving average of squared gradients" + of("beta2")).byDefault("`0.999`"),
		path + ".epsilon":       means("A small constant in the denominator of the update, for numerical stability. It is added to the root of the squared gradients, or for lars to the gradient norm.").byDefault(optim.Defaults("epsilon")),
		path + ".weight_decay":  means("The weight decay. lamb and adamw add this fraction of each weight to its update (decoupled decay). The other optimizers add it to the gradient; for ftrl it is the L2 penalty.").byDefault("`0`; " + optim.Defaults("weight_decay")),
		path + ".every_row":     means("Updates every row of a table at every step, as a dense optimizer would, so that weight decay and momentum also act on rows that are not in the batch (all except ftrl). Otherwise only the rows in the batch are updated.").byDefault("`false`"),
		path + ".row_wise":      means("Keeps one second moment for each embedding instead of one for each of its weights, which saves nearly a third of a row on the servers" + of("row_wise")),
		path + ".momentum":      means("The momentum" + of("momentum")).byDefault("`0`; " + optim.Defaults("momentum")),
		path + ".nesterov":      means("Uses Nesterov momentum" + of("nesterov")),

		path + ".granularity":       means("Which embedding weights share one trust ratio (lamb, lars): those of one `row`, or those of all rows in the batch that belong to one `field` or one `table`. `field` requires `spec.embedding.tables: per_field`. Embeddings and linear weights have separate ratios, as does each dense tensor.").of("", optim.Row, optim.Field, optim.Table).byDefault("`row` for lamb and lars"),
		path + ".convention":        means("Which implementation of LAMB to match: TensorFlow Addons (`tfa`) or NVIDIA Apex (`apex`), in which the trust ratio is 1 if there is no weight decay (lamb).").of("", optim.TFA, optim.Apex).byDefault("`tfa` for lamb"),
		path + ".coupled":           means("Adds the weight decay to the gradient, as L2 regularization, instead of to the update (lamb).").byDefault("`false`"),
		path + ".sum_gradients":     means("Adds the whole gradient to its moving average instead of 1 - beta1 times the gradient, as Apex does with gradient averaging turned off (lamb)."),
		path + ".trust_floor":       means("A lower bound on the weight norm in the trust ratio, so that rows with small weights keep learning (lamb, lars).").byDefault("`0`"),
		path + ".trust_min":         means("A lower bound on the trust ratio" + of("trust_min")),
		path + ".trust_max":         means("An upper bound on the trust ratio; 0 means no bound (lamb, lars).").byDefault("`0`"),
		path + ".exclude_vectors":   means("Exempts biases and normalization scales from weight decay, and fixes their trust ratio at 1 (lamb and lars, dense parameters only)."),
		path + ".trust_coefficient": means("The norm of an update relative to the norm of the weights (lars).").byDefault("`0.001` for lars"),

		path + ".clip_ratio": means("Clips the gradient norm of a row to this multiple of the row's own norm, times the number of occurrences of its value in the batch (cowclip).").byDefault("`1` for cowclip"),
		path + ".clip_floor": means("A lower bound on the row norm in that clipping threshold; it is multiplied by the square root of the embedding dimension (cowclip).").byDefault("`0.00001` for cowclip"),

		path + ".accumulator": means("The initial value of the accumulated squared gradients" + of("accumulator")),
		path + ".smoothing":   means("The beta term of the per-coordinate learning rate (ftrl).").byDefault("`1` for ftrl"),
		path + ".warm":        means("Makes ftrl start each update from the current weights instead of deriving them from its own state, so that a change of the learning rate does not rescale them (ftrl).").byDefault("`false`; always on in a warm start and for embeddings with pretrained vectors"),
		path + ".l1":          means("The L1 penalty, which sets weights with little evidence to exactly zero (ftrl)."),

		path + ".warmup_steps":  means("The number of steps over which the learning rate rises linearly from 0.").in(0, optim.StepsMax),
		path + ".schedule":      means("The learning rate schedule after the warm-up. `step` multiplies the rate by `decay_rate` every `decay_steps`. `cosine` and `linear` lower it over `decay_steps` to `least_rate` times its initial value. Reductions by `spec.train.plateau` apply on top.").of("", optim.Constant, optim.StepDown, optim.Cosine, optim.Linear).byDefault("`constant`"),
		path + ".decay_steps":   means("The length of the `cosine` and `linear` schedules, or the interval of the `step` schedule, in steps.").in(0, optim.StepsMax).byDefault("`0`"),
		path + ".decay_rate":    means("The factor of the `step` schedule, at most 1.").byDefault("`0.1` for `step`"),
		path + ".least_rate":    means("The final learning rate of the `cosine` and `linear` schedules, as a fraction of the initial one."),
		path + ".average_steps": means("Filled in by fathom for `spec.train.average_weights`. It is the number of steps in an epoch.").in(0, optim.StepsMax),
		path + ".since":         means("Filled in by fathom in a warm start. It is the step count of the earlier model, from which the warm-up and the schedule start counting.").in(0, optim.StepsMax),
	}
}
