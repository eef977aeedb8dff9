package coordinator

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/encoding/protojson"
	pb "google.golang.org/protobuf/proto"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/coordinator/internal/tracetest"
	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/coordinator/store/storetest"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
)

// TestTraces plays the scripts in testdata/traces against a leader with one server and one worker, which do only what a script
// says. The output has every write to the store, every stage, and every change of the worker's order or of the checkpoint that is ordered.
func TestTraces(t *testing.T) {
	tracetest.Each(t, "testdata/traces", func(t *testing.T, script *tracetest.Script) {
		c := &tracedCluster{t: t, script: script, store: storetest.NewMemory().Open(), data: map[string]*proto.DataReport{}}
		defer c.store.Close()
		c.records = tracetest.Records{Script: script, Prefix: "fathom/", Hidden: untraced, JSON: c.recordAsJSON}
		c.stages = map[uint64]stage{}
		c.orders[0] = "worker: idle"
		c.elect(nil)
		script.Play(tracetest.Commands{
			"set":        c.set,
			"submit":     c.submit,
			"list":       c.list,
			"read":       c.read,
			"new-worker": c.newWorker,
			"lack":       c.lack,
			"upgrade":    c.upgrade,
			"erase":      c.erase,
			"reopen":     c.reopen,
			"wait":       c.wait,
			"form":       c.form,
			"reach":      c.reach,
			"evaluate":   c.evaluate,
			"checkpoint": c.checkpoint,
			"restart":    c.elect,
			"gate":       c.gate,
		}, c.react)
	})
}

// untraced are the members of records that no stage depends on: times, measurements, and the settings, for which their digest stands.
var untraced = []string{"entered_unix_nano", "createdUnixNano", "startedUnixNano", "endedUnixNano", "cpu_seconds", "usage", "tables", "bytes",
	"reliability", "samples", "values", "meanLabel", "meanPrediction", "logLoss", "spec", "shards", "dense", "map_version", "stateHash", "state_hash", "tasks", "versions", "read_by"}

// tracedJob has ten steps in an epoch of 1,000 records.
const tracedJob = `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: job}, spec: {defaults: none,
data: {root: /data, format: csv, train: [train.csv], fields: [{name: a}, {name: b}]}, model: {name: lr},
train: {epochs: 1, batch_size: 100, lanes: 1, pipeline_depth: 1}, cluster: {workers: 1, ps: 1, replicas: 1, shards: 1}}}`

// tracedCluster is a leader that is stepped by hand, with the state of its two nodes.
type tracedCluster struct {
	t       *testing.T
	script  *tracetest.Script
	records tracetest.Records
	store   store.Store
	leader  *leader
	// storage is the next leader's, or nil.
	storage follower.Storage
	// sets change tracedJob for the jobs that are submitted from now on.
	sets []string
	// data is what the worker has read, by the id of the job.
	data map[string]*proto.DataReport
	// worker has what else the worker reports of its present job.
	worker proto.WorkerReport
	// build is the worker's, unless it is empty.
	build string
	// group is the server's only replica, and nil before the first one is formed.
	group *proto.GroupReport
	// stages are the last that were printed, by the number of the job.
	stages map[uint64]stage
	// orders are the last lines that were printed about the worker and the server.
	orders [2]string
}

func (c *tracedCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *tracedCluster) number(word string) uint64 {
	n, err := strconv.ParseUint(word, 10, 64)
	c.must(err)
	return n
}

// elect is "restart": a new leader takes over, with nothing but the store.
func (c *tracedCluster) elect([]string) {
	ctx := c.t.Context()
	if c.leader != nil {
		c.must(c.leader.rights.Resign(ctx))
	}
	s, err := New(Config{Node: "c0", Store: c.store, Storage: c.storage, Logger: slog.New(slog.DiscardHandler), Listener: bufconn.Listen(1), Registerer: prometheus.NewRegistry()})
	c.must(err)
	rights, err := c.store.Campaign(ctx, s.keys.election(), s.self)
	c.must(err)
	c.leader, err = newLeader(ctx, s, tracedLeadership{rights, c})
	c.must(err)
}

