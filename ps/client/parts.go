package client

import (
	"context"
	"fmt"

	"github.com/fathom-train/fathom/ps/wire"
)

// What a call would have to carry above these bounds is cut: gRPC refuses messages
// above 64 MiB, and what is large must get on where a call ends before all of it is
// through. A dense tensor is read whole, however large it is.
const (
	pushPart = 16 << 20
	pullPart = 32 << 20
)

// read is one request of a pull, and where its answer goes.
type read struct {
	req    wire.PullRequest
	to     [][]float32 // in the order of the answer
	floats int
	bytes  int // of keys and values
}

func (r *read) add(bytes int, to []float32) {
	r.to = append(r.to, to)
	r.floats += len(to)
	r.bytes += bytes + 4*len(to)
}

// cutPull returns what a pull asks of a shard: one request at least, as the answer also
// says that the version is reached.
func (c *Client) cutPull(i int, route Route, version uint64, rows []Rows, bounds [][]int, dense [][]float32) []*read {
	begin := func() *read {
		return &read{req: wire.PullRequest{Run: c.run, Shard: uint32(route.Shard), Version: version}}
	}
	r := begin()
	all := []*read{r}
	next := func() {
		r = begin()
		all = append(all, r)
	}
	for t, of := range rows {
		lo, hi := bounds[t][i], bounds[t][i+1]
		for size := 8 + 4*of.Width; ; {
			n := min(hi-lo, max(0, pullPart-r.bytes)/size)
			if n == 0 && lo < hi {
				if r.bytes > 0 {
					next()
					continue
				}
				n = 1 // a row above the bound goes alone
			}
			r.req.Tables = append(r.req.Tables, wire.TableKeys{Table: of.Table, Keys: of.Keys[lo : lo+n], Packing: of.Packing})
			r.req.Scoring = of.Scoring
			r.add(8*n, of.Values[lo*of.Width:(lo+n)*of.Width])
			if lo += n; lo == hi {
				break
			}
		}
	}
	for _, id := range route.Dense {
		if int(id) >= len(dense) || dense[id] == nil {
			continue
		}
		if r.bytes > 0 && r.bytes+4*len(dense[id]) > pullPart {
			next()
		}
		r.req.Dense = append(r.req.Dense, id)
		r.add(0, dense[id])
	}
	return all
}

func (c *Client) pullShard(ctx context.Context, i int, route Route, reads []*read, bf16 bool) error {
	for _, r := range reads {
		r.req.BF16 = bf16
		if c.direct(route) && c.server.Pull(ctx, &r.req, r.to) == nil {
			continue
		}
		if err := c.read(ctx, i, r); err != nil {
			return fmt.Errorf("pull shard %d at version %d: %w", r.req.Shard, r.req.Version, err)
		}
	}
	return nil
}

func (c *Client) read(ctx context.Context, i int, r *read) error {
	buf := c.pulls.Get()
	if buf == nil {
		buf = new(request)
	}
	buf.body, buf.floats = r.req.Append(buf.body[:0]), r.floats
	reply, reuse, err := c.transport.pull(ctx, i, buf)
	if err != nil {
		return err
	}
	if reuse {
		defer c.pulls.Put(buf) // not before: a call that failed may still be sending it
	}
	got, err := wire.ReadPullReply(reply, &r.req, r.to)
	if err != nil {
		return err
	}
	if got != r.req.Version {
		return fmt.Errorf("the answer has version %d, want %d", got, r.req.Version)
	}
	c.transport.release(reply)
	return nil
}
