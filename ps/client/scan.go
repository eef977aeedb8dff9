package client

import (
	"context"
	"errors"
	"fmt"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
)

// scanRows is how many rows are asked for at once; a server may give fewer.
const scanRows = 1 << 14

// Scan calls f for the rows of a table that shard i (its place in the routes)
// holds, in the order of their creation, part by part. The shard must stand at
// the version: earlier ones are not kept whole. f must not keep its arguments.
func (c *Client) Scan(ctx context.Context, i int, version uint64, table uint16, f func(keys []shard.Key, weights []float32) error) error {
	return c.ScanBy(ctx, false, i, version, table, f)
}

// Sort has shard i prepare a table for ScanBy.
func (c *Client) Sort(ctx context.Context, i int, version uint64, table uint16) error {
	id := c.current()[i].Shard
	_, err := c.transport.scan(ctx, i, &proto.ScanRequest{Run: c.run, Shard: uint32(id), Version: version, Table: uint32(table), Rows: 1, Sorted: true})
	if err != nil {
		return fmt.Errorf("sort table %d of shard %d at version %d: %w", table, id, version, err)
	}
	return nil
}

// ScanBy is Scan, but with byKey the rows come by ascending key.
func (c *Client) ScanBy(ctx context.Context, byKey bool, i int, version uint64, table uint16, f func(keys []shard.Key, weights []float32) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	route := c.current()[i]
	type answer struct {
		reply *proto.ScanReply
		err   error
	}
	answers := make(chan answer, 1)
	ask := func(from uint64) {
		req := &proto.ScanRequest{Run: c.run, Shard: uint32(route.Shard), Version: version, Table: uint32(table), From: from, Rows: scanRows, Sorted: byKey}
		reply, err := c.transport.scan(ctx, i, req)
		answers <- answer{reply, err}
	}
	go ask(0)
	for from := uint64(0); ; {
		a := <-answers
		if a.err != nil {
			return fmt.Errorf("scan table %d of shard %d at version %d: %w", table, route.Shard, version, a.err)
		}
		n, total := len(a.reply.GetKeys()), a.reply.GetTotal()
		if n == 0 && from < total || n > 0 && len(a.reply.GetWeights())%n != 0 {
			return fmt.Errorf("scan table %d of shard %d at version %d: row %d of %d: the answer has %d keys and %d weights",
				table, route.Shard, version, from, total, n, len(a.reply.GetWeights()))
		}
		from += uint64(n)
		if from < total {
			go ask(from) // the next part comes while f has this one
		}
		keys := make([]shard.Key, n)
		for j, k := range a.reply.GetKeys() {
			keys[j] = shard.Key(k)
		}
		if n > 0 {
			if err := f(keys, a.reply.GetWeights()); err != nil {
				return err
			}
		}
		if from >= total {
			return nil
		}
	}
}

// Describe returns the schema of the shards at a version,
// and the factors of the learning rates that rows of lazy tables were updated with.
func (c *Client) Describe(ctx context.Context, version uint64) (schema fsm.Schema, factors []table.Factor, err error) {
	route := c.current()[0]
	req := &proto.ScanRequest{Run: c.run, Shard: uint32(route.Shard), Version: version, Describe: true}
	reply, err := c.transport.scan(ctx, 0, req)
	if err == nil {
		schema, err = fsm.ParseSchema(reply.GetSchema())
	}
	if err == nil {
		factors, err = fsm.ParseFactors(reply.GetFactors())
	}
	if err != nil {
		return fsm.Schema{}, nil, fmt.Errorf("describe shard %d at version %d: %w", route.Shard, version, err)
	}
	return schema, factors, nil
}

// Shards is the number of shards.
func (c *Client) Shards() int { return len(c.current()) }

func (r *remote) scan(ctx context.Context, i int, req *proto.ScanRequest) (*proto.ScanReply, error) {
	var reply proto.ScanReply
	err := r.call(ctx, i, proto.ParameterServer_Scan_FullMethodName, req, &reply)
	return &reply, err
}

func (l *local) scan(_ context.Context, i int, req *proto.ScanRequest) (*proto.ScanReply, error) {
	if req.GetDescribe() {
		schema, factors, err := l.states[i].Describe(req.GetRun())
		return &proto.ScanReply{Schema: schema, Factors: factors}, err
	}
	keys, weights, total, err := l.states[i].Scan(req.GetSorted(), req.GetRun(), req.GetVersion(), uint16(req.GetTable()), int(req.GetFrom()), int(req.GetRows()))
	if errors.Is(err, fsm.ErrVersionGone) {
		err = errors.Join(err, ErrVersionGone)
	}
	if err != nil {
		return nil, err
	}
	reply := &proto.ScanReply{Total: uint64(total), Weights: weights}
	for _, k := range keys {
		reply.Keys = append(reply.Keys, uint64(k))
	}
	return reply, nil
}

// Rows returns how many rows a table has on shard i, which must stand at the version.
func (c *Client) Rows(ctx context.Context, i int, version uint64, table uint16) (int64, error) {
	id := c.current()[i].Shard
	reply, err := c.transport.scan(ctx, i, &proto.ScanRequest{Run: c.run, Shard: uint32(id), Version: version, Table: uint32(table), Rows: 1})
	if err != nil {
		return 0, fmt.Errorf("count the rows of table %d on shard %d at version %d: %w", table, id, version, err)
	}
	return int64(reply.GetTotal()), nil
}
