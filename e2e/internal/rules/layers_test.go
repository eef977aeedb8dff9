package rules

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// module is the prefix of our own import paths.
const module = "github.com/fathom-train/fathom/"

// root is the top folder of the repository.
const root = "../../.."

// layers lists, for every package, the packages of this module it may import,
// directly. A package that is not listed is a fault: whoever adds one decides
// here where it belongs. What an import drags in follows, because every package
// on the way is listed too; TestLayersPointDownward checks that they form no
// circle.
var layers = map[string][]string{
	"shard": {},

	"worker/dataset/internal/decimal": {},
	"ps/internal/scratch":             {"ps/bucket"},

	"compute/random": {},
	"compute/kernel": {"compute/random"},
	"compute/gemm":   {"compute/kernel"},
	"compute/optim":  {"compute/kernel", "compute/random"},
	// graph is the forward pass for other people's runtimes; graphtest runs it in tests.
	"compute/graph":           {},
	"compute/graph/graphtest": {"compute/graph"},
	"compute/layer":           {"compute/random", "compute/kernel", "compute/gemm", "compute/graph"},
	"compute/model":           {"compute/eval", "compute/random", "compute/kernel", "compute/gemm", "compute/graph", "compute/graph/graphtest", "compute/layer"},
	"compute/eval":            {"compute/kernel"},
	"compute/exact":           {},
	// embedding says which rows of which tables make up a field's values.
	"compute/embedding": {"shard", "compute/kernel", "compute/layer", "compute/model"},

	"compute/supernet": {"compute/random", "compute/kernel"},

	"proto": {},
	// identity is who may call what, beside the contract of what can be called.
	"proto/identity": {"proto"},
	// text shows what users wrote, in messages and scripts of every layer.
	"proto/text":           {},
	"proto/text/unicode15": {},
	"ps/wire":              {"shard", "compute/kernel", "compute/embedding"},
	// frame is the gRPC codec that passes encoded bodies through.
	"ps/frame":          {"proto", "ps/internal/spare"},
	"ps/internal/spare": {},

	"ps/table": {"shard", "compute/random", "compute/kernel", "compute/optim"},
	"ps/fsm":   {"shard", "compute/random", "compute/kernel", "compute/exact", "compute/optim", "compute/embedding", "compute/supernet", "ps/wire", "ps/table"},
	// checkpoint is where checkpoints lie and what their manifests say.
	"ps/checkpoint": {"ps/internal/durable", "ps/internal/scratch", "proto", "proto/text", "shard", "compute/embedding", "ps/bucket", "ps/newfile"},
	// newfile makes files that are renamed when they are whole.
	"ps/newfile":          {"ps/internal/durable"},
	"ps/internal/durable": {},
	// bucket opens object stores, for checkpoints and for data.
	"ps/bucket": {"proto/text"},
	// tracing tells OpenTelemetry of the parts of a step, for workers and servers.
	"ps/tracing": {},
	"ps/replica": {"ps/table", "proto/identity", "ps/frame", "ps/fsm", "ps/wire"},
	// relay adds up and hands out slices of the dense tensors.
	"ps/internal/relay": {"proto", "ps/wire", "ps/fsm"},
	"ps/client":         {"ps/internal/spare", "ps/internal/relay", "shard", "compute/exact", "proto", "ps/wire", "ps/frame", "ps/table", "ps/fsm"},
	// export is the artifact: a trained model as files.
	"ps/export": {"ps/internal/durable", "ps/internal/scratch", "ps/bucket", "compute/kernel", "compute/optim", "ps/internal/machine", "proto/text", "shard", "ps/bucket", "ps/newfile", "compute/embedding", "ps/table", "ps/fsm", "ps/checkpoint", "ps/client"},
	// machine knows the memory that a process may use.
	"ps/internal/machine": {},
	// job says which fields have pretrained vectors; the reader of their files is handed in.
	"ps": {"coordinator/frontier", "ps/bucket", "worker/dataset", "ps/internal/relay", "ps/tracing", "ps/internal/machine", "shard", "compute/random", "compute/model", "compute/optim", "compute/supernet", "coordinator/job", "proto", "proto/identity", "ps/wire", "ps/frame", "ps/table", "ps/fsm", "ps/checkpoint", "ps/export", "ps/replica", "coordinator/client"},

	"coordinator/search": {"compute/eval", "compute/kernel", "compute/random", "compute/exact", "compute/supernet", "compute/embedding"},
	// cost estimates the time of a step.
	"coordinator/internal/cost":      {},
	"coordinator/job":                {"coordinator/internal/cost", "compute/kernel", "shard", "proto/text", "compute/supernet", "compute/eval", "coordinator/search", "compute/random", "compute/optim", "compute/model", "compute/embedding"},
	"coordinator/task":               {},
	"coordinator/placement":          {"shard"},
	"coordinator/internal/firstpass": {},
	// monitor decides what follows from the validations; recipe is its former name.
	"coordinator/internal/chain":   {"coordinator/job"},
	"coordinator/internal/monitor": {"compute/kernel", "proto", "compute/eval", "coordinator/job"},
	"coordinator/recipe":           {"proto", "coordinator/job", "coordinator/internal/monitor"},
	"coordinator/store":            {"proto/identity"},
	"coordinator/client":           {"proto"},

	"coordinator/internal/stored":     {"coordinator/job", "ps/checkpoint"},
	"coordinator/internal/tracetest":  {"coordinator/store"},
	"coordinator/internal/errand":     {"coordinator/frontier", "coordinator/internal/stored", "coordinator/job", "proto", "ps/bucket", "ps/checkpoint", "ps/export"},
	"coordinator/internal/continuous": {"proto/text/unicode15", "coordinator/internal/errand", "coordinator/internal/corrections", "proto/fault", "coordinator/internal/tracetest", "coordinator/frontier", "proto/text/show", "ps/export", "ps/bucket", "proto", "coordinator/client", "coordinator/internal/chain", "coordinator/internal/stored", "coordinator/job", "coordinator/store", "ps/checkpoint"},
	"coordinator": {"coordinator/internal/tracetest", "coordinator/frontier", "proto/version", "ps/bucket", "shard", "coordinator/search", "compute/kernel", "compute/random", "compute/optim", "compute/model", "compute/embedding", "compute/eval", "proto", "proto/identity",
		"coordinator/job", "coordinator/task", "coordinator/placement", "coordinator/internal/monitor", "coordinator/internal/continuous", "coordinator/internal/errand", "coordinator/internal/stored", "coordinator/store", "coordinator/client", "ps/checkpoint", "ps/newfile",
		"coordinator/internal/firstpass",
		"ps/fsm", "ps/table"}, // the schema that begins the log of a shard

	// These read columns of Parquet and Arrow files as Arrow arrays.
	"worker/dataset/internal/parquet":     {"worker/internal/parallel", "worker/dataset/internal/arrowipc", "worker/dataset/internal/columnstest"},
	"worker/dataset/internal/arrowipc":    {"worker/dataset/internal/columnstest"},
	"worker/dataset/internal/columnstest": {}, // columns of all types, for their tests
	// place finds and opens files of data, wherever they lie.
	"worker/dataset/internal/place":   {"worker/internal/parallel", "ps/bucket", "worker/dataset/internal/delta", "worker/dataset/internal/iceberg"},
	"worker/dataset/internal/iceberg": {"worker/internal/parallel", "ps/bucket", "worker/dataset/internal/decimal", "worker/dataset/internal/delta", "worker/dataset/internal/parquet"},
	"worker/dataset/internal/delta":   {"worker/dataset/internal/parquet"},
	// The comment of package dataset says what each of its parts owns.
	"worker/dataset/internal/tokens":    {"proto/text/unicode15", "compute/kernel"},
	"worker/dataset":                    {"worker/internal/huge", "worker/dataset/internal/decimal", "ps/bucket", "worker/dataset/internal/tokens", "worker/internal/parallel", "worker/dataset/internal/parquet", "compute/model", "worker/dataset/internal/spelling", "compute/eval", "compute/kernel", "compute/random", "coordinator/job", "proto/text", "shard", "worker/dataset/internal/block", "worker/dataset/internal/cells", "worker/dataset/internal/derive", "worker/dataset/internal/encode", "worker/dataset/internal/fault", "worker/dataset/internal/normal", "worker/dataset/internal/order", "worker/dataset/internal/place", "worker/dataset/internal/schema", "worker/dataset/internal/source", "worker/dataset/internal/synthetic"},
	"worker/dataset/internal/block":     {"compute/kernel", "shard"},
	"worker/dataset/internal/cells":     {"worker/dataset/internal/decimal", "worker/dataset/internal/spelling", "worker/dataset/internal/fault"},
	"worker/dataset/internal/derive":    {"compute/embedding", "coordinator/job", "shard", "worker/dataset/internal/block", "worker/dataset/internal/fault"},
	"worker/dataset/internal/encode":    {"worker/dataset/internal/decimal", "worker/dataset/internal/tokens", "compute/embedding", "worker/dataset/internal/spelling", "compute/random", "coordinator/job", "shard", "worker/dataset/internal/block", "worker/dataset/internal/cells", "worker/dataset/internal/fault", "worker/dataset/internal/normal", "worker/dataset/internal/schema"},
	"worker/dataset/internal/fault":     {"proto/text", "worker/dataset/internal/place"},
	"worker/dataset/internal/normal":    {"proto/text/unicode15", "worker/dataset/internal/decimal", "coordinator/job", "shard", "worker/dataset/internal/cells"},
	"worker/dataset/internal/order":     {"compute/random"},
	"worker/dataset/internal/schema":    {"proto/text/unicode15", "worker/dataset/internal/decimal", "worker/dataset/internal/tokens", "compute/model", "worker/dataset/internal/spelling", "compute/kernel", "coordinator/job", "shard", "worker/dataset/internal/fault", "worker/dataset/internal/normal"},
	"worker/dataset/internal/spelling":  {"worker/dataset/internal/decimal"},
	"worker/dataset/internal/source":    {"worker/dataset/internal/decimal", "worker/dataset/internal/spelling", "worker/internal/parallel", "coordinator/job", "worker/dataset/internal/arrowipc", "worker/dataset/internal/cells", "worker/dataset/internal/encode", "worker/dataset/internal/fault", "worker/dataset/internal/parquet", "worker/dataset/internal/place", "worker/dataset/internal/schema"},
	"worker/dataset/internal/synthetic": {"compute/eval", "compute/kernel", "compute/random", "coordinator/job", "worker/dataset/internal/cells", "worker/dataset/internal/fault", "worker/dataset/internal/schema", "worker/dataset/internal/source"},
	"worker/trainer": {"worker/internal/parallel", "worker/internal/huge", "compute/gemm", "ps/tracing", "shard", "compute/exact", "compute/supernet", "coordinator/search", "compute/random", "compute/kernel", "compute/optim", "compute/layer", "compute/model", "compute/eval",
		"compute/embedding", "ps/wire", "ps/client", "coordinator/job", "worker/dataset"},
	"worker": {"worker/analysis/gate", "worker/artifact", "worker/internal/events", "worker/internal/blend", "coordinator/report", "compute/kernel", "ps/bucket", "ps/tracing", "shard", "proto", "proto/identity", "compute/random", "compute/gemm", "compute/optim", "compute/model", "compute/eval",
		"ps/wire", "ps/client", "coordinator/job", "coordinator/search", "coordinator/client", "worker/dataset", "worker/trainer"},

	"worker/scoring":                   {"worker/scoring/engine", "worker/dataset"},
	"worker/internal/blend":            {"worker/internal/huge", "worker/internal/radix", "worker/trainer", "coordinator/report", "compute/model", "worker/internal/nearest", "worker/internal/events", "worker/dataset", "coordinator/job", "compute/random", "compute/kernel"},
	"worker/internal/events":           {"proto/text", "proto/text/unicode15", "worker/internal/huge", "proto/text/show", "compute/random", "ps/export", "ps/checkpoint", "worker/dataset", "coordinator/job", "compute/kernel"},
	"worker/internal/huge":             {},
	"worker/internal/radix":            {},
	"worker/internal/nearest":          {"worker/internal/huge", "compute/kernel"},
	"worker/internal/parallel":         {"compute/gemm"},
	"coordinator/frontier":             {"compute/kernel", "ps/checkpoint", "compute/eval", "coordinator/job"},
	"worker/analysis/internal/distill": {"worker/internal/parallel", "worker/analysis/internal/numbering", "worker/artifact", "worker/artifact/untrained", "shard", "compute/embedding", "worker/dataset", "coordinator/job", "compute/optim", "compute/gemm", "compute/kernel", "coordinator/frontier", "worker/trainer", "worker/analysis/probe", "ps/client", "compute/model", "compute/random"},
	"deploy/plan":                      {"coordinator/job"},
	"deploy/certs":                     {"proto/identity"},
	"deploy/image":                     {},
	"cmd/image":                        {"deploy/image"},
	"deploy/manifest":                  {"proto/identity", "coordinator/job"},
	"deploy/scale":                     {"deploy/manifest"},
	// launch brings the objects into a cluster and asks the job's coordinators there; launchtest is
	// an API server for its tests.
	"deploy/launch":            {"proto", "proto/text", "proto/identity", "deploy/certs", "deploy/manifest", "deploy/launch/launchtest", "coordinator/client", "coordinator/job"},
	"deploy/launch/launchtest": {},
	"deploy/local":             {"proto/identity", "deploy/plan", "deploy/certs"},

	// operator decides when to do what launch does; manager runs it under controller-runtime.
	"cmd/internal/platform/launcher":         {"cmd/internal/training/train", "coordinator", "coordinator/job", "coordinator/placement", "deploy/launch", "deploy/manifest", "proto", "proto/fault", "proto/text/show", "ps/bucket"},
	"cmd/internal/platform/operator":         {"cmd/internal/platform/launcher", "deploy/manifest", "deploy/launch", "coordinator/client", "coordinator/job", "coordinator/report", "proto", "proto/text", "ps/bucket", "ps/checkpoint"},
	"cmd/internal/platform/operator/manager": {"cmd/internal/platform/operator"},

	// licenses are in the binary; collect writes them from the modules in Go's cache.
	"cmd/internal/platform/licenses":         {},
	"cmd/internal/platform/licenses/collect": {"cmd/internal/platform/licenses"},

	"deploy/jobs":                 {},
	"cmd/internal/training/draft": {"worker/analysis/linear", "compute/model", "compute/random", "compute/eval", "compute/kernel", "ps/bucket", "proto/fault", "proto/text", "coordinator/job", "worker/dataset"},
	// show and fault are what the packages of commands share: numbers and tables for people, and whose fault an error is.
	"proto/text/show": {"proto/text"},
	"proto/fault":     {},
	// profile has where a run's time goes: pprof files, and what the processes export.
	"cmd/internal/reporting/profile": {"coordinator/report", "proto/text/show", "proto/fault", "proto/identity"},
	// scheduling is for processes that answer requests, and those that measure them.
	"cmd/internal/inference/scheduling": {},
	// process is the shell around every long-running process.
	"cmd/internal/platform/shm":     {"deploy/local", "proto", "ps/frame"},
	"cmd/internal/platform/process": {"ps/bucket", "ps/tracing", "proto/fault", "cmd/internal/reporting/profile", "proto/identity"},
	// version is the build that runs, hashes are those
	// of a run's steps, and artifact joins a model's tables and its job.
	"proto/version":                {"compute/kernel"},
	"cmd/internal/training/hashes": {"proto/fault", "coordinator/client", "proto", "proto/identity", "ps/fsm"},
	"worker/artifact": {"worker/internal/events", "worker/trainer", "ps/bucket", "proto/fault", "proto/text/show", "proto/version", "compute/embedding", "compute/model", "coordinator/client", "coordinator/job",
		"proto", "proto/identity", "ps/checkpoint", "ps/client", "ps/export", "ps/fsm", "ps/table", "shard"},
	// onnx writes an exported model for other people's runtimes; artifact, graphtest and trainer are for its tests.
	"cmd/internal/inference/onnx": {"worker/artifact", "compute/embedding", "compute/graph", "compute/graph/graphtest", "compute/model", "compute/random", "compute/supernet", "coordinator/job", "ps/table",
		"ps/client", "ps/export", "ps/newfile", "shard", "worker/dataset", "worker/trainer"},
	// bench measures each of the lower layers by itself.
	"cmd/internal/analysis/bench": {"worker/artifact", "proto/fault", "cmd/internal/inference/scheduling", "worker/scoring/engine", "proto/text/show", "cmd/internal/reporting/profile", "worker/artifact/untrained", "proto/version", "shard", "compute/random", "compute/kernel", "compute/gemm", "compute/optim", "compute/model",
		"ps/wire", "ps/table", "ps/fsm", "ps/client", "proto", "coordinator/client", "coordinator/job", "worker/dataset", "worker/trainer"},
	"cmd/internal/training/chaos": {"deploy/local", "proto/text/show", "proto", "proto/identity", "coordinator/job", "deploy/plan"},
	// report is what is told of a job, progress how it is shown while the job goes on, predict what an
	// exported model says of records; jobtest is a coordinator's words for their tests.
	"coordinator/report/jobtest": {"proto"},
	// live serves the page of a cluster.
	"cmd/internal/reporting/runs":        {"coordinator/report", "ps/newfile"},
	"cmd/internal/reporting/tensorboard": {"coordinator/report/jobtest", "proto/text/show", "proto"},
	"cmd/internal/reporting/live":        {"proto/identity", "cmd/internal/platform/process", "coordinator/report/jobtest", "cmd/internal/reporting/progress", "coordinator/report", "cmd/internal/reporting/runs", "proto/text/show", "coordinator/client", "proto"},
	"coordinator/report": {"coordinator/internal/monitor", "coordinator/frontier", "ps/bucket", "ps/checkpoint", "coordinator/report/jobtest", "worker/artifact", "proto/text/show", "proto/version", "compute/eval", "compute/kernel", "compute/model", "coordinator/job", "coordinator/search",
		"proto", "proto/text", "ps/export", "ps/newfile", "shard", "worker/dataset"},
	"cmd/internal/reporting/progress": {"coordinator/report", "proto/text/show", "proto", "worker/dataset"},
	// matrix is the algebra of looking into models, diagnose what is found there.
	"worker/analysis/matrix":             {},
	"worker/analysis/linear":             {"compute/kernel"},
	"worker/analysis/internal/numbering": {"shard"},
	// probe scores records with changed models, for diagnose and for quantize, which stores embeddings in fewer bits.
	"worker/analysis/probe": {"worker/analysis/internal/numbering", "worker/internal/parallel", "compute/embedding", "compute/eval", "compute/gemm", "compute/kernel", "compute/model", "coordinator/job", "ps/client", "ps/export", "shard", "worker/dataset", "worker/trainer"},
	// explain adds the linear baseline and the feature importance to the result of a run.
	"worker/analysis/explain": {"worker/internal/parallel", "worker/analysis/internal/numbering", "proto/text/show", "ps/newfile", "compute/model", "coordinator/client", "worker/analysis/linear", "compute/gemm", "worker/trainer", "ps/export", "worker/analysis/probe", "worker/artifact", "coordinator/report", "compute/eval", "compute/kernel", "compute/random", "coordinator/job", "shard", "worker/dataset"},
	"worker/analysis/budget": {"compute/gemm", "coordinator/client", "ps/bucket", "worker/internal/blend", "ps/fsm", "worker/internal/parallel", "worker/artifact/untrained", "worker/analysis/internal/distill", "ps/table", "coordinator/frontier", "compute/eval", "proto", "worker/analysis/matrix", "worker/analysis/probe", "worker/artifact", "proto/fault", "proto/text/show", "coordinator/report",
		"compute/embedding", "compute/kernel", "compute/model", "compute/random", "coordinator/job", "coordinator/search", "ps/checkpoint", "ps/client", "ps/export", "shard", "worker/dataset", "worker/trainer"},
	"cmd/internal/analysis/quantize": {"worker/analysis/budget", "worker/analysis/probe", "worker/artifact", "worker/artifact/untrained", "proto/text/show", "compute/embedding", "compute/kernel", "compute/model", "coordinator/job", "coordinator/search", "ps/checkpoint", "ps/client", "ps/export", "ps/table", "shard", "worker/dataset"},
	"cmd/internal/analysis/diagnose": {"worker/analysis/linear", "coordinator/report", "worker/analysis/probe", "worker/artifact", "worker/artifact/untrained", "worker/analysis/matrix", "proto/text/show", "compute/embedding", "compute/eval", "compute/gemm", "compute/kernel", "compute/model", "coordinator/job", "coordinator/search", "proto/text", "ps/checkpoint", "ps/client", "ps/export", "ps/table", "shard",
		"worker/dataset", "worker/trainer"},
	"cmd/internal/inference/predict": {"compute/kernel", "worker/analysis/probe", "worker/analysis/explain", "worker/scoring/engine", "proto/fault", "ps/newfile", "worker/artifact", "coordinator/report", "proto/text/show", "compute/embedding", "compute/eval", "compute/gemm", "compute/model", "coordinator/job", "ps/checkpoint", "ps/client", "ps/export", "shard",
		"worker/dataset", "worker/trainer"},
	// untrained writes models with random weights, for tests and measurements.
	"worker/artifact/untrained": {"worker/artifact", "compute/embedding", "compute/model", "compute/random", "coordinator/job", "ps/export", "ps/fsm", "ps/table", "shard", "worker/dataset"},
	// serve reads requests and writes answers; its engine scores between.
	"worker/scoring/internal/nearest":     {"compute/kernel"},
	"worker/scoring/engine":               {"worker/internal/huge", "worker/internal/radix", "worker/scoring/internal/mapped", "worker/internal/nearest", "worker/internal/events", "worker/internal/blend", "compute/random", "worker/scoring/internal/nearest", "worker/artifact", "worker/artifact/untrained", "proto/fault", "proto/text/show", "compute/embedding", "compute/kernel", "compute/model", "coordinator/job", "ps/client", "ps/export", "shard", "worker/dataset", "worker/trainer"},
	"worker/scoring/internal/mapped":      {"proto/text/show"},
	"cmd/internal/inference/intake":       {"worker/scoring/engine", "worker/dataset", "coordinator/job", "ps/checkpoint", "proto/fault"},
	"cmd/internal/inference/serve/triton": {},
	"cmd/internal/inference/serve":        {"cmd/internal/reporting/caughtup", "cmd/internal/inference/intake", "compute/random", "coordinator/job", "compute/model", "worker/artifact", "worker/scoring/engine", "cmd/internal/inference/serve/triton", "ps/bucket", "ps/checkpoint", "ps/export", "ps/newfile", "proto/fault", "proto/text/show", "proto/version", "compute/embedding", "proto", "proto/identity", "worker/dataset"},
	// train is a job's way on a cluster of this machine: what run, chaos and bench cluster share.
	"cmd/internal/training/train": {"worker/finish", "proto/text", "worker/analysis/budget", "worker/artifact", "proto/fault", "cmd/internal/reporting/profile", "cmd/internal/reporting/progress", "coordinator/report", "proto/text/show", "coordinator/client", "coordinator/job",
		"deploy/local", "deploy/plan", "proto", "proto/identity", "ps", "ps/bucket", "ps/checkpoint", "ps/export", "ps/newfile", "worker/dataset", "compute/embedding", "coordinator/search"},
	// shortjob completes short jobs, and keeps their guesses for the next day.
	"cmd/internal/training/shortjob": {"cmd/internal/training/draft", "cmd/internal/training/train", "cmd/internal/training/tune", "coordinator/job",
		"proto/fault", "proto/text", "ps/bucket", "ps/checkpoint", "ps/newfile", "worker/artifact"},
	// tune runs trials as jobs of a cluster, and makes an ensemble of the best.
	"cmd/internal/training/tune": {"worker/finish", "worker/artifact", "cmd/internal/inference/predict", "proto/fault", "proto/text/show", "proto/version",
		"cmd/internal/reporting/live", "cmd/internal/reporting/progress", "coordinator/report", "cmd/internal/training/train", "compute/eval", "compute/gemm", "compute/model",
		"coordinator/client", "coordinator/job", "proto", "proto/text", "ps/checkpoint", "ps/export", "ps/newfile", "worker/dataset", "worker/trainer"},
	// gate decides whether the model of a job may be published.
	"worker/analysis/gate": {"worker/internal/parallel", "worker/analysis/internal/numbering", "worker/internal/blend", "worker/internal/events", "coordinator/client", "compute/eval", "compute/model", "worker/trainer", "compute/kernel", "worker/analysis/probe", "worker/artifact", "proto/fault", "proto/text/show", "coordinator/report",
		"compute/random", "coordinator/job", "proto", "ps/bucket", "ps/checkpoint", "ps/export", "shard", "worker/dataset"},
	// follow is what a coordinator that follows files cannot do itself, and what people are told of it.
	"worker/finish": {"coordinator/frontier", "compute/gemm", "coordinator/job", "coordinator/report", "proto", "proto/fault", "proto/text",
		"ps/bucket", "ps/checkpoint", "ps/export", "worker/analysis/budget", "worker/analysis/explain", "worker/analysis/gate", "worker/artifact", "worker/dataset"},
	// history is a follower's history of quality, in its model store.
	"coordinator/internal/history": {"compute/eval", "coordinator/internal/chain", "coordinator/internal/continuous", "coordinator/report", "proto", "proto/text/show",
		"ps/checkpoint", "ps/export", "worker/analysis/gate"},
	"coordinator/internal/corrections": {"proto", "ps/checkpoint"},
	"cmd/internal/reporting/caughtup":  {"ps/checkpoint"},
	"coordinator/publish": {"coordinator/internal/errand", "coordinator/internal/corrections", "proto/fault", "coordinator/internal/history", "coordinator/internal/chain", "ps/bucket", "coordinator", "coordinator/internal/continuous", "coordinator/job", "coordinator/report", "proto", "proto/text/show",
		"ps/bucket", "ps/checkpoint", "ps/export", "worker/analysis/gate", "worker/artifact", "worker/dataset", "worker/finish"},
	"cmd/internal/reporting/follow": {"worker/dataset", "coordinator/job", "coordinator/report", "proto", "proto/text", "proto/text/show",
		"ps/checkpoint", "ps/export", "worker/analysis/gate"},
	// logs are those of one process, embedded is an etcd server within a coordinator's.
	"cmd/internal/reporting/logs":    {"proto/fault", "coordinator/client", "deploy/local", "proto", "proto/identity"},
	"cmd/internal/platform/embedded": {"coordinator", "coordinator/store", "deploy/certs", "proto/identity"},
	"cmd/fathom":                     {"cmd/cli"},
	// Flags, calls and what is printed; jobtest and launchtest are for its tests.
	"cmd/cli": {"cmd/internal/platform/shm", "cmd/internal/reporting/caughtup", "deploy/plan", "cmd/internal/platform/launcher", "cmd/internal/inference/intake", "cmd/internal/platform/operator", "cmd/internal/platform/operator/manager", "coordinator/frontier", "worker/finish", "cmd/internal/reporting/follow", "worker/scoring/engine",
		"worker/artifact", "cmd/internal/analysis/bench", "worker/analysis/budget", "cmd/internal/training/chaos", "cmd/internal/analysis/diagnose", "worker/analysis/explain", "worker/analysis/probe", "cmd/internal/analysis/quantize", "cmd/internal/training/draft", "cmd/internal/platform/embedded", "proto/fault", "coordinator/publish", "worker/analysis/gate", "cmd/internal/training/hashes",
		"coordinator/report/jobtest", "cmd/internal/platform/licenses", "cmd/internal/reporting/live", "cmd/internal/reporting/logs", "cmd/internal/inference/onnx", "cmd/internal/inference/predict", "cmd/internal/platform/process", "cmd/internal/reporting/profile", "cmd/internal/reporting/progress", "coordinator/report", "cmd/internal/inference/scheduling",
		"cmd/internal/reporting/runs", "cmd/internal/inference/serve", "proto/text/show", "cmd/internal/reporting/tensorboard", "cmd/internal/training/shortjob", "cmd/internal/training/train", "cmd/internal/training/tune", "worker/artifact/untrained", "proto/version",
		"compute/kernel", "compute/model", "coordinator", "coordinator/client", "coordinator/job", "coordinator/placement", "coordinator/store",
		"deploy/certs", "deploy/jobs", "deploy/launch", "deploy/launch/launchtest", "deploy/local", "deploy/manifest", "deploy/scale",
		"proto", "proto/identity", "proto/text", "ps", "ps/bucket", "ps/checkpoint", "ps/export", "ps/newfile", "worker", "worker/dataset"},
	// process is what all tests of real processes share.
	"e2e/browser":    {"e2e/process", "proto"},
	"e2e/process":    {"e2e/internal/hold", "e2e/internal/tier", "cmd/cli", "proto", "proto/identity"},
	"e2e":            {"e2e/internal/hold", "e2e/internal/tier", "worker/scoring", "proto", "proto/identity", "e2e/process"},
	"e2e/kubernetes": {"e2e/process", "ps/bucket"},
	"e2e/pods":       {"e2e/internal/hold", "e2e/internal/tier", "proto", "proto/identity", "e2e/process"},
	// stores has the tests against emulators of the object stores.
	"e2e/internal/stores": {"e2e/process"},
	// manual runs the examples of the documentation.
	"e2e/internal/arm64":   {"e2e/internal/drawn", "e2e/process"},
	"e2e/internal/manual":  {"e2e/internal/tier", "e2e/process"},
	"e2e/search":           {}, // has nothing any more
	"e2e/security":         {"e2e/internal/hold", "e2e/internal/tier", "proto", "proto/identity", "e2e/process"},
	"e2e/scale":            {"e2e/internal/tier", "coordinator/job", "e2e/process"},
	"e2e/serving":          {"worker/scoring", "e2e/internal/tier", "proto", "e2e/process", "ps/export"},
	"e2e/internal/api":     {},
	"e2e/internal/rules":   {},
	"e2e/internal/testlog": {},
	"e2e/internal/tier":    {},
	"e2e/internal/hold":    {},
	// sim runs everything in one process, on simulated time, network and disks.
	// drawn combines features at random; invariants checks what must hold for all such jobs.
	"e2e/internal/drawn": {"e2e/internal/tier", "compute/embedding", "compute/model", "compute/optim", "coordinator/job"},
	"e2e/invariants":     {"compute/eval", "e2e/internal/tier", "worker/scoring", "compute/graph", "compute/graph/graphtest", "proto", "e2e/internal/drawn", "e2e/process", "compute/embedding", "coordinator/job"},

	"e2e/sim": {"e2e/internal/tier", "coordinator/publish", "ps", "worker", "coordinator"},
}

