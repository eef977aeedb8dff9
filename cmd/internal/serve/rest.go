package serve

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/text/show"
	program "github.com/fathom-train/fathom/proto/version"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// platform is the kind of model that the metadata report.
const platform = "fathom_artifact"

// binaryHeader has the length of the JSON that precedes binary tensors, in Triton's extension of the protocol.
const binaryHeader = "Inference-Header-Content-Length"

// modelPaths begin the paths that concern one model.
var modelPaths = []string{"/v2/models/{model}", "/v2/models/{model}/versions/{version}"}

// openInference adds the Open Inference Protocol over HTTP.
func (s *Server) openInference(mux *http.ServeMux) {
	mux.HandleFunc("GET /v2", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, map[string]any{"name": "fathom", "version": program.Read().Fathom, "extensions": extensions})
	})
	mux.HandleFunc("GET /v2/health/live", func(w http.ResponseWriter, _ *http.Request) { answer(w, map[string]any{"live": true}) })
	mux.Handle("GET /v2/health/ready", answering(func(http.ResponseWriter, *http.Request) (any, error) {
		if err := s.Ready(); err != nil {
			return nil, failure{http.StatusServiceUnavailable, err}
		}
		return map[string]any{"live": true, "ready": true}, nil // the specification has the first, KServe's client reads the second
	}))
	for _, path := range modelPaths {
		mux.Handle("GET "+path, s.describing(s.metadata))
		mux.Handle("GET "+path+"/ready", s.describing(func(model string, _ *engine.Request) any { return map[string]any{"name": model, "ready": true} }))
		mux.Handle("POST "+path+"/infer", failing(s.infer))
	}
}

// marshal returns v as JSON. v must be of a type that always encodes.
func marshal(v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		panic("fathom: BUG: " + err.Error())
	}
	return text
}

// answer writes v as JSON.
func answer(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.Write(append(marshal(v), '\n')) // a lost client needs no answer
}

// failing is a handler that writes its own answer, and returns its error.
type failing func(http.ResponseWriter, *http.Request) error

func (f failing) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if err := f(w, r); err != nil {
		fail(w, err)
	}
}

// answering is a handler that returns what is answered as JSON.
type answering func(http.ResponseWriter, *http.Request) (any, error)

func (f answering) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if v, err := f(w, r); err != nil {
		fail(w, err)
	} else {
		answer(w, v)
	}
}

// describing answers with a description of the model that the path names.
func (s *Server) describing(describe func(model string, q *engine.Request) any) answering {
	return func(_ http.ResponseWriter, r *http.Request) (any, error) {
		q, err := s.begin(r.PathValue("model"), r.PathValue("version"))
		if err != nil {
			return nil, err
		}
		defer q.Close()
		return describe(r.PathValue("model"), q), nil
	}
}

// metadataTensor describes an input or an output.
type metadataTensor struct {
	Name     string  `json:"name"`
	Datatype string  `json:"datatype"`
	Shape    []int64 `json:"shape"`
}

// inputsOf describes the columns in the datatype that holds all their values. Requests may use any other.
func inputsOf(q *engine.Request) (all []metadataTensor) {
	for c, name := range q.Columns() {
		in := metadataTensor{name, "BYTES", []int64{-1}}
		switch q.Kind(c) {
		case request.NumberColumn:
			in.Datatype = "FP64"
		case request.VectorColumn:
			in.Datatype, in.Shape = "FP32", []int64{-1, int64(q.DenseSize(c))}
		case request.ListColumn:
			in.Shape = []int64{-1, -1}
		}
		all = append(all, in)
	}
	return all
}

func (s *Server) metadata(model string, q *engine.Request) any {
	return map[string]any{"name": model, "versions": s.versionsOf(model, q.Model().Hash), "platform": platform, "inputs": inputsOf(q), "outputs": outputsOf(q)}
}

// inferRequest is the JSON of a request. Tensor data are decoded later, when their datatype and shape are known.
type inferRequest struct {
	ID         string        `json:"id"`
	Parameters parameters    `json:"parameters"`
	Inputs     []inferInput  `json:"inputs"`
	Outputs    []inferOutput `json:"outputs"`
}

type inferInput struct {
	Name       string          `json:"name"`
	Shape      []int64         `json:"shape"`
	Datatype   string          `json:"datatype"`
	Parameters parameters      `json:"parameters"`
	Data       json.RawMessage `json:"data"`
}

type inferOutput struct {
	Name       string     `json:"name"`
	Parameters parameters `json:"parameters"`
}

