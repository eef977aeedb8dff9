package store

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
)

const (
	// upkeepEvery is how often an embedded server is looked after.
	upkeepEvery = time.Second
	// historyShare is the part of the quota by which the data may grow before old
	// revisions are dropped, of which historyKept stay for those that read or watch.
	historyShare, historyKept = 16, 100
	// upkeepPause is between two attempts at what did not help.
	upkeepPause = time.Minute
	// takeUpPause is between the members of a cluster that take up new authorities:
	// each is away for some seconds.
	takeUpPause = 20 * time.Second
)

// upkeep is what is known of an embedded server between two looks.
type upkeep struct {
	quota int64
	used  int64     // bytes in use when old revisions were dropped last
	next  time.Time // when the data are looked at again
	// authorities are those the server knows; others are in the file since changed.
	authorities, others []byte
	changed             time.Time
}

// tend looks after the server until ctx ends or the server fails.
func (e *Embedded) tend(ctx context.Context) {
	u := upkeep{quota: e.config.QuotaBackendBytes, authorities: e.readAuthorities()}
	look := time.Tick(upkeepEvery)
	for {
		if err := e.tendData(ctx, &u, time.Now()); err != nil && ctx.Err() == nil {
			e.log.Error("etcd's data cannot be compacted", "error", err, "again_in", upkeepPause)
			u.next = time.Now().Add(upkeepPause)
		}
		if err := e.takeUp(ctx, &u, time.Now()); err != nil {
			e.failed <- err
			return
		}
		select {
		case <-ctx.Done():
			return
		case err := <-e.server.Err():
			e.failed <- err
			return
		case <-e.server.Server.StopNotify():
			e.failed <- errStopped
			return
		case <-look:
		}
	}
}

// tendData keeps the data below the quota. etcd itself only counts revisions, and at
// its quota it refuses every write and lease until somebody has made room and has said
// so: nobody could lead any more, to do that.
func (e *Embedded) tendData(ctx context.Context, u *upkeep, now time.Time) error {
	s := e.server.Server
	own := uint64(s.MemberID())
	full := slices.ContainsFunc(s.Alarms(), func(a *pb.AlarmMember) bool {
		return a.GetAlarm() == pb.AlarmType_NOSPACE && a.GetMemberID() == own
	})
	if now.Before(u.next) || !full && s.Backend().SizeInUse()-u.used < u.quota/historyShare {
		return nil
	}
	keep := int64(historyKept)
	if full {
		keep = 0
	}
	if at := s.KV().Rev() - keep; at > 0 {
		_, err := s.Compact(ctx, &pb.CompactionRequest{Revision: at, Physical: true})
		if err != nil && !errors.Is(err, mvcc.ErrCompacted) {
			return fmt.Errorf("drop old revisions: %w", err)
		}
	}
	s.Backend().ForceCommit()
	u.used = s.Backend().SizeInUse()
	// The file does not shrink by itself, and its size is what the quota is about.
	if size := s.Backend().Size(); full || size > u.quota/4 && u.used < size/2 {
		if err := s.Defragment(); err != nil {
			return fmt.Errorf("defragment: %w", err)
		}
		e.log.Info("etcd's data were compacted", "bytes_before", size, "bytes", s.Backend().Size())
	}
	if !full {
		return nil
	}
	if size := s.Backend().Size(); size > u.quota/10*9 {
		return fmt.Errorf("%d bytes are in use, the quota is %d", size, u.quota)
	}
	_, err := s.Alarm(ctx, &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE, MemberID: own, Alarm: pb.AlarmType_NOSPACE})
	if err != nil {
		return fmt.Errorf("disarm: %w", err)
	}
	e.log.Warn("etcd was full and accepts writes again")
	return nil
}

func (e *Embedded) readAuthorities() []byte {
	if e.config.ClientTLSInfo.TrustedCAFile == "" {
		return nil
	}
	b, err := os.ReadFile(e.config.ClientTLSInfo.TrustedCAFile)
	if err != nil {
		return nil // it is being replaced
	}
	return b
}

// takeUp starts the server again when the file of authorities has changed: etcd reads
// certificates at every handshake, and authorities only once. The members of a cluster
// do it one after the other.
func (e *Embedded) takeUp(ctx context.Context, u *upkeep, now time.Time) error {
	found := e.readAuthorities()
	if found == nil || bytes.Equal(found, u.authorities) {
		u.others = nil
		return nil
	}
	if !bytes.Equal(found, u.others) {
		u.others, u.changed = found, now
		if !x509.NewCertPool().AppendCertsFromPEM(found) {
			e.log.Error("the new authorities cannot be used, the ones before stay in use", "file", e.config.ClientTLSInfo.TrustedCAFile)
		}
	}
	if !x509.NewCertPool().AppendCertsFromPEM(found) || now.Sub(u.changed) < time.Duration(turn(e.config))*takeUpPause {
		return nil
	}
	e.log.Info("etcd starts again, for its new authorities")
	e.stop()
	server, err := start(ctx, e.config, e.log)
	if err != nil {
		return err
	}
	e.server, u.authorities, u.others = server, found, nil
	e.open()
	return nil
}

// turn is the place of a member among those of its cluster.
func turn(c *embed.Config) int {
	before := 0
	for member := range strings.SplitSeq(c.InitialCluster, ",") {
		if name, _, _ := strings.Cut(member, "="); name < c.Name {
			before++
		}
	}
	return before
}