// owners lists the packages that may import a third-party module; a module
// that is not listed belongs to nobody and must not be imported.
var owners = map[string][]string{
	"github.com/apache/arrow/go/v17": {"worker/analysis/budget", "cmd/internal/inference/predict", "e2e/invariants", "e2e/scale", "worker/dataset/internal/cells", "worker/dataset/internal/encode", "worker/dataset/internal/source", "worker/dataset/internal/synthetic", "worker/dataset", "worker/dataset/internal/parquet", "worker/dataset/internal/arrowipc", "worker/dataset/internal/columnstest", "worker/dataset/internal/delta", "worker/dataset/internal/iceberg", "ps/export",
		"cmd/internal/inference/serve"}, // it logs lists, and its tests read the request log with a reader that is not ours
	"github.com/parquet-go/parquet-go":       {"worker/dataset/internal/parquet"}, // thrift
	"github.com/klauspost/compress":          {"worker/dataset/internal/parquet", "worker/dataset/internal/arrowipc", "worker/dataset/internal/place"},
	"github.com/RoaringBitmap/roaring/v2":    {"worker/dataset", "worker/dataset/internal/delta", "worker/dataset/internal/iceberg", "worker/dataset/internal/place", "worker/dataset/internal/source"},
	"github.com/apache/iceberg-go":           {"worker/dataset/internal/iceberg", "worker/dataset/internal/place"}, // whose tests write tables
	"github.com/andybalholm/brotli":          {"worker/dataset/internal/parquet"},
	"github.com/pierrec/lz4/v4":              {"worker/dataset/internal/parquet", "worker/dataset/internal/arrowipc"},
	"github.com/hashicorp/raft":              {"ps/replica", "e2e/sim"},
	"github.com/hashicorp/raft-wal":          {"ps/replica", "e2e/sim"}, // sim: disks of its own under and above the log
	"github.com/hashicorp/go-hclog":          {"ps/replica"},
	"go.etcd.io/etcd":                        {"coordinator/store"},
	"go.etcd.io/raft":                        {"coordinator/store"},
	"go.uber.org/zap":                        {"coordinator/store"},
	"github.com/spf13/pflag":                 {"cmd/cli"},
	"github.com/spf13/cobra":                 {"cmd/cli"},
	"github.com/mattn/go-isatty":             {"cmd/internal/reporting/progress"},
	"github.com/prometheus/client_golang":    {"cmd/internal/platform/operator", "cmd/internal/platform/operator/manager", "cmd/internal/inference/intake", "ps", "ps/replica", "worker", "worker/dataset", "worker/trainer", "coordinator", "cmd/internal/platform/process", "cmd/internal/inference/serve"},
	"google.golang.org/grpc":                 {"cmd/internal/platform/shm", "cmd/internal/platform/operator", "cmd/internal/reporting/follow", "coordinator/internal/continuous", "proto", "proto/identity", "ps", "ps/bucket", "ps/frame", "ps/replica", "ps/client", "worker", "coordinator", "coordinator/store", "coordinator/client", "deploy/launch", "cmd/internal/training/hashes", "worker/artifact", "cmd/internal/training/train", "cmd/internal/training/tune", "cmd/internal/platform/embedded", "cmd/cli", "cmd/internal/analysis/bench", "cmd/internal/training/chaos", "cmd/internal/reporting/live", "cmd/internal/inference/serve", "cmd/internal/inference/serve/triton", "e2e/process"},
	"go.opentelemetry.io/otel":               {"ps/tracing"},
	"go.opentelemetry.io/proto/otlp":         {"ps/tracing"}, // of its test
	"github.com/redis/go-redis/v9":           {"cmd/internal/inference/intake", "e2e/serving"},
	"golang.org/x/time":                      {"cmd/internal/inference/intake"},
	"github.com/rivo/uniseg":                 {"worker/dataset/internal/tokens"},
	"github.com/robfig/cron/v3":              {"cmd/internal/platform/operator"},
	"golang.org/x/text":                      {"proto/text/unicode15", "worker/dataset/internal/tokens", "worker/dataset", "worker/dataset/internal/normal", "worker/dataset/internal/source", "worker/dataset/internal/place"},
	"golang.org/x/crypto/x509roots/fallback": {"cmd/fathom"},
	"golang.org/x/net":                       {"cmd/internal/analysis/bench"}, // frames of HTTP/2
	"google.golang.org/protobuf":             {"coordinator/internal/errand", "coordinator/internal/continuous", "cmd/internal/analysis/bench", "proto", "ps", "ps/client", "ps/frame", "coordinator", "coordinator/client", "coordinator/store", "worker", "cmd/internal/inference/serve", "cmd/internal/inference/serve/triton", "cmd/internal/reporting/live", "cmd/internal/reporting/tensorboard", "cmd/internal/training/train", "cmd/internal/training/tune", "compute/graph", "compute/graph/graphtest"},
	"github.com/google/go-containerregistry": {"deploy/image"},
	"sigs.k8s.io/yaml":                       {"cmd/internal/platform/operator", "deploy/manifest", "deploy/launch"},
	"k8s.io/apimachinery":                    {"cmd/internal/platform/operator", "cmd/internal/platform/operator/manager", "deploy/scale", "deploy/manifest", "deploy/launch", "deploy/launch/launchtest"},
	"k8s.io/client-go":                       {"cmd/internal/platform/operator", "cmd/internal/platform/operator/manager", "deploy/scale", "deploy/launch"},
	"k8s.io/klog/v2":                         {"cmd/internal/platform/operator/manager", "deploy/launch"}, // only to direct or silence it
	"sigs.k8s.io/controller-runtime":         {"cmd/internal/platform/operator/manager"},
	"github.com/go-logr/logr":                {"cmd/internal/platform/operator/manager"},
	"k8s.io/streaming":                       {"deploy/launch/launchtest"},
	"github.com/aymanbagabas/go-udiff":       {"deploy/launch"},
	"github.com/zeebo/xxh3":                  {"worker/dataset/internal/block", "ps/table", "ps/fsm", "worker/dataset", "worker/dataset/internal/place"},
	"go.yaml.in/yaml/v3":                     {"coordinator/job"},
	"gocloud.dev":                            {"ps/bucket"},
	"cloud.google.com/go/storage":            {"ps/bucket"},
	"github.com/Azure/azure-sdk-for-go":      {"ps/bucket"},
	"github.com/aws/smithy-go":               {"ps/bucket"},
	"github.com/googleapis/gax-go/v2":        {"ps/bucket"},
	"golang.org/x/oauth2":                    {"ps/bucket", "worker/dataset/internal/iceberg"},
	"google.golang.org/api":                  {"ps/bucket"},
	"github.com/aws/aws-sdk-go-v2":           {"ps/bucket"},
	"golang.org/x/sync":                      {"coordinator/internal/errand", "coordinator/internal/continuous", "ps/fsm", "worker/dataset/internal/place", "ps", "ps/replica", "ps/client", "ps/export", "worker", "worker/dataset", "worker/trainer", "coordinator", "coordinator/client", "deploy/local", "deploy/launch", "cmd/cli"},
	"golang.org/x/sys":                       {"e2e/internal/manual", "ps/client", "worker/scoring/internal/mapped", "worker/internal/huge", "e2e/scale", "compute/kernel", "compute/gemm", "ps", "ps/export", "ps/newfile", "ps/table", "ps/replica", "deploy/local", "cmd/internal/reporting/progress", "cmd/internal/platform/process"},
}

