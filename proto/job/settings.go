package job

import (
	"reflect"
	"strings"
)

// setting has the facts about a setting that the code needs; rule has what users read. The zero value is the usual case: the
// user writes it, it counts in the digest, and changing it does no harm to a warm start.
type setting struct {
	writer writer
	digest digestRole
	// effect is what changing it does to a warm start.
	effect string
}

// writer says who gives a setting its value, apart from the defaults.
type writer int

const (
	byUser writer = iota
	// byFathom marks the state of a run, which the reference lists apart.
	byFathom
	// byEither: fathom works it out from the data or the earlier model, unless the user has given it.
	byEither
)

// digestRole says whether a setting counts in Job.Digest.
type digestRole int

const (
	alwaysCounts digestRole = iota
	neverCounts
	// mayCount: that depends on other settings.
	mayCount
)

// What a changed setting does to a warm start.
const (
	// harmless settings affect only the training that follows, or fathom compensates for them.
	harmless = ""
	// compared settings are looked at by code of their own, in Job.Changes.
	compared = "compared"

	otherTarget  = "the model will learn another target than it has so far"
	otherNetwork = "the network computes something else, so scores are off until it has been retrained"
	otherScores  = "this network cannot ignore it at first, so scores are off until it has been retrained"
	otherName    = "embeddings are stored under the field's name, so all its values are new to the model; to keep them, keep the name and set column"
	otherRows    = "what was learned about them is lost (the mapping depends on share, on spec.embedding, and for hashed fields on the fields before them)"
	otherWidth   = "only the dimensions that both models have are kept"
	otherValues  = "its embeddings were trained for the old encoding, so scores are off until they have been retrained"
	otherNumbers = "its weights are kept, and fit only if the network gets the same numbers as before"
	notLearned   = "the model has not learned it yet"
	forgotten    = "the model loses what it has learned from it"
)

// unlearning lists the effects that a day's records seldom mend.
var unlearning = []string{otherNetwork, otherScores, otherName, otherRows, otherWidth, otherValues, forgotten}

