package ps

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/ctxtime"
	"github.com/fathom-train/fathom/ps/replica"
)

const (
	// changeTimeout bounds one change of a group's members, handOverTimeout one
	// attempt to give the leadership away.
	changeTimeout   = 10 * time.Second
	handOverTimeout = 2 * time.Second
	// steerPause is between attempts that failed.
	steerPause = 2 * time.Second
	// stopHandOver bounds how long a server that ends looks for other leaders.
	stopHandOver = time.Second
)

// asideFolder keeps the data of replicas that were given up, so that somebody
// can find out why; asideMax is how many.
const (
	asideFolder = "set-aside"
	asideMax    = 2
)

// roles maps the order's roles to raft's.
var roles = map[proto.Role]replica.Role{
	proto.Role_ROLE_VOTER: replica.Voter, proto.Role_ROLE_LEARNER: replica.Learner,
	proto.Role_ROLE_LEAVING: replica.Leaving, proto.Role_ROLE_LOST: replica.Lost,
}

func membersOf(o *proto.GroupOrder) []replica.Member {
	members := make([]replica.Member, 0, len(o.GetMembers()))
	for _, m := range o.GetMembers() {
		members = append(members, replica.Member{
			Node: m.GetNode(), Replica: m.GetReplica(), Address: m.GetAddress(), Role: roles[m.GetRole()],
		})
	}
	return members
}

// roleOf is the role of the node's own replica.
func roleOf(o *proto.GroupOrder, node string) replica.Role {
	for _, m := range o.GetMembers() {
		if m.GetNode() == node && m.GetReplica() == o.GetReplica() {
			return roles[m.GetRole()]
		}
	}
	return replica.Voter
}

// lost reports whether a replica can only be replaced: what it acknowledged is
// gone or cannot be trusted.
func lost(err error) bool {
	return errors.Is(err, replica.ErrDamaged) || errors.Is(err, replica.ErrNoData) || errors.Is(err, replica.ErrDiverged)
}

// lead makes of the group what the order says while this replica leads it: who
// its members are, and who leads. It ends with ctx.
func (h *hostedGroup) lead(ctx context.Context, g *replica.Group) {
	for ctx.Err() == nil {
		again, err := h.steerOnce(ctx, g)
		if h.troubles.note("the group does not follow its order yet", err) && ctx.Err() == nil {
			h.server.cfg.Logger.Warn("group does not follow its order yet", "group", h.name, "error", err)
		}
		switch {
		case err != nil: // a failed attempt is not repeated at once by news
			ctxtime.Sleep(ctx, steerPause)
		case !again:
			select {
			case <-h.steer:
			case <-ctx.Done():
			}
		}
	}
}

// steerOnce makes one change, and reports whether there may be another.
func (h *hostedGroup) steerOnce(ctx context.Context, g *replica.Group) (again bool, err error) {
	if g.Err() != nil {
		return false, nil
	}
	if _, leads := g.Leader(); !leads {
		return false, nil
	}
	var waits error
	if to := h.ordered().GetLeader(); to != "" && to != h.server.cfg.Node {
		// The order that names the next leader may be the one that makes it a voter.
		if waits = h.handOver(ctx, g, to); !errors.Is(waits, replica.ErrNoVoter) {
			return false, waits
		}
	}
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	again, err = g.Reconfigure(ctx)
	switch {
	case errors.Is(err, replica.ErrNotLeader):
		return false, nil
	case again || err != nil:
		return again, err
	}
	return false, waits
}

func (h *hostedGroup) handOver(ctx context.Context, g *replica.Group, to string) error {
	ctx, cancel := context.WithTimeout(ctx, handOverTimeout)
	defer cancel()
	if err := g.HandOver(ctx, to); err != nil {
		return err
	}
	h.server.cfg.Logger.Info("leadership handed over", "group", h.name, "to", to)
	return nil
}

// handOverAll lets others lead the groups this server leads, before it ends:
// without it they would notice only by its silence.
func (s *Server) handOverAll() {
	ctx, cancel := context.WithTimeout(context.Background(), stopHandOver)
	defer cancel()
	var all sync.WaitGroup
	for _, h := range s.all() {
		g, err := h.replica()
		if err != nil {
			continue
		}
		if _, leads := g.Leader(); !leads {
			continue
		}
		all.Go(func() {
			if err := g.HandOver(ctx, ""); err != nil {
				s.cfg.Logger.Info("leadership not handed over", "group", h.name, "error", err)
			}
		})
	}
	all.Wait()
}

// setAside moves the data of other replicas of the ordered shard out of the
// way: this node has held them, and they were given up.
func (s *Server) setAside(o *proto.GroupOrder) error {
	groups := filepath.Join(s.cfg.DataDir, groupsFolder)
	own := filepath.Join(groups, filepath.FromSlash(folderOf(o)))
	first := filepath.Join(groups, filepath.FromSlash(nameOf(o)))
	found, err := filepath.Glob(first + ".*")
	if err != nil {
		return err
	}
	for _, path := range append(found, first) {
		if _, err := os.Stat(path); path == own || errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err := s.moveAside(path); err != nil {
			return err
		}
	}
	return nil
}

func (s *Server) moveAside(path string) error {
	root := filepath.Join(s.cfg.DataDir, asideFolder)
	if err := os.MkdirAll(root, 0o700); err != nil {
		return err
	}
	// The name begins with the time, so that their order is that of their age.
	name := fmt.Sprintf("%s-%s-%s", time.Now().UTC().Format("20060102T150405.000"), filepath.Base(filepath.Dir(path)), filepath.Base(path))
	if err := os.Rename(path, filepath.Join(root, name)); err != nil {
		return err
	}
	s.cfg.Logger.Warn("data of a replica that was given up are set aside", "dir", filepath.Join(root, name))
	kept, err := os.ReadDir(root)
	if err != nil {
		return err
	}
	for _, old := range kept[:max(0, len(kept)-asideMax)] {
		if err := os.RemoveAll(filepath.Join(root, old.Name())); err != nil {
			return err
		}
	}
	return nil
}