// gate is "gate": a new leader takes over, whose publishing gate passes every model.
func (c *tracedCluster) gate([]string) {
	c.storage = judgingFolder{&folder{}, func(context.Context) ([]byte, error) { return []byte(`{"passed":true}`), nil }}
	c.elect(nil)
}

// set is "set PATH=VALUE", as with --set.
func (c *tracedCluster) set(args []string) { c.sets = append(c.sets, strings.Join(args, " ")) }

// submit is "submit NAME", followed by "follows" for the job of a follower, by "from JOB" for a warm start from that job's model,
// or by "restore JOB STEP" to go on from its checkpoint.
func (c *tracedCluster) submit(args []string) {
	l := c.leader
	sets := append(slices.Clone(c.sets), "metadata.name="+args[0], "spec.checkpoint.dir="+c.script.Dir)
	restore := ""
	if slices.Contains(args, "from") {
		sets = append(sets, "spec.from.model="+l.find(args[2]).finalCheckpoint())
	}
	if slices.Contains(args, "restore") {
		kept := l.find(args[2]).position.status.GetCheckpoints()
		at := slices.IndexFunc(kept, func(info *proto.CheckpointInfo) bool { return info.GetStep() == c.number(args[3]) })
		restore = kept[at].GetLocation()
	}
	j, err := job.Parse("/job.yaml", []byte(tracedJob), sets)
	c.must(err)
	a, err := l.admit(c.t.Context(), j, restore)
	c.must(err)
	a.run = uint64(len(l.entries) + 1)
	a.Follows = slices.Contains(args, "follows")
	if by := slices.Index(args, "by"); by >= 0 {
		a.Owner = args[by+1]
	}
	c.must(l.commit(c.t.Context(), func(now time.Time) (*write, error) { return l.submit(a, now) }))
}

// read is "read SPLIT=ROWS ...": the worker has read the data. The name "part" stands for a training file in the order of time,
// and "days" for the span of the records.
func (c *tracedCluster) read(args []string) {
	data := &proto.DataReport{Digest: "d"}
	data.Fits = []*proto.FieldFit{{Events: strings.Repeat("e", 32)}, {Field: "next", Deviation: 1}} // only the event log, with its task "next", needs these
	for _, arg := range args {
		name, rows, _ := strings.Cut(arg, "=")
		if name == "part" {
			data.Parts = append(data.Parts, &proto.Part{Name: fmt.Sprint("day-", len(data.Parts)+1), Rows: c.number(rows)})
		} else if name == "days" {
			data.NewestUnix = int64(c.number(rows)) * 24 * 60 * 60
		} else {
			data.Splits = append(data.Splits, &proto.SplitInfo{Split: name, Rows: c.number(rows), Positives: 0.5})
		}
	}
	c.data[c.workerOrder().GetJob()] = data
	c.worker.Outage, c.worker.OtherData = "", false
}

// list is "list FILE ...": the worker has listed the files.
func (c *tracedCluster) list(files []string) {
	c.worker.Snapshot = encode(map[string]any{"names": files})
}

// newWorker is "new-worker": the worker is restarted, and has no data open.
func (c *tracedCluster) newWorker([]string) { clear(c.data) }

// lack is "lack DIFFERENCE": the worker has read the data, and found others than the job's.
func (c *tracedCluster) lack(words []string) {
	c.worker.Outage = strings.Join(words, " ")
	c.worker.OtherData = true
}

// upgrade is "upgrade BUILD": the worker is restarted with a version that finds other records in the same files.
func (c *tracedCluster) upgrade(args []string) {
	c.newWorker(nil)
	c.lack([]string{"the files have other records"})
	c.worker.SameFiles = true
	c.build = args[0]
}

// erase is "erase": the server comes back with an empty disk.
func (c *tracedCluster) erase([]string) {
	c.group = &proto.GroupReport{Job: c.group.GetJob(), Lost: true, Error: "replica has no data"}
}

