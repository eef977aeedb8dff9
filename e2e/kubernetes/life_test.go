//go:build linux && external

package kubernetes

import (
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/process"
)

const clicks = `apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: clicks}
spec:
  data:
    format: csv
    root: %q
    train: ["day*.csv"]
    holdout: {valid: 0.1}
    fields: [{name: user}, {name: item}]
  model: {name: deepfm, embedding_dim: 8, hidden: [32]}
  train: {batch_size: 512, epochs: 1}
`

// impatient has Kubernetes give up a silent node after seconds instead of five minutes. It also puts
// the workers beside members of etcd, so that one node has both to lose.
const impatient = `kind: Pod
spec:
  terminationGracePeriodSeconds: 15
  tolerations:
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 15}
---
kind: Pod
roles: [worker]
spec:
  affinity:
    podAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
      - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app.kubernetes.io/component: etcd}}}
`

const (
	// hash finds the model's in the output of a training.
	hash = `model +([0-9a-f]{32})`
	// stateHash precedes it in a manifest. That of the model before is indented further.
	stateHash = `^ {4}"state_hash": "`
	// busiestNode prints the node of a worker that has most of the other pods.
	busiestNode = `nodes() { kubectl get pods -l app.kubernetes.io/component=$1 -o jsonpath='{range .items[*]}{.spec.nodeName}{"\n"}{end}'; }
		{ nodes etcd; nodes ps; nodes coordinator; } | grep -Fxf <(nodes worker) | sort | uniq -c | sort -rn | awk 'NR == 1 {printf $2}'`
)

// day is the file of a day, the same every time.
func day(n int) string {
	draw := rand.New(rand.NewPCG(1, uint64(n)))
	var b strings.Builder
	b.WriteString("label,user,item\n")
	for range 20000 {
		user, item, label := draw.IntN(500), draw.IntN(200)+10*n, 0
		if draw.IntN(10) < user%4+item%5 {
			label = 1
		}
		fmt.Fprintf(&b, "%d,u%d,i%d\n", label, user, item)
	}
	return b.String()
}

// withJob writes the job file and the first day.
func withJob(t *testing.T) *site {
	s := newSite(t)
	s.write("job.yaml", fmt.Sprintf(clicks, s.url("data")))
	s.put("data/day1.csv", day(1))
	return s
}

// TestAJobLosesANodeAndIsServed: a job trains from a bucket, loses a node on the way, and ends with the
// model of fathom run. Nobody touches the lost pods. The model is published, exported and served with TLS.
func TestAJobLosesANodeAndIsServed(t *testing.T) {
	need(t, "FATHOM_TEST_LOSE_NODE")
	s := withJob(t)
	s.write("impatient.yaml", impatient)
	want := s.run(`fathom run job.yaml --set spec.train.epochs=60 --workdir local`, hash)

	launch := `fathom launch job.yaml --set spec.train.epochs=60 --image $IMAGE $SITE --rows 1000 --patch impatient.yaml --replace-lost-nodes --publish "$MODELS"`
	if out := s.quiet(launch + " --wait ready"); strings.Contains(out, "warning: node") {
		t.Fatalf("the pods are not spread over three nodes:\n%s", out)
	}
	node := s.quiet(busiestNode)
	s.await(`kubectl fathom status`, `clicks +training +epoch`)
	s.run(`KUBECONFIG=$ADMIN; $FATHOM_TEST_LOSE_NODE ` + node)
	s.await(`kubectl fathom status`, `node `+node+` does not respond; it has the pods`, `by themselves`)
	s.await(`kubectl fathom status`, `etcd +3/3`, `coordinator +2/2`, `ps +3/3`, `worker.*done`)
	s.run(launch, `model +`+want, `published .*/models/000001`)
	if left := s.quiet(`kubectl get pods -o name --field-selector spec.nodeName=` + node + `,status.phase=Running`); left != "" {
		t.Errorf("on the lost node: %s", left)
	}
	if result := s.get("models/000001/result.json"); !strings.Contains(result, want) || !strings.Contains(s.get("models/000001/report.html"), "<html") {
		t.Errorf("result or report is not that of the model: %s", result)
	}

	s.write("new.csv", "user,item\nu3,i14\n")
	score := s.run(`fathom predict --model local/artifact --data new.csv`, `(0\.\d+)$`)
	s.run(fmt.Sprintf(`kubectl fathom export --out '%s' && fathom predict --model '%[1]s' --data new.csv`, s.url("exported")), score)
	s.deployServers(s.url("models"))
	// The servers outlive the job of their name.
	s.run(`fathom delete clicks --purge --yes`, `persistentvolumeclaim/data-clicks-ps-2 deleted`)
	s.wantServed(score)
}

