//go:build linux && external

package stores

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/streaming"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/sas"

	"github.com/fathom-train/fathom/e2e/process"
)

const job = `apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: clicks}
spec:
  data: {format: csv, train: [data], fields: [{name: user}, {name: item}]}
  model: {name: fm, embedding_dim: 4}
  cluster: {workers: 1, ps: 1, replicas: 1, shards: 1}
`

const header = "label,user,item\n"

func rows(n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "%d,u%d,i%d\n", i%3/2, i*7%101, i*13%59)
	}
	return b.String()
}

// start starts fathom with more variables in its environment.
func start(t *testing.T, env []string, args ...string) *process.Process {
	t.Helper()
	cmd := exec.Command(process.Binary(t), args...)
	cmd.Env = append(append(cmd.Environ(), "FATHOM_DATA_CACHE="+t.TempDir()), env...)
	return process.Start(t, cmd)
}

// inspect reads all the data that a name stands for below a root.
func inspect(t *testing.T, root, name string, env ...string) (code int, stdout, stderr string) {
	t.Helper()
	p := start(t, env, "data", "inspect", process.WriteFile(t, "job.yaml", job), "--set", "spec.data.root="+root, "--set", fmt.Sprintf("spec.data.train=[%q]", name))
	return p.Wait(process.Limit), p.Stdout.String(), p.Stderr.String()
}

// wantRows wants the 777 rows that these tests put into a store, and no word of a library.
func wantRows(t *testing.T, root, name string, env ...string) {
	t.Helper()
	if code, out, errs := inspect(t, root, name, env...); code != 0 || !strings.Contains(out, "from 777 records") || errs != "" {
		t.Errorf("%s with %q: exit code %d\n%s%s", name, env, code, out, errs)
	}
}

func wantError(t *testing.T, want, root, name string, env ...string) {
	t.Helper()
	if code, out, errs := inspect(t, root, name, env...); code == 0 || out != "" || !strings.Contains(errs, want) {
		t.Errorf("%s with %q: exit code %d, want %q\n%s%s", name, env, code, want, out, errs)
	}
}

func TestDataAsOtherProgramsWriteThem(t *testing.T) {
	everyStore(t, func(t *testing.T, s *store) {
		text := header + rows(777)
		s.folder("lake")
		s.folder("lake/day=1")
		s.put("lake/day=1/a.csv", text, "")
		s.put("hours/t=07%3A00/a #1.csv", text, "")
		s.put("encoded/a.csv", gzipped(text), "gzip")
		for _, name := range []string{"lake", "lake/", "lake/*", "hours", "hours/t=07%3A00", "hours/t=07%3A00/a #1.csv", "encoded"} {
			wantRows(t, s.url(""), name)
		}
		s.fail(`^GET [^?]*/a\.csv($|\?x-id)`, 403, always)
		wantError(t, "lake/day=1/a.csv: the store refuses it (403", s.url(""), "lake")
		s.fail(".", 403, always)
		wantError(t, "the store refuses it (403", s.url(""), "lake")
	})
}

func TestCredentialsOfAzure(t *testing.T) {
	t.Parallel()
	s := newStore(t, "azblob")
	s.put("a.csv", header+rows(777), "")
	signed, err := s.container().GetSASURL(sas.ContainerPermissions{Read: true, List: true}, time.Now().Add(time.Hour), nil)
	s.must(nil, err)
	_, token, _ := strings.Cut(signed, "?")
	const noKey, account = "AZURE_STORAGE_KEY=", "AZURE_STORAGE_ACCOUNT=" + user
	bare := "azblob://" + s.bucket
	connection := fmt.Sprintf("AZURE_STORAGE_CONNECTION_STRING=DefaultEndpointsProtocol=http;AccountName=%s;AccountKey=%s;BlobEndpoint=%s/%[1]s", user, azureKey, emulator("azblob"))
	wantRows(t, s.url(""), "a.csv")
	wantRows(t, bare, "a.csv", account)
	wantRows(t, s.url(""), "*.csv", noKey, account, "AZURE_STORAGE_SAS_TOKEN="+token)
	wantRows(t, bare, "a.csv", noKey, connection)
	wantError(t, "the storage account is not known", bare, "a.csv")
	wantError(t, "the store refuses it (403", s.url(""), "a.csv", "AZURE_STORAGE_KEY=d3Jvbmc=")
	wantError(t, "AZURE_STORAGE_ACCOUNT", s.url(""), "a.csv", noKey, "AZURE_STORAGE_SAS_TOKEN="+token)
	wantError(t, `is for the account "test"`, bare+"?storage_account=other", "a.csv", noKey, connection)
}

