package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/ps/wire"
	"github.com/fathom-train/fathom/shard"
)

// codecBench is one direction of the wire codec.
type codecBench struct {
	name  string
	bytes int // of the message
	run   func() error
}

// benchWire measures the codec: a lane's push and a pull of as many rows, from
// numbers to the bytes of the request and back, checksums included. A push is
// parsed as on the server: the request, then every command.
func benchWire(ctx context.Context, b *bencher) error {
	keys := keyBatches(1, lookupKeys, 1<<40)[0]
	for _, codec := range append(pushCodec(keys), pullCodec(keys)...) {
		c := benchCase{name: fmt.Sprintf("%s rows=%d width=%d", codec.name, len(keys), fsmWidth), threads: 1,
			extra: map[string]float64{"message_bytes": float64(codec.bytes)}}
		all, err := b.repeats(ctx, c, func(int, int) error { return codec.run() })
		if err != nil {
			return err
		}
		bytes, rows := c, c
		bytes.unit, bytes.work = "GB/s", float64(codec.bytes)/1e9
		rows.unit, rows.work = "rows/s", float64(len(keys))
		if err := errors.Join(b.report(bytes, all), b.report(rows, all)); err != nil {
			return err
		}
	}
	return nil
}

func pushCodec(keys []shard.Key) []codecBench {
	grads := smallGradient(len(keys)*fsmWidth, 4)
	counts := slices.Repeat([]uint32{1}, len(keys))
	builder := wire.NewPush(wire.PushID{Factor: 1})
	var body []byte
	step := uint64(0)
	encode := func() error {
		step++
		builder.Reset(wire.PushID{Factor: 1, Run: 1, Phase: 1, Step: step})
		builder.Rows(0, fsmWidth, keys, counts, grads)
		body = builder.Body(wire.PushHeader{Run: 1})
		return nil
	}
	_ = encode() // to know the size; it cannot fail
	var push wire.Push
	parse := func() error {
		_, chunks, err := wire.ParsePushBody(body)
		if err != nil {
			return err
		}
		for _, c := range chunks {
			if err := wire.ParsePush(c, &push); err != nil {
				return err
			}
		}
		return nil
	}
	return []codecBench{{"encode push", len(body), encode}, {"parse push", len(body), parse}}
}

func pullCodec(keys []shard.Key) []codecBench {
	request := wire.PullRequest{Run: 1, Version: 1, Tables: []wire.TableKeys{{Keys: keys}}}
	body := request.Append(nil)
	weights := smallGradient(len(keys)*fsmWidth, 5)
	reply, _ := wire.NewPullReply(nil, 1, len(weights))
	var parsed wire.PullRequest
	encodeReply := func() error {
		var values []float32
		reply, values = wire.NewPullReply(reply, 1, len(weights))
		copy(values, weights)
		wire.SealPullReply(reply)
		return nil
	}
	_ = encodeReply() // so that there is one to parse; it cannot fail
	return []codecBench{
		{"encode pull request", len(body), func() error { body = request.Append(body[:0]); return nil }},
		{"parse pull request", len(body), func() error { return wire.ParsePullRequest(body, &parsed) }},
		{"encode pull reply", len(reply), encodeReply},
		{"parse pull reply", len(reply), func() error { _, _, err := wire.ParsePullReply(reply); return err }},
	}
}
