//go:build operatortest

// These tests need Helm and the control plane of Kubernetes: .ci/run operator installs them. Those with real pods are in e2e/kubernetes.

package cli

import (
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/deploy/kube/launch"
	"github.com/fathom-train/fathom/deploy/kube/scale"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

const (
	clicksResource = `apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: clicks, labels: {team: ads}, annotations: {note: any}}
spec:
  data: {format: csv, root: "s3://data", train: ["day*.csv"], fields: [{name: user}, {name: item}]}
  model: {name: fm}
`
	ofClicks    = ` -l app.kubernetes.io/instance=clicks`
	allOfClicks = `kubectl get statefulsets,jobs,pods,pvc,secrets,configmaps,services,roles` + ofClicks
	// versions changes whenever the pods of the job do.
	versions = `kubectl get statefulsets,jobs -o 'jsonpath={range .items[*]}{.metadata.uid} {.metadata.generation} {end}'`
	images   = `kubectl get statefulsets,jobs -o jsonpath={..image}`
	events   = `kubectl events --for trainingjob/clicks`
	// health runs the check for Argo CD.
	health = `{ kubectl get trainingjob clicks -o go-template='obj = {metadata = {generation = {{.metadata.generation}} }, status = {
			observedGeneration = {{.status.observedGeneration}}, conditions = { {{range .status.conditions}} {type = "{{.type}}", status = "{{.status}}"}, {{end}} } } }'
		echo ' print((function()'; sed '1,/: |$/d' $DEPLOY/examples/argocd-health.yaml; echo 'end)().status)'; } | lua -`
)

func TestOperator(t *testing.T) {
	admin := startControlPlane(t)
	for name, story := range map[string]func(*operatorSite){
		"definition": checksJobFiles, "rights": hasFewRights, "success": publishesAndCleansUp, "edits": appliesEdits, "refusals": refusesWithoutHarm,
		"deadline": obeysTheDeadline, "failures": handlesFailures, "recovery": recoversIfAllowed, "follower": adoptsAFollower, "manifest": repeatsAManifest,
		"mistakes": repairsMistakes, "versions": trainsAndServesVersions,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			story(newOperatorSite(t, admin))
		})
	}
}

// train creates the TrainingJob, and returns when it trains.
func (s *operatorSite) train(settings string) {
	s.t.Helper()
	s.run(`kubectl apply -f ` + s.write("job.yaml", clicksResource+"  launch: "+settings))
	s.report(&proto.JobStatus{Phase: proto.Phase_PHASE_TRAINING, Step: 25, Steps: 100, Scores: []*proto.Score{{Split: "valid", Auc: 0.75}}})
	s.wait("Ready")
}

// fathom runs a command as the administrator.
func (s *operatorSite) fathom(wantCode int, line string, patterns ...string) string {
	s.t.Helper()
	code, out, errs := command(s.t, &fakeControl{}, append(strings.Fields(line), "-n", s.namespace)...)
	if code != wantCode || !shows(errs, patterns) {
		s.t.Fatalf("fathom %s: code %d\n%s%s", line, code, out, errs)
	}
	return out
}

func checksJobFiles(s *operatorSite) {
	s.run(`kubectl explain trainingjob.spec.train.epochs`, `epochs <integer>`, `DESCRIPTION:\s+\w`)
	for mistake, want := range map[string]string{"epoks: 1": `unknown field "spec.train.epoks"`, "epochs: many": "must be of type integer", "epochs: -1": "greater than or equal"} {
		s.run(`! kubectl apply -f `+s.write("job.yaml", clicksResource+"  train: {"+mistake+"}"), want)
	}
	examples, err := filepath.Glob("../../deploy/jobs/*.yaml")
	if err != nil {
		s.t.Fatal(err)
	}
	var stored struct {
		Items []struct{ Spec json.RawMessage }
	}
	if err := json.Unmarshal([]byte(s.run(`kubectl apply --dry-run=server -o json -f $DEPLOY/jobs`)), &stored); err != nil || len(stored.Items) != len(examples) {
		s.t.Fatalf("%d of %d examples: %v", len(stored.Items), len(examples), err)
	}
	for i, example := range examples {
		text, err := os.ReadFile(example)
		if err != nil {
			s.t.Fatal(err)
		}
		want, err := job.Parse(example, text, nil)
		if err != nil {
			s.t.Fatal(err)
		}
		head, _, _ := strings.Cut(clicksResource, "spec:")
		if got, err := job.Parse(example, []byte(head+"spec: "+string(stored.Items[i].Spec)), nil); err != nil || got.Digest() != want.Digest() {
			s.t.Errorf("%s is another job after its way through the API server: %v", example, err)
		}
	}
}