// testModules are for tests only, of every package.
var testModules = []string{
	"github.com/johannesboyne/gofakes3", "github.com/aws/aws-sdk-go-v2", "github.com/Azure/azure-sdk-for-go", "github.com/klauspost/compress",
	"github.com/google/go-cmp", "golang.org/x/net", "k8s.io/api", "k8s.io/apimachinery", "k8s.io/pod-security-admission", "sigs.k8s.io/yaml", "pgregory.net/rapid", "go.uber.org/goleak", "github.com/anishathalye/porcupine",
	"google.golang.org/grpc", "google.golang.org/protobuf", "github.com/prometheus/client_golang",
}

// pure lists the packages whose results may depend on their arguments alone:
// they open no file or connection and read no clock. A name that ends in / means
// the whole folder.
var pure = []string{"shard", "compute/", "ps/wire", "ps/table", "ps/fsm", "coordinator/job", "coordinator/task", "coordinator/placement", "coordinator/internal/monitor", "coordinator/internal/chain", "coordinator/internal/cost", "coordinator/search", "deploy/plan", "deploy/manifest"}

// impureImports must not be imported by a pure package.
var impureImports = []string{
	"net", "net/http", "os", "os/exec", "os/signal", "os/user", "io/ioutil", "log", "log/slog",
	"math/rand", "math/rand/v2", "crypto/rand", "google.golang.org/grpc",
}

