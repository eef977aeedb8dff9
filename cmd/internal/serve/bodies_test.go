package serve

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"encoding/json"
	"errors"
	"io"
	"log"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// TestBodiesAreBounded: a request for which there is no room is told to come again, and small ones have more room than large ones.
func TestBodiesAreBounded(t *testing.T) {
	place := t.TempDir()
	publish(t, place, "1", 1, 0.5)
	s, url := serving(t, Config{Models: []Source{{Location: place}}})
	go s.grpc.Serve(s.listeners[1]) // it ends with Stop
	defer s.grpc.Stop()
	_, address := s.Addresses()
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	client := proto.NewGRPCInferenceServiceClient(conn)
	stream, err := conn.NewStream(t.Context(), &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, "/inference.GRPCInferenceService/ModelStreamInfer")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		taken   int64
		size    int
		refused bool
	}{
		{bodiesMax(), 10, true},
		{bodiesMax() * 3 / 4, 3 << 20, true},
		{bodiesMax() * 3 / 4, 100_000, false},
		{0, 3 << 20, false},
	} {
		bodies.Add(c.taken)
		padding := strings.Repeat(" ", c.size)
		r, err := http.Post(url+"/v1/predict", "application/json", strings.NewReader(`{"records": [{"page": "a"}]}`+padding))
		if err != nil {
			t.Fatal(err)
		}
		r.Body.Close()
		if refused := r.StatusCode == http.StatusTooManyRequests && r.Header.Get("Retry-After") != ""; refused != c.refused {
			t.Errorf("%+v: status %d, header %v", c, r.StatusCode, r.Header)
		}
		infer := &proto.ModelInferRequest{RawInputContents: [][]byte{[]byte(padding)}}
		_, plain := client.ModelInfer(t.Context(), infer)
		_, packed := client.ModelInfer(t.Context(), infer, grpc.UseCompressor("gzip"))
		_, other := client.ModelReady(t.Context(), &proto.ModelReadyRequest{Version: padding})
		for _, err := range []error{plain, packed, other} {
			if refused := status.Code(err) == codes.ResourceExhausted; refused != c.refused {
				t.Errorf("%+v: a call of gRPC: %v", c, err)
			}
		}
		var streamed wrapperspb.StringValue // the first field of the response is its error
		if err := errors.Join(stream.SendMsg(infer), stream.RecvMsg(&streamed)); err != nil || (streamed.Value == engine.ErrBusy.Error()) != c.refused {
			t.Errorf("%+v: a stream: %q, %v", c, streamed.Value, err)
		}
		if n := bodies.Add(-c.taken); n != 0 {
			t.Errorf("%+v: %d bytes are still held", c, n)
		}
	}
	huge := &proto.ModelInferRequest{RawInputContents: [][]byte{make([]byte, RequestBytesMax)}}
	for _, compressor := range []string{"identity", "gzip"} {
		if _, err := client.ModelInfer(t.Context(), huge, grpc.UseCompressor(compressor)); status.Code(err) != codes.ResourceExhausted || !strings.Contains(err.Error(), "send fewer") {
			t.Errorf("a call that is too large, with %s: %v", compressor, err)
		}
	}
}

func TestABodyHoldsItsWholeBufferAndOnlyASnugOneIsKept(t *testing.T) {
	for _, size := range []int{0, 100, 70_000, 3 << 20} {
		var s share
		body, err := s.readAll(nil, strings.NewReader(strings.Repeat("x", size)), -1)
		if err != nil || len(body) != size || bodies.Load() != int64(cap(body)) {
			t.Errorf("%d bytes: %d in a buffer of %d hold %d, %v", size, len(body), cap(body), bodies.Load(), err)
		}
		s.release()
		if reusable(body) != (size < 1<<20) || size > 100 && reusable(body[:100]) {
			t.Errorf("%d bytes: the wrong buffer is kept", size)
		}
	}
}

func TestTheMemoryLimitYieldsOnlyToMemoryInUse(t *testing.T) {
	used := make([]byte, 200<<20)
	runtime.GC()
	if low, high := limitWithHeadroom(128<<20), limitWithHeadroom(64<<30); low < int64(len(used))+headroomMin || low > 2<<30 || high != 64<<30 {
		t.Errorf("128 MiB became %d MiB, and 64 GiB became %d", low>>20, high>>30)
	}
	runtime.KeepAlive(used)
}

// TestWhoAnnouncesNothingHoldsNothing: a body without a length counts as long as it is.
func TestWhoAnnouncesNothingHoldsNothing(t *testing.T) {
	place := t.TempDir()
	publish(t, place, "1", 1, 0.5)
	_, url := following(t, place)
	for range 2 * bodiesMax() / RequestBytesMax { // so many are under way
		body, more := io.Pipe()
		defer more.Close()
		go http.Post(url+"/v1/predict", "application/json", body) // its end is of no interest
		if _, err := io.WriteString(more, "{"); err != nil {
			t.Fatal(err)
		}
	}
	ask(t, url)
}

