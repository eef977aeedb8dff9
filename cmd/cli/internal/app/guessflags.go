package app

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/internal/schema"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
)

// GuessFlags correct what fathom guesses about data. init and run share them.
type GuessFlags struct {
	positive, weight, group string
	labels                  []string
	valid, test, types      []string
	events                  bool
	catalog, columns, joins []string
	// clock and delay are nil unless their flags are given.
	clock   *string
	delay   *float64
	reading ReadFlags
}

// AddLabel is apart from Add, because a help lists it first.
func (f *GuessFlags) AddLabel(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&f.labels, "label", nil, "`COLUMN` of the label; repeat it for several tasks (default: found by its name or values)")
}

// Add declares all flags but --label.
func (f *GuessFlags) Add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.positive, "positive-label", "", `the value of the first label that counts as positive, such as yes or "<30", or a condition such as ">= 4"`)
	cmd.Flags().StringArrayVar(&f.types, "type", nil, "`COLUMN=TYPE` sets a column's type: "+strings.Join(schema.Types(), ", ")+"; list:SEPARATOR names what splits a list (repeatable)")
	cmd.Flags().StringVar(&f.weight, "weight", "", "`COLUMN` of the sample weights; it does not become a feature")
	cmd.Flags().StringVar(&f.group, "group", "", "`COLUMN` of the groups within which records are ranked, such as requests or users; a random holdout keeps them whole")
	cmd.Flags().Func("clock", "`COLUMN` with the time of a record, or an empty text for none (default: found by its values)", func(name string) error {
		f.clock = &name
		return nil
	})
	cmd.Flags().StringSliceVar(&f.valid, "valid", nil, "files of the validation split (default: held out of DATA)")
	cmd.Flags().StringSliceVar(&f.test, "test", nil, "files of the test split (default: held out of DATA)")
	cmd.Flags().StringArrayVar(&f.joins, "join", nil, "`COLUMN=FILE[:KEY]` joins a side table whose column KEY has the values of COLUMN (repeatable; default: the tables among DATA, with keys found by their values)")
	cmd.Flags().BoolVar(&f.events, "events", false, "the data are an event log, even if they have a label or a rating: write a job that recommends items")
	cmd.Flags().StringArrayVar(&f.catalog, "catalog", nil, "`FILE` with one record for each item of an event log that may be recommended (repeatable; default: the items of the log)")
	cmd.Flags().StringArrayVar(&f.columns, "column", nil, "`ROLE=COLUMN` names a column of an event log: "+strings.Join(schema.Roles(), ", ")+"; time= and action= say that there is none (repeatable; default: found by its name)")
	cmd.Flags().Func("label-delay", "`DAYS` after which a label is complete, or 0; younger records wait for a later update (default: found by the rate of the labels)", func(text string) error {
		days, err := strconv.ParseFloat(text, 64)
		if err != nil || !(days >= 0) {
			return errors.New("want a number of days, such as 7 or 0.5")
		}
		f.delay = &days
		return nil
	})
	f.reading.Add(cmd)
}

// Given reports whether any of them was. f may be nil.
func (f *GuessFlags) Given() bool { return f != nil && !reflect.ValueOf(*f).IsZero() }

// LabelSets turns a single label into the setting that it stands for, which also a whole job and an update can take.
func (f *GuessFlags) LabelSets() []string {
	if len(slices.Compact(slices.Clone(f.labels))) != 1 {
		return nil
	}
	set := "spec.data.label=" + strconv.Quote(f.labels[0])
	f.labels = nil
	return []string{set}
}

// ErrGuessed is the error of these flags for a job that is not guessed.
var ErrGuessed = fault.Input(errors.New("flags of fathom init, such as --type, --group and a second --label, are for data files without --from: change this job with --set instead"))

// Options returns what the flags say, and nothing else.
func (f *GuessFlags) Options() (o schema.Options, err error) {
	o = schema.Options{Positive: f.positive, LabelDelay: f.delay, Columns: map[string]string{}}
	o.Data = job.Data{Valid: f.valid, Test: f.test, Catalog: f.catalog, Weight: f.weight, Group: f.group}
	if len(f.labels) > 0 {
		o.Label, o.MoreLabels = f.labels[0], f.labels[1:]
	}
	f.reading.Apply(&o.Data)
	o.Events = f.events || len(f.catalog)+len(f.columns) > 0
	if f.clock != nil {
		o.Columns["time"] = *f.clock
	}
	for _, flag := range f.columns {
		role, name, _ := strings.Cut(flag, "=")
		if !slices.Contains(schema.Roles(), role) {
			return o, fault.Input(fmt.Errorf("--column %q is not ROLE=COLUMN with one of the roles %s", flag, strings.Join(schema.Roles(), ", ")))
		}
		o.Columns[role] = name
	}
	for _, flag := range f.joins {
		column, file, _ := strings.Cut(flag, "=")
		table := job.SideTable{Column: column, Files: []string{file}}
		if before, key, ok := strings.CutLast(file, ":"); ok && !strings.Contains(key, "/") { // else the colon is that of a URL
			table.Files[0], table.Key = before, key
		}
		if column == "" || table.Files[0] == "" || o.Events {
			return o, fault.Input(fmt.Errorf("--join %q: want COLUMN=FILE or COLUMN=FILE:KEY, for data that are no event log", flag))
		}
		o.Data.SideTables = append(o.Data.SideTables, table)
	}
	o.Types, err = columnTypes(f.types)
	return o, err
}

// columnTypes reads the values of --type.
func columnTypes(flags []string) (map[string]string, error) {
	types := map[string]string{}
	for _, flag := range flags {
		column, kind, ok := strings.CutLast(flag, "=")
		if name, separator, isList := strings.Cut(flag, "=list:"); isList && separator != "" {
			column, kind = name, "list:"+separator
		} else if !ok || !slices.Contains(schema.Types(), kind) {
			return nil, fault.Input(fmt.Errorf("--type %q is not COLUMN=TYPE with one of the types %s", flag, strings.Join(schema.Types(), ", ")))
		}
		if other, twice := types[column]; twice && other != kind {
			return nil, fault.Input(fmt.Errorf("--type makes column %q both %s and %s: give it one type", column, other, kind))
		}
		types[column] = kind
	}
	return types, nil
}
