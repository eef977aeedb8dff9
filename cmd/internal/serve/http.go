package serve

import (
	"bytes"
	"net/http"
	"strconv"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// The response headers that identify the model.
const (
	HeaderModel   = "Fathom-Model"
	HeaderVersion = "Fathom-Model-Version"
	HeaderHash    = "Fathom-Model-Hash"
	HeaderStep    = "Fathom-Model-Step"
)

// warningHeader says why the scores may not be what the client has meant.
const warningHeader = "Fathom-Warning"

// requestHeader has the id that a client or proxy gave a request.
const requestHeader = "X-Request-Id"

// routes returns the HTTP handler. With TLS, the roles that may call ModelInfer over gRPC may ask for scores.
func (s *Server) routes() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("POST /v1/predict", failing(func(w http.ResponseWriter, r *http.Request) error {
		query := r.URL.Query()
		return s.predict(w, r, query.Get("model"), query.Get("version"), "")
	}))
	mux.Handle("POST /v1/recommend", answering(s.recommend))
	mux.HandleFunc("GET /v1/models", s.list)
	s.tensorFlow(mux)
	s.openInference(mux)
	s.tritonRoutes(mux)
	all := http.NewServeMux()
	s.rollbackRoute(all)
	for path, take := range map[string]answering{"/v1/events": s.takeEvents, "/v1/feedback": s.takeFeedback} {
		all.Handle("POST "+path, http.NewCrossOriginProtection().Handler(s.Identity.HandlerAs(take, path)))
	}
	all.Handle("/", s.Identity.HandlerAs(mux, proto.GRPCInferenceService_ModelInfer_FullMethodName, "/v2/health/live", "/v2/health/ready"))
	if s.Local {
		return withErrors(localOnly(all), s.metrics.failed)
	}
	return withErrors(all, s.metrics.failed)
}

// name sets the headers that identify the model.
func name(h http.Header, m *engine.Model) {
	h.Set(HeaderModel, m.Name)
	h.Set(HeaderVersion, m.Version)
	h.Set(HeaderHash, m.Hash)
	h.Set(HeaderStep, strconv.FormatUint(m.Step, 10))
}

// describeScores sets the headers of an answer with scores.
func describeScores(h http.Header, q *engine.Request) {
	if warning := q.Unfilled.Warning(q.Model()); warning != "" {
		h.Set(warningHeader, warning)
	}
	name(h, q.Model())
	h.Set("Content-Type", "application/json")
}

// predict answers a JSON request for scores. method is that of TensorFlow Serving, or empty for /v1/predict.
func (s *Server) predict(w http.ResponseWriter, r *http.Request, model, version, method string) error {
	x := exchanges.Get().(*exchange)
	defer x.close()
	if err := x.read(w, r); err != nil {
		return err
	}
	q, err := s.score(r.Context(), model, version, &x.reader, func(q *engine.Request) error {
		identify(q, r.Header.Get(requestHeader))
		x.unread = *bytes.NewBuffer(x.body)
		if err := x.reader.read(q, &x.unread, method != ""); err != nil {
			return err
		}
		return checkMethod(method, q.Model().Head)
	})
	if err != nil {
		return err
	}
	defer q.Close()
	x.writeScores(method, q)
	x.finish()
	describeScores(w.Header(), q)
	w.Header().Set("Content-Length", strconv.Itoa(len(x.answer)))
	w.Write(x.answer) // a lost client needs no answer
	return nil
}

// writeScores puts the body of the response into x.answer.
func (x *exchange) writeScores(method string, q *engine.Request) {
	b := append(x.answer[:0], '{')
	if id := x.reader.id; len(id) > 0 {
		b = append(append(append(b, `"id":`...), id...), ',')
	}
	switch {
	case method == methodClassify:
		b = appendClasses(append(b, `"results":`...), q)
	case method == methodRegress:
		b = appendRows(append(b, `"results":`...), q)
	case x.reader.columnar:
		b = appendColumns(append(b, `"outputs":`...), q)
	default:
		b = appendRows(append(b, `"predictions":`...), q)
	}
	if x.reader.explain {
		b = append(append(b, `,"explanations":`...), x.reader.explained...)
		x.reader.explained = nil
	}
	x.answer = append(b, "}\n"...)
}