func hasFewRights(s *operatorSite) {
	s.await(`kubectl get deployment fathom-operator`, `1/1`) // Pod Security has admitted the pod
	for _, right := range []string{"list trainingjobs -n default", "get secrets -n default", "get nodes", "create clusterroles", "escalate roles", "patch trainingjobs", "create pods --subresource exec"} {
		s.run(`! kubectl --kubeconfig operator auth can-i `+right, `(?m)^no`)
	}
	s.run(`helm upgrade fathom $DEPLOY/chart -n $NS --reuse-values --set 'namespaces={default}'`)
	s.stop()
	s.start()
	s.await(`kubectl --kubeconfig operator auth can-i get secrets`, `^no`)
	s.run(`NS=default; kubectl apply -f ` + s.write("job.yaml", clicksResource))
	s.await(`NS=default; kubectl get statefulset clicks-ps`, `3/3`)
}

func publishesAndCleansUp(s *operatorSite) {
	s.train(`{patch: [{kind: Pod, roles: [ps], spec: {nodeSelector: {disk: nvme}}}]}`)
	s.run(`kubectl get trainingjobs`, `clicks +Training +True +25% +valid auc 0.7500`)
	s.run(`kubectl get pod clicks-ps-0 -o yaml`, `name: registry`, `disk: nvme`)

	// A new operator renews a certificate, and leaves the job its image.
	before := s.run(versions)
	s.stop()
	s.run(`kubectl get secret clicks-ca -o 'jsonpath={.data.ca\.key}' | base64 -d > ca.key; kubectl get secret clicks-ca -o 'jsonpath={.data.ca\.crt}' | base64 -d > ca.crt`)
	if code, _, errs := command(s.t, nil, "certs", "issue", "admin", "admin", "--ca", s.dir, "--life", "1s", "--out", filepath.Join(s.dir, "old")); code != app.ExitDone {
		s.t.Fatal(errs)
	}
	s.run(`kubectl patch secret clicks-admin-tls -p "data: {tls.crt: $(base64 -w0 old/tls.crt)}"; helm upgrade fathom $DEPLOY/chart -n $NS --reuse-values --set image=fathom:v2`)
	s.start()
	s.await(events, `(?m)CertificatesIssued +\S+ +clicks-admin-tls$`)
	s.run(versions, before)

	const models = "s3://models/success/clicks"
	s.report(&proto.JobStatus{Phase: proto.Phase_PHASE_DONE, Publication: &proto.Publication{Models: models, HeldBack: []string{"the AUC fell"}}})
	s.wait("Failed", `HeldBack`, `the AUC fell`)
	s.edit(`{launch: {force_publish: true}}`, "Ready", `"phase":"Publishing"`)
	s.report(&proto.JobStatus{Phase: proto.Phase_PHASE_DONE, ModelHash: "abc", Publication: &proto.Publication{Models: models, Model: models + "/000001"}})
	s.wait("Complete", `"modelHash":"abc"`, models+"/000001")
	s.await(allOfClicks, `No resources found`)

	s.run(health, `^Healthy`)
	s.edit(`{launch: {follow: true, force_publish: null}}`, "Stalled", `follow cannot change`)
	s.run(`! kubectl wait trainingjob/clicks --for condition=Complete --timeout 0; `+health, `(?m)^Degraded`)
	s.edit(`{launch: {follow: null, keep_cluster: true}}`, "Complete")
	s.run(allOfClicks, `No resources found`)
}

