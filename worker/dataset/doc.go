// Package dataset reads training data: it turns files of CSV, TSV, JSON Lines, libsvm,
// libffm, Parquet or Arrow, or a generator, into batches of keys, weights and
// labels, and decides the order in which samples are trained on.
//
// # From files to batches
//
// Every file is cut into units, ranges of rows that are read alone: 8192 records
// each. By the first rules (job.Data.Rules) a unit of a Parquet or Arrow file is
// one row group or record batch, or several consecutive ones as long as they have
// at most 8192 rows together. A unit is decoded into Arrow record
// batches of at most 8192 rows, and those by the schema (job.Field) into a
// compact block of keys. Blocks are kept in a cache of Data.CacheBytes.
//
// Open decodes everything once. It counts rows and positives, finds every bad
// record at once instead of after an hour, takes a digest of what was decoded,
// and leaves the cache warm. Bad records (at most Data.MaxBadRecords) do not
// count as rows, so row numbers are the same for every worker.
//
// For large data, workers divide that work in a Pass. Its result, the index, opens
// the same Set without reading anything; files are then opened when a unit of theirs
// is needed, and every unit is compared with its sum in the index.
//
// # Keys
//
// A value of a categorical field has the key shard.Hasher.String of its text in
// the normal form (package normal); an integer has its decimal text, a float its
// shortest decimal text ("3", "0.5"), a bool "true" or "false", so that the same
// table stored as CSV and as Parquet gives the same keys. docs/data.md has the
// rules. job.Data.Rules is their version: by the first ones every text stands as
// it is, and only the empty one is missing. Rows of libsvm and libffm files map to fields so:
//
//   - libffm, "label field:feature:value": a field's Column (default: its
//     name) is the number of the libffm field. A categorical field takes the
//     feature texts as values and scales each by value; a numeric field takes
//     the value of its one feature. Fields not listed are ignored.
//   - libsvm, "label index:value": a field's Column is a range of indices
//     "lo-hi" (both inclusive), one index "i", or "*" for all; a Column (or
//     name, when there is no Column) that is none of these means all indices.
//     The index is the feature's text. A line may end in a "# comment".
//
// Blocks have the raw numbers of quantile and standardized fields, and no crosses. Opening a set fits the transforms
// that the job leaves open, and package derive applies them to every batch that is read, and to requests.
//
// # Order
//
// Split.ReadEpoch reads by position in an epoch's order, which is a pure
// function of (seed, epoch, row counts of the units, ShuffleWindowRows): see
// package order. Nobody stores a cursor. That is the first version of the order;
// Split.Order has the one that a job names, in which each lane may have its own rows.
//
// # Packages
//
// This package owns the Set with its splits and cache, and what is reported about data. Package request reads the records of
// scoring requests, preview samples files that no job describes yet, discovery tells which files a job names, and eventlog reads
// and writes event logs.
//
// Below internal/, in the order in which data pass through them: storage finds files, source reads their
// formats (synthetic generates records instead), cells reads values out of Arrow arrays, normal gives them one
// text, spelling parses containers into one tree and rewrites times and decimals as training had them, schema and encode turn them into keys,
// block holds the result, and order shuffles it. Package fault has
// the errors of all of them.
//
// All of it is safe for concurrent use; a Batch belongs to its caller.
package dataset
