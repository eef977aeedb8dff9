package models

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/predict"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/worker/scoring/engine"
	"github.com/fathom-train/fathom/worker/trained"
)

// NewResident is for the Python package, which scores small tables without starting a process or loading the model again.
func NewResident(a *app.App) *cobra.Command {
	return &cobra.Command{
		Use:   "resident",
		Short: "Run predict, recommend and embed many times, and keep their models loaded",
		Long: `Run predict, recommend and embed many times, and keep their models loaded.

Each line of the standard input is a command line, as a JSON list. It is answered by
a line with a JSON object: the exit code and the messages. Results need --out. A
line may also be an object with a model and the columns of a few records. Its answer
has their scores, unless they need the command predict.`,
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE:   func(cmd *cobra.Command, _ []string) error { return reside(cmd.Context(), a) },
	}
}

func reside(ctx context.Context, a *app.App) (err error) {
	signal.Reset()                // nothing needs cleaning up, and reading the input cannot be interrupted
	floor := make([]byte, 32<<20) // never written; it keeps the garbage collector from running at every command
	defer runtime.KeepAlive(floor)
	var messages strings.Builder
	inner := &app.App{In: strings.NewReader(""), Out: &messages, Err: &messages}
	kept := &resident{models: map[string]io.Closer{}, few: map[*trained.Models]*predict.Few{}}
	ctx = context.WithValue(ctx, residentKey{}, kept)
	defer func() {
		for _, m := range kept.models {
			err = errors.Join(err, m.Close())
		}
	}()
	for in, out := json.NewDecoder(a.In), json.NewEncoder(a.Out); ; messages.Reset() {
		var line json.RawMessage
		err := in.Decode(&line)
		if err == io.EOF {
			return nil
		}
		if err == nil && line[0] == '{' {
			if err := out.Encode(kept.scoreFew(ctx, line)); err != nil {
				return err
			}
			continue
		}
		var args []string
		if err = cmp.Or(err, json.Unmarshal(line, &args)); err != nil || len(args) == 0 {
			return fault.Input(errors.Join(errors.New("a line of the standard input is no JSON list of arguments"), err))
		}
		root := &cobra.Command{Use: "fathom", SilenceErrors: true, SilenceUsage: true}
		root.AddCommand(NewEvaluate(inner), NewPredict(inner), NewRecommend(inner), NewEmbed(inner))
		root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return fault.Input(err) })
		root.SetOut(&messages)
		root.SetArgs(args)
		failure := root.ExecuteContext(ctx)
		app.TellError(&messages, failure)
		if err := out.Encode(map[string]any{"code": app.ExitCode(failure), "messages": messages.String()}); err != nil {
			return err
		}
	}
}

// resident is what fathom resident keeps from one command to the next.
type resident struct {
	models map[string]io.Closer // by type and location
	scorer *predict.Predictions // of the last prediction
	// catalog identifies the model and the file of the catalog that was loaded last.
	catalog string
	few     map[*trained.Models]*predict.Few
}

type residentKey struct{}

// residentOf returns the cache of fathom resident, or nil in a process that runs one command.
func residentOf(ctx context.Context) *resident {
	r, _ := ctx.Value(residentKey{}).(*resident)
	return r
}

// fewAnswer is that of a command that has succeeded. It has no scores if the records need the command predict.
type fewAnswer struct {
	Code     int    `json:"code"`
	Messages string `json:"messages"`
	*predict.Scored
}

// scoreFew answers a line with a few records.
func (r *resident) scoreFew(ctx context.Context, line []byte) fewAnswer {
	var asked struct {
		Model   string
		Records int
		Columns map[string][]any
	}
	in := json.NewDecoder(bytes.NewReader(line))
	in.UseNumber()
	if err := in.Decode(&asked); err != nil || asked.Records < 1 {
		return fewAnswer{}
	}
	model, _, err := openKept(ctx, trained.OpenLazily, asked.Model)
	if err == nil && r.few[model] == nil {
		r.few[model], err = predict.NewFew(ctx, model)
	}
	if err != nil {
		delete(r.few, model)
		return fewAnswer{} // predict reports it
	}
	return fewAnswer{Scored: r.few[model].Score(ctx, asked.Columns, asked.Records)}
}

// openKept opens a model, unless an earlier command of fathom resident has opened it.
func openKept[M io.Closer](ctx context.Context, open func(context.Context, string) (M, error), location string) (m M, release func() error, err error) {
	r := residentOf(ctx)
	if r == nil {
		m, err = open(ctx, location)
		return m, m.Close, err
	}
	key := fmt.Sprintf("%T %s", m, location)
	if r.models[key] == nil {
		if m, err = open(ctx, location); err != nil {
			return m, nil, err
		}
		r.models[key] = m
	}
	return r.models[key].(M), func() error { return nil }, nil
}

// loadCatalog gives a model its catalog, unless that is one local file which has not changed since the last call.
func (r *resident) loadCatalog(ctx context.Context, m *engine.Model, root string, files []string, text engine.CatalogText) error {
	state := ""
	if info, err := os.Stat(append(files, "")[0]); err == nil && len(files) == 1 && filepath.IsAbs(files[0]) && info.Mode().IsRegular() {
		state = fmt.Sprintf("%p %s %d %s %q %t", m, files[0], info.Size(), info.ModTime(), text, m.Replacement().Forced)
	}
	if state == "" || state != r.catalog {
		if err := m.LoadCatalog(ctx, root, files, text); err != nil {
			return err
		}
	}
	r.catalog = state
	return nil
}
