//go:build linux

package e2e

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

// store is an S3-compatible store.
type store struct {
	t   *testing.T
	url string
}

func newStore(t *testing.T, buckets ...string) store {
	backend := s3mem.New()
	for _, b := range buckets {
		if err := backend.CreateBucket(b); err != nil {
			t.Fatal(err)
		}
	}
	server := httptest.NewServer(gofakes3.New(backend).Server())
	t.Cleanup(server.Close)
	return store{t, server.URL}
}

// location is that of a bucket, for fathom.
func (s store) location(bucket string) string {
	return fmt.Sprintf("s3://%s?region=us-east-1&endpoint=%s&use_path_style=true", bucket, s.url)
}

// do sends a request, and returns the answer's body and ETag.
func (s store) do(method, path, body string) (text []byte, etag string) {
	s.t.Helper()
	r, err := http.NewRequestWithContext(s.t.Context(), method, s.url+path, strings.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		s.t.Fatal(err)
	}
	defer answer.Body.Close()
	if text, err = io.ReadAll(answer.Body); err != nil || answer.StatusCode >= http.StatusMultipleChoices {
		s.t.Fatalf("%s %s: %s, %v\n%s", method, path, answer.Status, err, text)
	}
	return text, answer.Header.Get("ETag")
}

// upload begins to write an object in parts; it is there when end has been called.
func (s store) upload(path, body string) (end func()) {
	s.t.Helper()
	var begun struct{ UploadId string }
	text, _ := s.do(http.MethodPost, path+"?uploads", "")
	if err := xml.Unmarshal(text, &begun); err != nil {
		s.t.Fatal(err)
	}
	_, etag := s.do(http.MethodPut, path+"?partNumber=1&uploadId="+begun.UploadId, body)
	return func() {
		s.do(http.MethodPost, path+"?uploadId="+begun.UploadId,
			"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>"+html.EscapeString(etag)+"</ETag></Part></CompleteMultipartUpload>")
	}
}

// TestFollowingABucketWhateverIsKilled: files arrive in one bucket, and models go to another. One file is written
// slowly, one is replaced after it was trained on, one vanishes before it is read, and processes are killed between.
func TestFollowingABucketWhateverIsKilled(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	s := newStore(t, "data", "models")
	r := start(t, nil, "run", writeFile(t, "clicks.yaml", followedJob), "--follow", "--set", "spec.data.root="+s.location("data"), "--publish", s.location("models"), "--keep-models", "1")
	arrive := func(day int) { s.do(http.MethodPut, fmt.Sprintf("/data/day%d.csv", day), dayOf(day)) }
	kill := func(role string) { r.Signal(syscall.SIGKILL, r.Children(role)[0]) }
	arrive(1)
	end := s.upload("/data/day2.csv", dayOf(2))
	r.Logged("model=000001 hash=", limit)
	arrive(3)
	r.Logged("file=day3.csv", limit)
	kill("coordinator")
	r.Logged("model=000002 hash=", limit)
	end()
	r.Logged("file=day2.csv", limit)
	kill("worker")
	r.Logged("model=000003 hash=", limit)

	s.do(http.MethodPut, "/data/day1.csv", dayOf(7))
	r.Logged("the table has other files for days that have been learned", limit)
	worker := r.Children("worker")[0]
	r.Signal(syscall.SIGSTOP, worker)
	arrive(4)
	r.Logged("file=day4.csv", limit)
	s.do(http.MethodDelete, "/data/day4.csv", "")
	r.Signal(syscall.SIGCONT, worker)
	r.Logged("files are not trained on", limit)
	arrive(5)
	r.Logged("file=day5.csv", limit)
	kill("ps")
	r.Logged("model=000005 hash=", limit)

	var told struct {
		Newest string
		Links  []struct {
			State, Why string
			Files      []struct {
				Name string
				Late bool
			}
		}
	}
	if err := json.Unmarshal([]byte(r.cli("follow", "-o", "json")), &told); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, l := range told.Links {
		one := l.State
		for _, f := range l.Files {
			one += fmt.Sprint(" ", f.Name, " ", f.Late)
		}
		if one != "aside day4.csv false" { // the follower is about to forget that deleted file, and the history keeps it
			got = append(got, one)
		}
	}
	want := []string{"trained day1.csv false", "trained day3.csv false", "trained day2.csv true", "trained day5.csv false"}
	if !slices.Equal(got, want) || told.Newest != "000005" {
		t.Errorf("newest %s, files %q, want %q", told.Newest, got, want)
	}
	var history struct {
		Days []struct {
			Name, Outcome string
			Records       int
		}
	}
	out, _ := cli(t, 0, "follow", s.location("models"), "-o", "json")
	if err := json.Unmarshal([]byte(out), &history); err != nil {
		t.Fatal(err)
	}
	got = nil
	for _, d := range history.Days {
		got = append(got, fmt.Sprint(d.Name, " ", d.Outcome, " ", d.Records > 0))
	}
	slices.Sort(got)
	want = []string{"day1.csv published true", "day2.csv published true", "day3.csv published true", "day4.csv set_aside false", "day5.csv published true"}
	if !slices.Equal(got, want) {
		t.Errorf("the history has the days %q, want %q", got, want)
	}
	r.Logged("an old model is deleted\" node=coordinator name=000003", limit)
	if left, _ := s.do(http.MethodGet, "/models", ""); strings.Contains(string(left), "<Key>000003") || strings.Contains(string(left), "clicks-000003") || !strings.Contains(string(left), "<Key>000005/manifest.json") {
		t.Errorf("left is %s", left)
	}
	if out, _ := cli(t, 0, "predict", "--model", s.location("models"), "--data", writeFile(t, "new.csv", "user,item\nu1,i2\n")); strings.Count(out, "\n") != 2 {
		t.Errorf("the newest model predicts %q", out)
	}
}
