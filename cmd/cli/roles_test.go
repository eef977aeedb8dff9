package cli

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/cmd/internal/process"
	"github.com/fathom-train/fathom/deploy/certs"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/identity"
)

var update = flag.Bool("update", false, "rewrite docs/cli.md and the table of docs/security.md")

// callers says who makes each call: commands, and processes.
var callers = map[string]string{
	proto.Control_Submit_FullMethodName:      "`submit`, `checkpoint restore`",
	proto.Control_Cancel_FullMethodName:      "`cancel`",
	proto.Control_Checkpoint_FullMethodName:  "`checkpoint create`, `suspend`, `export` while a job trains",
	proto.Control_Drain_FullMethodName:       "`node drain`",
	proto.Shards_Reshard_FullMethodName:      "`reshard`",
	proto.Control_List_FullMethodName:        "`list`",
	proto.Control_Status_FullMethodName:      "`status`",
	proto.Control_Watch_FullMethodName:       "`watch`, `launch`",
	proto.Control_Nodes_FullMethodName:       "`nodes`, `logs`",
	proto.Followers_Follow_FullMethodName:    "`follow leave-out`, `retry`, `back` and `stop`, `run --follow`, `launch --follow`",
	proto.Followers_Following_FullMethodName: "`follow`, `run --follow`",
	proto.Control_Groups_FullMethodName:      "`hash`, `diff`, `restart`",

	proto.ParameterServer_Hashes_FullMethodName:      "`hash`, `diff`",
	proto.ParameterServer_Scan_FullMethodName:        "`export`, workers",
	proto.ParameterServer_Pull_FullMethodName:        "`export`, workers",
	proto.ParameterServer_ShardStatus_FullMethodName: "`export`, `chaos`, workers",
	proto.ParameterServer_Push_FullMethodName:        "workers",
	proto.ParameterServer_Partial_FullMethodName:     "workers",
	proto.Relay_Offer_FullMethodName:                 "workers",
	proto.Relay_Take_FullMethodName:                  "workers",

	proto.Indexing_Share_FullMethodName:              "workers",
	proto.Membership_Join_FullMethodName:             "servers and workers, to report and to get their assignments",
	proto.Membership_ReportEvaluation_FullMethodName: "workers",

	"/metrics": "Prometheus, `run --profile`",
	"/logs":    "`logs`",
	"/page":    "browsers, `port-forward`",
}

// The table of roles is what the servers' checks answer when every role makes every
// call there is.
func TestRolesMayWhatTheirTableSays(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ca, err := certs.Create(filepath.Join(dir, "ca"), "test")
	if err != nil {
		t.Fatal(err)
	}
	sources := map[identity.Role]*identity.Source{}
	for _, role := range identity.Roles() {
		own := filepath.Join(dir, string(role))
		if err := ca.Issue(own, certs.Request{Role: role, Name: "x", Hosts: []string{"127.0.0.1"}}); err != nil {
			t.Fatal(err)
		}
		if sources[role], err = identity.Load(own, nil); err != nil {
			t.Fatal(err)
		}
	}
	self := sources[identity.Coordinator]
	server := grpc.NewServer(append(self.Interceptors(process.NewLogger(t.Output(), 0)), grpc.Creds(self.Listener()))...)
	proto.RegisterControlServer(server, proto.UnimplementedControlServer{})
	proto.RegisterFollowersServer(server, proto.UnimplementedFollowersServer{})
	proto.RegisterShardsServer(server, proto.UnimplementedShardsServer{})
	proto.RegisterMembershipServer(server, proto.UnimplementedMembershipServer{})
	proto.RegisterParameterServerServer(server, proto.UnimplementedParameterServerServer{})
	proto.RegisterRelayServer(server, proto.UnimplementedRelayServer{})
	proto.RegisterIndexingServer(server, proto.UnimplementedIndexingServer{})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go server.Serve(l)
	t.Cleanup(server.Stop)
	endpoint := endpointOf(t, self)

	calls := []string{"/metrics", "/logs", "/page"}
	for service, info := range server.GetServiceInfo() {
		for _, m := range info.Methods {
			calls = append(calls, "/"+service+"/"+m.Name)
		}
	}
	slices.Sort(calls)
	if listed := slices.Sorted(maps.Keys(callers)); !slices.Equal(calls, listed) {
		t.Fatalf("there are the calls\n%v, callers lists\n%v", calls, listed)
	}
	may := func(role identity.Role, call string) bool {
		if strings.Count(call, "/") == 1 {
			return mayRead(t, sources[role], endpoint, call)
		}
		return mayCall(t, sources[role], l.Addr().String(), call)
	}
	allowed := map[string][]string{} // calls by who may make them
	for _, call := range calls {
		var who []string
		for _, role := range []identity.Role{identity.Admin, identity.Submitter, identity.Viewer, identity.Worker, identity.PS, identity.Coordinator, identity.Etcd} {
			if may(role, call) {
				who = append(who, string(role))
			}
		}
		roles := strings.Join(who, ", ")
		allowed[roles] = append(allowed[roles], fmt.Sprintf("`%s` (%s)", strings.TrimPrefix(call, "/fathom.v1."), callers[call]))
	}
	table := "| roles | may call |\n|---|---|\n"
	for _, roles := range slices.Sorted(maps.Keys(allowed)) {
		table += fmt.Sprintf("| %s | %s |\n", roles, strings.Join(allowed[roles], ", "))
	}
	checkRolesTable(t, table)
}