// TestPackedBodies are read as what is in them, which is bounded.
func TestPackedBodies(t *testing.T) {
	s := clicks(t)
	body := `{"records": [{"user": 17}]}`
	_, want := posted(s, "/v1/predict", body)
	var packed bytes.Buffer
	pack := func(w io.WriteCloser, text string) string {
		t.Helper()
		packed.Reset()
		if _, err := io.WriteString(w, text); err != nil {
			t.Fatal(err)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		return packed.String()
	}
	mebibyte := pack(gzip.NewWriter(&packed), strings.Repeat(" ", 1<<20)) // one after the other they are a stream, too
	for _, c := range []struct {
		encoding, body string
		code           int
		want           string
	}{
		{"gzip", pack(gzip.NewWriter(&packed), body), 200, want},
		{"deflate", pack(zlib.NewWriter(&packed), body), 200, want},
		{"gzip", strings.Repeat(mebibyte, RequestBytesMax>>20+1), 413, "send fewer records"},
		{"gzip", body, 400, "not valid gzip"},
		{"br", body, 415, "send gzip, deflate"},
	} {
		if code, got := posted(s, "/v1/predict", c.body, "Content-Encoding", c.encoding); code != c.code || !strings.Contains(got, c.want) {
			t.Errorf("%s: %d %s, want %d %s", c.encoding, code, got, c.code, c.want)
		}
	}
}

// TestErrorsAreJSON, whoever makes them; and so TensorFlow Serving's clients get their answers.
func TestErrorsAreJSON(t *testing.T) {
	s := clicks(t)
	for path, c := range map[string]struct {
		code int
		want string
	}{
		"/v1/predict/":                  {404, "ask for scores at /v1/predict"},
		"/v2/health/live":               {405, "Method Not Allowed"},
		"/v1/models/clicks":             {404, "ask for scores at"},
		"/v1/models/other:predict":      {404, "name one of clicks"},
		"/v1/models/clicks:predict":     {200, ""},
		"/v1/models/clicks/back":        {403, "fathom store back"},
		"/v2/models/clicks/infer?x=%zz": {400, "no inputs"},
	} {
		code, text := posted(s, path, `{"signature_name": "serving_default", "instances": [{"user": 17}]}`)
		var answer struct {
			Error       string
			Predictions []float32
		}
		if err := json.Unmarshal([]byte(text), &answer); err != nil || code != c.code || !strings.Contains(answer.Error, c.want) || len(answer.Predictions) != max(0, 201-code) {
			t.Errorf("%s: %d %s %v, want %d %s", path, code, text, err, c.code, c.want)
		}
	}
}

// TestModelsTellTheirState as clients and probes of TensorFlow Serving and of KServe's first protocol ask for it.
func TestModelsTellTheirState(t *testing.T) {
	s := clicks(t)
	for name, want := range map[string]string{
		"clicks": `{"model_version_status":[{"state":"AVAILABLE","status":{"error_code":"OK","error_message":""},"version":"1"}],"name":"clicks","ready":true}`,
		"other":  `{"error":"there is no model \"other\": name one of clicks"}`,
	} {
		w := httptest.NewRecorder()
		s.http.Handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/v1/models/"+name, nil))
		if got := strings.TrimSpace(w.Body.String()); got != want {
			t.Errorf("%s: %s", name, got)
		}
	}
}

// TestFaultsAreNotTheClients who has met one.
func TestFaultsAreNotTheClients(t *testing.T) {
	t.Parallel()
	w, fault := httptest.NewRecorder(), &engine.Fault{Why: "odd"}
	if fail(w, fault); w.Code != http.StatusInternalServerError || status.Code(toStatus(fault)) != codes.Internal {
		t.Errorf("%d over HTTP, %v over gRPC", w.Code, toStatus(fault))
	}
}

// TestEmptyFieldsTakeNoMemory: two bytes each are as many as a call may have, and objects of them would take gigabytes.
func TestEmptyFieldsTakeNoMemory(t *testing.T) {
	s := clicks(t)
	for name, field := range map[string]string{"parameters": "\x22\x00", "inputs": "\x2a\x00", "outputs": "\x32\x00", "raw_input_contents": "\x3a\x00"} {
		if _, err := inferred(t, s, bytes.Repeat([]byte(field), RequestBytesMax/len(field))); status.Code(err) != codes.InvalidArgument {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestPanicsAreTold: net/http goes on after one, and says so only in its log.
func TestPanicsAreTold(t *testing.T) {
	var told bytes.Buffer
	h := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic("odd") }))
	h.Config.ErrorLog = log.New(&complaints{log: slog.New(slog.NewTextHandler(&told, nil))}, "", 0)
	h.Start()
	if _, err := h.Client().Get(h.URL); err == nil {
		t.Error("a handler that panics has answered")
	}
	h.Close() // waits for the handler
	if got := told.String(); !strings.Contains(got, "level=ERROR") || !strings.Contains(got, "odd") {
		t.Errorf("told: %q", got)
	}
}
