// Package request turns records that are in no file, such as the candidates of a scoring request, into a model's inputs. It uses
// the encoder that reads training files, so a value has the same key in serving as in training.
//
// A caller adds the values of each column to a [Values], record by record, and then calls [Values.Take] to get [Records]. A column
// with a single value is the request's context, and counts for all of its records. With [Values.Keep], the values are also kept
// as they were sent, and a [SentFile] writes them to a request log that a job can train on.
//
// [Raw] holds records before their crosses and bins are computed, so that an explanation can mix the columns of two records.
package request
