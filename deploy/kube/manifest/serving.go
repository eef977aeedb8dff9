package manifest

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/fathom-train/fathom/proto/identity"
)

// Serving says how servers that answer requests run.
type Serving struct {
	// Name of the objects, which get "-serve" behind it, and of the model in requests.
	Name, Namespace string
	// Image is what every container runs, with a tag or digest; required.
	Image string
	// Model is the place of the model: a URL, or with Claim a path below /models.
	Model string
	// Catalog is the place of the items, likewise; empty: none.
	Catalog string
	// Encoding is the character encoding of the catalog, or empty for the default.
	Encoding string
	// Events is the URL of the folder for the events that the servers are sent, and EventsRedis that of a Redis server; empty: none.
	Events, EventsRedis string
	// EventsFlush, Split, SplitBy, LogRequests and LogSample are those flags of fathom serve, unless they are zero. The log needs a URL.
	EventsFlush time.Duration
	Split       []string
	SplitBy     string
	LogRequests string
	LogSample   float64
	// Claim is a volume claim that is mounted read-only at /models; empty: none.
	Claim string
	// EnvSecret is a secret whose keys are environment variables, such as AWS_ACCESS_KEY_ID; empty: none.
	EnvSecret string
	// CASecret is a secret with certificates of authorities to trust, beside the public ones; empty: none.
	CASecret string
	// Secret has the servers' credentials; empty: NAME-serve-tls. Plain servers have none: whoever
	// reaches them is answered.
	Secret string
	Plain  bool
	// Issuer is that of Options. It signs the Certificates; empty: their secrets exist.
	Issuer string
	// Least and Most are how many servers there are, as the load asks for.
	Least, Most int
	// CPU is requested in thousandths, Memory in bytes: room for two models while they change.
	CPU    int
	Memory int64
	// TableCache is the disk space, in bytes, that a pod requests to map its tables from; 0: they are in memory.
	TableCache int64
	// Clients are the namespaces, beside the servers' own, whose pods may send requests.
	Clients []string
	// Labels are added to all pods.
	Labels map[string]string
	// Patches are merged into the objects, in their order.
	Patches []Patch
}

func (s Serving) render() render {
	return render{job: named(s.Name), o: Options{Namespace: s.Namespace, Image: s.Image, EnvSecret: s.EnvSecret, CASecret: s.CASecret, Issuer: s.Issuer, Labels: s.Labels,
		Secrets: map[string]string{string(compServe): s.Secret}, Patches: s.Patches}.withDefaults()}
}

// Certificate is the secret that the servers need, unless they are Plain.
func (s Serving) Certificate() Secret {
	r := s.render()
	service := r.name(compServe)
	inNamespace := service + "." + r.o.Namespace
	return Secret{Name: r.secret(identity.Serve), Role: identity.Serve, Identity: service,
		Hosts: []string{service, inNamespace, inNamespace + ".svc", inNamespace + ".svc.cluster.local", "localhost"}}
}

// Certificates are the Certificate of the servers, one for their clients and, if they take events, one for the senders of those.
func (s Serving) Certificates() []Secret {
	if s.Plain {
		return nil
	}
	r := s.render()
	all := []Secret{s.Certificate(), {Name: r.secret(identity.Client), Role: identity.Client, Identity: "client"}}
	if s.Events != "" {
		all = append(all, Secret{Name: r.secret(identity.Tracker), Role: identity.Tracker, Identity: "tracker"})
	}
	return all
}

// URL is where pods of the cluster send their requests.
func (s Serving) URL() string {
	r, scheme := s.render(), "https"
	if s.Plain {
		scheme = "http"
	}
	return fmt.Sprintf("%s://%s.%s.svc:%d", scheme, r.name(compServe), r.o.Namespace, httpPort)
}

// modelsPath is where the claim is mounted.
const modelsPath = "/models"

var nameOfObjects = regexp.MustCompile(`^[a-z]([-a-z0-9]*[a-z0-9])?$`)

// busyPercent is the use of the requested processors above which more servers start. Latency
// grows steeply above two thirds.
const busyPercent = 60

func (s Serving) reaches(place string) bool {
	return strings.Contains(place, "://") || s.Claim != "" && strings.HasPrefix(place+"/", modelsPath+"/")
}

