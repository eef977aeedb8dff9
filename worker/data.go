package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/fathom-train/fathom/coordinator/client"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/worker/dataset"
)

// openData is the data of one run, shown in the metrics while it is open.
type openData struct {
	*dataset.Set
	unregister func()
}

// open opens the data of the job that the coordinator calls id.
func (a *Agent) open(ctx context.Context, id string, j *job.Job) (*openData, error) {
	d := j.Spec.Data
	d.Root = cmp.Or(a.cfg.DataRoot, d.Root)
	if limit := a.cfg.CacheBytesMax; limit > 0 {
		d.CacheBytes = min(d.CacheBytes, limit)
	}
	var pass *dataset.Pass
	var set *dataset.Set
	var err error
	if j.SharesData() {
		pass, err = dataset.NewPass(ctx, d, client.Build(), a.log)
	}
	if pass != nil {
		set, err = a.share(ctx, id, pass)
	} else if err == nil {
		set, err = dataset.Open(ctx, d, a.log)
	}
	if err != nil {
		return nil, err
	}
	o := &openData{Set: set, unregister: func() {}}
	if a.cfg.Registerer != nil {
		if o.unregister, err = set.Register(a.cfg.Registerer); err != nil {
			return nil, errors.Join(err, set.Close())
		}
	}
	a.log.Info("data opened", "digest", set.Digest())
	return o, nil
}

func (o *openData) close() error {
	o.unregister()
	return o.Close()
}

// share does this worker's part of the first pass, if there is any left, and opens the data by their index.
func (a *Agent) share(ctx context.Context, id string, pass *dataset.Pass) (*dataset.Set, error) {
	join := &proto.IndexMessage{Step: proto.IndexStep_INDEX_STEP_JOIN, Job: id, Node: a.cfg.Node, Key: pass.Key(), Shape: pass.Shape()}
	index, err := a.session.ShareIndex(ctx, join, func(ctx context.Context, step *proto.IndexMessage, blobs [][]byte) (*proto.IndexMessage, [][]byte, error) {
		switch kind := step.GetStep(); {
		case kind == proto.IndexStep_INDEX_STEP_PIECE && len(blobs) == 1:
			found, failed, err := pass.Piece(ctx, blobs[0])
			return &proto.IndexMessage{Step: kind, Failed: failed}, [][]byte{found}, err
		case kind == proto.IndexStep_INDEX_STEP_MERGE && len(blobs) > 0:
			next, err := pass.Merge(ctx, blobs[0], blobs[1:], int(step.GetWorkers()))
			if next.Index != nil {
				return &proto.IndexMessage{Step: proto.IndexStep_INDEX_STEP_INDEX, Key: next.Key, Digest: next.Digest}, [][]byte{next.Index}, err
			}
			return &proto.IndexMessage{Step: proto.IndexStep_INDEX_STEP_ROUND}, append([][]byte{next.State}, next.Pieces...), err
		}
		return nil, nil, fmt.Errorf("the coordinator asks for %s of the first pass, which this version of fathom does not know", step.GetStep())
	})
	if err != nil {
		return nil, errors.Join(err, pass.Close())
	}
	return pass.Open(ctx, index)
}