// apartFromServers keeps all pods but the servers on the node that is filled in.
const apartFromServers = `---
kind: Pod
roles: [etcd, coordinator, worker]
spec:
  nodeSelector: {kubernetes.io/hostname: %s}
`

// TestAJobOutlivesMostOfItsServers: two of three servers are lost with their nodes and volumes, and nobody touches anything.
func TestAJobOutlivesMostOfItsServers(t *testing.T) {
	need(t, "FATHOM_TEST_LOSE_NODE")
	s := withJob(t)
	kept := strings.TrimSpace(s.quiet(`KUBECONFIG=$ADMIN; kubectl get nodes --no-headers | awk '$2 == "Ready" && !n++ { print $1 }'`))
	s.write("patch.yaml", impatient+fmt.Sprintf(apartFromServers, kept))
	want := s.run(`fathom run job.yaml --set spec.train.epochs=60 --workdir local`, hash)

	launch := `fathom launch job.yaml --set spec.train.epochs=60 --set spec.checkpoint.every_steps=100 --image $IMAGE $SITE --rows 1000 ` +
		`--patch patch.yaml --replace-lost-nodes --publish "$MODELS"`
	s.quiet(launch + " --wait ready")
	nodes := strings.Fields(s.quiet(`kubectl get pods -l app.kubernetes.io/component=ps -o jsonpath='{range .items[*]}{.spec.nodeName}{"\n"}{end}' | sort -u | grep -vx ` + kept))
	if len(nodes) < 2 {
		t.Fatalf("beside %s, the servers are only on %v", kept, nodes)
	}
	s.await(`kubectl logs -l app.kubernetes.io/component=coordinator --tail 200`, `checkpoint is complete`)
	s.run(`KUBECONFIG=$ADMIN; $FATHOM_TEST_LOSE_NODE ` + nodes[0] + ` & $FATHOM_TEST_LOSE_NODE ` + nodes[1] + `; wait $!`)
	s.await(`kubectl fathom status`, `waits for shard`)
	s.awaitText("the published result", func() string { return s.get("models/000001/result.json") }, want)
	if result := s.get("models/000001/result.json"); !strings.Contains(result, "lost most of its replicas") {
		t.Errorf("the result does not tell of the loss: %s", result)
	}
}

func (s *site) deployServers(model string) {
	s.run(`fathom manifest serve clicks -n $NS --secrets | sh`, `secret/clicks-serve-tls created`)
	s.run(`fathom manifest serve clicks -n $NS --model '`+model+`' --image $IMAGE $SITE --cpu 100 --memory 1 | kubectl apply --server-side -f -`, `networkpolicy`, `deployment`)
}

