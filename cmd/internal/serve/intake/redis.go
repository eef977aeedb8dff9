package intake

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io/fs"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"
	"golang.org/x/time/rate"

	"github.com/fathom-train/fathom/proto/ctxtime"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// PasswordEnv names the variable with the password of Redis, which other users could see in a command line.
const PasswordEnv = "FATHOM_REDIS_PASSWORD"

const (
	// sharedFor is how long Redis keeps events beyond the time in which they reach the folder.
	sharedFor = 10 * time.Minute
	// redisPause is how long a read waits for events, and the time between two attempts.
	redisPause = time.Second
	// unsentMax bounds the events that wait for Redis, and sentMax those of one attempt, which must fit into a small Redis.
	unsentMax, sentMax = 100_000, 1000
	// The stream has at most entriesMax entries of entryEvents each, which is about 40 MB with short ids.
	entriesMax, entryEvents = 20_000, 20
	// identityFile has a random text, by which the servers of one folder know each other.
	identityFile = ".fathom-identity"
)

var quietRedis = sync.OnceFunc(logging.Disable) // the client would print every failed attempt

// sharing passes events between servers through a Redis stream. It only makes them arrive sooner than through the folder, so
// it may lose some.
type sharing[T any] struct {
	*setting
	// take gets the events of other servers, if all of an entry are valid.
	valid  func(T) bool
	take   func(context.Context, []T) error
	client *redisClient
	// untidy limits the warnings of tidy.
	untidy rate.Sometimes
	stream string
	// last is the id of the last entry that was read.
	last    string
	health  health
	unsent  chan []T
	backlog atomic.Int64
	// refused is why the last attempt to send has failed, or nil.
	refused atomic.Pointer[error]
}

// newSharing reads what the stream has. A server that is down is no error.
func newSharing[T any](ctx context.Context, in *setting, name string, valid func(T) bool, take func(context.Context, []T) error) (*sharing[T], error) {
	quietRedis()
	identity, err := identityOf(ctx, in.Folder)
	if err != nil {
		return nil, err
	}
	client, err := newRedisClient(in.Redis)
	if err != nil { // it may quote the password
		return nil, fault.Input(errors.New("--events-redis: want a URL such as redis://HOST:6379/0, with TLS rediss://HOST:6379/0, or for Sentinel redis://HOST:26379?master_name=NAME"))
	}
	s := &sharing[T]{setting: in, valid: valid, take: take, client: client, stream: "fathom:" + name + ":" + identity, last: "0", unsent: make(chan []T, unsentMax)}
	s.untidy.Interval = time.Hour
	s.health = health{setting: in, part: "redis", consequence: "Redis cannot be used, so the events of other servers come only through the folder"}
	ctx, cancel := context.WithTimeout(ctx, 10*redisPause)
	defer cancel()
	for more := true; more && err == nil; {
		more, err = s.receive(ctx, -1)
	}
	s.health.note(err)
	return s, nil
}

// identityOf returns that of a folder, which the first server draws.
func identityOf(ctx context.Context, folder string) (identity string, err error) {
	err = checkpoint.Update(ctx, folder, identityFile, func(write func([]byte) error) error {
		text, err := checkpoint.ReadFile(ctx, folder, identityFile)
		if errors.Is(err, fs.ErrNotExist) {
			text = []byte(rand.Text())
			err = write(text)
		}
		identity = string(text)
		return err
	})
	return identity, err
}

// send never waits.
func (s *sharing[T]) send(events []T) {
	if s == nil {
		return
	}
	if s.backlog.Add(int64(len(events))) > unsentMax {
		s.backlog.Add(-int64(len(events)))
		s.metrics.count("unshared", len(events))
		return
	}
	s.unsent <- events
}