// endpointOf runs a process that does nothing until the test ends, and returns where its
// endpoint is.
func endpointOf(t *testing.T, self *identity.Source) string {
	ctx, stop := context.WithCancel(context.Background())
	address, ended := make(chan string, 1), make(chan error, 1)
	go func() {
		ended <- process.Run(ctx, process.Options{Role: identity.Coordinator, Name: "x", Metrics: "127.0.0.1:0", Out: io.Discard, Err: io.Discard,
			Credentials: func(*slog.Logger) (*identity.Source, error) { return self, nil },
		}, func(p *process.Process) (process.Component, []string, error) {
			p.ServePage(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
			address <- p.MetricsAddress
			return idle{}, nil, nil
		})
	}()
	t.Cleanup(func() {
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return <-address
}

// idle is a component that does nothing.
type idle struct{}

func (idle) Run(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

func mayCall(t *testing.T, caller *identity.Source, address, method string) bool {
	t.Helper()
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(caller.Dialer(identity.Coordinator)))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	// An empty message is one of every type.
	switch err := conn.Invoke(context.Background(), method, &proto.ListRequest{}, &proto.ListReply{}); status.Code(err) {
	case codes.Unimplemented: // it got as far as the service
		return true
	case codes.PermissionDenied:
		return false
	default:
		t.Fatalf("%s: %v", method, err)
		return false
	}
}

func mayRead(t *testing.T, caller *identity.Source, address, path string) bool {
	t.Helper()
	client, scheme := caller.HTTP()
	defer client.CloseIdleConnections()
	reply, err := client.Get(scheme + "://" + address + path)
	if err != nil {
		t.Fatal(err)
	}
	defer reply.Body.Close()
	if reply.StatusCode != http.StatusOK && reply.StatusCode != http.StatusForbidden {
		t.Fatalf("%s: %s", path, reply.Status)
	}
	return reply.StatusCode == http.StatusOK
}

// checkRolesTable compares the table with that of the page.
func checkRolesTable(t *testing.T, table string) {
	t.Helper()
	path := filepath.Join("..", "..", "docs", "security.md")
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	there := regexp.MustCompile(`(?m)^\| roles \| may call \|(.*\n)(\|.*\n)*`)
	if *update {
		page = there.ReplaceAllLiteral(page, []byte(table))
		if err := os.WriteFile(path, page, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got := string(there.Find(page)); got != table {
		t.Errorf("docs/security.md has another table (go test ./cmd/cli -run RolesMay -update rewrites it):\n%s\nwant\n%s", got, table)
	}
}
