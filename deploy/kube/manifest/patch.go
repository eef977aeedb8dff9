package manifest

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"

	kubeyaml "k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/yaml"
)

// Patch is merged into the rendered objects of one kind. It is how a company's
// own settings, such as pull secrets or tolerations, reach the pods.
type Patch struct {
	// Kind is that of the objects; Pod stands for the pod templates.
	Kind string
	// Roles limits the patch to the objects of these roles; none: all.
	Roles []string
	// Fields are the parts of the object to merge, in the shape of its JSON.
	Fields map[string]any
}

// What a patch may name. One file serves both training and serving, so a patch
// that matches nothing is no error, and a misspelt name has to be caught here.
var (
	patchKinds = []string{"Pod", "ServiceAccount", "Service", "StatefulSet", "Job", "Deployment", "HorizontalPodAutoscaler",
		"PodDisruptionBudget", "NetworkPolicy", "Ingress", "Role", "RoleBinding", "ConfigMap", "Certificate", "PodMonitor"}
	patchRoles = []component{compEtcd, compCoordinator, compPS, compWorker, compServe}
)

// ParsePatches reads YAML documents. Each has a kind, optionally a list of roles,
// and the fields to merge.
func ParsePatches(text []byte) ([]Patch, error) {
	var all []Patch
	documents := kubeyaml.NewYAMLReader(bufio.NewReader(bytes.NewReader(text)))
	for {
		document, err := documents.Read()
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		var p Patch
		if err == nil {
			p, err = parsePatch(document)
		}
		if err != nil {
			return nil, fmt.Errorf("patch %d: %w", len(all)+1, err)
		}
		if p.Kind != "" {
			all = append(all, p)
		}
	}
}

// parsePatch returns a patch without a kind for a document that has only comments.
func parsePatch(document []byte) (p Patch, err error) {
	if err := yaml.UnmarshalStrict(document, &p.Fields); err != nil || len(p.Fields) == 0 {
		return p, err
	}
	p.Kind, _ = p.Fields["kind"].(string)
	if !slices.Contains(patchKinds, p.Kind) {
		return p, fmt.Errorf("kind is %q, but must be one of %v", p.Kind, patchKinds)
	}
	if given, limited := p.Fields["roles"]; limited {
		roles, _ := given.([]any)
		for _, role := range roles {
			if name, _ := role.(string); slices.Contains(patchRoles, component(name)) {
				p.Roles = append(p.Roles, name)
			}
		}
		if len(roles) == 0 || len(p.Roles) < len(roles) {
			return p, fmt.Errorf("roles is %v, but must be a list of some of %v", given, patchRoles)
		}
	}
	for _, key := range []string{"apiVersion", "kind", "roles"} {
		delete(p.Fields, key)
	}
	return p, nil
}

// patch returns an object of a kind with the patches for it merged in.
func (o Options) patch(kind string, into Object) (Object, error) {
	meta := into["metadata"].(Object)
	role, _ := meta["labels"].(Object)["app.kubernetes.io/component"].(string)
	for i, p := range o.Patches {
		if p.Kind != kind || len(p.Roles) > 0 && !slices.Contains(p.Roles, role) {
			continue
		}
		into = merge(into, p.Fields).(Object)
		after, _ := into["metadata"].(Object)
		labels, _ := after["labels"].(Object)
		if after["name"] != meta["name"] || after["namespace"] != meta["namespace"] || !reflect.DeepEqual(merge(labels, meta["labels"]), labels) {
			return nil, fmt.Errorf("%w: patch %d changes a name, the namespace or one of the labels by which fathom finds its objects; select objects with kind and roles", ErrOptions, i+1)
		}
	}
	return into, nil
}

// patched applies the patches to the objects and their pod templates.
func (o Options) patched(objects []Object) (_ []Object, err error) {
	for i, object := range objects {
		if spec, _ := object["spec"].(Object); spec["template"] != nil {
			if spec["template"], err = o.patch("Pod", spec["template"].(Object)); err != nil {
				return nil, err
			}
		}
		if objects[i], err = o.patch(object["kind"].(string), object); err != nil {
			return nil, err
		}
		if err := fitToResources(objects[i]); err != nil {
			return nil, fmt.Errorf("%w: %s: %w", ErrOptions, object.Name(), err)
		}
	}
	return objects, nil
}

// deletion stands for null, which kubectl apply drops from a resource.
var deletion = map[string]any{"$patch": "delete"}

// merge returns a value with a patch merged in, and changes neither. Maps are merged
// by key, and null deletes. An entry of a list is merged into the one of the same
// name; other entries are appended.
func merge(value, patch any) any {
	switch patch := patch.(type) {
	case Object:
		return merge(value, map[string]any(patch))
	case map[string]any:
		old, _ := value.(Object)
		merged := Object{}
		maps.Copy(merged, old)
		for key, v := range patch {
			merged[key] = merge(old[key], v)
			if v == nil || reflect.DeepEqual(v, deletion) {
				delete(merged, key)
			}
		}
		return merged
	case []any:
		old, _ := value.([]any)
		merged := slices.Clone(old)
		for _, entry := range patch {
			key := entryKey(merge(nil, entry))
			if i := slices.IndexFunc(old, func(e any) bool { return key != "" && entryKey(e) == key }); i >= 0 {
				merged[i] = merge(merged[i], entry)
			} else {
				merged = append(merged, merge(nil, entry))
			}
		}
		return merged
	}
	return patch
}

// entryKey identifies an entry of a list; empty: nothing does. A volume may be
// mounted twice under its name.
func entryKey(entry any) string {
	fields, _ := entry.(Object)
	if path, ok := fields["mountPath"].(string); ok {
		return path
	}
	name, _ := fields["name"].(string)
	return name
}
