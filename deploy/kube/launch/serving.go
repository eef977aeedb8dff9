package launch

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/fathom-train/fathom/deploy/kube/manifest"
	"github.com/fathom-train/fathom/proto/identity"
)

// The inference servers of a job outlast its clusters, so they have their own selector and certificate authority.

const (
	serveComponent = "serve"
	servePort      = 8080
	// askMax bounds the question to one inference server, and answerBytesMax its answer.
	askMax         = 10 * time.Second
	answerBytesMax = 1 << 20
)

var servingKinds = []kind{{"autoscaling/v2", "HorizontalPodAutoscaler"}, {"apps/v1", "Deployment"}}

func serversOf(job string) string {
	return nameLabel + "=" + owner + "," + instanceLabel + "=" + job + "," + componentLabel + "=" + serveComponent
}

// PlanServing is Plan and PlanSecrets for the inference servers of a job. With nil it plans their removal. It prunes only what
// belongs to the resource of OnBehalfOf, and never a certificate that clients may have.
func (c *Cluster) PlanServing(ctx context.Context, job string, s *manifest.Serving) (_ *Plan, certificates *SecretsPlan, err error) {
	var objects []manifest.Object
	certificates = &SecretsPlan{job: job, ca: caSecret(job + "-" + serveComponent), component: serveComponent}
	if s != nil {
		if objects, err = manifest.RenderServing(*s); err != nil {
			return nil, nil, err
		}
	}
	if s != nil && s.Issuer == "" {
		certificates.wanted = s.Certificates()
		if certificates, err = c.planSecrets(ctx, certificates); err != nil {
			return nil, nil, err
		}
	}
	there, err := c.owned(ctx, serversOf(job), servingKinds...)
	if err != nil {
		return nil, nil, err
	}
	there = slices.DeleteFunc(there, func(ch Change) bool { return !c.owns(ch.apply) })
	plan, err := c.planOver(ctx, job, there, objects, false)
	return plan, certificates, err
}

// Served is what one inference server answers with.
type Served struct {
	Version string `json:"version"`
	// Pending is the store's current model, unless that answers.
	Pending string `json:"pending"`
	// Error is why a newer model is not loaded, and CatalogError why a changed catalog is not.
	Error        string `json:"error"`
	CatalogError string `json:"catalog_error"`
}

// Servers looks at the inference servers of a job, and asks those that are ready.
func (c *Cluster) Servers(ctx context.Context, s manifest.Serving) (state State, served []Served, err error) {
	if state.sets, err = listBy[set](ctx, c, deployments, serversOf(s.Name)); err != nil {
		return state, nil, err
	}
	if len(state.sets) == 0 {
		return state, nil, fmt.Errorf("%w: namespace %s has no inference servers of job %s", errNothing, c.namespace, s.Name)
	}
	if state.pods, err = listBy[pod](ctx, c, pods, serversOf(s.Name)); err != nil {
		return state, nil, err
	}
	state.addDeployment(state.sets[0], s.Least)
	if err := c.diagnose(ctx, s.Name, &state); err != nil {
		return state, nil, err
	}
	var self *identity.Source
	for _, p := range state.pods {
		if !p.ready() {
			continue
		}
		if self == nil && !s.Plain {
			if self, err = c.identityIn(ctx, s.Certificates()[1].Name); err != nil {
				return state, nil, err
			}
		}
		one, err := c.askServer(ctx, p.Metadata.Name, self)
		if err != nil {
			return state, served, fmt.Errorf("ask pod %s for its model: %w", p.Metadata.Name, err)
		}
		served = append(served, one)
	}
	return state, served, nil
}

// addDeployment takes in inference servers, of which the autoscaler has yet to start the least number at first.
func (s *State) addDeployment(d set, least int) {
	c := Component{Name: serveComponent, Want: max(least, d.want()), Ready: int(d.Status.ReadyReplicas), Text: "ready"}
	rolled := d.Status.ObservedGeneration >= d.Metadata.Generation && d.Status.UpdatedReplicas == d.Status.Replicas
	s.Ready = rolled && c.Ready >= least
	if !s.Ready {
		c.Text = s.amiss(c)
	}
	s.Components = append(s.Components, c)
}

// askServer asks without TLS if self is nil.
func (c *Cluster) askServer(ctx context.Context, pod string, self *identity.Source) (Served, error) {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) {
		conn, err := c.DialAddress(ctx, fmt.Sprintf("%s:%d", pod, servePort))
		if err != nil || self == nil {
			return conn, err
		}
		config := self.Client("localhost", identity.Serve)
		config.NextProtos = nil
		return tls.Client(conn, config), nil
	}}}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://localhost/v1/models", nil)
	if err != nil {
		return Served{}, err
	}
	response, err := client.Do(request)
	if err != nil {
		return Served{}, err
	}
	defer response.Body.Close() // read only
	var answer struct{ Models []Served }
	if err := json.NewDecoder(io.LimitReader(response.Body, answerBytesMax)).Decode(&answer); err != nil || len(answer.Models) == 0 {
		return Served{}, fmt.Errorf("its answer (%s) names no model", response.Status)
	}
	return answer.Models[0], nil
}
