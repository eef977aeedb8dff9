package intake

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"os"
	"strings"
	"sync/atomic"

	"github.com/redis/go-redis/v9"
)

// redisClient talks to one server or through Sentinel, and to a whole cluster once a server turns out to be a part of one.
type redisClient struct {
	single *redis.Client
	// options are those of a cluster, and nil with Sentinel. cluster is nil until one is found.
	options *redis.ClusterOptions
	cluster atomic.Pointer[redis.ClusterClient]
	// alone says that the server will not tell of a cluster. Only the goroutine that reads uses it.
	alone bool
}

// newRedisClient takes the URLs of the library, and does not connect yet.
func newRedisClient(location string) (*redisClient, error) {
	u, err := url.Parse(location)
	if err != nil {
		return nil, err
	}
	settings := u.Query()
	if settings.Has("master_name") {
		o, err := redis.ParseFailoverURL(location)
		if err != nil {
			return nil, err
		}
		o.Password = cmp.Or(o.Password, os.Getenv(PasswordEnv))
		o.SentinelPassword = cmp.Or(o.SentinelPassword, os.Getenv(sentinelPasswordEnv))
		o.DialTimeout = cmp.Or(o.DialTimeout, redisPause)
		o.ContextTimeoutEnabled = true
		return &redisClient{single: redis.NewFailoverClient(o), alone: true}, nil
	}
	others := settings["addr"]
	settings.Del("addr")
	u.RawQuery = settings.Encode()
	o, err := redis.ParseURL(u.String())
	if err != nil {
		return nil, err
	}
	o.Password = cmp.Or(o.Password, os.Getenv(PasswordEnv))
	o.DialTimeout = cmp.Or(o.DialTimeout, redisPause)
	o.ContextTimeoutEnabled = true
	o.DialerRetries, o.MaxRetries = 1, -1
	c := &redisClient{single: redis.NewClient(o)}
	c.options = &redis.ClusterOptions{Addrs: append(others, o.Addr), Username: o.Username, Password: o.Password,
		TLSConfig: o.TLSConfig, DialTimeout: o.DialTimeout, ContextTimeoutEnabled: true, ClusterStateReloadInterval: 5 * redisPause}
	if len(others) > 0 {
		c.join(nil)
	}
	return c, nil
}

// sentinelPasswordEnv is PasswordEnv for the sentinels themselves.
const sentinelPasswordEnv = "FATHOM_SENTINEL_PASSWORD"

func (c *redisClient) now() redis.Cmdable {
	if cluster := c.cluster.Load(); cluster != nil {
		return cluster
	}
	return c.single
}

// join turns to the cluster, of which it has learned further addresses.
func (c *redisClient) join(addresses []string) {
	c.options.Addrs = append(c.options.Addrs, addresses...)
	c.cluster.Store(redis.NewClusterClient(c.options))
}

// discover asks the server for the other nodes of its cluster while it lives. The node that has the stream never redirects.
func (c *redisClient) discover(ctx context.Context) {
	if c.alone || c.cluster.Load() != nil {
		return
	}
	nodes, err := c.single.ClusterNodes(ctx).Result() // the read that follows reports a server that is away
	c.alone = err != nil && (strings.HasPrefix(err.Error(), "ERR") || redis.HasErrorPrefix(err, "NOPERM"))
	var others []string
	for line := range strings.Lines(nodes) { // ID HOST:PORT@BUS FLAGS ...
		if words := strings.Fields(line); len(words) > 2 && !strings.Contains(words[2], "myself") {
			address, _, _ := strings.Cut(words[1], "@")
			others = append(others, address)
		}
	}
	if len(others) > 0 {
		c.join(others)
	}
}

// redirect reports whether an error has just revealed a cluster.
func (c *redisClient) redirect(err error) bool {
	revealed := c.options != nil && c.cluster.Load() == nil && redis.HasErrorPrefix(err, "MOVED")
	if revealed {
		c.join(nil)
	}
	return revealed
}

func (c *redisClient) Close() error {
	if cluster := c.cluster.Load(); cluster != nil {
		return errors.Join(c.single.Close(), cluster.Close())
	}
	return c.single.Close()
}