// wantServed asks the servers for a prediction, with a certificate and without.
func (s *site) wantServed(score string) {
	t := s.t
	s.await(`kubectl get deployment clicks-serve`, `clicks-serve +2/2`)
	s.quiet(`fathom certs issue client ads --ca ca`)
	_, next := process.Loopback(t)
	host, port, _ := strings.Cut(next(), ":")
	process.Start(t, s.command(t.Context(), fmt.Sprintf(`exec kubectl port-forward service/clicks-serve --address %s %s:8080`, host, port)))
	curl := fmt.Sprintf(`curl -sS --noproxy '*' --connect-to ::%s:%s https://clicks-serve.$NS.svc:8080/v1/predict -d '{"records": [{"user": "u3", "item": "i14"}]}' --cacert ads/ca.crt`, host, port)
	s.await(curl+` --cert ads/tls.crt --key ads/tls.key`, `"predictions":\[`+score+`\]`)
	s.run(curl, `"error"`)
}

// followAcrossUpgrade starts a follower of the previous release with a command, and a local one to compare it with. After
// the first file, the local one is upgraded.
func (s *site) followAcrossUpgrade(start string) {
	t := s.t
	need(t, "FATHOM_TEST_OLD_IMAGE")
	need(t, "FATHOM_TEST_OLD_PROGRAM")
	const follow = ` run job.yaml --follow --workdir local --set spec.data.root=$PWD/days`
	old := process.Start(t, s.command(t.Context(), `exec $FATHOM_TEST_OLD_PROGRAM`+follow))
	s.write("days/day1.csv", day(1))
	s.run(start)
	s.same(1)
	s.check(old.Cmd.Process.Signal(os.Interrupt))
	old.Wait(process.Limit)
	process.Start(t, s.command(t.Context(), `exec fathom`+follow))
}

// same waits for the nth local model, and for the cluster to publish one with its hash.
func (s *site) same(n int) {
	s.t.Helper()
	want := s.await(fmt.Sprintf(`cat local/models/%06d/manifest.json`, n), stateHash+`([0-9a-f]{32})`)
	s.awaitText("the newest model in the bucket", func() string { return s.get("models/" + strings.TrimSpace(s.get("models/newest")) + "/manifest.json") }, stateHash+want)
}

// arrive gives both followers the file of a day.
func (s *site) arrive(n int) {
	s.write(fmt.Sprintf("days/day%d.csv", n), day(n))
	s.put(fmt.Sprintf("data/day%d.csv", n), day(n))
}

// TestAFollowerOutlivesItsVersionAndItsCluster: a cluster of the previous release follows a folder. It is
// upgraded, purged and launched again, and then loses most of etcd. Its models are those of fathom run --follow.
func TestAFollowerOutlivesItsVersionAndItsCluster(t *testing.T) {
	s := withJob(t)
	launch := `fathom launch job.yaml --follow --publish "$MODELS" $SITE --rows 1000 --wait ready --image `
	s.followAcrossUpgrade(launch + `$FATHOM_TEST_OLD_IMAGE`)

	s.run(launch+`$IMAGE`, `the workers stop`, `etcd: 3 of 3 pods are upgraded`, `coordinator: 0 of 2`, `coordinator: 2 of 2`, `ps: 0 of 3`, `ps: 3 of 3`, `clicks-worker replaced`)
	s.arrive(2) // not before, or either release might train on it
	s.same(2)
	s.put("data/day2b.csv", strings.NewReplacer("\n0,", "\n1,", "\n1,", "\n0,").Replace(day(9)))
	s.await(`kubectl fathom follow`, `day2b.csv: held back by the publishing gate`)
	s.run(`kubectl fathom follow retry day2b.csv`)
	s.await(`kubectl fathom follow`, `day2b.csv.*model 000004`)
	s.run(`kubectl fathom follow leave-out day2b.csv`)
	s.same(2)

	s.run(`fathom delete clicks --purge --yes`, `persistentvolumeclaim/data-clicks-etcd-0 deleted`)
	s.arrive(3)
	s.run(launch + `$IMAGE`)
	s.same(3)

	if out, err := s.try(`kubectl fathom recover --yes`); err == nil || !strings.Contains(out, "nothing was deleted") {
		t.Fatalf("a cluster that works is recovered: %s", out)
	}
	s.loseMostOfEtcd()
	s.await(`kubectl logs clicks-etcd-0`, `fathom recover`)
	s.arrive(4)
	s.run(`kubectl fathom recover --yes`, `job clicks is recovered`)
	s.same(4)
	s.run(`kubectl fathom follow`, `day2b.csv`)
}