func appliesEdits(s *operatorSite) {
	const workers = `kubectl get job clicks-worker -o 'jsonpath={.spec.parallelism} {.spec.suspend}'`
	s.run(`kubectl apply -f ` + s.write("job.yaml", clicksResource+"  launch: {suspend: true}"))
	s.wait("Suspended")
	s.run(allOfClicks, `No resources found`)
	s.train(`{}`)
	s.run(`kubectl patch job clicks-worker -p 'spec: {parallelism: 1, completions: 1}'`)
	s.edit(`{cluster: {workers: 4}}`, "Ready", `"observedGeneration":3`)
	s.run(workers, `^4 false$`)
	s.edit(`{launch: {suspend: true, image: "fathom:v3"}}`, "Suspended")
	s.edit(`{launch: {image: "fathom:v2"}}`, "Suspended")
	s.run(workers, `^4 true$`)
	s.run(images, `^(fathom:v2 ?){4}$`)
	s.edit(`{launch: {suspend: false}}`, "Ready")
	s.run(workers, `^4 false$`)

	s.stop() // deleting needs no operator
	s.run(`kubectl delete trainingjob clicks`)
	s.await(allOfClicks, `No resources found`)
}

func refusesWithoutHarm(s *operatorSite) {
	s.run(`kubectl apply -f ` + s.write("job.yaml", strings.Replace(clicksResource, "item", "user", 1)))
	s.wait("Accepted=false", `"phase":"Invalid"`, `"message":"spec.data.fields\[1]`)
	s.await(events, `Warning +Refused .*spec.data.fields\[1]`)
	s.run(`kubectl apply -f ` + s.write("job.yaml", strings.Replace(clicksResource, `root: "s3://data", `, "", 1)))
	s.wait("Accepted=false", `set spec.data.root to the URL`)
	s.train(`{}`)
	before := s.run(versions)
	for settings, want := range map[string]string{
		`{image: "fathom:missing"}`:                         `ImagePullBackOff`,
		`{server_storage: 1Ti}`:                             `statefulset.apps/clicks-ps`,
		`{follow: true}`:                                    `follow cannot change`,
		`{new_only: true}`:                                  `spec.launch.new_only is for spec.launch.follow`,
		`{patch: [{kind: Pod, spec: {hostNetwork: true}}]}`: `violates PodSecurity`,
	} {
		s.run(`kubectl apply -f ` + s.write("job.yaml", clicksResource+"  launch: "+settings))
		s.wait("Accepted=false", want, `"phase":"Training"`)
	}
	for _, line := range []string{"delete clicks --yes", "scale workers=9", "launch " + s.write("job.yaml", clicksResource) + " --image fathom:v2 --rows 9"} {
		s.fathom(app.ExitInput, line+" --kubeconfig "+s.admin, `the operator manages job clicks`)
	}
	s.run(versions, before)
	// The accepted job is still looked after.
	s.run(`kubectl delete service clicks-ps`)
	s.skipped.Add(int64(time.Hour))
	s.await(`kubectl get services`, `clicks-ps`)
}

func repairsMistakes(s *operatorSite) {
	s.await(`kubectl get leases`, `fathom-operator`) // it has started
	s.stop()
	s.run(`kubectl apply -f ` + s.write("job.yaml", clicksResource+`  launch: {image: "fathom:missing"}`))
	s.run(health, `^Progressing`)
	s.run(`helm upgrade fathom $DEPLOY/chart -n $NS --reuse-values --set "namespaces={$NS}"`)
	s.start("--watch=deleted")
	s.await(`kubectl get trainingjobs -o wide`, `clicks-etcd-\d: ImagePullBackOff`)
	s.skipped.Add(int64(time.Minute))
	s.wait("Stalled", `PodsCannotStart`)
	s.train(`{}`)
	s.run(images+`; echo; `+health+`; kubectl get pods -l team=ads`, `^(fathom:v1 ?){4}\nProgressing`, `clicks-ps-2`)

	s.run(`kubectl create quota team --hard=pods=1; kubectl patch quota team --subresource status -p 'status: {hard: {pods: 1}, used: {pods: 1}}'
		kubectl delete pod clicks-ps-0`)
	s.await(`kubectl get trainingjobs -o wide`, `statefulset/clicks-ps: FailedCreate: .*exceeded quota`)
	s.run(`kubectl delete quota team`)
	s.wait("Ready")
}