// redisPassword matches a URL with one, even if it is not escaped as it should be.
var redisPassword = regexp.MustCompile(`^[^/]*//[^:]*:.+@|^[^/]*:[^/]+@|password=`)

func wholeSplit(arms []string) bool {
	var sum uint64
	for _, arm := range arms {
		version, number, _ := strings.Cut(arm, "=")
		percent, err := strconv.ParseUint(number, 10, 7)
		if err != nil || version == "" {
			return false
		}
		sum += percent
	}
	return sum == 100
}

func (s Serving) validate() error {
	switch {
	case !nameOfObjects.MatchString(s.Name) || len(s.Name) > setNameMax:
		return fmt.Errorf("%w: %q is not a name for objects: lower-case letters, digits and dashes", ErrOptions, s.Name)
	case !pinned(s.Image):
		return fmt.Errorf("%w: image %q must have a tag other than latest, or a digest", ErrOptions, s.Image)
	case s.Encoding != "" && s.Catalog == "":
		return fmt.Errorf("%w: an encoding needs a catalog", ErrOptions)
	case s.Catalog != "" && !s.reaches(s.Catalog):
		return fmt.Errorf("%w: catalog %q: the pods need a URL, or a claim that has it below %s", ErrOptions, s.Catalog, modelsPath)
	case !s.reaches(s.Model):
		return fmt.Errorf("%w: model %q: the pods need a URL, or a claim that has it below %s", ErrOptions, s.Model, modelsPath)
	case s.Events != "" && !strings.Contains(s.Events, "://"):
		return fmt.Errorf("%w: events %q: the pods need the URL of a bucket to write to", ErrOptions, s.Events)
	case s.EventsRedis != "" && s.Events == "":
		return fmt.Errorf("%w: Redis only passes events on, so a folder for them is needed too", ErrOptions)
	case redisPassword.MatchString(s.EventsRedis):
		return fmt.Errorf("%w: the URL of Redis has a password, which everybody could read in the manifests: put it into the key FATHOM_REDIS_PASSWORD of --env-secret", ErrOptions)
	case s.EventsFlush != 0 && (s.Events == "" || s.EventsFlush < time.Second || s.EventsFlush > time.Hour):
		return fmt.Errorf("%w: the time between two files of events must be from 1s to 1h, and needs a folder for them", ErrOptions)
	case s.LogRequests != "" && !strings.Contains(s.LogRequests, "://"):
		return fmt.Errorf("%w: request log %q: the pods need the URL of a bucket to write to", ErrOptions, s.LogRequests)
	case s.LogSample != 0 && (s.LogRequests == "" || !(s.LogSample > 0 && s.LogSample <= 1)):
		return fmt.Errorf("%w: the share of the logged requests must be above 0 and at most 1, and needs a place for the log", ErrOptions)
	case len(s.Split) > 0 && !wholeSplit(s.Split):
		return fmt.Errorf("%w: split %q: want versions with percentages that add up to 100, such as stable=90,current=10", ErrOptions, s.Split)
	case s.SplitBy != "" && len(s.Split) == 0:
		return fmt.Errorf("%w: the user's column is only for a split", ErrOptions)
	case s.Least < 1 || s.Most < s.Least:
		return fmt.Errorf("%w: %d to %d servers", ErrOptions, s.Least, s.Most)
	case s.TableCache < 0:
		return fmt.Errorf("%w: the size of the table cache is negative", ErrOptions)
	case s.CPU <= 0 || s.Memory <= 0:
		return fmt.Errorf("%w: the processors and the memory of a server are needed", ErrOptions)
	}
	return nil
}