// reopen is "reopen": the server tries once more to open its empty replica.
func (c *tracedCluster) reopen([]string) {
	c.group = &proto.GroupReport{Job: c.group.GetJob(), Error: "group is closed"}
}

// wait is "wait DURATION", in which both nodes keep reporting.
func (c *tracedCluster) wait(args []string) {
	d, err := time.ParseDuration(args[0])
	c.must(err)
	for range d / time.Second {
		time.Sleep(time.Second)
		c.react()
	}
}

// form is "form": the server has formed the group that it is ordered to host.
func (c *tracedCluster) form([]string) {
	order := c.groupOrder()
	c.group = &proto.GroupReport{Job: order.GetJob(), Configured: true, HasData: true, Leader: true, LeaderNode: rolePS, Voters: []string{rolePS}}
	c.group.Version = order.GetRestore().GetStep()
	if order.GetRestore().GetHeir() {
		c.group.Version = order.GetRestore().GetVersion()
	}
}

// reach is "reach STEP": the shard has applied that step.
func (c *tracedCluster) reach(args []string) { c.group.Version = c.number(args[0]) }

// checkpoint is "checkpoint": the server has written the one that it is ordered to.
func (c *tracedCluster) checkpoint([]string) {
	c.group.Checkpoint = simCheckpoints{}.checkpoint(c.groupOrder(), c.groupOrder().GetCheckpoint().GetStep())
	if c.group.Checkpoint == nil {
		c.t.Fatal("no checkpoint is ordered")
	}
}

// evaluate is "evaluate PERCENT": the worker delivers the scores of a split, of which so many are right. Without a number, it
// delivers the blend, the survey or the scores of the candidates that it is asked for.
func (c *tracedCluster) evaluate(args []string) {
	o := c.workerOrder()
	b := &proto.EvaluationBlock{Job: o.GetJob(), Run: o.GetRun(), Version: o.GetVersion(), Split: o.GetSplit(), Round: o.GetRound()}
	switch {
	case len(o.GetBlocks()) != 1:
		c.t.Fatalf("the worker is given the blocks %v, want one", o.GetBlocks())
	case o.GetTask() == proto.Task_TASK_SURVEY:
		b.Survey = surveyShard(o)
	case o.GetTask() == proto.Task_TASK_SCORE:
		b.Candidates = scoreCandidates(o, 100)
	case o.GetSplit() == job.SplitBlend:
		b.Scores = encode(map[string]any{"blend": make([]float32, job.BlendWeights)})
	default:
		b.Scores = scoresRightIn(c.leader.run.job.Head(), c.number(args[0]))
	}
	c.must(c.leader.noteBlock(b))
}

// scoresRightIn returns the scores of 100 samples, of which so many are predicted well.
func scoresRightIn(head *model.Head, right uint64) []byte {
	var predictions, labels []float32
	for i := range uint64(100) {
		label := float32(i % 2)
		score := []float32{0.4, 0.6}[i%2]
		ranks := model.Ranks{Model: 1, Items: 100, Loss: 1}
		if i >= right {
			score = 1 - score
			ranks = model.Ranks{Model: 100, Items: 100, Loss: 5}
		}
		if head.Retrieval != nil {
			predictions = ranks.Append(predictions)
		} else {
			predictions = append(predictions, score)
		}
		labels = append(labels, label)
	}
	var a eval.Accumulator
	head.Measure(&a, predictions, labels, nil, nil)
	return a.Append(nil)
}

func (c *tracedCluster) orderOf(name string) *proto.NodeOrder {
	if n := c.leader.nodes[name]; n != nil {
		return n.order
	}
	return nil
}

func (c *tracedCluster) workerOrder() *proto.WorkerOrder { return c.orderOf(roleWorker).GetWorker() }

func (c *tracedCluster) groupOrder() *proto.GroupOrder {
	if groups := c.orderOf(rolePS).GetGroups(); len(groups) > 0 {
		return groups[0]
	}
	return nil
}

