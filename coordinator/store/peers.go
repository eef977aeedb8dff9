package store

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/version"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/etcdserver/api/rafthttp"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

const (
	// peerTimeout bounds one request to another member.
	peerTimeout = 3 * time.Second
	// answerBytesMax bounds its answer.
	answerBytesMax = 1 << 20
	// emptyHeader marks the answers of a member that has no data and runs no etcd yet.
	emptyHeader = "X-Fathom-Empty"
	// clusterHeader is where etcd puts the ID of its cluster.
	clusterHeader = "X-Etcd-Cluster-ID"
)

// peers is how a member without data talks to the others. It uses etcd's protocol between
// members, because the client API lets in only the certificates of coordinators.
type peers struct {
	urls   types.URLsMap
	client *http.Client
	close  func()
}

// openPeers begins to tell the other members that this one is empty.
func openPeers(c *embed.Config, urls types.URLsMap) (*peers, error) {
	transport, err := rafthttp.NewRoundTripper(c.PeerTLSInfo, peerTimeout)
	if err != nil {
		return nil, err
	}
	var secure *tls.Config
	if !c.PeerTLSInfo.Empty() {
		if secure, err = c.PeerTLSInfo.ServerConfig(); err != nil {
			return nil, err
		}
		secure.MinVersion, secure.NextProtos = tls.VersionTLS13, nil
	}
	l, err := net.Listen("tcp", c.ListenPeerUrls[0].Host)
	if err != nil {
		return nil, err
	}
	if secure != nil {
		l = tls.NewListener(l, secure)
	}
	server := &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(emptyHeader, "true")
			http.Error(w, "this member has no data and has not joined yet", http.StatusServiceUnavailable)
		}),
		ReadTimeout: peerTimeout,
		ErrorLog:    slog.NewLogLogger(slog.DiscardHandler, 0), // the caller reports a failed handshake
	}
	var served sync.WaitGroup
	served.Go(func() { _ = server.Serve(l) }) // if it fails, the others say that this member does not answer
	client := &http.Client{Transport: transport, Timeout: peerTimeout}
	return &peers{urls: urls, client: client, close: func() {
		_ = server.Close()
		served.Wait() // etcd listens on the same port next
		client.CloseIdleConnections()
	}}, nil
}

// answer is what another member says about itself.
type answer struct {
	name, url string
	err       error // it did not answer
	empty     bool  // it has no data and waits, too
	cluster   types.ID
	members   []*membership.Member
}

// hasData tells a member of a cluster that has worked from one that is only forming a new
// cluster. The first thing that a cluster stores is the client URLs of its members.
func (a answer) hasData() bool {
	return slices.ContainsFunc(a.members, func(m *membership.Member) bool { return len(m.ClientURLs) > 0 })
}

// ask asks all other members at once.
func (p *peers) ask(ctx context.Context) []answer {
	answers := make([]answer, len(p.urls))
	var asked sync.WaitGroup
	for i, name := range slices.Sorted(maps.Keys(p.urls)) {
		a := &answers[i]
		a.name, a.url = name, p.urls[name][0].String()
		asked.Go(func() { a.err = p.fill(ctx, a) })
	}
	asked.Wait()
	return answers
}

func (p *peers) fill(ctx context.Context, a *answer) error {
	header, body, err := p.call(ctx, http.MethodGet, a.url+"/members", http.Header{}, nil)
	if a.empty = header.Get(emptyHeader) != ""; a.empty {
		return nil
	}
	if err != nil {
		return err
	}
	if a.cluster, err = types.IDFromString(header.Get(clusterHeader)); err != nil {
		return errors.New("what answers there is not the peer port of an etcd")
	}
	return json.Unmarshal(body, &a.members)
}

// remove proposes to remove a member.
func (p *peers) remove(ctx context.Context, via answer, m *membership.Member) error {
	return p.propose(ctx, via, &raftpb.ConfChange{Type: raftpb.ConfChangeRemoveNode.Enum(), NodeId: new(uint64(m.ID))})
}

// add proposes to add a learner.
func (p *peers) add(ctx context.Context, via answer, m *membership.Member) error {
	member, err := json.Marshal(m)
	if err != nil {
		return err
	}
	return p.propose(ctx, via, &raftpb.ConfChange{Type: raftpb.ConfChangeAddLearnerNode.Enum(), NodeId: new(uint64(m.ID)), Context: member})
}

// propose hands a change of membership to a member, as a follower hands one to its leader.
// Only the list of members shows whether it was committed. A change that comes late or twice
// does no harm: etcd ignores the removal of an unknown ID, and a second member with one URL.
func (p *peers) propose(ctx context.Context, via answer, change *raftpb.ConfChange) error {
	i := slices.IndexFunc(via.members, func(m *membership.Member) bool { return slices.Contains(m.PeerURLs, via.url) })
	if i < 0 {
		return fmt.Errorf("%s has no member with the peer URL %s: --initial-cluster must be the same for all members", via.name, via.url)
	}
	kind, data, err := raftpb.MarshalConfChange(change)
	if err != nil {
		return err
	}
	to := uint64(via.members[i].ID)
	message, err := proto.Marshal(&raftpb.Message{Type: raftpb.MsgProp.Enum(), From: &to, To: &to, Entries: []*raftpb.Entry{{Type: &kind, Data: data}}})
	if err != nil {
		return err
	}
	header := http.Header{}
	header.Set(clusterHeader, via.cluster.String())
	header.Set("X-Server-Version", version.Version)
	header.Set("X-Min-Cluster-Version", version.MinClusterVersion)
	if _, _, err := p.call(ctx, http.MethodPost, via.url+rafthttp.RaftPrefix, header, message); err != nil {
		return fmt.Errorf("%s does not accept a change of membership; the cluster may have no leader: %w", via.name, err)
	}
	return nil
}

// call makes one request. It returns the header of the answer even if its status is an error.
func (p *peers) call(ctx context.Context, method, address string, header http.Header, body []byte) (http.Header, []byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, address, bytes.NewReader(body))
	if err != nil {
		return nil, nil, err
	}
	request.Header = header
	response, err := p.client.Do(request)
	if err != nil {
		return nil, nil, err
	}
	defer response.Body.Close()
	body, err = io.ReadAll(io.LimitReader(response.Body, answerBytesMax))
	if err == nil && response.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s: %.200q", response.Status, bytes.TrimSpace(body))
	}
	return response.Header, body, err
}
