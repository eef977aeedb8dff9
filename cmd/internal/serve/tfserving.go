package serve

import (
	"bytes"
	"encoding/base64"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// The methods of TensorFlow Serving's REST API, which end the path: /v1/models/clicks:predict.
const (
	methodPredict  = "predict"
	methodRegress  = "regress"
	methodClassify = "classify"
)

// tensorFlow adds the REST API of TensorFlow Serving. KServe's first protocol is a part of it.
func (s *Server) tensorFlow(mux *http.ServeMux) {
	for _, path := range []string{"/v1/models/{model}", "/v1/models/{model}/versions/{version}", "/v1/models/{model}/labels/{version}"} {
		mux.Handle("POST "+path, failing(s.callMethod))
		mux.Handle("GET "+path, answering(s.state))
		mux.Handle("GET "+path+"/metadata", s.describing(signature))
	}
}

// callMethod answers a request for scores.
func (s *Server) callMethod(w http.ResponseWriter, r *http.Request) error {
	model, version := r.PathValue("model"), r.PathValue("version")
	last := &model
	if version != "" {
		last = &version
	}
	for _, method := range []string{methodPredict, methodRegress, methodClassify} {
		if name, ok := strings.CutSuffix(*last, ":"+method); ok {
			*last = name
			return s.predict(w, r, model, version, method)
		}
	}
	http.NotFound(w, r)
	return nil
}

// state reports one version, or all that are loaded.
func (s *Server) state(_ http.ResponseWriter, r *http.Request) (any, error) {
	m, versions, err := s.selected(r.PathValue("model"), r.PathValue("version"))
	if err != nil {
		return nil, err
	}
	var all []any
	for _, v := range versions {
		all = append(all, map[string]any{"version": v.number(), "state": "AVAILABLE", "status": map[string]string{"error_code": "OK", "error_message": ""}})
	}
	return map[string]any{"name": m.name, "ready": s.Ready() == nil, "model_version_status": all}, nil
}

// signature describes the inputs and the output, in the JSON form of a SignatureDef.
func signature(model string, q *engine.Request) any {
	byName := func(all []metadataTensor) map[string]any {
		tensors := map[string]any{}
		for _, t := range all {
			var dims []any
			for _, size := range t.Shape {
				dims = append(dims, map[string]string{"size": fmt.Sprint(size), "name": ""})
			}
			tensors[t.Name] = map[string]any{"dtype": map[string]string{"BYTES": "DT_STRING", "FP32": "DT_FLOAT", "FP64": "DT_DOUBLE"}[t.Datatype],
				"name": t.Name + ":0", "tensor_shape": map[string]any{"dim": dims, "unknown_rank": false}}
		}
		return tensors
	}
	number := q.Model().Version
	if !numbered(number) {
		number = fmt.Sprint(q.Model().Step)
	}
	return map[string]any{
		"model_spec": map[string]string{"name": model, "signature_name": "", "version": number},
		"metadata": map[string]any{"signature_def": map[string]any{"signature_def": map[string]any{"serving_default": map[string]any{
			"inputs": byName(inputsOf(q)), "outputs": byName(outputsOf(q)), "method_name": "tensorflow/serving/predict"}}}},
	}
}

// checkMethod refuses a method whose answer has no room for the predictions of a model.
func checkMethod(method string, head *model.Head) error {
	switch {
	case method == methodRegress && head.Width > 1:
		return errors.New("regress answers with one number for a record, and this model predicts more: use predict")
	case method == methodClassify && (len(head.Outputs) > 1 || head.Outputs[0].Type == model.Regression):
		return errors.New("classify is for a model with one binary or multiclass task: use predict")
	}
	return nil
}

// appendClasses appends the probabilities of all classes for each record.
func appendClasses(dst []byte, q *engine.Request) []byte {
	o := q.Model().Head.Outputs[0]
	return appendEach(dst, q.Scores(), o.Size, func(dst []byte, p []float32) []byte {
		if o.Type == model.Binary {
			return fmt.Appendf(dst, `[["0",%g],["1",%g]]`, 1-p[0], p[0])
		}
		for i, class := range o.Classes {
			dst, _ = jsontext.AppendQuote(append(dst, "[,"[min(i, 1)], '['), class) // the texts of a job are UTF-8
			dst = fmt.Appendf(dst, ",%g]", p[i])
		}
		return append(dst, ']')
	})
}

// columns reads the columnar format, {"user": [17, 4], "page": "home"}. As with tensors, a column with one value
// applies to all records.
func (d *reader) columns() error {
	r := d.request
	r.N, d.columnar = 1, true
	d.what, d.number = "inputs", -1
	return d.members("inputs", func(c int) error {
		if d.ofContext[c] || r.Count(c) > 0 {
			return fmt.Errorf("inputs: column %q is there twice", r.Columns()[c])
		}
		d.ofContext[c] = true // no missing values are filled in
		if err := d.cells(c); err != nil {
			return fmt.Errorf("inputs: %w", err)
		}
		switch n := r.Count(c); {
		case r.N == 1:
			r.N = n
		case n != 1 && n != r.N:
			return fmt.Errorf("inputs: column %q has %d records, others have %d", r.Columns()[c], n, r.N)
		}
		return nil
	})
}

// cells reads the values of a column for all records.
func (d *reader) cells(c int) error {
	if d.json.PeekKind() != '[' {
		return d.value(c)
	}
	return d.until(']', func() error {
		if d.request.Count(c) == RecordsMax {
			return fmt.Errorf("there are more than %d records: send fewer at a time", RecordsMax)
		}
		d.scratch = d.scratch[:0]
		return d.value(c)
	})
}

// base64Key is the only member of an object that stands for a binary string.
const base64Key = "b64"

// isBinary reports whether the member whose name was just read is that of {"b64": "..."}.
func (d *reader) isBinary(name []byte) bool {
	return string(name) == base64Key && d.json.PeekKind() == '"'
}

// binary adds the value of that member to the items.
func (d *reader) binary() error {
	text, err := d.json.ReadValue()
	if err == nil {
		text, err = d.unquote(text)
	}
	if err != nil {
		return err
	}
	from := len(d.scratch)
	encoding := base64.RawStdEncoding
	if bytes.ContainsAny(text, "-_") {
		encoding = base64.RawURLEncoding
	}
	if d.scratch, err = encoding.AppendDecode(d.scratch, bytes.TrimRight(text, "=\r\n")); err != nil {
		return fmt.Errorf("%s: %w", base64Key, err)
	}
	d.items = append(d.items, request.Text(d.scratch[from:]))
	if d.json.PeekKind() != '}' {
		return errors.New("an object with " + base64Key + " cannot have other members")
	}
	return nil
}

// nonFinite are tokens that JSON lacks, but that TensorFlow Serving accepts and Python writes, with what they become.
var nonFinite = [][2]string{{"NaN", "null"}, {"Infinity", `"Infinity"`}, {"-Infinity", `"-Infinity"`}}

// standardJSON replaces those tokens outside of strings. It returns text itself if there are none.
func standardJSON(text []byte) []byte {
	if !bytes.Contains(text, []byte("NaN")) && !bytes.Contains(text, []byte("Infinity")) {
		return text
	}
	out, quoted := make([]byte, 0, len(text)+len(text)/8), false
next:
	for i := 0; i < len(text); i++ {
		switch b := text[i]; {
		case b == '"':
			quoted = !quoted
		case quoted && b == '\\' && i+1 < len(text):
			out = append(out, b)
			i++
		case !quoted:
			for _, token := range nonFinite {
				if b == token[0][0] && bytes.HasPrefix(text[i:], []byte(token[0])) {
					out, i = append(out, token[1]...), i+len(token[0])-1
					continue next
				}
			}
		}
		out = append(out, text[i])
	}
	return out
}