func trainsAndServesVersions(s *operatorSite) {
	const models, pod = "s3://models/versions/clicks", `kubectl get jobs,statefulsets,pvc -o name`
	finish := func(number string) {
		s.report(&proto.JobStatus{Phase: proto.Phase_PHASE_DONE, Publication: &proto.Publication{Models: models, Model: models + "/" + number}})
		s.wait("Complete", number)
		s.await(pod, `^$`)
		s.report(nil)
	}
	s.train(`{layout: auto, schedule: "@every 24h", serve: {events: "s3://data/events"}}`)
	s.run(pod, `^job.batch/clicks-worker\n$`)
	s.edit(`{train: {epochs: 7}}`, "Accepted=false", `trains the edited job when this one has ended`)
	s.run(health, `^Progressing`)
	s.await(`kubectl get trainingjob clicks -o yaml`, `runs in one pod, because`)
	s.report(&proto.JobStatus{Phase: proto.Phase_PHASE_DONE, Publication: &proto.Publication{Models: models, Model: models + "/000001"}})
	s.await(events, `Published`)
	s.report(nil)
	s.await(`kubectl get configmap clicks-job -o yaml`, `epochs\\?": 7`)
	finish("000002")

	// The inference servers and their certificates outlast the trainings.
	s.run(`kubectl get secrets,deployments -o name; kubectl get deployment clicks-serve -o jsonpath={..args}`,
		`clicks-serve-ca`, `clicks-client-tls`, `clicks-tracker-tls`, `"--events","s3://data/events","--wait"`)
	s.run(`kubectl delete secret clicks-serve-tls`)
	s.skipped.Add(int64(25 * time.Hour))
	s.await(pod+`; kubectl get secrets`, `clicks-worker`, `clicks-serve-tls`)
	finish("000003")
	s.edit(`{train: {epochs: 8}, launch: {image: "fathom:missing"}}`, "Stalled", `a pod with the new settings does not run`, `000003`)
	s.edit(`{train: {epochs: 7}, launch: {image: null, serve: null}}`, "Ready")
	s.await(`kubectl get deployments,services,hpa`+ofClicks, `No resources found`)
}

func obeysTheDeadline(s *operatorSite) {
	s.train(`{deadline_minutes: 60}`)
	const claims = `kubectl get pvc -o jsonpath={.items[*].metadata.uid}`
	volumes := s.run(claims, `^(\S+ ){5}\S+$`)
	s.skipped.Add(int64(time.Hour))
	s.wait("Failed", `DeadlineExceeded`)
	s.await(`kubectl get statefulsets,jobs,pods`+ofClicks, `No resources found`)
	s.edit(`{launch: {deadline_minutes: 120}}`, "Ready")
	s.run(claims, volumes)
}

func handlesFailures(s *operatorSite) {
	s.train(`{}`)
	s.report(&proto.JobStatus{Phase: proto.Phase_PHASE_FAILED, ErrorIsInput: true, Error: "no file \x1b[2Jmatches"})
	s.wait("Failed", `JobFailed`, `no file \\\\x1b\[2Jmatches`)
	s.report(nil)
	s.edit(`{data: {train: [other.csv]}}`, "Failed=false")
	s.await(`kubectl get configmap clicks-job -o yaml`, `other.csv`)

	s.report(&proto.JobStatus{Phase: proto.Phase_PHASE_FAILED, Error: "the store is away"})
	s.await(`for pod in $(kubectl get pods -l app.kubernetes.io/component=worker --field-selector status.phase=Running -o name); do
			kubectl patch $pod --subresource status -p 'status: {phase: Failed, containerStatuses: [{name: fathom, state: {terminated: {exitCode: 75}}}]}'
		done; kubectl get trainingjobs -o wide`, `Failed .*restarted 3 times.*the store is away`)
	if s.stop(); s.submits < 3 {
		s.t.Errorf("the job was submitted %d times", s.submits)
	}
}

