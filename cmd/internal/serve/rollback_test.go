package serve

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	pb "google.golang.org/protobuf/proto"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/artifact"
)

// storeOf publishes the models 000001 to n, whose steps are 101 and up.
func storeOf(t *testing.T, n uint64) string {
	place := t.TempDir()
	for i := uint64(1); i <= n; i++ {
		publish(t, place, fmt.Sprintf("%06d", i), 100+i, scoreOf(i))
	}
	return place
}

func replica(t *testing.T, location string) *Server {
	s, _ := serving(t, Config{Models: []Source{{Name: "clicks", Location: location}}})
	return s
}

// answers lets a server look at its store, and checks which version answers then.
func answers(t *testing.T, s *Server, want string) ModelStatus {
	t.Helper()
	m := s.models["clicks"]
	m.look(t.Context(), time.Now())
	got := m.status()
	if got.Version != want {
		t.Fatalf("version %s answers, want %s: %+v", got.Version, want, got)
	}
	if code, text := posted(s, "/v1/predict", `{"records": [{}]}`); code != http.StatusOK {
		t.Fatalf("%d %s", code, text)
	}
	return got
}

// goBack asks for a rollback as a caller whose certificate has been accepted.
func goBack(t *testing.T, s *Server, query string, want int) {
	t.Helper()
	w := httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodPost, "/v1/models/clicks/back"+query, nil)
	r.SetPathValue("model", "clicks")
	answering(s.back).ServeHTTP(w, r)
	if w.Code != want {
		t.Fatalf("back%s: %d %s, want %d", query, w.Code, w.Body, want)
	}
}

func TestNobodyRollsBackWithoutACertificate(t *testing.T) {
	place := storeOf(t, 2)
	s := replica(t, place)
	if code, text := posted(s, "/v1/models/clicks/back", ""); code != http.StatusForbidden {
		t.Errorf("%d %s, want 403", code, text)
	}
	answers(t, s, "2")
	answers(t, replica(t, place), "2")
}

func damage(t *testing.T, place, file string) {
	t.Helper()
	if err := os.Truncate(filepath.Join(place, file), 10); err != nil {
		t.Fatal(err)
	}
}

func TestRollbackHoldsForAllReplicasAndGoesFurtherBack(t *testing.T) {
	place := storeOf(t, 4)
	damage(t, place, "000002/dense.safetensors")
	a, b := replica(t, place), replica(t, filepath.Join(place, artifact.NewestName))
	goBack(t, a, "?from=4", http.StatusOK)
	goBack(t, a, "?from=4", http.StatusConflict) // a retry
	if s := answers(t, a, "3"); s.Warning != "" || filepath.Base(s.Refused) != "000004" {
		t.Errorf("%+v", s)
	}
	answers(t, b, "3")
	goBack(t, b, "", http.StatusOK)
	restarted := replica(t, place)
	for _, s := range []*Server{a, b, restarted} {
		if got := answers(t, s, "1"); got.Error != "" || len(got.Versions) != 1 {
			t.Errorf("%+v", got)
		}
		goBack(t, s, "", http.StatusConflict)
	}
	publish(t, place, "000005", 105, 0.5)
	answers(t, a, "5")
	goBack(t, a, "", http.StatusOK)
	answers(t, a, "1")
	if err := artifact.Restore(t.Context(), place, "000004"); err != nil {
		t.Fatal(err)
	}
	answers(t, a, "4")
}

// TestRollbackWithoutNumbers: names do not tell the order of models that people publish by hand.
func TestRollbackWithoutNumbers(t *testing.T) {
	place := t.TempDir()
	publish(t, place, "old", 1, 0.1)
	s := replica(t, place)
	for i, name := range []string{"good", "bad"} {
		publish(t, place, name, uint64(2+i), 0.2)
		answers(t, s, name)
	}
	goBack(t, s, "", http.StatusOK)
	answers(t, replica(t, place), "good")
	goBack(t, s, "", http.StatusOK)
	goBack(t, s, "", http.StatusConflict)
	answers(t, s, "old")
}

// TestRollbackThatNoStoreRecords holds in the process, and says so.
func TestRollbackThatNoStoreRecords(t *testing.T) {
	place := storeOf(t, 3)
	if err := os.WriteFile(filepath.Join(place, artifact.WithdrawnDir), nil, 0o600); err != nil { // no folder can be made
		t.Fatal(err)
	}
	link := filepath.Join(t.TempDir(), "current")
	var plain *Server
	for i := 1; i <= 3; i++ {
		if err := errors.Join(os.RemoveAll(link), os.Symlink(filepath.Join(place, fmt.Sprintf("%06d", i)), link)); err != nil {
			t.Fatal(err)
		}
		if plain == nil {
			plain = replica(t, link)
		}
		answers(t, plain, fmt.Sprint(100+i))
	}
	for s, versions := range map[*Server][]string{replica(t, place): {"2", "1"}, plain: {"102", "101"}} {
		for _, want := range versions {
			goBack(t, s, "", http.StatusOK)
			if got := answers(t, s, want); !strings.Contains(got.Warning, "only in this process") {
				t.Errorf("%+v", got)
			}
		}
		goBack(t, s, "", http.StatusConflict)
	}
}