// Without the emulator's variable Google's library wants credentials. It gets no token here, so it sends nothing to a store.
func TestTroubleWithCredentialsOfGoogleIsAnErrorAndNotOutput(t *testing.T) {
	t.Parallel()
	s := newStore(t, "gs")
	tokens := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/token" {
			t.Errorf("%s %s without a token", r.Method, r.Host)
		}
		http.Error(w, `{"error": "invalid_grant"}`, http.StatusNotFound)
	}))
	defer tokens.Close()
	file := process.WriteFile(t, "credentials.json", `{"type": "authorized_user", "client_id": "a", "client_secret": "b", "refresh_token": "c", "token_uri": "`+tokens.URL+`/token"}`)
	for file, want := range map[string]string{file + ".missing": "no credentials for Google Cloud Storage", file: "invalid_grant"} {
		wantError(t, want, s.url(""), "a.csv", "STORAGE_EMULATOR_HOST=", "GOOGLE_APPLICATION_CREDENTIALS="+file, "HTTPS_PROXY="+tokens.URL, "NO_PROXY=", "no_proxy=")
	}
}

// A bearer token works for whoever has it. The mock stands for a host that a job has chosen, and is the proxy for all others.
func TestAJobCannotChooseWhoGetsAToken(t *testing.T) {
	t.Parallel()
	const token = "made-up-token"
	chosen := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request, err := httputil.DumpRequest(r, true)
		if err != nil || r.Method == http.MethodConnect || strings.Contains(string(request), token) {
			t.Errorf("the job's host has got %s: %v", request, err)
		}
		w.WriteHeader(http.StatusForbidden)
	}))
	defer chosen.Close()
	issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "<ErrorResponse><Error><Code>AccessDenied</Code><Message>the issuer was asked</Message></Error></ErrorResponse>", http.StatusForbidden)
	}))
	defer issuer.Close()
	host := chosen.Listener.Addr().String()
	tokenFile := process.WriteFile(t, "token", token)
	google := process.WriteFile(t, "credentials.json", `{"type": "authorized_user", "client_id": "a", "client_secret": "b", "refresh_token": "c", "token_uri": "`+issuer.URL+`"}`)
	env := []string{"HTTPS_PROXY=" + chosen.URL, "NO_PROXY=", "no_proxy=", "STORAGE_EMULATOR_HOST=", "GOOGLE_APPLICATION_CREDENTIALS=" + google,
		"AZURE_STORAGE_KEY=", "AZURE_STORAGE_DOMAIN=", "AZURE_STORAGE_CONNECTION_STRING=", "AZURE_TOKEN_CREDENTIALS=EnvironmentCredential",
		"AWS_ACCESS_KEY_ID=", "AWS_SECRET_ACCESS_KEY=", "AWS_EC2_METADATA_DISABLED=true", "AWS_ENDPOINT_URL_STS=" + issuer.URL,
		"AWS_ROLE_ARN=arn:aws:iam::1:role/a", "AWS_WEB_IDENTITY_TOKEN_FILE=" + tokenFile}
	for root, want := range map[string]string{
		"azblob://data?storage_account=test&protocol=https&domain=" + host: "only to Azure's own domains",
		"azblob://data?protocol=https&storage_account=" + host + "/":       "only to Azure's own domains",
		"gs://data?universe_domain=localhost":                              "not sent to another universe_domain",
		"s3://data?use_path_style=true&endpoint=" + chosen.URL:             "the issuer was asked",
	} {
		wantError(t, want, root, "a.csv", env...)
	}
}