// impureExceptions names what a pure package may import all the same, and why.
var impureExceptions = map[string][]string{
	"compute/kernel":          {"os"}, // FATHOM_CPU, read once
	"compute/graph/graphtest": {"os"}, // what a test keeps for other runtimes
}

// impureCalls must not be called by a pure package.
var impureCalls = map[string][]string{
	"time": {"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "Tick", "NewTimer", "NewTicker"},
}

// goPackage is what `go list -json` says about a package.
type goPackage struct {
	ImportPath   string
	Dir          string
	GoFiles      []string
	Imports      []string
	TestImports  []string
	XTestImports []string
	Error        *struct{ Err string }
}

// name is the package's folder in the repository.
func (p goPackage) name() string { return strings.TrimPrefix(p.ImportPath, module) }

// listPackages lists the packages of this module that have Go files.
func listPackages(t *testing.T) []goPackage {
	t.Helper()
	all, err := packages()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	return all
}

// packages asks go once for all tests. The folders are read here, too: what another process reads,
// the cache of go test does not see.
var packages = sync.OnceValues(func() (all []goPackage, err error) {
	if err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != root && strings.HasPrefix(d.Name(), "."):
			return fs.SkipDir
		case strings.HasSuffix(path, ".go"):
			_, err = os.ReadFile(path)
		}
		return err
	}); err != nil {
		return nil, err
	}
	cmd := exec.Command("go", "list", "-e", "-tags=external", "-json=ImportPath,Dir,GoFiles,Imports,TestImports,XTestImports,Error", module+"...")
	cmd.Env = append(cmd.Environ(), "GOFLAGS=") // without the tags that hide files
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%w: %s", err, stderr.String())
	}
	for d := json.NewDecoder(bytes.NewReader(out)); ; {
		var p goPackage
		if err := d.Decode(&p); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, err
		}
		if p.Error != nil {
			return nil, fmt.Errorf("%s: %s", p.ImportPath, p.Error.Err)
		}
		all = append(all, p)
	}
})

