package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/fileutil"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/fathom-train/fathom/proto/ctxtime"
)

// A member with an empty data directory cannot know by itself whether its cluster is new
// or its volume was lost. In the second case it must not take its old ID again: it has
// forgotten its votes and the entries it acknowledged. So it asks the other members.
//
//   - If one of them has data, it has its old ID removed, joins under a new one as a
//     learner, and is promoted when it has caught up. This needs a majority with data.
//   - If all of them answer and none has data, it forms a new cluster with them.
//   - Otherwise it waits, because a member that does not answer may have the data.
//
// It stores nothing until the cluster has accepted its new ID. Killed before that, it
// starts over with yet another ID; killed afterwards, it is an ordinary member with a log.

const (
	// joinPause is between two steps of joining a cluster.
	joinPause = 300 * time.Millisecond
	// remindEvery is how often a member repeats what it is waiting for.
	remindEvery = 30 * time.Second
	// majorityLost is what to do when most members have lost their data.
	majorityLost = "the majority is lost, and `fathom recover` is the way out: it starts with empty volumes and continues from the checkpoints"
)

// join returns when etcd may be started: with the log of a member, or without one to form a
// new cluster.
func join(ctx context.Context, c *embed.Config, log *slog.Logger) error {
	urls, err := types.NewURLsMap(c.InitialCluster)
	if dir := datadir.ToWALDir(c.Dir); wal.Exist(dir) {
		// Killed before its first entry, a member does not know that it is one, and a sole member has nobody to tell it.
		if len(urls) == 1 && emptyLog(dir) {
			return os.RemoveAll(dir)
		}
		return nil
	}
	if err != nil {
		return fmt.Errorf("--initial-cluster: %w", err)
	}
	if len(urls) == 1 {
		return nil
	}
	if urls[c.Name] == nil {
		return fmt.Errorf("--initial-cluster has no member %q: pass one of its names as --name", c.Name)
	}
	// Nothing is asked of the cluster for a member that could not start afterwards.
	if err := errors.Join(c.Validate(), fileutil.TouchDirAll(c.GetLogger(), c.Dir)); err != nil {
		return err
	}
	self := membership.NewMemberAsLearner(c.Name, urls[c.Name], "", nil)
	self.ID = types.ID(rand.Uint64() | 1) // 0 is no ID
	delete(urls, c.Name)
	others, err := openPeers(c, urls)
	if err != nil {
		return err
	}
	defer others.close()
	waiting := reminder{log: log}
	for round := 0; ; round++ {
		answers := others.ask(ctx)
		running := slices.DeleteFunc(slices.Clone(answers), func(a answer) bool { return !a.hasData() })
		var why error
		if len(running) > 0 {
			via := running[round%len(running)] // in turn, because one may be cut off from the rest
			if slices.ContainsFunc(via.members, func(m *membership.Member) bool { return m.ID == self.ID }) {
				log.Info("this etcd member had no data and has joined its cluster as a learner", "id", self.ID.String())
				return createLog(c, self.ID, via.cluster)
			}
			why = replace(ctx, others, self, via, answers)
		} else if silent := unanswered(answers); silent != "" {
			why = fmt.Errorf("a new cluster is formed only when all members answer that they have none either: %s", silent)
		} else {
			log.Info("no etcd member has data: they form a new cluster")
			return nil
		}
		if ctx.Err() == nil {
			waiting.say("this etcd member has no data and waits", why)
		}
		if !ctxtime.Sleep(ctx, joinPause) {
			return context.Cause(ctx)
		}
	}
}

// emptyLog reports whether a log is whole and has never had a term. etcd itself reports a damaged one.
func emptyLog(dir string) bool {
	state, err := wal.Verify(nil, dir, &walpb.Snapshot{})
	return err == nil && state.GetTerm() == 0
}