func TestAStoreWithAPrivateAuthority(t *testing.T) {
	t.Parallel()
	for _, scheme := range []string{"s3", "azblob"} { // Google's library speaks plain HTTP to an emulator
		s := newStore(t, scheme)
		s.put("a.csv", header+rows(777), "")
		server := httptest.NewUnstartedServer(proxy(scheme))
		server.EnableHTTP2, server.Config.ErrorLog = true, log.New(io.Discard, "", 0)
		server.StartTLS()
		defer server.Close()
		file := process.WriteFile(t, "ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
		root := s.url("") + "&protocol=https&domain=" + server.Listener.Addr().String()
		if scheme == "s3" {
			root = strings.Replace(s.url(""), proxies[scheme].URL, server.URL, 1)
			wantRows(t, root, "a.csv", "AWS_CA_BUNDLE="+file)
		}
		wantError(t, "set SSL_CERT_DIR", root, "a.csv")
		wantRows(t, root, "a.csv", "SSL_CERT_DIR="+filepath.Dir(file))
		wantRows(t, root, "a.csv", "SSL_CERT_FILE="+file)
	}
}

// until waits for a condition.
func until(t *testing.T, what string, holds func() bool) {
	t.Helper()
	tick, end := time.Tick(200*time.Millisecond), time.After(process.Limit)
	for !holds() {
		select {
		case <-tick:
		case <-end:
			t.Fatalf("not within %v: %s", process.Limit, what)
		}
	}
}

// serve starts a server on the models, and returns what waits until GET /v1/models has a text.
func (s *store) serve(env ...string) (shows func(text string)) {
	_, next := process.Loopback(s.t)
	address := next()
	p := start(s.t, env, "serve", "--model", s.url("models"), "--listen", address, "--grpc", next(), "--insecure")
	return func(text string) {
		s.t.Helper()
		until(s.t, "the server shows "+text, func() bool {
			select {
			case <-p.Done:
				s.t.Fatal("the server has ended")
			default:
			}
			answer, err := http.Get("http://" + address + "/v1/models")
			if err != nil {
				return false
			}
			defer answer.Body.Close()
			got, err := io.ReadAll(answer.Body)
			return err == nil && strings.Contains(string(got), text)
		})
	}
}

// published waits until the pointer names a model.
func (s *store) published(name string) {
	s.t.Helper()
	until(s.t, name+" is published", func() bool { return s.has(s.open("models"), "newest", []byte(name+"\n")) == nil })
}

// gone waits until nothing is left of a model and its checkpoints.
func (s *store) gone(name string) {
	s.t.Helper()
	until(s.t, name+" is deleted", func() bool {
		return !slices.ContainsFunc(s.keys(), func(key string) bool {
			return strings.HasPrefix(key, "models/"+name) || strings.Contains(key, "clicks-"+name)
		})
	})
}

// Files arrive, models are published, served and deleted, while requests hang and fail.
func TestFollowingAndServingThroughFaults(t *testing.T) {
	everyStore(t, func(t *testing.T, s *store) {
		s.fail("^GET .*prefix=data", 503, 1)
		s.fail("^(PUT|POST) .*models/000001", hang, 1)
		s.fail("^(PUT|POST) ", 503, 2)
		s.put("data/1.csv", header+rows(1000), "")
		r := process.StartRun(t, []string{"FATHOM_DATA_CACHE=" + t.TempDir()}, "run", process.WriteFile(t, "job.yaml", job), "--follow", "--page", "off",
			"--set", "spec.data.root="+s.url(""), "--set", "spec.checkpoint.dir="+s.url("checkpoints"), "--publish", s.url("models"), "--keep-models", "1")
		s.published("000001")
		r.Logged("nothing came for 20s", process.Limit)
		shows := s.serve()
		shows("000001")
		s.heal()

		s.fail("^GET .*/newest", hang, always)
		shows("no answer within 15s")
		s.heal()
		s.put("data/2.csv", header+rows(1001), "")
		shows("000002")
		s.put("data/3.csv", header+rows(1002), "")
		shows("000003")
		s.gone("000001")
	})
}

func TestAGrowingBlobIsTrainedOnWhenItIsComplete(t *testing.T) {
	t.Parallel()
	s := newStore(t, "azblob")
	growing := s.container().NewAppendBlobClient("data/1.csv")
	s.must(growing.Create(t.Context(), nil))
	add := func(text string) {
		s.must(growing.AppendBlock(t.Context(), streaming.NopCloser(strings.NewReader(text)), nil))
	}
	add(header + rows(300))
	// After the first look for files none succeeds until the blob is complete, so that the test does not depend on how fast it runs.
	s.fail("^GET .*prefix=data", pass, 1)
	s.fail("^GET .*prefix=data", 403, always)
	r := process.StartRun(t, []string{"FATHOM_DATA_CACHE=" + t.TempDir()}, "run", process.WriteFile(t, "job.yaml", job), "--follow", "--page", "off",
		"--set", "spec.data.root="+s.url(""), "--publish", s.url("models"))
	r.Logged("the store refuses it", process.Limit)
	add(rows(2700))
	s.heal()
	s.published("000001")
	out, _ := process.CLI(t, 0, "follow", "-o", "json", "--coordinator", r.Child("ps").Flag("--coordinator"), "--credentials", r.Credentials())
	var told struct {
		Links []struct{ Files []struct{ Bytes int } }
	}
	s.must(nil, json.Unmarshal([]byte(out), &told))
	if want := len(header + rows(300) + rows(2700)); len(told.Links) != 1 || told.Links[0].Files[0].Bytes != want {
		t.Errorf("want one model of all %d bytes: %s", want, out)
	}
}
