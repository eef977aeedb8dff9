package manifest_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	psapi "k8s.io/pod-security-admission/api"
	"k8s.io/pod-security-admission/policy"
	"sigs.k8s.io/yaml"

	"github.com/fathom-train/fathom/deploy/kube/manifest"
)

func serving() manifest.Serving {
	return manifest.Serving{Name: "clicks", Namespace: "ads", Model: "s3://bucket/models", Image: image, EnvSecret: "store", Least: 2, Most: 10, CPU: 2000, Memory: 4 << 30}
}

// TestServersOnKubernetes: the objects are golden, known to the API in every field, and allowed in a
// restricted namespace.
func TestServersOnKubernetes(t *testing.T) {
	restricted := psapi.LevelVersion{Level: psapi.LevelRestricted, Version: psapi.LatestVersion()}
	evaluator, err := policy.NewEvaluator(policy.DefaultChecks(), nil)
	if err != nil {
		t.Fatal(err)
	}
	plain := serving()
	plain.Plain, plain.Claim, plain.Model, plain.TableCache = true, "models", "/models/clicks", 100<<30
	for name, s := range map[string]manifest.Serving{"serving": serving(), "serving-plain": plain} {
		objects, err := manifest.RenderServing(s)
		if err != nil {
			t.Fatal(err)
		}
		got, err := manifest.YAML(objects)
		if err != nil {
			t.Fatal(err)
		}
		golden := filepath.Join("testdata", name+".yaml")
		if *update {
			if err := os.WriteFile(golden, got, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(golden)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(string(want), string(got)); diff != "" {
			t.Errorf("%s (-want +got), -update rewrites it:\n%s", name, diff)
		}
		var pods appsv1.Deployment
		into := map[string]any{"ServiceAccount": new(corev1.ServiceAccount), "Service": new(corev1.Service), "PodDisruptionBudget": new(policyv1.PodDisruptionBudget),
			"NetworkPolicy": new(networkingv1.NetworkPolicy), "HorizontalPodAutoscaler": new(autoscalingv2.HorizontalPodAutoscaler), "Deployment": &pods}
		for _, o := range objects {
			text, err := yaml.Marshal(o)
			if err != nil {
				t.Fatal(err)
			}
			if err := yaml.UnmarshalStrict(text, into[o["kind"].(string)]); err != nil {
				t.Errorf("%s: %v", o.Name(), err)
			}
		}
		template := pods.Spec.Template
		checkSelector(t, name, pods.Spec.Selector, template.Labels)
		if r := policy.AggregateCheckResults(evaluator.EvaluatePod(restricted, &template.ObjectMeta, &template.Spec)); !r.Allowed {
			t.Errorf("%s breaks the restricted standard: %s: %s", name, r.ForbiddenReason(), r.ForbiddenDetail())
		}
	}
}

func TestServersThatCannotRunAreRefused(t *testing.T) {
	for name, change := range map[string]func(*manifest.Serving){
		"a name of no object":    func(s *manifest.Serving) { s.Name = "Clicks" },
		"an image without a tag": func(s *manifest.Serving) { s.Image = "fathom" },
		"a path of this machine": func(s *manifest.Serving) { s.Model = "run/artifact" },
		"a path beside a claim":  func(s *manifest.Serving) { s.Claim, s.Model = "models", "/models2" },
		"no servers":             func(s *manifest.Serving) { s.Least = 0 },
		"fewer than the least":   func(s *manifest.Serving) { s.Most = 1 },
		"no memory":              func(s *manifest.Serving) { s.Memory = 0 },
	} {
		s := serving()
		change(&s)
		if _, err := manifest.RenderServing(s); !errors.Is(err, manifest.ErrOptions) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
