package bench

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"

	pb "google.golang.org/protobuf/proto"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/scoring/engine"
	"github.com/fathom-train/fathom/worker/trained"
	"github.com/fathom-train/fathom/worker/untrained"
)

// requestsMade is how many different requests are sent in turn, so that making them takes no time
// while the clock runs.
const requestsMade = 64

// servedFields are those of the untrained model.
const servedFields = 39

// writeServed writes DeepFM with random weights: so many rows, evenly over the fields, whose values
// are numbers from 0 on.
func writeServed(ctx context.Context, dir string, rows int) error {
	fields := ""
	for f := range servedFields {
		fields += fmt.Sprintf("{name: f%d}, ", f)
	}
	j, err := job.Parse("bench.yaml", []byte(`
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: bench}
spec:
  defaults: none
  data: {format: csv, train: [none.csv], fields: [`+fields+`]}
  model: {name: deepfm, embedding_dim: 16, hidden: [400, 400, 400], batch_norm: false}
`), nil)
	if err != nil {
		return err
	}
	v, err := request.NewValues(j.Spec.Data)
	if err != nil {
		return err
	}
	_, err = untrained.Write(ctx, dir, j, everyNumber(v, rows/servedFields))
	return err
}

// everyNumber has records with every number below n in every column.
func everyNumber(v *request.Values, n int) iter.Seq[*dataset.Batch] {
	return func(yield func(*dataset.Batch) bool) {
		const atOnce = 4096
		var r request.Records
		for from := 0; from < n; from += atOnce {
			v.Reset()
			to := min(n, from+atOnce)
			for c := range v.Columns() {
				for i := from; i < to; i++ {
					if err := v.Add(c, request.Int(int64(i))); err != nil {
						panic("fathom: BUG: " + err.Error()) // an integer is a category
					}
				}
			}
			if v.Take(&r, to-from); !yield(&r.Batch) {
				return
			}
		}
	}
}

// serveRecords are the records that requests are made of.
type serveRecords struct {
	columns []string
	rows    [][]string // none: numbers below known
	known   int64
}

// records reads those of the files.
func (o *ServeOptions) records(ctx context.Context) (*serveRecords, error) {
	model, err := trained.Open(ctx, o.Model)
	if err != nil {
		return nil, err
	}
	j := model.Members[0].Job
	if err := model.Close(); err != nil {
		return nil, err
	}
	v, err := request.NewValues(j.Spec.Data)
	if err != nil {
		return nil, err
	}
	r := &serveRecords{columns: v.Columns(), known: int64(max(1, o.Rows/servedFields))}
	if o.Context > len(r.columns) {
		return nil, fault.Input(fmt.Errorf("--context-fields %d: the model has %d", o.Context, len(r.columns)))
	}
	if len(o.Data) == 0 {
		return r, nil
	}
	d := j.Spec.Data
	if d.Format == job.FormatSynthetic {
		return nil, fault.Input(errors.New("the model was trained on generated data, which have no files: leave out --data"))
	}
	d.Root, d.Test = "", o.Data
	d.Encoding = cmp.Or(o.Encoding, d.Encoding)
	if d, err = dataset.Fit(ctx, d); err != nil {
		return nil, err
	}
	for row, err := range dataset.Texts(ctx, d, r.columns) {
		if err != nil {
			return nil, err
		}
		if r.rows = append(r.rows, append([]string(nil), row...)); len(r.rows) == requestsMade*o.Candidates {
			break
		}
	}
	if len(r.rows) == 0 {
		return nil, errors.New("the files have no records")
	}
	return r, nil
}

// each calls f for every value of request n, column by column. That is a text of the files, or a number where there are none.
func (o *ServeOptions) each(r *serveRecords, n int, f func(column, record int, text string, number int64)) {
	rng := rand.New(rand.NewPCG(uint64(n), 2))
	for c := range r.columns {
		of := o.Candidates
		if c < o.Context {
			of = 1
		}
		for i := range of {
			if len(r.rows) == 0 {
				f(c, i, "", rng.Int64N(r.known))
			} else {
				f(c, i, r.rows[(n*o.Candidates+i)%len(r.rows)][c], 0)
			}
		}
	}
}

