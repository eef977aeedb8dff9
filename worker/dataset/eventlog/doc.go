// Package eventlog reads and writes the files of an event log, in which each line says that a user has interacted with an item.
// [ReadEvents] feeds the building of training records. An [EventWriter] adds the events that clients send to a server, in the
// format of the job's own files.
package eventlog
