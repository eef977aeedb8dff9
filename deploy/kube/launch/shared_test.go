package launch

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/fathom-train/fathom/deploy/kube/manifest"
)

func TestAPodIsDeletedByForceOnlyIfItsVolumeHasOneWriter(t *testing.T) {
	const lost = name + "-ps-1"
	for _, volume := range []struct {
		driver, mode string
		kept         bool
	}{
		{"ebs.csi.aws.com", "ReadWriteOnce", false},
		{"rook-ceph.rbd.csi.ceph.com", "ReadWriteOnce", false},
		{"nfs.csi.k8s.io", "ReadWriteOnce", true},
		{"", "ReadWriteMany", true}, // an administrator has made it
	} {
		t.Run(volume.driver+" "+volume.mode, func(t *testing.T) {
			t.Parallel()
			s, c := connect(t)
			launched(t, c, rendered(t, manifest.Options{ReplaceLostNodes: true}), false)
			patch := fmt.Appendf(nil, `{"metadata": {"annotations": {%q: %q}}}`, provisionerAnnotation, volume.driver)
			if _, err := c.at(claims).Patch(t.Context(), manifest.Claim(lost), types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
				t.Fatal(err)
			}
			s.SetStatus("persistentvolumeclaims", manifest.Claim(lost), object{"phase": "Bound", "accessModes": []any{volume.mode}})
			silence(s, "n2", true, "ps-1", "worker-0")
			if told := warnings(t, c); strings.Contains(told, "kubectl delete pvc") != volume.kept {
				t.Errorf("the warnings are: %s", told)
			}
			tender := Tender{Job: name, Log: slog.New(slog.DiscardHandler), Zones: func(map[string]string) {}, Acted: func(_, _, _, _ string) {}}
			if err := tender.once(t.Context(), c, map[string]string{}, lossAt.Add(time.Hour)); (err != nil) != volume.kept {
				t.Errorf("error %v", err)
			}
			calls := s.Calls()
			if slices.Contains(calls, "delete pods/"+lost) == volume.kept || !slices.Contains(calls, "delete pods/"+name+"-worker-0") {
				t.Errorf("the calls are %q", calls)
			}
		})
	}
}
