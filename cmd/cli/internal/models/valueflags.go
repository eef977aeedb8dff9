package models

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
)

// valueFlags say how the files that a model is given write their values, where that differs from training.
type valueFlags struct {
	missing             []string
	dateOrder, positive string
}

// add declares the flags. The command has no --set, so its errors then advise flags in place of a job's settings.
func (f *valueFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&f.missing, "missing", nil, "`TEXT` that means a missing value in any column, beside those of training (repeatable)")
	cmd.Flags().Func("date-order", "`ORDER` of dates such as 04/08/2026: dmy or mdy (default: that of the job)", func(order string) error {
		if f.dateOrder = order; order != job.DayFirst && order != job.MonthFirst {
			return errors.New("want dmy or mdy")
		}
		return nil
	})
	cmd.Flags().StringVar(&f.positive, "positive-label", "", "the label that counts as positive in these files (default: as in training)")
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := run(cmd, args); err != nil {
			return flagAdvice{err}
		}
		return nil
	}
}

// apply changes how d reads its values. A task keeps a positive label of its own, which may be a condition.
func (f *valueFlags) apply(d *job.Data) {
	if len(f.missing) > 0 {
		d.Missing = append(d.AllMissing(), f.missing...)
	}
	d.DateOrder = cmp.Or(f.dateOrder, d.DateOrder)
	d.PositiveLabel = cmp.Or(f.positive, d.PositiveLabel)
	d.Tasks = slices.Clone(d.Tasks)
	for i, t := range d.Tasks {
		if t.WithDefaults().Type == model.Binary {
			d.Tasks[i].PositiveLabel = cmp.Or(t.PositiveLabel, f.positive)
		}
	}
}

// flagSettings matches the settings for which there is a flag of the same name, where a message advises them.
var flagSettings = regexp.MustCompile(` data\.(missing|date_order|positive_label|format|delimiter|quotes)\b`)

// flagAdvice is an error that names those flags.
type flagAdvice struct{ error }

func (e flagAdvice) Unwrap() error { return e.error }

func (e flagAdvice) Error() string {
	message := strings.ReplaceAll(e.error.Error(), "; its positive_label", "; data.positive_label") // as a task has it
	return flagSettings.ReplaceAllStringFunc(message, func(setting string) string {
		return " --" + strings.ReplaceAll(strings.TrimPrefix(setting, " data."), "_", "-")
	})
}
