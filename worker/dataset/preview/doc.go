// Package preview looks at data files before there is a job that describes them.
//
// [Recognise] detects the format, the delimiter, the quotes and the header. [Look] then draws a random sample of the records as a
// [Table] of texts, from which fathom init infers a schema. The same files always give the same sample.
package preview
