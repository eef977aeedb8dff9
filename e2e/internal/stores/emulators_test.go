//go:build linux && external

package stores

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/textproto"
	"net/url"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blockblob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/fathom-train/fathom/e2e/process"
)

// host is where .ci/stores has started the emulators, with these ports and keys.
var host = os.Getenv("FATHOM_STORES")

var ports = map[string]string{"s3": "9000", "gs": "9001", "azblob": "9002"}

const user, password, azureKey = "test", "testtest", "dGVzdHRlc3Q="

func emulator(scheme string) string { return "http://" + host + ":" + ports[scheme] }

// proxies stand between fathom and the emulators, by scheme.
var proxies = map[string]*httptest.Server{}

func TestMain(m *testing.M) {
	if host != "" && len(os.Args) > 1 && strings.HasPrefix(os.Args[1], "-test.") {
		for scheme := range ports {
			proxies[scheme] = httptest.NewServer(proxy(scheme))
		}
		// Whatever this machine has, no library may find other credentials or ask for the machine's role.
		for _, variable := range os.Environ() {
			if name, _, _ := strings.Cut(variable, "="); regexp.MustCompile(`^(AWS|AZURE|GOOGLE|STORAGE_EMULATOR)_`).MatchString(name) {
				os.Unsetenv(name)
			}
		}
		google := proxies["gs"].Listener.Addr().String()
		for name, value := range map[string]string{
			"AWS_ACCESS_KEY_ID": user, "AWS_SECRET_ACCESS_KEY": password, "AWS_EC2_METADATA_DISABLED": "true",
			"AWS_CONFIG_FILE": os.DevNull, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull,
			"STORAGE_EMULATOR_HOST": google, "GCE_METADATA_HOST": google,
			"AZURE_STORAGE_KEY": azureKey, "AZURE_TOKEN_CREDENTIALS": "EnvironmentCredential",
			"AZURE_STORAGE_DOMAIN": proxies["azblob"].Listener.Addr().String(), "AZURE_STORAGE_PROTOCOL": "http",
		} {
			os.Setenv(name, value)
		}
	}
	os.Exit(process.Main(m))
}

// store is a new bucket in an emulator.
type store struct {
	t              *testing.T
	scheme, bucket string

	mu     sync.Mutex
	faults []*fault
	// seen are the requests that fathom has sent, as "METHOD URL".
	seen []string
}

// fault is what the proxy does with the next requests that match.
type fault struct {
	requests *regexp.Regexp
	// status is the answer, or hang, or pass to leave it to the emulator.
	status, times int
}

const hang, pass, always = -1, -2, 1 << 30

var (
	stores     sync.Map // by bucket
	buckets    atomic.Int64
	bucketName = regexp.MustCompile(`bucket-\d+-\d+`)
)

func newStore(t *testing.T, scheme string) *store {
	t.Helper()
	if host == "" {
		t.Skip("needs the emulators of the object stores: run .ci/stores")
	}
	s := &store{t: t, scheme: scheme, bucket: fmt.Sprintf("bucket-%d-%d", os.Getpid(), buckets.Add(1))}
	stores.Store(s.bucket, s)
	switch scheme {
	case "s3":
		s.must(s3Client().CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: &s.bucket}))
	case "gs":
		s.post("/storage/v1/b", "application/json", strings.NewReader(`{"name": "`+s.bucket+`"}`))
	case "azblob":
		s.must(s.container().Create(t.Context(), nil))
	}
	return s
}

// everyStore runs a test on each of the three.
func everyStore(t *testing.T, test func(*testing.T, *store)) {
	t.Parallel()
	for scheme := range ports {
		t.Run(scheme, func(t *testing.T) {
			t.Parallel()
			test(t, newStore(t, scheme))
		})
	}
}

// url is the location of a path in the bucket, as docs/object-stores.md has it.
func (s *store) url(path string) string {
	settings := map[string]string{"s3": "?use_path_style=true&endpoint=" + proxies["s3"].URL, "azblob": "?storage_account=" + user}
	return s.scheme + "://" + s.bucket + "/" + path + settings[s.scheme]
}

