package operator

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/fathom-train/fathom/deploy/kube/launch"
	"github.com/fathom-train/fathom/deploy/kube/manifest"
	"github.com/fathom-train/fathom/deploy/kube/request"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

const (
	// askEvery is how often inference servers that answer are asked for their version.
	askEvery = 20 * time.Second
	// loadPatience is how long they may take to notice a published model. After a rollback they never load it.
	loadPatience = time.Minute
)

// serving is the status of the inference servers.
type serving struct {
	URL     string `json:"url,omitempty" doc:"Where pods of the cluster send their requests."`
	Version string `json:"version,omitempty" doc:"The version of the model that answers. There are several while the servers change it."`
	Ready   string `json:"ready,omitempty" doc:"How many servers are ready, and how many are wanted."`
}

// serversOf returns the inference servers of a job, or nil. They train nothing, and so are upgraded with the operator.
func (p *pass) serversOf(j *request.Job) (*manifest.Serving, error) {
	s, err := j.Serving(p.resource.GetNamespace())
	if s != nil && s.Image == p.status.DefaultImage {
		s.Image = cmp.Or(p.defaultImage(), s.Image)
	}
	return s, err
}

// checkServers has the API server judge the inference servers of a job.
func (p *pass) checkServers(ctx context.Context, j *request.Job) error {
	s, err := p.serversOf(j)
	if err == nil && s != nil {
		_, _, err = p.cluster.PlanServing(ctx, p.name, s)
	}
	if err != nil && j.Launch.Serve != nil {
		return fmt.Errorf("spec.launch.serve: %w", err)
	}
	return err
}

// serve applies or removes the inference servers, and renews their certificates.
func (p *pass) serve(ctx context.Context) error {
	if p.status.Serving == nil {
		return nil
	}
	s, err := p.serversOf(p.job)
	if err != nil {
		return err
	}
	plan, certificates, err := p.cluster.PlanServing(ctx, p.name, s)
	if err != nil {
		return err
	}
	if err := p.cluster.MakeSecrets(ctx, certificates); err != nil {
		return err
	}
	if len(certificates.Make) > 0 {
		p.record(normal, "CertificatesIssued", strings.Join(certificates.Make, ", "))
	}
	if err := p.cluster.Apply(ctx, plan, func(launch.Change) {}); err != nil {
		return err
	}
	if s == nil {
		p.status.Serving, p.servers = nil, mistake{}
		meta.RemoveStatusCondition(&p.status.Conditions, conditionServing)
	}
	return nil
}

// awaitLoading keeps a job that has just published its model in progress until its inference servers have that.
func (p *pass) awaitLoading() {
	if p.status.Serving != nil {
		p.loadedBy, p.nextAsk = p.Now().Add(loadPatience), time.Time{}
		p.setCondition(conditionServing, false, "Loading", "the inference servers load the new model")
	}
}

// watchServers updates the status from the inference servers.
func (p *pass) watchServers(ctx context.Context) error {
	s := &p.status
	if s.Serving == nil || p.job.Launch.Serve == nil {
		return nil
	}
	defer func() { s.Warnings = append(s.Warnings, p.serverWarnings...) }()
	if p.Now().Before(p.nextAsk) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	wanted, err := p.serversOf(p.job)
	if err != nil {
		return err
	}
	state, served, err := p.cluster.Servers(ctx, *wanted)
	if err == nil {
		err = p.cluster.Unstick(ctx, state)
	}
	if err = cmp.Or(p.unserved, err); err != nil {
		p.setCondition(conditionServing, false, "Error", p.explain(err))
		return nil
	}
	p.servers.note(state, p.Now())
	versions := p.noteServed(served, state.Mistake)
	c := state.Components[0]
	*s.Serving = serving{URL: wanted.URL(), Version: strings.Join(versions, ", "), Ready: fmt.Sprintf("%d/%d", c.Ready, c.Want)}
	_, published := checkpoint.Split(s.Model, 1)
	behind := s.Phase == phaseComplete && !slices.Equal(versions, []string{strings.TrimLeft(published, "0")})
	unloaded := notLoaded(served, behind)
	switch {
	case state.Mistake != "" && !state.Ready:
		p.setCondition(conditionServing, false, "PodsNotReady", state.Mistake)
	case len(served) == 0 && s.Model == "":
		p.setCondition(conditionServing, false, "NoModel", "the inference servers wait for the first model")
	case !state.Ready:
		p.setCondition(conditionServing, false, "PodsNotReady", state.Summary())
	case unloaded != "":
		p.setCondition(conditionServing, false, "Loading", unloaded)
	case behind && !slices.ContainsFunc(s.Warnings, superseded) && p.Now().Before(p.loadedBy):
		p.setCondition(conditionServing, false, "Loading", "the inference servers load model "+published)
	default:
		p.nextAsk = p.Now().Add(askEvery)
		p.setCondition(conditionServing, true, "Serving", "version "+s.Serving.Version+" answers")
	}
	return nil
}

// notLoaded says why a server does not answer with its store's current model, or is empty. behind says that it lacks the
// model that a job has ended with. Without that, as for a follower, a model that is merely being loaded does not count.
func notLoaded(served []launch.Served, behind bool) string {
	for _, one := range served {
		switch {
		case one.Error != "" && (behind || one.Pending != ""):
			return "an inference server cannot load the store's current model: " + one.Error
		case behind && one.Pending != "":
			return "the inference servers load " + one.Pending
		}
	}
	return ""
}

// noteServed keeps the troubles of the servers as warnings, and returns the versions that answer.
func (p *pass) noteServed(served []launch.Served, mistake string) (versions []string) {
	p.serverWarnings = nil
	warn := func(what, why string) {
		if why != "" && !slices.Contains(p.serverWarnings, what+why) {
			p.serverWarnings = append(p.serverWarnings, what+why)
		}
	}
	warn("", mistake)
	for _, one := range served {
		versions = append(versions, one.Version)
		warn("an inference server cannot read its store: ", one.Error)
		warn("an inference server keeps its previous catalog: ", one.CatalogError)
	}
	slices.Sort(versions)
	return slices.Compact(versions)
}
