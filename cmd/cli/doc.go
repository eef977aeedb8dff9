// Package cli is the program fathom. It is nobody's API: it stands outside cmd/fathom so
// that the tests of e2e are the program themselves. It is wiring only: one file per
// subcommand, each reads its flags, calls what does the work, and prints. The work that no
// other package has is in packages of its own below cmd/internal.
//
// This package has the root command, and the commands that train on this machine, such as
// init, run and tune. The other commands are in the packages below internal.
//
// What every command shares:
//
//   - exit codes (internal/app/errors.go): 0 done, 1 failed, 64 the command line, the job or
//     the data is at fault, 130 interrupted;
//   - errors are lines "fathom: ..." on standard error, never a usage dump;
//   - log lines go to standard error, results to standard output;
//   - every long-running process serves metrics, health and its newest log
//     lines over HTTP (cmd/internal/process).
package cli