func TestLayersPointDownward(t *testing.T) {
	rank := map[string]int{}
	var visit func(path []string, name string) int
	visit = func(path []string, name string) int {
		if slices.Contains(path, name) {
			t.Fatalf("the layers go in a circle: %s", strings.Join(append(path, name), " -> "))
		}
		if r, ok := rank[name]; ok {
			return r
		}
		deepest := 0
		for _, d := range layers[name] {
			if _, known := layers[d]; !known {
				t.Errorf("%s may import %s, which is in no layer", name, d)
			}
			deepest = max(deepest, 1+visit(append(path, name), d))
		}
		rank[name] = deepest
		return deepest
	}
	for name := range layers {
		visit(nil, name)
	}
}

func TestPackagesImportOnlyTheirLayers(t *testing.T) {
	for _, p := range listPackages(t) {
		allowed, known := layers[p.name()]
		if !known {
			t.Errorf("%s is in no layer: add it to layers in e2e/internal/rules/layers_test.go", p.name())
			continue
		}
		check := func(kind string, imports, allowed []string) {
			for _, i := range imports {
				dep, ours := strings.CutPrefix(i, module)
				if ours && dep != p.name() && !slices.Contains(allowed, dep) {
					t.Errorf("%s%s imports %s, which is not below it", p.name(), kind, dep)
				}
			}
		}
		check("", p.Imports, allowed)
		allowed = below(p.name()) // a test may build what its package is only handed
		check(" (test)", p.TestImports, allowed)
		check(" (test)", p.XTestImports, append(allowed, "worker/artifact/untrained")) // which writes models for tests
	}
}