// replace proposes the next step towards a cluster that has self in place of its
// predecessor, going by the members that via knows. It returns what is waited for.
func replace(ctx context.Context, others *peers, self *membership.Member, via answer, answers []answer) error {
	var former *membership.Member
	var voters, running int
	var empty []string
	for _, m := range via.members {
		own := m.Name == self.Name || slices.Equal(m.PeerURLs, self.PeerURLs)
		if own {
			former = m
		}
		if m.IsLearner {
			continue
		}
		voters++
		switch i := slices.IndexFunc(answers, func(a answer) bool { return slices.Contains(m.PeerURLs, a.url) }); {
		case own:
			empty = append(empty, self.Name)
		case i >= 0 && answers[i].empty:
			empty = append(empty, answers[i].name)
		case i >= 0 && answers[i].err == nil:
			running++
		}
	}
	slices.Sort(empty)
	switch majority := voters/2 + 1; {
	case voters-len(empty) < majority:
		return fmt.Errorf("%d of %d members have lost their data (%s): %s", len(empty), voters, strings.Join(empty, ", "), majorityLost)
	case running < majority:
		return fmt.Errorf("it can join when %d members with data are running: %s; if their data are gone too, %s", majority, unanswered(answers), majorityLost)
	case former != nil:
		return cmp.Or(others.remove(ctx, via, former), fmt.Errorf("it has asked the cluster to remove its former ID %s", former.ID))
	}
	return cmp.Or(others.add(ctx, via, self), errors.New("it has asked the cluster to add it as a learner"))
}

// unanswered says who has not answered, and why; empty: all have.
func unanswered(answers []answer) string {
	var all []string
	for _, a := range answers {
		if a.err != nil {
			all = append(all, fmt.Sprintf("%s does not answer (%v)", a.name, a.err))
		}
	}
	return strings.Join(all, "; ")
}

// createLog makes the empty log of a member, from which etcd takes its ID. Left to itself,
// etcd would ask the first member that answers, and one that lags would name the old ID.
func createLog(c *embed.Config, id, cluster types.ID) error {
	// An earlier attempt may have left a database, which is of no use without its log.
	if err := os.RemoveAll(datadir.ToMemberDir(c.Dir)); err != nil {
		return err
	}
	metadata, err := proto.Marshal(&pb.Metadata{NodeID: new(uint64(id)), ClusterID: new(uint64(cluster))})
	if err != nil {
		return err
	}
	w, err := wal.Create(c.GetLogger(), datadir.ToWALDir(c.Dir), metadata)
	if err != nil {
		return fmt.Errorf("create the log: %w", err)
	}
	return w.Close()
}

// nudge proposes an entry that changes nothing, if the member seems to lag. After a snapshot,
// etcd 3.7 updates its applied index only with the next entry. Until then it refuses all its
// own requests as "too many", so in an idle cluster it would never become ready.
func nudge(ctx context.Context, s *etcdserver.EtcdServer) error {
	if s.AppliedIndex() >= s.CommittedIndex() {
		return nil
	}
	data, err := proto.Marshal(&pb.InternalRaftRequest{Header: &pb.RequestHeader{}, Alarm: &pb.AlarmRequest{Action: pb.AlarmRequest_GET}})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, joinPause)
	defer cancel()
	self := uint64(s.MemberID())
	// Without a leader this fails, and the caller tries again.
	_ = s.Process(ctx, &raftpb.Message{Type: raftpb.MsgProp.Enum(), From: &self, To: &self, Entries: []*raftpb.Entry{{Data: data}}})
	return nil
}

// promote makes a learner a voter. The leader refuses until the learner has caught up.
func promote(ctx context.Context, s *etcdserver.EtcdServer, log *slog.Logger) error {
	waiting := reminder{log: log}
	for {
		if m := s.Cluster().Member(s.MemberID()); m == nil {
			return errStopped
		} else if !m.IsLearner {
			return nil
		}
		attempt, cancel := context.WithTimeout(ctx, peerTimeout)
		_, err := s.PromoteMember(attempt, uint64(s.MemberID()))
		cancel()
		if errors.Is(err, membership.ErrIDNotFound) {
			return errStopped
		}
		if err != nil && s.Lead() == 0 { // another member may have lost its data while this one joined
			err = fmt.Errorf("%w, and the cluster has no leader; if another member has lost its data too, %s", err, majorityLost)
		}
		if ctx.Err() == nil {
			waiting.say("this etcd member is a learner and waits to become a voter", err)
		}
		if !ctxtime.Sleep(ctx, joinPause) {
			return context.Cause(ctx)
		}
	}
}

// reminder logs why something waits: a new reason soon, the same one every remindEvery.
type reminder struct {
	log  *slog.Logger
	last string
	at   time.Time
}

func (r *reminder) say(what string, why error) {
	if since := time.Since(r.at); why != nil && (since >= remindEvery || since >= peerTimeout && why.Error() != r.last) {
		r.last, r.at = why.Error(), time.Now()
		r.log.Warn(what, "reason", r.last)
	}
}
