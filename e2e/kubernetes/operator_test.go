//go:build linux && external

package kubernetes

import (
	"fmt"
	"strings"
	"testing"
)

// installOperator installs the chart, with the test's access to the bucket as the default of all jobs.
func (s *site) installOperator(flags ...string) {
	s.write("values.yaml", "defaults:\n  patch:\n  - "+strings.NewReplacer("\n---\n", "\n  - ", "\n", "\n    ").Replace(impatient))
	s.run(`KUBECONFIG=$ADMIN helm install fathom $EXAMPLES/../chart -n $NS --wait -f values.yaml --set image=$IMAGE --set models="$MODELS" \
		--set defaults.env_secret=store,defaults.recover_after_minutes=3 ${SSL_CERT_FILE:+--set defaults.ca_secret=store-ca} `+strings.Join(flags, " "), `STATUS: deployed`)
}

// edit changes the spec of the TrainingJob, and waits for a condition.
func (s *site) edit(spec, condition string) {
	s.t.Helper()
	s.run(fmt.Sprintf(`kubectl patch trainingjob clicks --type merge -p "spec: %s"; kubectl wait trainingjob/clicks --for condition=%s --timeout 14m`, spec, condition), `condition met`)
}

const (
	trainingJobs = `kubectl get trainingjobs -o wide`
	killOperator = `kubectl delete pod -l app.kubernetes.io/name=fathom-operator --force --wait=false`
	// images lists those of the job's pods, each once.
	images = `echo $(kubectl get pods -l app.kubernetes.io/name=fathom -o jsonpath='{range .items[*]}{.spec.containers[0].image}{"\n"}{end}' | sort -u) | sed "s,$IMAGE,new,"`
)

// A job of fathom init with a search loses its operator and a node. Its model is that of fathom run, and outlives the resource.
func TestTheOperatorNeedsNoPerson(t *testing.T) {
	need(t, "FATHOM_TEST_LOSE_NODE")
	s := newSite(t)
	for n := 1; n <= 9; n++ {
		s.put(fmt.Sprintf("data/day%d.csv", n), day(n))
	}
	s.quiet(`fathom init "$DATA" && sed -i 's/^  name: .*/  name: clicks/' job.yaml && echo '  search: {budget: {fraction: 0.5}}' >> job.yaml`)
	want := s.run(`fathom run job.yaml --workdir local`, hash)
	s.installOperator("--set defaults.layout=cluster") // so small a job would get one pod
	s.run(`kubectl apply -f job.yaml`, `trainingjob.fathom.dev/clicks created`)
	s.await(`kubectl fathom status`, `clicks +(training|evaluating)`)
	node := s.quiet(busiestNode)
	s.run(killOperator + `; KUBECONFIG=$ADMIN; $FATHOM_TEST_LOSE_NODE ` + node)
	s.run(`kubectl wait trainingjob/clicks --for condition=Complete --timeout 14m; `+trainingJobs, `clicks +Complete +True +100% +test auc 0\.\d+ .*/clicks/000001`)
	s.run(`kubectl get trainingjob clicks -o jsonpath={.status.modelHash}`, want)
	s.await(`kubectl get statefulsets,jobs,pods,pvc,secrets -l app.kubernetes.io/instance=clicks`, `No resources found`)
	s.run(`kubectl events --for trainingjob/clicks`, `Published`)
	model := s.quiet(`kubectl get trainingjob clicks -o jsonpath={.status.model}`)
	s.run(`kubectl delete -f job.yaml`)

	s.write("new.csv", "user,item\nu3,i14\n")
	s.deployServers(model)
	s.wantServed(s.run(`fathom predict --model local/artifact --data new.csv`, `(0\.\d+)$`))
}