func TestServerStartsFromTheLastGoodModel(t *testing.T) {
	for what, harm := range map[string]func(place string){
		"a table":      func(place string) { damage(t, place, "000004/table-0000.arrow") },
		"the manifest": func(place string) { damage(t, place, "000004/manifest.json") },
		"all": func(place string) {
			if err := os.RemoveAll(filepath.Join(place, "000004")); err != nil {
				t.Fatal(err)
			}
		},
	} {
		place := storeOf(t, 4)
		if err := artifact.Withdraw(t.Context(), place, "000003", "000002"); err != nil {
			t.Fatal(err)
		}
		harm(place)
		s := replica(t, place)
		if got := answers(t, s, "2"); got.Error == "" || filepath.Base(got.Refused) != "000004" {
			t.Errorf("%s is damaged: %+v", what, got)
		}
		// Another replica rolls back, which cannot move the pointer.
		goBack(t, replica(t, place), "", http.StatusOK)
		answers(t, s, "1")
	}
	place := storeOf(t, 1)
	damage(t, place, "000001/table-0000.arrow")
	if _, err := New(t.Context(), Config{Listen: "127.0.0.1:0", GRPC: "127.0.0.1:0", Models: []Source{{Location: place}}, Log: slog.New(slog.DiscardHandler)}); !errors.Is(err, artifact.ErrDamaged) {
		t.Errorf("without a good model: %v", err)
	}
}

// modelsOver returns the number of the model that answers for a version over each protocol, or 0 if it is not found.
func modelsOver(t *testing.T, s *Server, version string) (models []uint64) {
	t.Helper()
	note := func(p float32) {
		for i := uint64(1); i < 9; i++ {
			if d := float64(p) - scoreOf(i); d > -0.02 && d < 0.02 {
				models = append(models, i)
			}
		}
	}
	for path, body := range map[string]string{
		"/v1/predict?version=" + version:                     `{"records": [{}]}`,
		"/v1/models/clicks/versions/" + version + ":predict": `{"instances": [{}]}`,
		"/v1/models/clicks/labels/" + version + ":predict":   `{"instances": [{}]}`,
		"/v2/models/clicks/versions/" + version + "/infer":   `{"inputs": [{"name": "page", "shape": [1], "datatype": "BYTES", "data": ["a"]}]}`,
	} {
		var got struct {
			Predictions []float32
			Outputs     []struct{ Data []float32 }
		}
		code, text := posted(s, path, body)
		switch err := json.Unmarshal([]byte(text), &got); {
		case err != nil || code != http.StatusOK && code != http.StatusNotFound:
			t.Fatalf("%s: %d %s", path, code, text)
		case code == http.StatusNotFound:
			models = append(models, 0)
		case got.Outputs != nil:
			note(got.Outputs[0].Data[0])
		default:
			note(got.Predictions[0])
		}
	}
	request, err := pb.Marshal(&proto.ModelInferRequest{ModelName: "clicks", ModelVersion: version,
		Inputs: []*proto.ModelInferRequest_InferInputTensor{{Name: "page", Datatype: "BYTES", Shape: []int64{1}, Contents: &proto.InferTensorContents{BytesContents: [][]byte{{'a'}}}}}})
	if err != nil {
		t.Fatal(err)
	}
	reply, err := inference{s: s}.infer(t.Context(), &message{data: request})
	if status.Code(err) == codes.NotFound {
		return append(models, 0)
	} else if err != nil {
		t.Fatal(err)
	}
	note(math.Float32frombits(binary.LittleEndian.Uint32(reply[len(reply)-4:])))
	return models
}

func TestVersionsAreAddressedOverEveryProtocol(t *testing.T) {
	place := storeOf(t, 5)
	label := func(label, name string) {
		t.Helper()
		if err := artifact.SetLabel(t.Context(), place, label, name); err != nil {
			t.Fatal(err)
		}
	}
	label("stable", "000002")
	s, _ := serving(t, Config{Models: []Source{{Location: place}}, Versions: 2})
	serves := func(current string, want map[string]uint64) {
		t.Helper()
		answers(t, s, current)
		for version, model := range want {
			if got := modelsOver(t, s, version); !slices.Equal(got, slices.Repeat([]uint64{model}, 5)) {
				t.Errorf("version %s is answered by the models %v, want %d", version, got, model)
			}
		}
	}
	serves("5", map[string]uint64{"5": 5, "000004": 4, "3": 0, "2": 2, "stable": 2, "canary": 0})
	label("canary", "000005")
	label("stable", "000004")
	serves("5", map[string]uint64{"2": 0, "stable": 4, "canary": 5})
	pinned := replica(t, filepath.Join(place, "stable"))
	publish(t, place, "000006", 106, scoreOf(6))
	if got := answers(t, pinned, "4"); len(got.Versions) != 2 || !slices.Equal(got.Versions[1].Labels, []string{"canary"}) {
		t.Errorf("%+v", got)
	}
	if err := artifact.Withdraw(t.Context(), place, "000005", "000004"); err != nil {
		t.Fatal(err)
	}
	serves("6", map[string]uint64{"6": 6, "5": 0, "canary": 4, "4": 4})

	// Neither a damaged version nor damaged labels take a label out of service, or keep a new model out.
	damage(t, place, "000001/table-0000.arrow")
	label("stable", "000001")
	serves("6", map[string]uint64{"stable": 4})
	damage(t, place, artifact.LabelsName)
	publish(t, place, "000007", 107, scoreOf(7))
	serves("7", map[string]uint64{"stable": 4})
	publish(t, place, "000008", 108, scoreOf(8))
	serves("8", map[string]uint64{"stable": 4, "7": 7, "6": 0})
	if got := s.models["clicks"].status(); got.Error == "" {
		t.Errorf("%+v", got)
	}
}