// A row of the table of folders begins with a path, and may name folders below it.
func TestTheMapOfTheCodeMatchesTheTree(t *testing.T) {
	page, err := os.ReadFile(root + "/CONTRIBUTING.md")
	if err != nil {
		t.Fatal(err)
	}
	_, folders, _ := strings.Cut(string(page), "## Folders")
	described := map[string]bool{}
	for _, row := range regexp.MustCompile("(?m)^\\| `([a-z0-9/]+)` \\|(.*)").FindAllStringSubmatch(folders, -1) {
		described[row[1]] = true
		for _, name := range regexp.MustCompile("`([a-z]+)`").FindAllStringSubmatch(row[2], -1) {
			described[row[1]+"/"+name[1]] = true
		}
	}
	for folder := range described {
		if _, err := os.Stat(root + "/" + folder); err != nil {
			t.Errorf("the page describes %s: %v", folder, err)
		}
	}
	for _, p := range listPackages(t) {
		part := regexp.MustCompile(`^(cmd/internal/|worker/)?\w+`).FindString(p.name())
		if !described[part] {
			t.Errorf("the page does not describe %s", part)
		}
		inCmd := func(name string) bool { return strings.HasPrefix(name, "cmd/") }
		if !inCmd(p.name()) && part != "e2e" && slices.ContainsFunc(layers[p.name()], inCmd) {
			t.Errorf("%s may import from cmd, which the page rules out", p.name())
		}
	}
}

