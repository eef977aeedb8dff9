// Package triton has what Triton's clients need beyond the Open Inference Protocol: the messages of its other calls,
// which encoding/json writes as Triton's HTTP API does, and the compression deflate for gRPC.
package triton

import (
	"compress/zlib"
	"io"

	"google.golang.org/grpc/encoding"
	_ "google.golang.org/grpc/encoding/gzip" // the other compression that those clients offer
)

// MarshalText makes JSON have the name of a datatype.
func (t DataType) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

func init() { encoding.RegisterCompressor(deflate{}) }

// deflate is the zlib format, as gRPC's C library writes it.
type deflate struct{}

func (deflate) Name() string                                 { return "deflate" }
func (deflate) Compress(w io.Writer) (io.WriteCloser, error) { return zlib.NewWriter(w), nil }
func (deflate) Decompress(r io.Reader) (io.Reader, error)    { return zlib.NewReader(r) }