// A pod completes a short job once, and its model is that of fathom run.
func TestTheOperatorCompletesAShortJob(t *testing.T) {
	s := newSite(t)
	s.put("data/day1.csv", day(1))
	s.quiet(`echo "spec: {data: {root: '$DATA', train: ['day*.csv']}, train: {epochs: 2}}" > short.yaml`)
	want := s.run(`fathom run short.yaml --workdir local`, hash)
	s.installOperator("--set-json defaults.patch=[]") // which ties pods to an etcd, and one pod has none
	s.write("head.yaml", "apiVersion: fathom.dev/v1alpha1\nkind: TrainingJob\nmetadata: {name: clicks}\n")
	s.run(`cat head.yaml short.yaml | kubectl apply -f -`)
	s.await(trainingJobs, `clicks +\w+ +(True|False)`)
	s.run(`kubectl get trainingjob clicks -o yaml`, `name: item`)
	s.run(killOperator)
	s.run(`kubectl wait trainingjob/clicks --for condition=Complete --timeout 14m`)
	s.run(`kubectl get trainingjob clicks -o jsonpath={.status.modelHash}`, want)
	s.run(`kubectl get events --field-selector reason=Started | grep -c trial`, `^1$`)
}

// The operator takes over a follower that the previous release has launched, upgrades it, and recovers it.
func TestTheOperatorTakesOverAFollower(t *testing.T) {
	s := withJob(t)
	s.followAcrossUpgrade(`$FATHOM_TEST_OLD_PROGRAM launch job.yaml --follow --publish "$MODELS" $SITE --rows 1000 --wait ready --image $FATHOM_TEST_OLD_IMAGE`)
	s.installOperator()
	s.run(`(cat job.yaml; echo "  launch: {follow: true, publish: '$MODELS', rows: 1000, recover_after_minutes: 1}") | kubectl apply -f -`)
	s.await(trainingJobs, `Upgrading .*coordinator: `)
	s.run(killOperator)
	s.run(`kubectl wait trainingjob/clicks --for condition=Ready --timeout 14m; `+images, `^new$`)
	s.arrive(2) // not before, or either release might resolve its defaults
	s.same(2)
	s.await(trainingJobs, `Following +True +2 trained, 0 waiting .*auc.*/000002`)

	const pods = `kubectl get pods -l app.kubernetes.io/name=fathom,app.kubernetes.io/component!=worker -o jsonpath={.items[*].metadata.uid}`
	before := s.quiet(pods)
	s.edit(`{launch: {env_secret: missing}}`, `Accepted=false`)
	s.edit(`{launch: {env_secret: null, image: '127.0.0.1:1/fathom:missing'}}`, `Accepted=false`)
	s.run(`kubectl events --for trainingjob/clicks`, `Refused .*secret "missing" not found`)
	s.edit(`{launch: {image: null, suspend: true}, cluster: {workers: 3}}`, `Suspended`)
	s.arrive(3)
	s.edit(`{launch: {suspend: false}}`, `Ready`)
	s.same(3)
	s.run(`kubectl get job clicks-worker -o jsonpath={.spec.completions}`, `^3$`)
	if after := s.quiet(pods); after != before {
		t.Error("the edits have restarted pods")
	}

	s.loseMostOfEtcd()
	s.await(`kubectl events --for trainingjob/clicks`, `Recovering`)
	s.arrive(4)
	s.same(4)
	s.run(`kubectl delete trainingjob clicks`)
	s.await(`kubectl get statefulsets,jobs,pods,pvc,secrets -l app.kubernetes.io/instance=clicks`, `No resources found`)
	s.same(4)
}

// The objects of fathom manifest are applied over those of the previous release, then unchanged, and then with a changed job.
func TestAManifestIsAppliedAgain(t *testing.T) {
	s := withJob(t)
	const apply = ` manifest job.yaml -n $NS --follow --publish "$MODELS" $SITE --rows 1000 --image %s | kubectl apply --server-side -f -`
	s.quiet(`fathom manifest job.yaml -n $NS --secrets | sh`)
	s.followAcrossUpgrade(fmt.Sprintf(`$FATHOM_TEST_OLD_PROGRAM`+apply, `$FATHOM_TEST_OLD_IMAGE`))
	again := fmt.Sprintf(`fathom`+apply, `$IMAGE`)
	s.run(again)
	s.await(images, `^new$`)
	s.arrive(2)
	s.same(2)
	s.await(`kubectl get jobs -o jsonpath={.items[*].spec.parallelism}`, `^0$`)
	s.run(again)
	s.run(`echo '  cluster: {workers: 3}' >> job.yaml; ` + again + `; KUBECONFIG=$ADMIN kubectl rollout status -n $NS statefulset/clicks-coordinator`)
	s.arrive(3)
	s.same(3)
	s.run(`kubectl get jobs -o jsonpath={.items[*].spec.completions}`, `^3$`)
}