func (s *sharing[T]) run(ctx context.Context) {
	var both sync.WaitGroup
	both.Go(func() { s.publish(ctx) })
	for ctx.Err() == nil {
		_, err := s.receive(ctx, redisPause)
		if ctx.Err() == nil {
			s.health.note(cmp.Or(err, *cmp.Or(s.refused.Load(), new(error))))
		}
		if err != nil {
			ctxtime.Sleep(ctx, redisPause)
		}
	}
	both.Wait()
	if err := s.client.Close(); err != nil {
		s.log.Warn("the connection to Redis could not be closed", "error", err)
	}
}

// publish sends what waits, and tries until it works or ctx ends.
func (s *sharing[T]) publish(ctx context.Context) {
	var events []T
	for ctx.Err() == nil {
		if len(events) == 0 {
			select {
			case <-ctx.Done():
				return
			case first := <-s.unsent:
				events = slices.Clone(first)
			}
		}
		for len(s.unsent) > 0 && len(events) < sentMax {
			events = append(events, <-s.unsent...)
		}
		some := events[:min(len(events), sentMax)]
		err := s.append(ctx, some)
		s.refused.Store(&err)
		if err != nil {
			ctxtime.Sleep(ctx, redisPause)
			continue
		}
		s.backlog.Add(-int64(len(some)))
		events = events[len(some):]
	}
}

// append adds events to the stream. Each entry also drops those that are too old.
func (s *sharing[T]) append(ctx context.Context, events []T) error {
	client := s.client.now()
	kept := sharedFor + 2*s.Flush
	oldest := strconv.FormatInt(time.Now().Add(-kept).UnixMilli(), 10)
	_, err := client.Pipelined(ctx, func(p redis.Pipeliner) error {
		for some := range slices.Chunk(events, entryEvents) {
			text, err := json.Marshal(some)
			if err != nil {
				return err
			}
			p.XAdd(ctx, &redis.XAddArgs{Stream: s.stream, MinID: oldest, Values: []any{"server", s.id, "events", text}})
		}
		return nil
	})
	if redis.HasErrorPrefix(err, "OOM") { // running servers have read the entries, and other clients need the room
		return errors.Join(err, client.XTrimMaxLen(ctx, s.stream, 0).Err())
	}
	if err == nil {
		s.tidy(ctx, kept)
	}
	return err
}

// tidy bounds the stream, and lets it expire after the last server. Events are shared even if that is not permitted.
func (s *sharing[T]) tidy(ctx context.Context, kept time.Duration) {
	_, err := s.client.now().Pipelined(ctx, func(p redis.Pipeliner) error {
		p.XTrimMaxLen(ctx, s.stream, entriesMax)
		p.Expire(ctx, s.stream, kept)
		return nil
	})
	if err != nil && ctx.Err() == nil {
		s.untidy.Do(func() { s.log.Warn("the stream in Redis could not be bounded: permit XTRIM and EXPIRE", "error", err) })
	}
}

// receive takes in some entries, and reports whether there were any. It waits for them unless block is negative.
func (s *sharing[T]) receive(ctx context.Context, block time.Duration) (bool, error) {
	s.client.discover(ctx)
	streams, err := s.client.now().XRead(ctx, &redis.XReadArgs{Streams: []string{s.stream, s.last}, Count: 1000, Block: block}).Result()
	if s.client.redirect(err) {
		return true, nil
	}
	if errors.Is(err, redis.Nil) || err == nil && len(streams) == 0 {
		return false, nil
	} else if err != nil {
		return false, err
	}
	var all []T
	for _, entry := range streams[0].Messages {
		s.last = entry.ID
		if entry.Values["server"] == s.id {
			continue
		}
		var events []T
		text, _ := entry.Values["events"].(string) // anything else is no JSON
		if json.Unmarshal([]byte(text), &events) != nil || slices.ContainsFunc(events, func(e T) bool { return !s.valid(e) }) {
			s.log.Warn("an entry in Redis is skipped, because no server of this model has written it", "stream", s.stream, "entry", entry.ID)
			continue
		}
		all = append(all, events...)
	}
	return true, s.take(ctx, all)
}
