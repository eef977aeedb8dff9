package tensorboard

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/worker/report/jobtest"
)

// fields reads a message: what is in its fields, by number. TensorBoard's messages repeat none of these.
func fields(t *testing.T, b []byte) map[protowire.Number]any {
	t.Helper()
	all := map[protowire.Number]any{}
	for len(b) > 0 {
		number, kind, n := protowire.ConsumeTag(b)
		b = b[max(n, 0):]
		switch kind {
		case protowire.BytesType:
			all[number], n = protowire.ConsumeBytes(b)
		case protowire.Fixed64Type:
			all[number], n = protowire.ConsumeFixed64(b)
		case protowire.Fixed32Type:
			all[number], n = protowire.ConsumeFixed32(b)
		case protowire.VarintType:
			all[number], n = protowire.ConsumeVarint(b)
		}
		if n < 0 {
			t.Fatal(protowire.ParseError(n))
		}
		b = b[n:]
	}
	return all
}

// events reads an event file by its published form (tensorflow/core/lib/io/record_writer.h, core/util/event.proto).
func events(t *testing.T, file []byte) (all []string) {
	t.Helper()
	checked := func(b []byte) []byte {
		c := crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli))
		return binary.LittleEndian.AppendUint32(nil, ((c>>15)|(c<<17))+0xa282ead8)
	}
	for len(file) > 0 {
		size := binary.LittleEndian.Uint64(file)
		body := file[12 : 12+size]
		if !bytes.Equal(file[8:12], checked(file[:8])) || !bytes.Equal(file[12+size:16+size], checked(body)) {
			t.Fatal("a checksum is wrong")
		}
		file = file[16+size:]
		e := fields(t, body)
		at := math.Float64frombits(e[1].(uint64))
		if version, ok := e[3]; ok {
			all = append(all, fmt.Sprintf("%.1f %s", at, version))
			continue
		}
		v := fields(t, fields(t, e[5].([]byte))[1].([]byte))
		step, _ := e[2].(uint64)
		all = append(all, fmt.Sprintf("%.1f step %d %s %.3f", at, step, v[1], math.Float32frombits(v[2].(uint32))))
	}
	return all
}

func TestEventsAreThoseOfTensorBoard(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := New(dir, func() time.Time { return time.Unix(5, 5e8) })
	s := jobtest.Training(3)
	s.SamplesPerSecond = math.NaN() // is not known yet
	w.Status(s)
	w.Status(s) // tells nothing new
	s = jobtest.Training(3)
	s.Stage, s.Loss = "retrain", 0
	s.Scores = []*proto.Score{{Split: "valid", Version: 3, Auc: 0.75, LogLoss: 0.5, MeanPrediction: 0.25, MeanLabel: 0.5, Stage: "retrain"}, {Split: "train", Part: 2, OneLabel: true}}
	w.Status(s)
	w.Close()
	if w.Err() != nil {
		t.Fatal(w.Err())
	}
	files, err := filepath.Glob(filepath.Join(dir, "small", "events.out.tfevents.*"))
	if err != nil || len(files) != 1 {
		t.Fatalf("files %v, %v", files, err)
	}
	file, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	// What every event file of TensorFlow begins with.
	if begin := []byte("\x18\x00\x00\x00\x00\x00\x00\x00\xa3\x7fK\"\t"); !bytes.HasPrefix(file, begin) {
		t.Errorf("begins with %x", file[:13])
	}
	want := []string{
		"5.5 brain.Event:2",
		"5.5 step 3 train/loss 0.441",
		"5.5 step 3 retrain/train/samples_per_second 152300.406",
		"5.5 step 3 retrain/valid/auc 0.750",
		"5.5 step 3 retrain/valid/logloss 0.500",
		"5.5 step 3 retrain/valid/mean_label 0.500",
		"5.5 step 3 retrain/valid/mean_prediction 0.250",
		"5.5 step 2 parts/logloss 0.000",
		"5.5 step 2 parts/mean_label 0.000",
		"5.5 step 2 parts/mean_prediction 0.000",
	}
	if diff := cmp.Diff(want, events(t, file)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestAFolderThatCannotBeWrittenIsTold(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	w := New(file, time.Now)
	w.Status(jobtest.Training(3))
	w.Close()
	if of := new(fs.PathError); !errors.As(w.Err(), &of) {
		t.Errorf("error %v", w.Err())
	}
}
