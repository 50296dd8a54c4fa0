package check

import (
	"encoding/json"
	"errors"
	"strconv"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
)

var orphanKinds = schema.GroupResource{Group: v1alpha1.GroupVersion.Group, Resource: "orphans"}

// addOrphan adds a stored Orphan to the report.
func (l *look) addOrphan(value []byte) error {
	var orphan v1alpha1.Orphan
	if err := json.Unmarshal(value, &orphan); err != nil {
		return err
	}
	orphan.ManagedFields = nil
	l.report.Orphans = append(l.report.Orphans, orphan)
	return nil
}

// recorded returns the UIDs of the blueprints, instances and children that have an Orphan. They are no differences.
func (l *look) recorded() sets.Set[types.UID] {
	uids := sets.New[types.UID]()
	for _, orphan := range l.report.Orphans {
		switch spec := orphan.Spec; {
		case spec.Child != nil:
			uids.Insert(spec.Child.UID)
		case spec.Instance != nil:
			uids.Insert(spec.Instance.UID)
		default:
			for _, b := range l.blueprints {
				if b.at.cluster.String() == spec.Export.Cluster && b.Name == spec.Blueprint {
					uids.Insert(b.UID)
				}
			}
		}
	}
	return uids
}

// checkOrphans finds objects with krop's labels that neither an inventory nor an Orphan names.
func (l *look) checkOrphans() {
	known := l.recorded()
	for _, b := range l.blueprints {
		if known.Has(b.UID) {
			l.report.drop(l.planeOf(b.at), b.at.String())
		}
	}
	if l.unreadable {
		l.notChecked("objects without instance", errors.New("some stored instances can't be decoded"))
		return
	}
	listed, stored := sets.New[location](), sets.New[types.UID]()
	for _, i := range l.instances {
		stored.Insert(i.UID)
		if move := i.Status.Composition.Move; move != nil {
			for _, row := range move.Resources {
				known.Insert(row.UID)
			}
		}
		for _, row := range i.Status.Composition.Resources {
			listed.Insert(i.child(row))
			known.Insert(row.UID)
		}
	}
	for at, object := range l.labelled {
		if !listed.Has(at) && !known.Has(object.GetUID()) && !inheritsLabels(at, object, stored) && !l.outlivesBinding(at, object) {
			l.checkUnlisted(at, object)
		}
	}
}

// outlivesBinding says whether a protected or kept child has stayed in a workspace that no longer binds its API. It is the consumer's
// own, but kcp goes on showing it for as long as it has the labels of the claims.
func (l *look) outlivesBinding(at location, object metav1.Object) bool {
	if facts := deletion.OfChild(object); !facts.Protected && !facts.Policy.Keeps() {
		return false
	}
	for export := range l.exports {
		named := strings.TrimSuffix(v1alpha1.InstanceKey{Export: export, Cluster: at.cluster}.String(), "/")
		if _, bound := l.bindings[export][at.cluster]; !bound && strings.HasPrefix(object.GetAnnotations()[v1alpha1.AnnotationInstance], named) {
			return true
		}
	}
	return false
}

// inheritsLabels says whether the sweep ignores the object as one that a controller has made. In a consumer's workspace it records all.
func inheritsLabels(at location, object metav1.Object, instances sets.Set[types.UID]) bool {
	labels := object.GetLabels()
	parent := types.UID(labels[v1alpha1.LabelInstanceUID])
	namesAbsent := !instances.Has(parent) && object.GetAnnotations()[v1alpha1.AnnotationInstance] != ""
	return at.cluster.String() != labels[v1alpha1.LabelConsumerCluster] && deletion.InheritsMarks(object, parent, namesAbsent)
}

// checkUnlisted reports an object unless it belongs to another krop that shares the host or kcp.
func (l *look) checkUnlisted(at location, object metav1.Object) {
	labels := object.GetLabels()
	_, ofProvider := l.providers[logicalcluster.Name(labels[v1alpha1.LabelProviderCluster])]
	switch onHost := at.cluster == ""; {
	case onHost && labels[v1alpha1.LabelInstallation] == l.config.Installation, !onHost && ofProvider:
		l.addUnlisted(at, object, "it carries krop's labels, and no instance lists it")
	case ofProvider:
		l.addUnlisted(at, object, "it was written for a provider of this krop with another storage, which may have been lost")
	}
}

// addUnlisted reports an object with the instance that it names. Users can write that, so it is cut and escaped.
func (l *look) addUnlisted(at location, object metav1.Object, message string) {
	named := strconv.QuoteToGraphic(engine.Truncated(object.GetAnnotations()[v1alpha1.AnnotationInstance]))
	l.record(Difference{
		Problem: Orphaned, Plane: l.planeOf(at), Object: at.String(), Instance: named[1 : len(named)-1], Message: message, Action: actions[Orphaned],
	})
}