// RenderServing returns the objects of servers that answer requests, in the order in which they
// should be applied.
func RenderServing(s Serving) ([]Object, error) {
	if err := s.validate(); err != nil {
		return nil, err
	}
	r := s.render()
	clients := Object{"namespaceSelector": Object{"matchExpressions": []any{Object{
		"key": "kubernetes.io/metadata.name", "operator": "In", "values": list(append([]string{r.o.Namespace}, s.Clients...))}}}}
	meta := func() Object { return r.meta(r.name(compServe), compServe) }
	selector := Object{"matchLabels": r.labels(compServe)}
	template := r.template(compServe, r.servingPod(s), "Always")
	container := template["spec"].(Object)["containers"].([]any)[0].(Object)
	if s.Plain {
		plainProbes(container)
	}
	startup := container["startupProbe"].(Object) // a new pod fills its cache first, and gets one more period for each 256 MiB
	startup["failureThreshold"] = startup["failureThreshold"].(int) + int(s.TableCache>>28)
	// Pods that wait for the first training are not ready, and must neither block a drain nor fail the rollout.
	const week = 7 * 24 * 60 * 60
	disruptions := budget(meta(), selector)
	disruptions["spec"].(Object)["unhealthyPodEvictionPolicy"] = "AlwaysAllow"
	deployment := Object{
		"selector": selector,
		"strategy": Object{"type": "RollingUpdate", "rollingUpdate": Object{"maxUnavailable": 0, "maxSurge": 1}},
		"template": template,

		"progressDeadlineSeconds": week,
	}
	return r.o.patched(append(r.certificates(s.Certificates()), []Object{
		object("v1", "ServiceAccount", meta(), Object{"automountServiceAccountToken": false}),
		object("v1", "Service", meta(), Object{"spec": Object{"selector": r.labels(compServe), "ports": servicePorts(compServe)}}),
		disruptions,
		r.policy(compServe, []any{clients}),
		object("autoscaling/v2", "HorizontalPodAutoscaler", meta(), Object{"spec": Object{
			"scaleTargetRef": Object{"apiVersion": "apps/v1", "kind": "Deployment", "name": r.name(compServe)},
			"minReplicas":    s.Least,
			"maxReplicas":    s.Most,
			"metrics": []any{Object{"type": "Resource", "resource": Object{"name": "cpu",
				"target": Object{"type": "Utilization", "averageUtilization": busyPercent}}}},
		}}),
		// The autoscaler keeps the number of replicas, so it is not here.
		object("apps/v1", "Deployment", meta(), Object{"spec": deployment}),
	}...))
}

func (r render) servingPod(s Serving) *pod {
	// The pods of a Deployment have random names, so all go by the one in their certificate.
	// Kubernetes would read $(NAME) in an argument as a variable.
	args := []string{"serve", "--name", r.name(compServe), "--model", s.Name + "=" + strings.ReplaceAll(s.Model, "$", "$$"),
		"--listen", fmt.Sprintf(":%d", httpPort), "--grpc", fmt.Sprintf(":%d", grpcPort)}
	for _, flag := range [][2]string{{"--catalog", s.Catalog}, {"--encoding", s.Encoding}, {"--events", s.Events}, {"--events-redis", s.EventsRedis},
		{"--split", strings.Join(s.Split, ",")}, {"--split-by", s.SplitBy}, {"--log-requests", s.LogRequests}} {
		if flag[1] != "" {
			args = append(args, flag[0], strings.ReplaceAll(flag[1], "$", "$$"))
		}
	}
	if s.EventsFlush != 0 {
		args = append(args, "--events-flush", s.EventsFlush.String())
	}
	if s.LogSample != 0 {
		args = append(args, "--log-sample", fmt.Sprint(s.LogSample))
	}
	args = append(args, "--wait")
	if s.Plain {
		args = append(args, "--plain")
	} else {
		args = append(args, "--credentials", credentialsPath)
	}
	p := r.podWithout(compServe, args)
	if !s.Plain {
		r.mountCredentials(p, compServe)
	}
	p.mountScratch("tmp") // models of a URL are read there
	if s.Claim != "" {
		p.mount("models", modelsPath, Object{"persistentVolumeClaim": Object{"claimName": s.Claim, "readOnly": true}})
	}
	p.resources(s.CPU, s.Memory, s.Memory)
	if s.TableCache > 0 {
		p.args("--table-cache", "/tmp/tables")
		p.sizeScratch(Scratch{Bytes: s.TableCache})
	}
	return p
}

// plainProbes asks servers without certificates.
func plainProbes(container Object) {
	for _, probe := range []string{"startupProbe", "livenessProbe", "readinessProbe"} {
		container[probe].(Object)["httpGet"].(Object)["scheme"] = "HTTP"
	}
}