// engineLines score in this process.
func (o *ServeOptions) engineLines(ctx context.Context, r *serveRecords) ([]line, func() error, error) {
	m, err := engine.Open(ctx, o.Model)
	if err != nil {
		return nil, nil, err
	}
	var current engine.Current
	if err := current.Set(m); err != nil {
		return nil, nil, err
	}
	type value struct {
		column int
		value  request.Value
	}
	requests := make([][]value, requestsMade)
	for n := range requests {
		o.each(r, n, func(c, _ int, text string, number int64) {
			v := request.Int(number)
			if len(r.rows) > 0 {
				v = request.Text([]byte(text))
			}
			requests[n] = append(requests[n], value{c, v})
		})
	}
	one := func(n int) error {
		q := current.Request()
		defer q.Close()
		q.N = o.Candidates
		for _, v := range requests[n%requestsMade] {
			if err := q.Add(v.column, v.value); err != nil {
				return err
			}
		}
		_, err := q.Score(ctx)
		return err
	}
	lines := make([]line, o.Clients)
	for i := range lines {
		lines[i] = newInOrder(one)
	}
	return lines, func() error { return current.Set(nil) }, nil
}

// netLines are connections to a server.
func (o *ServeOptions) netLines(s *Served, r *serveRecords) (lines []line, err error) {
	dial, encode := dialGRPC, o.message
	a, address := &answers{candidates: o.Candidates, scores: scoresOfMessage}, s.GRPC
	if o.Protocol == "http" {
		dial, encode, a.scores, address = dialHTTP, o.post, scoresOfJSON, s.HTTP
	}
	requests := make([][]byte, requestsMade)
	for n := range requests {
		if requests[n], err = encode(r, n); err != nil {
			return nil, err
		}
	}
	for range o.Clients {
		l, err := dial(address, requests, a)
		if err != nil {
			return nil, err
		}
		lines = append(lines, l)
	}
	return lines, nil
}

// post is request n of HTTP.
func (o *ServeOptions) post(r *serveRecords, n int) ([]byte, error) {
	body, err := o.body(r, n)
	return append(fmt.Appendf(nil, "POST /v1/predict HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n", len(body)), body...), err
}

func scoresOfJSON(answer []byte) ([]float32, error) {
	var a struct{ Predictions []float32 }
	err := json.Unmarshal(answer, &a)
	return a.Predictions, err
}

// message is request n of gRPC, with the five bytes in front of every message.
func (o *ServeOptions) message(r *serveRecords, n int) ([]byte, error) {
	message, err := pb.Marshal(o.call(r, n))
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...), err
}

func scoresOfMessage(answer []byte) ([]float32, error) {
	var a proto.ModelInferResponse
	if err := pb.Unmarshal(answer, &a); err != nil {
		return nil, err
	}
	if len(a.RawOutputContents) != 1 {
		return nil, fmt.Errorf("an answer has %d outputs, want one in the binary form", len(a.RawOutputContents))
	}
	scores := make([]float32, len(a.RawOutputContents[0])/4)
	_, err := binary.Decode(a.RawOutputContents[0], binary.LittleEndian, scores)
	return scores, err
}

// body is request n as JSON: a context and its candidates.
func (o *ServeOptions) body(r *serveRecords, n int) ([]byte, error) {
	context, candidates := map[string]any{}, make([]map[string]any, o.Candidates)
	for i := range candidates {
		candidates[i] = map[string]any{}
	}
	o.each(r, n, func(c, i int, text string, number int64) {
		to, v := candidates[i], any(number)
		if c < o.Context {
			to = context
		}
		if len(r.rows) > 0 {
			v = text
		}
		to[r.columns[c]] = v
	})
	return json.Marshal(map[string]any{"context": context, "candidates": candidates})
}

// call is request n of gRPC: a tensor for every column, of INT64 or, from files, of BYTES.
func (o *ServeOptions) call(r *serveRecords, n int) *proto.ModelInferRequest {
	call := &proto.ModelInferRequest{}
	o.each(r, n, func(c, i int, text string, number int64) {
		if i == 0 {
			in := &proto.ModelInferRequest_InferInputTensor{Name: r.columns[c], Datatype: "INT64", Shape: []int64{int64(o.Candidates)}}
			if c < o.Context {
				in.Shape[0] = 1
			}
			if len(r.rows) > 0 {
				in.Datatype = "BYTES"
			}
			call.Inputs, call.RawInputContents = append(call.Inputs, in), append(call.RawInputContents, nil)
		}
		to := &call.RawInputContents[c]
		if len(r.rows) > 0 {
			*to = append(binary.LittleEndian.AppendUint32(*to, uint32(len(text))), text...)
		} else {
			*to = binary.LittleEndian.AppendUint64(*to, uint64(number))
		}
	})
	return call
}