func recoversIfAllowed(s *operatorSite) {
	const claim = `kubectl get pvc data-clicks-etcd-0 -o jsonpath={.metadata.uid}`
	s.train(`{}`)
	volume := s.run(claim)
	s.run(`kubectl patch pod clicks-etcd-{0,1} --subresource status -p 'status: {conditions: [{type: Ready, status: "False"}]}'`)
	s.wait("Ready=false", `etcd \d/3`)
	s.report(nil)
	s.await(`kubectl get trainingjobs`, `Waiting`)
	s.run(`kubectl delete service clicks-ps`) // its return shows that the operator has seen the new time
	s.skipped.Add(int64(24 * time.Hour))
	s.await(`kubectl get services`, `clicks-ps`)
	s.edit(`{launch: {recover_after_minutes: 60}}`, "Accepted")
	s.await(events, `a majority is lost; unless it returns`)
	s.run(claim, volume)
	s.skipped.Add(int64(time.Hour))
	s.await(events, `Recovering`, `the job is recovered`)
	if s.run(`kubectl wait --for create pvc/data-clicks-etcd-0 --timeout 4m >/dev/null; `+claim) == volume {
		s.t.Error("the volume was kept")
	}
}

func adoptsAFollower(s *operatorSite) {
	file := s.write("job.yaml", clicksResource+"  launch: {follow: true, publish: 's3://models', rows: 1000}")
	s.fathom(app.ExitDone, "launch "+file+" --image fathom:v0 --wait false --kubeconfig "+s.admin)
	s.run(`kubectl apply -f job.yaml`)
	s.wait("Ready", `"phase":"Following"`, `"model":"s3://models/000002"`)
	s.run(images, `^(fathom:v1 ?){4}$`)
	s.run(`kubectl patch job clicks-worker --field-manager fathom-coordinator -p 'spec: {parallelism: 0}'`) // it is idle
	before := s.run(versions)
	s.edit(`{launch: {publish: "s3://taken"}}`, "Accepted=false", `has other models`)
	s.edit(`{launch: {publish: "s3://models"}, train: {seed: 7}, cluster: {workers: 3}}`, "Ready")
	s.run(versions, before)
	if s.stop(); !strings.Contains(s.followed, `"seed": 7`) || strings.Contains(s.followed, "launch") {
		s.t.Errorf("the coordinators follow %s", s.followed)
	}
	s.run(`kubectl delete trainingjob clicks --cascade=orphan`)
	s.run(versions, before)
	s.fathom(app.ExitDone, "delete clicks --yes --purge --kubeconfig "+s.admin)
	s.await(allOfClicks, `No resources found`)
}

func repeatsAManifest(s *operatorSite) {
	apply := func(flags string) {
		s.t.Helper()
		s.run(`kubectl apply --server-side -f ` + s.write("objects.yaml", s.fathom(app.ExitDone, "manifest "+s.write("job.yaml", clicksResource)+" --rows 9 --publish s3://models "+flags)))
	}
	apply("--follow --image fathom:v1")
	s.run(`kubectl patch $(kubectl get jobs -o name) --field-manager fathom-coordinator -p 'spec: {parallelism: 0}'`)
	before := s.run(versions)
	apply("--follow --image fathom:v1")
	s.run(versions, before)
	s.fathom(app.ExitDone, "scale workers=3 --kubeconfig "+s.admin)
	s.run(`kubectl get jobs`, `0/3`)
	old := strings.TrimSpace(s.run(`kubectl get jobs -o jsonpath={.items[0].metadata.name}`))
	apply("--follow --image fathom:v2")

	// A coordinator of each manifest clears away the other one's workers. Only the newer one may.
	cluster, err := launch.Connect(s.t.Context(), launch.Target{Kubeconfig: s.admin})
	if err != nil {
		s.t.Fatal(err)
	}
	config := cluster.Config()
	config.Impersonate.UserName = "system:serviceaccount:" + s.namespace + ":clicks-coordinator"
	for _, workers := range []string{old, s.run(`kubectl get role clicks-coordinator -o jsonpath={..resourceNames[0]}`)} {
		s.run(`kubectl get jobs`, old)
		kube, err := scale.Connect(config, s.namespace, "clicks-coordinator-0", workers)
		if err != nil {
			s.t.Fatal(err)
		}
		go kube.Retire(s.t.Context(), slog.Default(), func(_, _, _, _ string) {})
	}
	s.await(images, `^(fathom:v2 ?){4}$`)

	apply("--set metadata.name=once --image fathom:v1")
	apply("--set metadata.name=once --image fathom:v2")
}
