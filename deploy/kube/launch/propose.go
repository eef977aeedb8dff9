package launch

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/fathom-train/fathom/deploy/kube/manifest"
)

// proposalBytesMax bounds the log of the pod that prints a proposal.
const proposalBytesMax = 1 << 20

// Propose has a pod with the workers' access to the data guess the rest of a short job. The arguments are those of
// manifest.ProposalObjects.
func (c *Cluster) Propose(ctx context.Context, r Request, short, store string) (proposal string, err error) {
	account, config, pod := manifest.ProposalObjects(r.Objects, short, store)
	err = c.withLonePod(ctx, account, config, pod, func(name string) (err error) {
		if err := c.awaitPod(ctx, name, "the pod that reads the data to complete the job", r.Tell); err != nil {
			return err
		}
		proposal, err = c.printedProposal(ctx, name)
		return err
	})
	return proposal, err
}

// printedProposal finds the output of fathom job propose among the lines of a pod's log.
func (c *Cluster) printedProposal(ctx context.Context, pod string) (string, error) {
	log, err := c.log(ctx, pod, "fathom", LogOptions{})
	if err != nil {
		return "", err
	}
	lines, err := io.ReadAll(io.LimitReader(log, proposalBytesMax))
	if err = errors.Join(err, log.Close()); err != nil {
		return "", fmt.Errorf("log of pod %s: %w", pod, err)
	}
	for line := range bytes.Lines(lines) {
		var printed struct{ Proposal string }
		if json.Unmarshal(line, &printed) == nil && printed.Proposal != "" {
			return printed.Proposal, nil
		}
	}
	return "", &Failure{Input: true, Text: "pod " + pod + " has printed no job of less than 1 MiB: write the whole job with fathom init"}
}