// loseMostOfEtcd deletes two members with their volumes. No pod may start until both are gone,
// or the first could join again while the second still ends, and the majority would never be lost.
func (s *site) loseMostOfEtcd() {
	s.t.Helper()
	s.run(`nodes=$(KUBECONFIG=$ADMIN kubectl get nodes -o name --field-selector spec.unschedulable=false)
		trap 'KUBECONFIG=$ADMIN kubectl uncordon $nodes' EXIT
		KUBECONFIG=$ADMIN kubectl cordon $nodes
		kubectl delete --wait=false pvc/data-clicks-etcd-{0,1}
		KUBECONFIG=$ADMIN kubectl delete -n $NS pod/clicks-etcd-{0,1}`)
}

// example writes a file of deploy/examples with the test's image and bucket, and gives it its job.
func (s *site) example(name string) {
	text, err := os.ReadFile("../../deploy/examples/" + name)
	s.check(err)
	nextArgument := regexp.MustCompile(`\n +- --`).FindString(string(text))
	s.write(name, strings.NewReplacer("registry.example/fathom:v1", os.Getenv("FATHOM_TEST_IMAGE"), "s3://models/clicks", s.url("models"),
		"--env-secret=store", strings.Join(siteFlags(), strings.TrimSuffix(nextArgument, "--"))).Replace(string(text)))
	s.quiet(`kubectl create configmap clicks --from-file=job.yaml`)
}

// published checks that the model of the job is at the place, and that its cluster is gone.
func (s *site) published(model string) {
	s.t.Helper()
	want := s.run(`rm -rf local; fathom run job.yaml --workdir local`, hash)
	if result := s.get("models/" + model + "/result.json"); !strings.Contains(result, want) {
		s.t.Errorf("model %s is not that of fathom run: %s", model, result)
	}
	s.await(`kubectl get statefulsets,pvc`, `No resources found`)
}

func TestTheNightlyExample(t *testing.T) {
	s := withJob(t)
	s.example("nightly.yaml")
	s.quiet(`KUBECONFIG=$ADMIN kubectl apply -n $NS -f nightly.yaml`)
	for night := 1; night <= 2; night++ {
		s.put(fmt.Sprintf("data/day%d.csv", night), day(night))
		s.run(fmt.Sprintf(`KUBECONFIG=$ADMIN kubectl create job night-%d -n $NS --from cronjob/clicks-nightly`, night))
		if state := s.await(fmt.Sprintf(`kubectl get job night-%d`, night), `(Complete|Failed)`); state != "Complete" {
			t.Fatal(s.quiet(fmt.Sprintf(`kubectl logs job/night-%d`, night)))
		}
		s.published(fmt.Sprintf("%06d", night))
	}
}

func TestTheArgoExample(t *testing.T) {
	s := withJob(t)
	if _, err := s.try(`KUBECONFIG=$ADMIN kubectl get crd workflows.argoproj.io`); err != nil {
		t.Skip("the cluster has no Argo Workflows")
	}
	s.example("argo.yaml")
	s.run(`export KUBECONFIG=$ADMIN
		kubectl create role executor -n $NS --verb create,patch --resource workflowtaskresults.argoproj.io
		kubectl create rolebinding executor -n $NS --role executor --serviceaccount $NS:fathom
		kubectl create -n $NS -f argo.yaml`, `workflow.* created`)
	if state := s.await(`KUBECONFIG=$ADMIN kubectl get workflows -n $NS`, `(Succeeded|Failed|Error)`); state != "Succeeded" {
		t.Fatal(s.quiet(`KUBECONFIG=$ADMIN kubectl get workflows -n $NS -o yaml`))
	}
	s.published("000001")
}
