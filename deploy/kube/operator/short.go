package operator

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"

	"sigs.k8s.io/yaml"

	"github.com/fathom-train/fathom/proto/job"
)

// The operator has no access to the data, so a pod guesses what a short job leaves out. The guesses are kept in the status
// until spec.data is edited. A restart, a schedule and other edits therefore train with the same fields.

// guesses complete a short job.
type guesses struct {
	Data string `json:"data" doc:"The digest of the spec.data that they were made for."`
	Job  string `json:"job" doc:"The proposed job, as fathom init would write it."`
}

// completed is wanted with what a short job leaves out.
func (p *pass) completed(ctx context.Context, image string) (string, error) {
	text, err := p.wanted(image)
	if err != nil {
		return "", err
	}
	if !job.IsShortResource([]byte(text)) {
		return text, nil // read says what is wrong, and where
	}
	whole, _, err := job.Complete(resourceFile, []byte(text), nil, func(given *job.Job) ([]byte, error) {
		data, err := json.Marshal(given.Spec.Data)
		if err != nil {
			return nil, err
		}
		digest := fmt.Sprintf("%.8x", sha256.Sum256(data))
		if known := p.status.Guesses; known == nil || known.Data != digest {
			proposal, err := p.propose(ctx, text, given.Spec.Data.Root)
			if err != nil {
				return nil, err
			}
			p.status.Guesses = &guesses{Data: digest, Job: proposal}
		}
		return []byte(p.status.Guesses.Job), nil
	})
	if err != nil {
		return "", withoutPositions(err)
	}
	whole, err = yaml.YAMLToJSON(whole)
	return string(whole), err
}

// propose returns the guesses for a short job whose files begin at a root.
func (p *pass) propose(ctx context.Context, text, root string) (string, error) {
	var short struct {
		Spec struct {
			Data, Launch map[string]any
			From         any
		}
	}
	if err := json.Unmarshal([]byte(text), &short); err != nil {
		return "", err
	}
	if short.Spec.From != nil {
		return "", errors.New("spec.from: a warm start needs the fields of the earlier model: copy spec.data from that job, or from its status.accepted")
	}
	// Any valid job with these files and launch settings gives a pod that can read them.
	data := short.Spec.Data
	standIn, err := p.jobText(map[string]any{"launch": short.Spec.Launch, "data": map[string]any{
		"root": data["root"], "train": data["train"], "format": job.FormatCSV, "fields": []job.Field{{Name: "any"}}}})
	if err != nil {
		return "", err
	}
	j, err := p.read(standIn)
	if err != nil {
		return "", err
	}
	request, err := j.Render(p.resource.GetNamespace())
	if err != nil {
		return "", err
	}
	var unsaved error
	request.Tell = func(line string) {
		p.status.Warnings = []string{line}
		unsaved = p.save(ctx)
	}
	store := ""
	if j.Launch.Follow { // its guesses must outlive this resource, as its models do
		store = j.Launch.Publish
	}
	data["root"] = root
	onlyData, err := yaml.Marshal(map[string]any{"data": data})
	if err != nil {
		return "", err
	}
	proposal, err := p.cluster.Propose(ctx, request, string(onlyData), store)
	return proposal, errors.Join(err, unsaved)
}
