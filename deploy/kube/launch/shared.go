package launch

import (
	"slices"
	"strings"

	"github.com/fathom-train/fathom/deploy/kube/manifest"
)

// A node that does not respond may only be cut off, and its pods may go on writing. A block device is taken from that node before
// another one gets it, but a network file system is not. A forced deletion would give such a volume two writers.

// provisionerAnnotation on a claim names the driver that has made its volume.
const provisionerAnnotation = "volume.kubernetes.io/storage-provisioner"

// sharedDrivers are parts of the names of the drivers of network file systems. Their volumes have the access mode that was asked
// for, and nothing enforces it.
var sharedDrivers = []string{"nfs", "efs.csi", "fsx.", "filestore", "gcsfuse", "file.csi.azure", "azure-file", "blob.csi.azure",
	"smb", "cephfs", "gluster", "lustre", "juicefs", "manila"}

// shared reports whether several nodes can write the claim's volume at once.
func (c claim) shared() bool {
	driver := strings.ToLower(c.Metadata.Annotations[provisionerAnnotation])
	return slices.Contains(c.Status.AccessModes, "ReadWriteMany") ||
		slices.ContainsFunc(sharedDrivers, func(name string) bool { return strings.Contains(driver, name) })
}

// onSharedVolume reports whether a pod's successor would get a volume that the pod can still write. A claim that is being deleted
// goes to no successor.
func (p *pod) onSharedVolume(all []claim) bool {
	return slices.ContainsFunc(all, func(c claim) bool {
		return c.Metadata.Name == manifest.Claim(p.Metadata.Name) && c.Metadata.DeletionTimestamp == nil && c.shared()
	})
}
