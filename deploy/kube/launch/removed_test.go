package launch

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
)

// stuck is an API whose objects are deleted and stay: a pod on a lost node does that.
type stuck struct {
	dynamic.NamespaceableResourceInterface
}

func (s stuck) Resource(schema.GroupVersionResource) dynamic.NamespaceableResourceInterface { return s }
func (s stuck) Namespace(string) dynamic.ResourceInterface                                  { return s }
func (stuck) Delete(context.Context, string, metav1.DeleteOptions, ...string) error         { return nil }
func (stuck) Get(ctx context.Context, _ string, _ metav1.GetOptions, _ ...string) (*unstructured.Unstructured, error) {
	return &unstructured.Unstructured{}, ctx.Err()
}

// Fault U05: pods of a replaced object never end, as on a lost node.
func TestDeletionThatDoesNotEndIsTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &Cluster{objects: stuck{}, look: time.Second}
		begun := time.Now()
		err := c.removeAndWait(t.Context(), jobs, "workers")
		if err == nil || !strings.Contains(err.Error(), "jobs workers was deleted 15m0s ago") || time.Since(begun) != removedMax {
			t.Errorf("after %v: %v", time.Since(begun), err)
		}
	})
}
