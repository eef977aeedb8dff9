package models

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/diagnose"
	"github.com/fathom-train/fathom/cmd/internal/predict"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/text/show"
)

func NewEmbed(a *app.App) *cobra.Command {
	var (
		f     predictFlags
		field string
		tower string
		since string
		align string
		rare  string
	)
	cmd := &cobra.Command{
		Use:   "embed --model DIR (--field FIELD | --tower user|item) --data FILE...",
		Short: "Export the learned embeddings of a field's values, or a tower's vectors",
		Long: `Export the embeddings that a model has learned for the values of one field, for
example to build a nearest-neighbor index.

A model stores embeddings under hashes of the values, so FILE has to list the values
that you want, in a column named after the field, as the training data do. The output
has each value once, with as many numbers as the field has dimensions. Values without
an embedding of their own are skipped, and --rare NAME adds the vector that they share.

--tower writes the vectors of a two-tower model instead, one for each record. FILE needs
the columns of that tower, or only the ids for the model of an event log. The vectors have
length 1, and their products are the scores.

--since OLD lists evicted values instead: those that have an embedding in the earlier
artifact OLD and no longer have one (spec.embedding.expire_steps).

Embeddings of different training runs are not comparable. --align-to OLD rotates them
to match those of the earlier artifact OLD, so that both can share an index. A rotation
preserves dot products and distances. Align every field that is used in the same index.`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			f.files = append(f.files, args...)
			if since == "" {
				if err := f.formatByName(cmd, predictFormats...); err != nil {
					return err
				}
			}
			return runEmbed(cmd.Context(), a, &f, field, tower, since, align, rare)
		},
	}
	cmd.Flags().StringVar(&f.model, "model", "", app.ModelHelp)
	cmd.Flags().StringVar(&field, "field", "", "field whose embeddings to export")
	cmd.Flags().StringVar(&tower, "tower", "", "user or item: export the vectors of this tower of a retrieval model")
	cmd.Flags().StringSliceVar(&f.keep, "keep", nil, "with --tower: the column that identifies a vector (default the id, or the number of a user's record that has a history or other columns)")
	cmd.Flags().StringVar(&rare, "rare", "", "first write the vector that rare and unknown values share, under this `NAME`")
	cmd.Flags().StringVar(&since, "since", "", "earlier artifact: list the values that were evicted since then")
	cmd.Flags().StringVar(&align, "align-to", "", "earlier artifact: rotate the embeddings to match its embeddings")
	cmd.Flags().StringArrayVar(&f.files, "data", nil, "file, glob, folder or URL with the values; repeatable, and more files may follow as arguments")
	cmd.Flags().StringVar(&f.root, "root", "", "directory or URL that file names are relative to (default the current directory)")
	cmd.Flags().StringVar(&f.out, "out", "", "file to write instead of the standard output")
	cmd.Flags().StringVarP(&f.format, "output", "o", "csv", "output format: csv, json (one object per line), parquet or arrow; inferred from the extension of --out if omitted")
	f.addEscapeFormulas(cmd)
	f.reading.Add(cmd)
	f.values.add(cmd)
	return cmd
}

