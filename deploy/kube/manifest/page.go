package manifest

import (
	"fmt"
	"regexp"
)

// hostName is what Kubernetes takes for a host.
var hostName = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$`)

// pageName is that of what leads to the page from outside.
func (r render) pageName() string { return r.job.Metadata.Name + "-page" }

// checkPage looks at the options of the page.
func (o Options) checkPage() error {
	if o.PageHost == "" {
		if len(o.PageAnnotations) > 0 {
			return fmt.Errorf("%w: annotations of the page's Ingress go with its host", ErrOptions)
		}
		return nil
	}
	if !hostName.MatchString(o.PageHost) {
		return fmt.Errorf("%w: %q is not the name of a host, such as watch.example.net", ErrOptions, o.PageHost)
	}
	return nil
}

// page leads from outside the cluster to the page that the coordinators serve. They speak TLS and let in viewers and
// admins only, whatever the Ingress does.
func (r render) page() []Object {
	if r.o.PageHost == "" {
		return nil
	}
	ingress := r.meta(r.pageName(), compCoordinator)
	if len(r.o.PageAnnotations) > 0 {
		annotations := Object{}
		for k, v := range r.o.PageAnnotations {
			annotations[k] = v
		}
		ingress["annotations"] = annotations
	}
	backend := Object{"service": Object{"name": r.pageName(), "port": Object{"name": "https"}}}
	return []Object{
		object("v1", "Service", r.meta(r.pageName(), compCoordinator), Object{"spec": Object{
			"selector": r.labels(compCoordinator),
			"ports":    []any{Object{"name": "https", "port": 443, "targetPort": "metrics"}},
		}}),
		object("networking.k8s.io/v1", "Ingress", ingress, Object{"spec": Object{"rules": []any{Object{
			"host": r.o.PageHost,
			// The whole host: controllers that pass TLS through do not see paths.
			"http": Object{"paths": []any{Object{"path": "/", "pathType": "Prefix", "backend": backend}}},
		}}}}),
	}
}