// parameters are the ones that this server uses. The protocol says to ignore all others.
type parameters struct {
	Strict       bool  `json:"strict"`
	Size         *int  `json:"binary_data_size"`   // of an input
	Binary       *bool `json:"binary_data"`        // of an output
	BinaryOutput bool  `json:"binary_data_output"` // of the outputs that do not say
}

// infer answers a request for scores.
func (s *Server) infer(w http.ResponseWriter, r *http.Request) error {
	x := exchanges.Get().(*exchange)
	defer x.close()
	if err := x.read(w, r); err != nil {
		return err
	}
	var in inferRequest
	var outputs []model.Output
	q, err := s.score(r.Context(), r.PathValue("model"), r.PathValue("version"), nil, func(q *engine.Request) (err error) {
		in = inferRequest{}
		outputs, err = in.decode(x, r.Header, q)
		return err
	})
	if err != nil {
		return err
	}
	defer q.Close()
	x.finish()
	in.respond(w, r.PathValue("model"), q, outputs)
	return nil
}

// decode adds the inputs of a body to a request, and returns the outputs that it asks for.
func (in *inferRequest) decode(x *exchange, h http.Header, q *engine.Request) ([]model.Output, error) {
	head, data := x.body, []byte(nil)
	if text := h.Get(binaryHeader); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil || n < 0 || n > len(head) {
			return nil, fmt.Errorf("%s is %q, the request has %d bytes", binaryHeader, show.Clip(text, 40), len(head))
		}
		head, data = head[:n], head[n:]
	}
	if err := json.Unmarshal(standardJSON(head), in); err != nil {
		return nil, fmt.Errorf("the request does not follow the Open Inference Protocol: %w", err)
	}
	identify(q, in.ID, h.Get(requestHeader))
	var names []string
	for _, o := range in.Outputs {
		names = append(names, o.Name)
	}
	outputs, err := requested(q.Model().Head, names)
	if err != nil {
		return nil, err
	}
	return outputs, x.inputs.read(q, in.Parameters.Strict, func() error { return in.addTo(&x.inputs, data) })
}

// addTo is one pass over the inputs. data has the binary ones, concatenated.
func (in *inferRequest) addTo(to *inputs, data []byte) error {
	for _, one := range in.Inputs {
		t := tensor{name: []byte(one.Name), datatype: []byte(one.Datatype), shape: one.Shape}
		var of elements
		if size := one.Parameters.Size; size != nil {
			if *size < 0 || *size > len(data) {
				return t.fault(fmt.Errorf("binary_data_size is %d, %d bytes are left of the request", *size, len(data)))
			}
			of, data = &raw{datatype: t.datatype, data: data[:*size]}, data[*size:]
		} else {
			of = &written{datatype: one.Datatype, data: one.Data}
		}
		if err := to.add(&t, of); err != nil {
			return err
		}
	}
	if len(data) > 0 {
		return fmt.Errorf("%d bytes of the request belong to no input", len(data))
	}
	return nil
}

// inferAnswer is the JSON of an answer.
type inferAnswer struct {
	Model   string        `json:"model_name"`
	Version string        `json:"model_version"`
	ID      string        `json:"id,omitempty"`
	Outputs []inferScores `json:"outputs"`
}

type inferScores struct {
	metadataTensor
	Parameters map[string]int  `json:"parameters,omitempty"`
	Data       json.RawMessage `json:"data,omitempty"`
}

// respond writes some outputs of a scored request, in the binary form where that is asked for.
func (in *inferRequest) respond(w http.ResponseWriter, modelName string, q *engine.Request, outputs []model.Output) {
	a := inferAnswer{Model: modelName, Version: q.Model().Hash, ID: in.ID}
	var binary []byte
	for _, o := range outputs {
		out, values := inferScores{metadataTensor: tensorOf(o, q.N)}, valuesOf(q, o)
		asBinary := in.Parameters.BinaryOutput
		for _, asked := range in.Outputs {
			if asked.Name == o.Name && asked.Parameters.Binary != nil {
				asBinary = *asked.Parameters.Binary
			}
		}
		if asBinary {
			out.Parameters, binary = map[string]int{"binary_data_size": 4 * len(values)}, appendRaw(slices.Grow(binary, 1+4*len(values)), values)
		} else {
			out.Data = appendEach(nil, values, 1, appendValue)
		}
		a.Outputs = append(a.Outputs, out)
	}
	text := marshal(a) // no score is NaN
	h := w.Header()
	describeScores(h, q)
	if binary != nil {
		h.Set("Content-Type", "application/octet-stream")
		h.Set(binaryHeader, strconv.Itoa(len(text)))
		text = append(text, binary...)
	}
	w.Write(text) // a lost client needs no answer
}
