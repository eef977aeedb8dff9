// Package jobtest has what coordinators tell of a small job, for the tests of those who show it.
package jobtest

import (
	"time"

	"github.com/fathom-train/fathom/proto"
)

// Start is the moment at which the tests' clock begins.
var Start = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// Spec is the resolved spec that the fake coordinator holds.
const Spec = `{"apiVersion":"fathom.dev/v1alpha1","kind":"TrainingJob","metadata":{"name":"small"},"spec":{
"data":{"format":"synthetic","synthetic":{"train_rows":1000,"valid_rows":100,"test_rows":100}},
"model":{"name":"lr"},
"train":{"epochs":2,"batch_size":100,"optimizer":{"name":"adam"}},
"cluster":{"workers":2,"ps":3,"replicas":3,"shards":4}}}`

// Done is the last status of a job that went well.
func Done() *proto.JobStatus {
	return &proto.JobStatus{
		Job: "small", Phase: proto.Phase_PHASE_DONE, Epoch: 2, Epochs: 2, Step: 20, Steps: 20,
		SamplesPerSecond: 1, Loss: 0.5,
		Scores: []*proto.Score{
			{Epoch: 1, Split: "valid", Version: 10, Samples: 100, Auc: 0.61, LogLoss: 0.65},
			{Epoch: 2, Split: "valid", Version: 20, Samples: 100, Auc: 0.71, LogLoss: 0.55},
			{Epoch: 2, Split: "test", Version: 20, Samples: 100, Auc: 0.70, LogLoss: 0.56},
		},
		CreatedUnixNano: Start.UnixNano(), StartedUnixNano: Start.UnixNano(), EndedUnixNano: Start.Add(8 * time.Second).UnixNano(),
		SpecDigest: "d1", ModelHash: "00112233445566778899aabbccddeeff",
		Tables: []*proto.TableStatus{
			{Name: "linear", Rows: 1234, Parameters: 1234, Bytes: 4936, StateBytes: 14808},
			{Name: "dense", Parameters: 1, Bytes: 4, StateBytes: 12},
		},
		Usage:        []*proto.RoleUsage{{Role: "ps", Processes: 3, CpuSeconds: 2.5}, {Role: "worker", Processes: 2, CpuSeconds: 4}},
		Splits:       []*proto.SplitInfo{{Split: "train", Rows: 1000}, {Split: "valid", Rows: 100}, {Split: "test", Rows: 100}},
		TrainSeconds: 4, Spec: []byte(Spec), TeacherAuc: 0.75,
	}
}

// Training is the status of the job at a step.
func Training(step uint64) *proto.JobStatus {
	return &proto.JobStatus{
		Job: "small", Phase: proto.Phase_PHASE_TRAINING, Epoch: 1, Epochs: 2, Step: step, Steps: 200,
		SamplesPerSecond: 152300.4, EtaSeconds: 12, Loss: 0.44123,
	}
}
