package cli

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/deploy/certs"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/identity"
)

// TestWhoMayAskAServer: with TLS, clients and people get scores, admins change what answers, and
// everybody's probes see that it is there.
func TestWhoMayAskAServer(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	issue := func(authority string, role identity.Role) string {
		t.Helper()
		ca, err := certs.OpenOrCreate(filepath.Join(dir, authority), "shop")
		if err != nil {
			t.Fatal(err)
		}
		own := filepath.Join(dir, authority+"-"+string(role))
		if err := ca.Issue(own, certs.Request{Role: role, Name: "x", Hosts: []string{"127.0.0.1"}}); err != nil {
			t.Fatal(err)
		}
		return own
	}
	credentialsOfServer := issue("ours", identity.Serve)
	self, err := identity.Load(credentialsOfServer, nil)
	if err != nil {
		t.Fatal(err)
	}
	var trail bytes.Buffer // the requests are made one after the other
	self.SetAudit(identity.NewAudit("x", slog.New(slog.DiscardHandler), &trail))
	authority, err := os.ReadFile(filepath.Join(credentialsOfServer, "ca.crt"))
	if err != nil {
		t.Fatal(err)
	}
	names, rows := clicks(7, 10)
	artifact, _ := untrainedModel(t, names, rows)
	address, infer := serving(t, artifact, self)

	for _, c := range []struct {
		name, credentials string
		want              string // statuses of HTTP, and the code of gRPC
	}{
		{"client", issue("ours", identity.Client), "predict 200, ready 200, back 403, infer OK"},
		{"viewer", issue("ours", identity.Viewer), "predict 200, ready 200, back 403, infer OK"},
		{"submitter", issue("ours", identity.Submitter), "predict 200, ready 200, back 403, infer OK"},
		{"admin", issue("ours", identity.Admin), "predict 200, ready 200, back 409, infer OK"}, // there is no model before
		{"worker", issue("ours", identity.Worker), "predict 403, ready 200, back 403, infer PermissionDenied"},
		{"nobody", "", "predict 401, ready 200, back 401, infer Unavailable"},
		{"client of another authority", issue("others", identity.Client), "predict refused, ready refused, back refused, infer Unavailable"},
	} {
		config := &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: x509.NewCertPool()}
		config.RootCAs.AppendCertsFromPEM(authority)
		if c.credentials != "" {
			own, err := tls.LoadX509KeyPair(filepath.Join(c.credentials, "tls.crt"), filepath.Join(c.credentials, "tls.key"))
			if err != nil {
				t.Fatal(err)
			}
			config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &own, nil }
		}
		web := &http.Client{Transport: &http.Transport{TLSClientConfig: config.Clone()}}
		ask := func(method, path string) string {
			r, err := http.NewRequestWithContext(t.Context(), method, address+path, strings.NewReader(`{"records": [{"user": 17}]}`))
			if err != nil {
				t.Fatal(err)
			}
			answer, err := web.Do(r)
			if err != nil {
				return "refused"
			}
			defer answer.Body.Close()
			var why struct{ Error string }
			if err := json.NewDecoder(answer.Body).Decode(&why); err != nil || (why.Error == "") != (answer.StatusCode == http.StatusOK) {
				t.Errorf("%s %s: status %s, error %q, %v", method, path, answer.Status, why.Error, err)
			}
			return fmt.Sprint(answer.StatusCode)
		}
		conn, err := grpc.NewClient(infer, grpc.WithTransportCredentials(credentials.NewTLS(config)))
		if err != nil {
			t.Fatal(err)
		}
		_, err = proto.NewGRPCInferenceServiceClient(conn).ModelInfer(t.Context(), &proto.ModelInferRequest{ModelName: "m", Inputs: []*proto.ModelInferRequest_InferInputTensor{
			{Name: "user", Datatype: "INT64", Shape: []int64{1}, Contents: &proto.InferTensorContents{Int64Contents: []int64{17}}}}})
		got := fmt.Sprintf("predict %s, ready %s, back %s, infer %s", ask("POST", "/v1/predict"), ask("GET", "/v2/health/ready"), ask("POST", "/v1/models/m/back"), status.Code(err))
		if got != c.want {
			t.Errorf("%s: %s, want %s (%v)", c.name, got, c.want, err)
		}
		conn.Close()
		web.CloseIdleConnections()
	}
	if !strings.Contains(trail.String(), `"method":"/v1/models/m/back","role":"admin"`) {
		t.Errorf("the trail does not have what the admin did:\n%s", trail.String())
	}
}
