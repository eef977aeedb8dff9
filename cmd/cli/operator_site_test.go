//go:build operatortest

package cli

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	pb "google.golang.org/protobuf/proto"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/identity"
)

// operatorLimit is when something has failed that does not come.
const operatorLimit = 4 * time.Minute

// startControlPlane starts etcd, the API server and the controllers of Kubernetes from the PATH, and returns the administrator's
// kubeconfig file. There are no nodes: see playKubelet.
func startControlPlane(t *testing.T) string {
	server, err := exec.LookPath("kube-apiserver")
	if err != nil {
		t.Fatalf("%v: .ci/run operator installs it", err)
	}
	plane := &envtest.Environment{BinaryAssetsDirectory: filepath.Dir(server), UseExistingCluster: new(false), ControlPlaneStartTimeout: operatorLimit, ControlPlaneStopTimeout: operatorLimit}
	// Otherwise it looks for the address of the default route.
	plane.ControlPlane.GetAPIServer().Configure().Set("advertise-address", "127.0.0.1").Set("endpoint-reconciler-type", "none")
	config, err := plane.Start()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := plane.Stop(); err != nil {
			t.Error(err)
		}
	})
	admin := filepath.Join(t.TempDir(), "admin")
	if err := os.WriteFile(admin, plane.KubeConfig, 0o600); err != nil {
		t.Fatal(err)
	}
	// The garbage collector takes half a minute to notice a kind that is added later.
	(&operatorSite{t: t, dir: t.TempDir(), admin: admin}).run(`kubectl apply -f $DEPLOY/chart/crds`)
	controllers := exec.CommandContext(t.Context(), "kube-controller-manager", "--kubeconfig", admin, "--leader-elect=false", "--secure-port=0",
		"--controllers=statefulset,job,garbagecollector,pvc-protection,deployment,replicaset", "--kube-api-qps=200", "--kube-api-burst=400")
	if err := controllers.Start(); err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() {
		if err := controllers.Wait(); t.Context().Err() == nil {
			t.Errorf("the controllers have ended: %v", err)
		}
	})
	running.Go(func() { playKubelet(t.Context(), kubernetes.NewForConfigOrDie(config)) })
	t.Cleanup(running.Wait)
	return admin
}

// playKubelet takes every pod through its life, without running anything. What fails is tried again in the next round.
func playKubelet(ctx context.Context, api kubernetes.Interface) {
	for tick := time.Tick(300 * time.Millisecond); ctx.Err() == nil; <-tick {
		if all, err := api.CoreV1().Pods("").List(ctx, metav1.ListOptions{}); err == nil {
			for _, p := range all.Items {
				_ = advance(ctx, api, &p)
			}
		}
	}
}

// advance makes a new pod ready, or ends it if it only validates a job. An image with the tag missing is not found.
func advance(ctx context.Context, api kubernetes.Interface, p *corev1.Pod) error {
	pods, state := api.CoreV1().Pods(p.Namespace), corev1.ContainerState{}
	switch c := p.Spec.Containers[0]; {
	case p.DeletionTimestamp != nil && (p.Status.Phase == corev1.PodFailed || p.Status.Phase == corev1.PodSucceeded):
		return pods.Delete(ctx, p.Name, metav1.DeleteOptions{GracePeriodSeconds: new(int64(0)), Preconditions: &metav1.Preconditions{UID: &p.UID}})
	case p.DeletionTimestamp != nil:
		p.Status.Phase, state.Terminated = corev1.PodFailed, &corev1.ContainerStateTerminated{ExitCode: 143}
	case p.Spec.NodeName == "":
		return pods.Bind(ctx, &corev1.Binding{ObjectMeta: metav1.ObjectMeta{Name: p.Name}, Target: corev1.ObjectReference{Name: "node-of-" + p.Name}}, metav1.CreateOptions{})
	case p.Status.Phase != corev1.PodPending:
		return nil
	case strings.HasSuffix(c.Image, ":missing"):
		state.Waiting = &corev1.ContainerStateWaiting{Reason: "ImagePullBackOff", Message: c.Image}
	case c.Args[0] == "job":
		p.Status.Phase, state.Terminated = corev1.PodSucceeded, &corev1.ContainerStateTerminated{}
	default:
		p.Status.Phase = corev1.PodRunning
		p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue, LastTransitionTime: metav1.NewTime(time.Now().Add(-time.Minute))}}
	}
	p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "fathom", State: state}}
	_, err := pods.UpdateStatus(ctx, p, metav1.UpdateOptions{})
	return err
}

// operatorSite is a namespace with the Pod Security standard restricted, in which the chart is installed. The operator runs in
// this process, with the arguments and the service account that the chart gives it. The site also plays the coordinators.
type operatorSite struct {
	t                     *testing.T
	dir, admin, namespace string
	stop                  func()
	skipped               atomic.Int64 // nanoseconds by which the operator's clock is ahead

	control.API
	mu       sync.Mutex
	job      *proto.JobStatus
	followed string // the text of the job file
	submits  int
}