func TestThirdPartyModulesHaveOwners(t *testing.T) {
	for _, p := range listPackages(t) {
		for _, i := range p.Imports {
			if m, third := thirdParty(i); third && !slices.Contains(owners[m], p.name()) {
				t.Errorf("%s imports %s, which is for %v only", p.name(), i, owners[m])
			}
		}
		for _, i := range slices.Concat(p.TestImports, p.XTestImports) {
			if m, third := thirdParty(i); third && !slices.Contains(owners[m], p.name()) && !slices.Contains(testModules, m) {
				t.Errorf("%s (test) imports %s, which is for %v only", p.name(), i, owners[m])
			}
		}
	}
}

// below returns all packages that the named one may reach.
func below(name string) []string {
	all := slices.Clone(layers[name])
	for i := 0; i < len(all); i++ {
		for _, d := range layers[all[i]] {
			if !slices.Contains(all, d) {
				all = append(all, d)
			}
		}
	}
	return all
}

// thirdParty returns the known module an import path belongs to (the path
// itself when it belongs to none), and whether it is neither ours nor Go's.
func thirdParty(path string) (mod string, third bool) {
	if strings.HasPrefix(path, module) || !strings.Contains(strings.Split(path, "/")[0], ".") {
		return "", false
	}
	mod = path
	best := 0
	for _, m := range slices.Concat(testModules, sortedKeys(owners)) {
		if len(m) > best && (path == m || strings.HasPrefix(path, m+"/")) {
			mod, best = m, len(m)
		}
	}
	return mod, true
}

