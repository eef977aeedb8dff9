package intake

import (
	"cmp"
	"errors"
	"net/url"
	"os"
	"sync/atomic"

	"github.com/redis/go-redis/v9"
)

// redisClient talks to one server or through Sentinel, and to a whole cluster once a server turns out to be a part of one.
type redisClient struct {
	single *redis.Client
	// cluster is nil with Sentinel.
	cluster   *redis.ClusterClient
	clustered atomic.Bool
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
		return &redisClient{single: redis.NewFailoverClient(o)}, nil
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
	c.cluster = redis.NewClusterClient(&redis.ClusterOptions{Addrs: append(others, o.Addr), Username: o.Username, Password: o.Password,
		TLSConfig: o.TLSConfig, DialTimeout: o.DialTimeout, ContextTimeoutEnabled: true})
	c.clustered.Store(len(others) > 0)
	return c, nil
}

// sentinelPasswordEnv is PasswordEnv for the sentinels themselves.
const sentinelPasswordEnv = "FATHOM_SENTINEL_PASSWORD"

func (c *redisClient) now() redis.Cmdable {
	if c.clustered.Load() {
		return c.cluster
	}
	return c.single
}

// redirect reports whether an error has just revealed a cluster.
func (c *redisClient) redirect(err error) bool {
	return c.cluster != nil && redis.HasErrorPrefix(err, "MOVED") && !c.clustered.Swap(true)
}

func (c *redisClient) Close() error {
	if c.cluster == nil {
		return c.single.Close()
	}
	return errors.Join(c.single.Close(), c.cluster.Close())
}