func newOperatorSite(t *testing.T, admin string) *operatorSite {
	s := &operatorSite{t: t, dir: t.TempDir(), admin: admin, namespace: strings.ReplaceAll(filepath.Base(t.Name()), "_", "-")}
	s.run(`kubectl create namespace $NS
		kubectl label namespace $NS pod-security.kubernetes.io/enforce=restricted
		helm install fathom $DEPLOY/chart -n $NS --skip-crds --set image=fathom:v1,models=s3://models,defaults.layout=cluster,imagePullSecrets[0].name=registry
		token=$(kubectl create token fathom-operator)
		cp $KUBECONFIG operator; export KUBECONFIG=operator
		kubectl config set-credentials operator --token $token; kubectl config set-context --current --user operator`)
	s.start()
	return s
}

func (s *operatorSite) start(more ...string) {
	args := strings.Fields(s.run(`kubectl get deployment fathom-operator -o jsonpath={..args[*]}`))
	args = append(args, more...)
	a, _, log := newTestApp(s.t, nil)
	a.Dial = func([]string, *identity.Source, ...grpc.DialOption) (control.API, error) { return s, nil }
	a.Now = func() time.Time { return time.Now().Add(time.Duration(s.skipped.Load())) }
	ended := make(chan int, 1)
	go func() {
		ended <- execute(a, append(args, "--health=", "--metrics=", "-n", s.namespace, "--kubeconfig", filepath.Join(s.dir, "operator")))
	}()
	s.stop = sync.OnceFunc(func() {
		a.Interrupts.Raise()
		if code := <-ended; code != app.ExitDone || s.t.Failed() || strings.Contains(log.String(), "cannot create resource") {
			s.t.Errorf("the operator has ended with code %d:\n%s", code, log)
		}
	})
	s.t.Cleanup(s.stop)
}

func (s *operatorSite) try(script string) (string, error) {
	deploy, err := filepath.Abs("../../deploy")
	if err != nil {
		return "", err
	}
	cmd := exec.CommandContext(s.t.Context(), "bash", "-euo", "pipefail", "-c", `kubectl() { command kubectl --namespace="$NS" "$@"; }; `+script)
	cmd.Dir, cmd.Env = s.dir, append(os.Environ(), "KUBECONFIG="+s.admin, "HOME="+s.dir, "NS="+s.namespace, "DEPLOY="+deploy)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func shows(out string, patterns []string) bool {
	return !slices.ContainsFunc(patterns, func(p string) bool { return !regexp.MustCompile(p).MatchString(out) })
}

// run runs a script that must succeed, and print the patterns.
func (s *operatorSite) run(script string, patterns ...string) string {
	s.t.Helper()
	out, err := s.try(script)
	if err != nil || !shows(out, patterns) {
		s.t.Fatalf("$ %s\n%s\nerror %v; want %q", script, out, err, patterns)
	}
	return out
}

// await repeats a script until it prints the patterns.
func (s *operatorSite) await(script string, patterns ...string) {
	s.t.Helper()
	for tick, began := time.Tick(time.Second), time.Now(); time.Since(began) < operatorLimit; <-tick {
		if out, _ := s.try(script); shows(out, patterns) {
			return
		}
	}
	s.run(script, patterns...)
}

func (s *operatorSite) write(name, text string) string {
	s.t.Helper()
	path := filepath.Join(s.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
	return path
}

// wait waits for a condition of the TrainingJob, whose status must then have the patterns.
func (s *operatorSite) wait(condition string, patterns ...string) {
	s.t.Helper()
	s.run(fmt.Sprintf(`kubectl wait trainingjob/clicks --for condition=%s --timeout %s -o jsonpath={.status}`, condition, operatorLimit), patterns...)
}

// edit changes its spec, and waits likewise.
func (s *operatorSite) edit(spec, condition string, patterns ...string) {
	s.t.Helper()
	s.run(`kubectl patch trainingjob clicks --type merge -p 'spec: ` + spec + `'`)
	s.wait(condition, patterns...)
}

// report has the coordinators report a state of the job that the operator has given them.
func (s *operatorSite) report(state *proto.JobStatus) {
	s.t.Helper()
	if state != nil {
		const file = `kubectl get configmap clicks-job -o 'jsonpath={.data.job\.json}'`
		s.await(file, `"spec"`)
		state.Job, state.Spec = "clicks", []byte(s.run(file))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.job = state
}

func (s *operatorSite) Status(context.Context, string) (*proto.JobStatus, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.job == nil {
		return nil, status.Error(codes.NotFound, "no job")
	}
	return pb.CloneOf(s.job), nil
}

func (s *operatorSite) Submit(context.Context, []byte) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.submits++
	return "clicks", nil
}

func (s *operatorSite) Follow(ctx context.Context, r *proto.FollowRequest) (*proto.Follower, error) {
	if r.GetBegin().GetModels() == "s3://taken" {
		return nil, status.Error(codes.InvalidArgument, "s3://taken has other models")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.followed = string(r.GetBegin().GetText())
	return s.Following(ctx)
}

func (*operatorSite) Following(context.Context) (*proto.Follower, error) {
	return &proto.Follower{Models: "s3://models", Files: 2, Newest: "000002", Links: []*proto.FollowLink{{Model: "000002", State: "trained"}}}, nil
}

func (*operatorSite) List(context.Context) ([]*proto.JobStatus, error)           { return nil, nil }
func (*operatorSite) Groups(context.Context, string) (*proto.GroupsReply, error) { return nil, nil }
func (*operatorSite) Close() error                                               { return nil }
