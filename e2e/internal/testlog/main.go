// Testlog keeps the results of all Go tests in a run of .ci/run, so that no test goes missing between its steps.
//
//	go test -json ... | testlog add LOG    prints the failures, and appends the results to LOG
//	testlog skipped LOG LIST               prints the tests that were only skipped, and that LIST does not leave to the long tier
//	testlog audit LOG LIST                 prints the slowest tests, and fails unless every test has passed or is excused
//	testlog audit-long LOG LIST            does so for the tests that LIST leaves to the long tier
//
// It runs in the root of the repository.
package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) == 2 && args[0] == "add" {
		log, err := os.OpenFile(args[1], os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
		if err != nil {
			return err
		}
		return errors.Join(record(os.Stdin, os.Stdout, log), log.Close())
	}
	if len(args) != 3 || !slices.Contains([]string{"skipped", "audit", "audit-long"}, args[0]) {
		return errors.New("usage: testlog add LOG, or testlog skipped|audit|audit-long LOG LIST")
	}
	log, err := os.ReadFile(args[1])
	if err != nil {
		return err
	}
	list, err := os.ReadFile(args[2])
	if err != nil {
		return err
	}
	l, err := newLedger(string(log), string(list))
	if err != nil {
		return err
	}
	if args[0] == "skipped" {
		// An excuse of the kind skip is no reason not to try.
		l.excuses = slices.DeleteFunc(l.excuses, func(e excuse) bool { return !e.long })
		for _, t := range l.skipped() {
			fmt.Println(t.top())
		}
		return nil
	}
	l.summarize(os.Stdout)
	if args[0] == "audit-long" {
		return l.auditLong()
	}
	written, err := testsIn(os.DirFS("."))
	if err != nil {
		return err
	}
	return l.audit(written)
}
