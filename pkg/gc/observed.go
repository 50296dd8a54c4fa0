package gc

import (
	"slices"
	"sync/atomic"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"k8s.io/utils/lru"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
)

// maxObserved bounds the number of remembered versions, at about 250 bytes each. It is enough for 20,000 instances with five children.
// If a version is forgotten too early, there is one unnecessary pass, and a child is read before it is deleted.
const maxObserved = 1 << 17

// version is an object at a resourceVersion.
type version struct {
	uid             types.UID
	resourceVersion string
}

func versionOf(object metav1.Object) version {
	return version{uid: object.GetUID(), resourceVersion: object.GetResourceVersion()}
}

// observedVersions remembers, for each instance, the newest version of each object that it was reconciled with, whether krop wrote
// the object or only read it. An event about this or an earlier version needs no pass of the instance. It may need a pass of
// another instance, such as the parent of a nested instance. Safe for concurrent use.
type observedVersions struct {
	versions  *lru.Cache // versionKey -> resourceVersion
	epochs    *lru.Cache // workspace -> lastEpoch when it was forgotten
	lastEpoch atomic.Uint64
}

// versionKey is an object as observed by an instance.
type versionKey struct {
	by    v1alpha1.InstanceKey
	uid   types.UID
	epoch uint64
}

func (o *observedVersions) key(by v1alpha1.InstanceKey, uid types.UID) versionKey {
	return versionKey{by, uid, max(o.epochOf(by.Cluster), o.epochOf(by.Export.Cluster))}
}

func (o *observedVersions) epochOf(workspace logicalcluster.Name) uint64 {
	stored, _ := o.epochs.Get(workspace)
	epoch, _ := stored.(uint64)
	return epoch
}

// forget drops what the instances of a consumer have observed, or those of all consumers of a provider. In a workspace that has moved to
// another shard, objects keep their UIDs and may have lower resourceVersions.
func (o *observedVersions) forget(workspace logicalcluster.Name) {
	o.epochs.Add(workspace, o.lastEpoch.Add(1))
}

func newObservedVersions() *observedVersions {
	return &observedVersions{versions: lru.New(maxObserved), epochs: lru.New(maxObserved)}
}

// addChildren remembers children that belong to the instance. These can be deleted unread, so a released one is not among them.
func (o *observedVersions) addChildren(by v1alpha1.InstanceKey, children map[v1alpha1.ObjectKey]*unstructured.Unstructured) {
	for _, child := range children {
		if !deletion.IsReleased(child) {
			o.add(by, versionOf(child))
		}
	}
}

// versionOf is the last observed resourceVersion of an object; empty if it isn't remembered.
func (o *observedVersions) versionOf(by v1alpha1.InstanceKey, uid types.UID) string {
	known, _ := o.versions.Get(o.key(by, uid))
	version, _ := known.(string)
	return version
}

// add never goes back: of two versions the later one stays.
func (o *observedVersions) add(by v1alpha1.InstanceKey, v version) {
	if v.uid == "" || v.resourceVersion == "" || o.has(by, v) {
		return
	}
	o.versions.Add(o.key(by, v.uid), v.resourceVersion)
}

// remove drops an object of an instance that is gone.
func (o *observedVersions) remove(by v1alpha1.InstanceKey, uid types.UID) {
	o.versions.Remove(o.key(by, uid))
}

// has says whether the instance was reconciled with this version or a later one. Versions that can't be compared count as new.
func (o *observedVersions) has(by v1alpha1.InstanceKey, v version) bool {
	known, ok := o.versions.Get(o.key(by, v.uid))
	if !ok {
		return false
	}
	order, err := resourceversion.CompareResourceVersion(v.resourceVersion, known.(string))
	return err == nil && order <= 0
}

// isEcho says whether the instance was already reconciled with all changes that the trigger is about. Usually these are krop's own
// writes.
func (o *observedVersions) isEcho(by v1alpha1.InstanceKey, why trigger) bool {
	return !why.always && !slices.ContainsFunc(why.versions, func(v version) bool { return !o.has(by, v) })
}