func runEmbed(ctx context.Context, a *app.App, f *predictFlags, field, tower, since, align, rare string) (err error) {
	switch {
	case f.model == "" || field+tower == "" || len(f.files) == 0:
		return fault.Input(errors.New("name the model, the field and the files with its values: fathom embed --model DIR --field FIELD --data FILE"))
	case !slices.Contains(predictFormats, f.format):
		return fault.Input(fmt.Errorf("-o %s: want csv, json, parquet or arrow", f.format))
	case (f.format == "arrow" || f.format == "parquet") && (f.out == "" || f.out == "-") && app.IsTerminal(a.Out):
		return fault.Input(fmt.Errorf("-o %s is binary, and the output is a terminal: give --out FILE", f.format))
	case rare != "" && tower+since != "":
		return fault.Input(errors.New("--rare is for the embeddings of a --field, and does not go with --tower or --since"))
	case since != "" && f.format != "csv":
		return fault.Input(errors.New("--since writes a CSV list of values without embeddings: omit -o"))
	case since != "" && align != "":
		return fault.Input(errors.New("--since writes no embeddings that could be aligned: omit --align-to"))
	case len(f.keep) > min(len(tower), 1):
		return fault.Input(errors.New("--keep names one column, and needs --tower"))
	case tower != "" && (tower != "user" && tower != "item" || field+since+align != ""):
		return fault.Input(errors.New("--tower is user or item, and does not go with --field, --since or --align-to"))
	case tower != "":
		return retrieve(ctx, a, f, nil, func(ctx context.Context, r *predict.Retrieval, to *bufio.Writer) error {
			if err := useOwnCatalog(ctx, r.Model); err != nil {
				return err
			}
			return r.WriteVectors(ctx, to, tower == "item")
		})
	}
	if err := a.BeginComputing(); err != nil {
		return err
	}
	v, done, err := openVectors(ctx, a, f, f.model, field)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, done()) }()
	v.Formulas.Escape, v.Rare = f.escapeFormulas, rare
	if align != "" {
		if err := alignVectors(ctx, a, v, f.model, align); err != nil {
			return err
		}
	}
	if since == "" {
		if err := writeOut(ctx, a, f.out, func(to *bufio.Writer) error { return v.Write(ctx, to, f.format) }); err != nil {
			return err
		}
		fmt.Fprintf(a.Err, "%s: vectors %s, records with a value that is unknown to the model %s\n", field, show.Grouped(v.Known), show.Grouped(v.Unknown))
		return nil
	}
	before, closeBefore, err := openVectors(ctx, a, f, since, field)
	if err != nil {
		return err
	}
	defer closeBefore() // read only
	if err := writeOut(ctx, a, f.out, func(to *bufio.Writer) error { return v.WriteGone(ctx, to, before) }); err != nil {
		return err
	}
	fmt.Fprintf(a.Err, "%s: values that have left: %s\n", field, show.Grouped(v.Gone))
	return nil
}

// openVectors opens the model at a place and the files with values of a field.
func openVectors(ctx context.Context, a *app.App, f *predictFlags, place, field string) (v *predict.Vectors, done func() error, err error) {
	model, j, err := openSingle(ctx, a, place)
	if err != nil {
		return nil, nil, err
	}
	d, _, err := f.data(ctx, j.Spec.Data)
	if err == nil {
		err = checkOut(ctx, a, f.out, d)
	}
	if err == nil {
		v, err = predict.NewVectors(ctx, model, j, d, field, a.WarningLog())
		if err != nil {
			err = fault.Input(err)
		}
	}
	if err != nil {
		return nil, nil, errors.Join(err, model.Close())
	}
	return v, func() error { return errors.Join(v.Close(), model.Close()) }, nil
}

// agreeing is the least similarity at which the embeddings of two models can share an index.
const agreeing = 0.8

// alignVectors rotates the embeddings of a model to match those of an earlier one, and reports how similar they then are.
func alignVectors(ctx context.Context, a *app.App, v *predict.Vectors, place, to string) error {
	now, _, err := openSingle(ctx, a, place)
	if err != nil {
		return err
	}
	defer now.Close() // read only
	earlier, _, err := openSingle(ctx, a, to)
	if err != nil {
		return err
	}
	defer earlier.Close() // read only
	frame, err := diagnose.NewFrame(ctx, earlier, now)
	if err == nil {
		err = v.Turn(frame.Width(), frame.Turn)
	}
	if err != nil {
		return fault.Input(fmt.Errorf("--align-to %s: %w", to, err))
	}
	fmt.Fprintf(a.Err, "similarity of the %s embeddings that both models have: %.2f after alignment, %.2f before (1 means identical)\n", show.Grouped(frame.Common), frame.After, frame.Before)
	if frame.After < agreeing {
		a.Warn("the embeddings are too different to share an index: rebuild the index, or warm-start from the earlier model with lower learning rates (spec.from)")
	}
	return nil
}
