package request

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/deploy/kube/manifest"
)

// patches returns all patches of a request in their order.
func (r Request) patches() ([]manifest.Patch, error) {
	var documents []string
	for _, patch := range r.Launch.Patch {
		text, err := json.Marshal(patch)
		if err != nil {
			return nil, err
		}
		documents = append(documents, string(text))
	}
	inline, err := manifest.ParsePatches([]byte(strings.Join(documents, "\n---\n")))
	if err != nil {
		return nil, err
	}
	return append(inline, r.Patches...), nil
}

// podLabels returns those of the labels that the pods get.
func (r Request) podLabels() map[string]string {
	labels := maps.Clone(r.Labels)
	maps.DeleteFunc(labels, func(label, _ string) bool { return !reachesPods(label) })
	return labels
}

// reachesPods is false for the labels by which fathom, deployment tools and queues recognize their own objects. Some of
// these change with every release of a chart, which would restart the pods.
func reachesPods(label string) bool {
	domain, name, _ := strings.Cut(label, "/")
	if domain == "app.kubernetes.io" {
		return name == "part-of"
	}
	return !slices.ContainsFunc([]string{"fathom.dev", "helm.sh", "fluxcd.io", "argoproj.io", "applyset.kubernetes.io", "kueue.x-k8s.io"},
		func(own string) bool { return domain == own || strings.HasSuffix(domain, "."+own) })
}