func sortedKeys[V any](m map[string]V) []string {
	keys := make([]string, 0, len(m))
	for k := range m {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	return keys
}

func TestPurePackagesTouchNothingOutside(t *testing.T) {
	isPure := func(name string) bool {
		return slices.ContainsFunc(pure, func(p string) bool {
			return name == p || strings.HasSuffix(p, "/") && strings.HasPrefix(name, p)
		})
	}
	for _, p := range listPackages(t) {
		if !isPure(p.name()) {
			continue
		}
		for _, i := range p.Imports {
			if slices.Contains(impureImports, i) && !slices.Contains(impureExceptions[p.name()], i) {
				t.Errorf("%s is pure but imports %s", p.name(), i)
			}
		}
		for _, name := range p.GoFiles {
			for _, call := range selectors(t, filepath.Join(p.Dir, name), impureCalls) {
				t.Errorf("%s: a pure package uses %s", call.at, call.name)
			}
		}
	}
}

// TestPrometheusStaysInMetricsFiles allows other files to name only the type
// of the registry that they hand down.
func TestPrometheusStaysInMetricsFiles(t *testing.T) {
	const path = "github.com/prometheus/client_golang/prometheus"
	for _, p := range listPackages(t) {
		if strings.HasPrefix(p.name(), "cmd/") || !slices.Contains(p.Imports, path) {
			continue
		}
		for _, name := range p.GoFiles {
			if name == "metrics.go" {
				continue
			}
			for _, use := range selectors(t, filepath.Join(p.Dir, name), map[string][]string{path: nil}) {
				if use.name != "prometheus.Registerer" {
					t.Errorf("%s: %s belongs to metrics.go", use.at, use.name)
				}
			}
		}
	}
}

// TestOnlyMainExits keeps os.Exit and the environment at the edge.
func TestOnlyMainExits(t *testing.T) {
	wanted := map[string][]string{"os": {"Exit", "Getenv", "LookupEnv", "Environ", "Setenv"}, "log": {"Fatal", "Fatalf", "Fatalln"}}
	for _, p := range listPackages(t) {
		if strings.HasPrefix(p.name(), "cmd/") || p.name() == "e2e/internal/testlog" || p.name() == "e2e/internal/tier" || p.name() == "e2e/internal/hold" {
			continue
		}
		for _, name := range p.GoFiles {
			for _, use := range selectors(t, filepath.Join(p.Dir, name), wanted) {
				if p.name() == "compute/kernel" && (use.name == "os.Getenv" || use.name == "os.LookupEnv") {
					continue // FATHOM_CPU
				}
				if p.name() == "e2e/process" && use.name == "os.Setenv" {
					continue // the mark that a test's processes inherit
				}
				if (p.name() == "ps/bucket" || p.name() == "worker/dataset/internal/iceberg") && use.name == "os.Getenv" {
					continue // the addresses and credentials of clouds and catalogs, which no job may carry
				}
				t.Errorf("%s: %s belongs to cmd/", use.at, use.name)
			}
		}
	}
}

// use is one selector of an imported package.
type use struct {
	at   string // file:line
	name string // package.Name
}

// selectors finds the uses of the named identifiers of imported packages in a
// file; no names means all of the package's.
func selectors(t *testing.T, file string, wanted map[string][]string) []use {
	t.Helper()
	fset := token.NewFileSet()
	f, err := parser.ParseFile(fset, file, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	local := map[string][]string{} // name in this file -> identifiers
	for _, spec := range f.Imports {
		path, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			t.Fatal(err)
		}
		names, ok := wanted[path]
		if !ok {
			continue
		}
		as := path[strings.LastIndex(path, "/")+1:]
		if spec.Name != nil {
			as = spec.Name.Name
		}
		local[as] = names
	}
	var found []use
	ast.Inspect(f, func(n ast.Node) bool {
		s, ok := n.(*ast.SelectorExpr)
		if !ok {
			return true
		}
		x, ok := s.X.(*ast.Ident)
		if !ok || x.Obj != nil {
			return true
		}
		if names, ok := local[x.Name]; ok && (names == nil || slices.Contains(names, s.Sel.Name)) {
			pos := fset.Position(s.Pos())
			found = append(found, use{fmt.Sprintf("%s:%d", filepath.Base(filepath.Dir(file))+"/"+filepath.Base(file), pos.Line), x.Name + "." + s.Sel.Name})
		}
		return true
	})
	return found
}

// topLevel is everything that may lie in the root of the repository.
var topLevel = []string{
	"go.mod", "go.sum", "README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md", "LICENSE", "Makefile",
	"cmd", "ps", "worker", "coordinator", "shard", "proto", "compute", "deploy", "e2e", "docs",
}

func TestTopLevelIsFixed(t *testing.T) {
	for name := range strings.FieldsSeq(git(t, "ls-tree", "--name-only", "HEAD")) {
		if !strings.HasPrefix(name, ".") && !slices.Contains(topLevel, name) {
			t.Errorf("%s does not belong in the root of the repository", name)
		}
	}
}

// git runs a command in the repository and returns its output. Outside a clone, it skips the test.
func git(t *testing.T, args ...string) string {
	t.Helper()
	_, noProgram := exec.LookPath("git")
	_, noClone := os.Stat(root + "/.git")
	if noProgram != nil || noClone != nil {
		t.Skip("needs git and a clone of the repository")
	}
	cmd := exec.Command("git", append([]string{"-C", root}, args...)...)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("git %v: %v", args, err)
	}
	return string(out)
}

// TestDataHaveOneSyntaxForNumbers: by Go's own, an id such as 1042_88213 is a number.
func TestDataHaveOneSyntaxForNumbers(t *testing.T) {
	for _, p := range listPackages(t) {
		others := []string{"cmd/internal/training/draft", "cmd/internal/inference/predict", "worker/analysis/explain", "worker/internal/events"}
		reads := strings.HasPrefix(p.name(), "worker/dataset") || slices.Contains(others, p.name())
		if !reads || p.name() == "worker/dataset/internal/decimal" {
			continue
		}
		for _, name := range p.GoFiles {
			for _, use := range selectors(t, filepath.Join(p.Dir, name), map[string][]string{"strconv": {"ParseFloat"}}) {
				t.Errorf("%s: read the numbers of data with package decimal", use.at)
			}
		}
	}
}