// settings has every setting, by itself or by a section above it. The entry with the longest path counts as a whole. A test
// fails for a new setting until it is listed here, and others compare the entries with the code and the reference.
var settings = map[string]setting{
	"apiVersion":              {digest: neverCounts},
	"kind":                    {digest: neverCounts},
	"metadata":                {digest: neverCounts},
	"spec.auto":               {writer: byFathom},
	"spec.budget.cost":        {},
	"spec.budget.keep_shape":  {},
	"spec.budget.serving":     {},
	"spec.budget.training":    {effect: "the rarest values lose their rows if the model does not fit"},
	"spec.calibration":        {},
	"spec.calibration.offset": {writer: byFathom},
	"spec.calibration.slope":  {writer: byFathom},
	"spec.checkpoint":         {digest: neverCounts},
	"spec.cluster":            {digest: neverCounts},
	"spec.defaults":           {},
	"spec.gate":               {digest: neverCounts},
	"spec.search":             {}, // its result is in spec.embedding

	"spec.data.cache_bytes":          {digest: neverCounts},
	"spec.data.catalog":              {},
	"spec.data.date_order":           {},
	"spec.data.decimal":              {},
	"spec.data.delimiter":            {},
	"spec.data.dense":                {effect: otherNumbers},
	"spec.data.dense[].deviation":    {writer: byEither, effect: otherNumbers},
	"spec.data.dense[].mean":         {writer: byEither, effect: otherNumbers},
	"spec.data.dense[].trained":      {writer: byFathom, digest: neverCounts},
	"spec.data.encoding":             {},
	"spec.data.events":               {},
	"spec.data.events.blend":         {writer: byFathom},
	"spec.data.events.digest":        {writer: byFathom},
	"spec.data.events.final_epochs":  {digest: mayCount}, // spec.train.final_stage.epochs replaces it
	"spec.data.events.histories":     {writer: byEither},
	"spec.data.events.trained":       {writer: byFathom},
	"spec.data.events.unlearned":     {writer: byFathom},
	"spec.data.feedback_until":       {writer: byFathom},
	"spec.data.format":               {},
	"spec.data.group":                {},
	"spec.data.header":               {},
	"spec.data.holdout":              {},
	"spec.data.holdout.valid_from":   {writer: byEither},
	"spec.data.identity":             {effect: compared},
	"spec.data.identity.chosen":      {writer: byFathom, effect: compared},
	"spec.data.label":                {effect: otherTarget},
	"spec.data.label_delay":          {},
	"spec.data.label_delay.window":   {writer: byFathom},
	"spec.data.label_shift":          {writer: byFathom},
	"spec.data.learned":              {writer: byFathom},
	"spec.data.logged":               {writer: byFathom},
	"spec.data.max_bad_records":      {},
	"spec.data.missing":              {effect: "other values count as missing, and records with them get other scores"},
	"spec.data.missing_is_negative":  {effect: otherTarget},
	"spec.data.negative_rate":        {}, // see keepCalibration
	"spec.data.order":                {},
	"spec.data.positive_label":       {effect: otherTarget},
	"spec.data.quotes":               {},
	"spec.data.root":                 {digest: neverCounts},
	"spec.data.rules":                {writer: byEither}, // GoOn keeps the earlier rules
	"spec.data.seen":                 {writer: byFathom},
	"spec.data.shuffle_run_rows":     {},
	"spec.data.shuffle_version":      {},
	"spec.data.shuffle_window_rows":  {},
	"spec.data.side_tables":          {},
	"spec.data.side_tables[].digest": {writer: byFathom},
	"spec.data.synthetic":            {},
	"spec.data.test":                 {},
	"spec.data.train":                {},
	"spec.data.valid":                {},
	"spec.data.width":                {digest: neverCounts},
	"spec.data.weight":               {effect: "records are weighted differently, so the mean prediction can shift"},

	"spec.data.tasks":               {effect: otherTarget},
	"spec.data.tasks[].classes":     {effect: compared},
	"spec.data.tasks[].deviation":   {writer: byFathom, effect: otherTarget},
	"spec.data.tasks[].k":           {},
	"spec.data.tasks[].mean":        {writer: byFathom, effect: otherTarget},
	"spec.data.tasks[].offset":      {writer: byFathom},
	"spec.data.tasks[].repeats":     {},
	"spec.data.tasks[].shares":      {writer: byFathom, effect: compared},
	"spec.data.tasks[].slope":       {writer: byFathom},
	"spec.data.tasks[].temperature": {},
	"spec.data.tasks[].uncorrected": {},
	"spec.data.tasks[].weight":      {},

	"spec.data.fields[].bins":                 {effect: otherValues},
	"spec.data.fields[].clock":                {},
	"spec.data.fields[].column":               {effect: "it keeps its embeddings, which fit only if the new column has the same values"},
	"spec.data.fields[].common_words":         {effect: otherValues},
	"spec.data.fields[].key":                  {effect: otherValues},
	"spec.data.fields[].size":                 {effect: otherValues},
	"spec.data.fields[].weights":              {effect: otherValues},
	"spec.data.fields[].pair":                 {effect: otherValues},
	"spec.data.fields[].without_keys":         {effect: otherValues},
	"spec.data.fields[].cross":                {effect: otherValues},
	"spec.data.fields[].deviation":            {writer: byEither, effect: otherValues},
	"spec.data.fields[].edge_weight":          {},
	"spec.data.fields[].edges":                {writer: byEither, effect: otherValues},
	"spec.data.fields[].expire_steps":         {effect: compared},
	"spec.data.fields[].fold_span":            {},
	"spec.data.fields[].forms":                {writer: byEither, effect: "times and decimals that are spelled differently than before may not find their embeddings"},
	"spec.data.fields[].keep_values":          {effect: "records with long lists get other scores"},
	"spec.data.fields[].max_values":           {effect: "records with long lists get other scores"},
	"spec.data.fields[].mean":                 {writer: byEither, effect: otherValues},
	"spec.data.fields[].min_count":            {effect: compared},
	"spec.data.fields[].name":                 {effect: compared},
	"spec.data.fields[].padding":              {effect: "records with padded histories get other scores"},
	"spec.data.fields[].part":                 {effect: otherValues},
	"spec.data.fields[].pooling":              {effect: otherValues},
	"spec.data.fields[].scoring_value":        {effect: "the mean prediction shifts until the model is calibrated again"},
	"spec.data.fields[].separator":            {effect: otherValues},
	"spec.data.fields[].sequence":             {effect: otherNetwork},
	"spec.data.fields[].share":                {effect: compared},
	"spec.data.fields[].statistic":            {effect: otherValues},
	"spec.data.fields[].value_weight":         {effect: otherValues},
	"spec.data.fields[].time_format":          {effect: otherValues},
	"spec.data.fields[].transform":            {effect: otherValues},
	"spec.data.fields[].transform_by_default": {writer: byFathom, digest: neverCounts},
	"spec.data.fields[].type":                 {effect: otherValues},
	"spec.data.fields[].until":                {effect: otherValues},
	"spec.data.fields[].unused":               {effect: otherNetwork},
	"spec.data.fields[].vectors":              {effect: compared},
	"spec.data.fields[].vectors.digest":       {writer: byEither, effect: compared},
	"spec.data.fields[].vectors.file":         {digest: mayCount, effect: compared}, // the digest of the vectors replaces these three
	"spec.data.fields[].vectors.id":           {digest: mayCount, effect: compared},
	"spec.data.fields[].vectors.vector":       {digest: mayCount, effect: compared},
	"spec.data.fields[].vectors.width":        {writer: byFathom, effect: compared},

	"spec.model":                         {effect: otherNetwork},
	"spec.model.blocks[].dropout":        {},
	"spec.model.blocks[].output_dropout": {},
	"spec.model.center_gradients":        {},
	"spec.model.dropout":                 {},
	"spec.model.dropout2":                {},
	"spec.model.fixed_batch_norm":        {},

	"spec.embedding.buckets":             {effect: compared},
	"spec.embedding.chunk_width":         {effect: compared},
	"spec.embedding.combine":             {effect: compared},
	"spec.embedding.count_first":         {},
	"spec.embedding.exact_counts":        {},
	"spec.embedding.expire_steps":        {effect: compared},
	"spec.embedding.fields":              {effect: compared},
	"spec.embedding.fields[].dims":       {writer: byFathom, effect: compared},
	"spec.embedding.fields[].oov":        {writer: byFathom, effect: compared},
	"spec.embedding.fields[].own_linear": {writer: byFathom, effect: compared},
	"spec.embedding.head":                {effect: compared},
	"spec.embedding.method":              {effect: compared},
	"spec.embedding.min_count":           {effect: compared},
	"spec.embedding.precision":           {effect: compared},
	"spec.embedding.remainders":          {effect: compared},
	"spec.embedding.scales":              {writer: byFathom, effect: compared},
	"spec.embedding.selector":            {writer: byEither, effect: otherNetwork},
	"spec.embedding.shared_tables":       {effect: compared},
	"spec.embedding.sketches":            {writer: byFathom},
	"spec.embedding.tables":              {effect: compared},
	"spec.embedding.width":               {effect: compared},

	"spec.train.average_weights":               {},
	"spec.train.base_batch_size":               {},
	"spec.train.batch_doubling_steps":          {},
	"spec.train.batch_doublings":               {},
	"spec.train.batch_size":                    {},
	"spec.train.bias_init":                     {},
	"spec.train.bias_learning_rate":            {},
	"spec.train.clip_norm":                     {},
	"spec.train.compute":                       {effect: "scores change slightly, by rounding"},
	"spec.train.dense_optimizer":               {},
	"spec.train.dense_optimizer.average_steps": {writer: byFathom},
	"spec.train.dense_optimizer.average_stops": {writer: byFathom},
	"spec.train.dense_optimizer.name":          {effect: "the network is kept and the optimizer's state starts over, so its first steps can be too large"},
	"spec.train.dense_optimizer.since":         {writer: byFathom},
	"spec.train.early_stopping":                {},
	"spec.train.embedding_init":                {},
	"spec.train.epochs":                        {},
	"spec.train.final_stage":                   {},
	"spec.train.freeze":                        {},
	"spec.train.frequent_share":                {},
	"spec.train.lanes":                         {},
	"spec.train.linear_prior":                  {},
	"spec.train.linear_rate_factor":            {},
	"spec.train.linear_weight_decay":           {},
	"spec.train.listwise":                      {},
	"spec.train.mode":                          {},
	"spec.train.monitor":                       {},
	"spec.train.new_row_boost":                 {},
	"spec.train.noise_scale":                   {},
	"spec.train.optimizer":                     {},
	"spec.train.optimizer.average_steps":       {writer: byFathom},
	"spec.train.optimizer.average_stops":       {writer: byFathom},
	"spec.train.optimizer.name":                {effect: "the embeddings are kept and the optimizer's state starts over, so its first steps can be too large"},
	"spec.train.optimizer.since":               {writer: byFathom},
	"spec.train.pipeline_depth":                {},
	"spec.train.plateau":                       {},
	"spec.train.positive_weight":               {effect: "the mean prediction will shift during training"},
	"spec.train.restore_best":                  {},
	"spec.train.scale_rule":                    {},
	"spec.train.seed":                          {},
	"spec.train.seeds":                         {},
	"spec.train.settled_rate_factor":           {},
	"spec.train.staleness":                     {},
	"spec.train.state_precision":               {effect: "scores change slightly, by rounding"},
	"spec.train.transfer":                      {},

	"spec.from":               {},
	"spec.from.cuts":          {writer: byFathom},
	"spec.from.records":       {writer: byFathom},
	"spec.from.lanes":         {writer: byFathom},
	"spec.from.model":         {digest: neverCounts},
	"spec.from.new_fields":    {writer: byFathom},
	"spec.from.new_layers":    {writer: byEither},
	"spec.from.replaces":      {writer: byFathom, digest: neverCounts},
	"spec.from.replaces_hash": {writer: byFathom},
	"spec.from.search_rows":   {writer: byFathom},
	"spec.from.search_steps":  {writer: byFathom},
	"spec.from.log_odds":      {writer: byFathom, digest: neverCounts},
	"spec.from.absent":        {writer: byFathom},
	"spec.from.encodings":     {writer: byFathom},
	"spec.from.sifted":        {writer: byFathom},
	"spec.from.state_hash":    {writer: byEither},
	"spec.from.zero_rows":     {writer: byFathom},

	"spec.updates":               {digest: mayCount}, // they count in a warm start whose rows expire
	"spec.updates.calendar":      {writer: byFathom, digest: mayCount},
	"spec.updates.retrain_share": {digest: neverCounts},
}

// settingAt looks a path up in settings.
func settingAt(path string) (s setting, listed bool) {
	for path = pattern(path); path != ""; path = parentOf(path) {
		if s, listed = settings[path]; listed {
			break
		}
	}
	return s, listed
}

// clearUncounted zeroes the settings that never count in the digest. The job must share none of them with another.
func (j *Job) clearUncounted() {
	for path, s := range settings {
		if s.digest == neverCounts {
			clearAt(reflect.ValueOf(j), path)
		}
	}
}

// clearAt zeroes all values that a pattern leads to.
func clearAt(v reflect.Value, pattern string) {
	path, rest, inList := strings.Cut(pattern, "[].")
	switch v = valueAt(v, path); {
	case !v.IsValid():
	case inList:
		for i := range v.Len() {
			clearAt(v.Index(i), rest)
		}
	default:
		v.SetZero()
	}
}