// react lets the nodes report and the leader decide, until neither the orders nor the store change any more.
func (c *tracedCluster) react() {
	l := c.leader
	for quiet := 0; quiet < 3; quiet++ { // a checkpoint takes a round to be committed, and another to take effect
		revision := l.revision
		c.report()
		c.must(l.reconcile(c.t.Context()))
		l.side.Wait()
		if l.revision != revision {
			quiet = 0
		}
	}
	orders := [2]string{describeWork(c.workerOrder()), ""}
	if order := c.groupOrder().GetCheckpoint(); order != nil {
		orders[1] = fmt.Sprint("server: checkpoint of step ", order.GetStep())
	}
	for i, line := range orders {
		if line != c.orders[i] && line != "" {
			c.script.Printf("%s", line)
		}
	}
	c.orders = orders
}

// report sends the state of both nodes, which are named after their roles.
func (c *tracedCluster) report() {
	server := &proto.NodeReport{Node: rolePS, Role: rolePS, Address: "ps:7000", Build: control.Build()}
	if c.group != nil {
		c.group.Hash = simHash(0, c.group.GetVersion())
		server.Groups = append(server.Groups, pb.CloneOf(c.group))
	}
	id := c.workerOrder().GetJob()
	worker := &proto.NodeReport{Node: roleWorker, Role: roleWorker, Build: cmp.Or(c.build, control.Build()), Worker: &proto.WorkerReport{Job: id, Data: c.data[id]}}
	if c.worker.Job != id {
		c.worker = proto.WorkerReport{Job: id}
	}
	worker.Worker.Outage, worker.Worker.OtherData = c.worker.Outage, c.worker.OtherData
	worker.Worker.SameFiles = c.worker.SameFiles
	if c.workerOrder().GetTakeSnapshot() {
		worker.Worker.Snapshot = c.worker.Snapshot
	}
	for _, report := range []*proto.NodeReport{server, worker} {
		_, err := c.leader.join(report)
		c.must(err)
	}
}

// describeWork has the parts of a worker's order that depend on the stage.
func describeWork(o *proto.WorkerOrder) string {
	line := "worker: " + strings.ToLower(strings.TrimPrefix(o.GetTask().String(), "TASK_"))
	add := func(name string, value any) {
		if text := fmt.Sprint(value); text != "" && text != "0" && text != "false" {
			line += " " + name + "=" + text
		}
	}
	add("snapshot", string(o.GetSnapshot()))
	add("split", o.GetSplit())
	add("start", o.GetStart())
	add("last_step", o.GetLastStep())
	add("rate_factor", o.GetLearningRateFactor())
	add("version", o.GetVersion())
	add("round", o.GetRound())
	add("first_row", o.GetFirstRow())
	add("end_row", o.GetEndRow())
	add("calibrated", o.GetCalibration() != nil)
	return line
}

// tracedLeadership prints what each write changes, and the stage that a job enters by it.
type tracedLeadership struct {
	store.Leadership
	cluster *tracedCluster
}

func (l tracedLeadership) Write(ctx context.Context, ops ...store.Op) error {
	c := l.cluster
	if err := l.Leadership.Write(ctx, ops...); err != nil {
		return err
	}
	entries, err := c.store.Range(ctx, "fathom/jobs/")
	if err != nil {
		return err
	}
	c.records.Print(entries)
	jobs, err := keys{"fathom"}.decodeEntries(entries)
	for _, e := range jobs {
		if now := e.position.stage(); now != c.stages[e.number] {
			c.script.Printf("=> %s: %s", e.name, now)
			c.stages[e.number] = now
		}
	}
	return err
}

// recordAsJSON translates the binary records. Of a search, it counts the trials.
func (c *tracedCluster) recordAsJSON(key string, value []byte) []byte {
	switch {
	case strings.HasSuffix(key, "/search"):
		record, err := decodeSearch(value)
		c.must(err)
		return encode(map[string]int{"trials": len(record.Trials)})
	case json.Valid(value):
		return value
	}
	record := new(proto.JobStatus)
	c.must(pb.Unmarshal(value, record))
	text, err := protojson.Marshal(record)
	c.must(err)
	return text
}
