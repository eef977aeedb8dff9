// Package scheduling says how the system and Go share out the processors to a process that answers requests.
package scheduling