func (s *store) must(_ any, err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func awsConfig() aws.Config {
	return aws.Config{Region: "us-east-1", BaseEndpoint: new(emulator("s3")), Credentials: credentials.NewStaticCredentialsProvider(user, password, "")}
}

func s3Client() *s3.Client {
	return s3.NewFromConfig(awsConfig(), func(o *s3.Options) { o.UsePathStyle = true })
}

func (s *store) container() *container.Client {
	key, err := container.NewSharedKeyCredential(user, azureKey)
	s.must(nil, err)
	c, err := container.NewClientWithSharedKeyCredential(emulator("azblob")+"/"+user+"/"+s.bucket, key, nil)
	s.must(nil, err)
	return c
}

func (s *store) post(path, contentType string, body io.Reader) {
	s.t.Helper()
	answer, err := http.Post(emulator(s.scheme)+path, contentType, body)
	s.must(nil, err)
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		s.t.Fatalf("POST %s: %s", path, answer.Status)
	}
}

// put writes an object as another program would, with a Content-Encoding unless that is empty.
func (s *store) put(key, content, encoding string) {
	s.t.Helper()
	switch s.scheme {
	case "s3":
		s.must(s3Client().PutObject(s.t.Context(), &s3.PutObjectInput{Bucket: &s.bucket, Key: &key, Body: strings.NewReader(content), ContentEncoding: &encoding}))
	case "gs":
		about, err := json.Marshal(map[string]string{"name": key, "contentEncoding": encoding})
		s.must(nil, err)
		var body bytes.Buffer
		parts := multipart.NewWriter(&body)
		for _, part := range []string{string(about), content} {
			w, err := parts.CreatePart(textproto.MIMEHeader{})
			s.must(nil, err)
			s.must(io.WriteString(w, part))
		}
		s.must(nil, parts.Close())
		s.post("/upload/storage/v1/b/"+s.bucket+"/o?uploadType=multipart", "multipart/related; boundary="+parts.Boundary(), &body)
	case "azblob":
		s.must(s.container().NewBlockBlobClient(key).UploadBuffer(s.t.Context(), []byte(content),
			&blockblob.UploadBufferOptions{HTTPHeaders: &blob.HTTPHeaders{BlobContentEncoding: &encoding}}))
	}
}

// folder makes the marker of a folder. Azure's is what an account of Data Lake Storage shows for a directory.
func (s *store) folder(key string) {
	s.t.Helper()
	if s.scheme != "azblob" {
		s.put(key+"/", "", "")
		return
	}
	s.must(s.container().NewBlockBlobClient(key).UploadBuffer(s.t.Context(), nil, &blockblob.UploadBufferOptions{Metadata: map[string]*string{"hdi_isfolder": new("true")}}))
}

// fail lets the next requests fail whose "METHOD URL" matches a pattern.
func (s *store) fail(pattern string, status, times int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.faults = append(s.faults, &fault{regexp.MustCompile(pattern), status, times})
}

// heal ends all faults. One that was to happen a number of times must have.
func (s *store) heal() {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.faults {
		if f.times > 0 && f.times < always/2 || f.times == always {
			s.t.Errorf("too few requests matched %s: %q", f.requests, s.seen)
		}
	}
	s.faults = nil
}

// meet notes a request, and returns the fault that it meets, if any.
func (s *store) meet(request string) *fault {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seen = append(s.seen, request)
	for _, f := range s.faults {
		if f.times > 0 && f.requests.MatchString(request) {
			f.times--
			return f
		}
	}
	return nil
}

func proxy(scheme string) http.Handler {
	forward := &httputil.ReverseProxy{ErrorLog: log.New(io.Discard, "", 0), Transport: &http.Transport{DisableCompression: true},
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host = "http", host+":"+ports[scheme]
			if scheme == "gs" { // it serves contents under its own name only; S3 signs the name that the client used
				r.Out.Host = r.Out.URL.Host
			}
		},
		ModifyResponse: func(r *http.Response) error {
			if to := r.Header.Get("Location"); scheme == "gs" && to != "" { // of a resumable upload
				r.Header.Set("Location", strings.Replace(to, emulator(scheme), proxies[scheme].URL, 1))
			}
			return nil
		}}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var f *fault
		if s, ok := stores.Load(bucketName.FindString(r.URL.Path)); ok {
			plain, _ := url.PathUnescape(r.URL.RequestURI()) // the server has parsed it
			f = s.(*store).meet(r.Method + " " + plain)
		}
		if f == nil || f.status == pass {
			forward.ServeHTTP(w, r)
			return
		}
		io.Copy(io.Discard, r.Body)
		if f.status == hang {
			<-r.Context().Done()
			return
		}
		w.WriteHeader(f.status)
		if scheme == "gs" {
			fmt.Fprintf(w, `{"error": {"code": %d, "message": "said the proxy"}}`, f.status)
		} else {
			io.WriteString(w, "<Error><Code>Injected</Code><Message>said the proxy</Message></Error>")
		}
	})
}
