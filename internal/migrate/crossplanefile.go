package migrate

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

const transfersFormat = "krop-migration-from-crossplane/1"

// transfers is the content of the file of a migration from Crossplane.
type transfers struct {
	Format    string              `json:"format"`
	Workspace logicalcluster.Name `json:"workspace"`
	// Host identifies Crossplane's cluster.
	Host      types.UID   `json:"host"`
	Transfers []*transfer `json:"transfers"`
}

type phase string

const (
	// phasePlanned lasts while Crossplane may change what is composed. So each run reads that anew.
	phasePlanned  phase = ""
	phasePaused   phase = "Paused"
	phaseReleased phase = "Released"
	phaseArrived  phase = "Arrived"
	phaseUndoing  phase = "Undoing"
)

// transfer moves one claim, or one outermost composite without a claim.
type transfer struct {
	Source *original     `json:"source"`
	Phase  phase         `json:"phase"`
	Root   *oldComposite `json:"root"`
	// File has the instance, if its consumer applies it.
	File string `json:"file,omitempty"`

	// isUntouched says that no earlier run has changed anything on the host.
	isUntouched bool
}

func (t *transfer) String() string { return t.Source.String() }

// oldComposite is a composite that becomes one instance.
type oldComposite struct {
	Key       v1alpha1.InstanceKey `json:"key"`
	Claim     *original            `json:"claim,omitempty"`
	Composite *original            `json:"composite"`
	// Handed become children, by their keys.
	Handed map[string]*original `json:"handed"`
	// Kept only lose their owner: connection Secrets, and Usages of other objects than the old composites.
	Kept []*original `json:"kept,omitempty"`
	// Secret has the composite's connection details, which stay out of the file.
	Secret *original `json:"secret,omitempty"`
	// Usages of old composites go with their owner.
	Usages   []*original                `json:"usages,omitempty"`
	Nested   []*oldComposite            `json:"nested,omitempty"`
	Instance *unstructured.Unstructured `json:"instance"`
	Handover *composite.Handover        `json:"handover"`
}

// all returns the composite and those in it, outermost first.
func (c *oldComposite) all() []*oldComposite {
	all := []*oldComposite{c}
	for _, nested := range c.Nested {
		all = append(all, nested.all()...)
	}
	return all
}

// owners returns the claim and all composites, each before those that it writes.
func (c *oldComposite) owners() (owners []*original) {
	if c.Claim != nil {
		owners = append(owners, c.Claim)
	}
	for _, each := range c.all() {
		owners = append(owners, each.Composite)
	}
	return owners
}

// dependents are the objects that would be deleted with the claim or the composite, apart from nested composites.
func (c *oldComposite) dependents() []*original {
	return slices.Concat(slices.Collect(maps.Values(c.Handed)), c.Kept, c.Usages)
}

func (c *oldComposite) isOwner(owner metav1.OwnerReference) bool {
	return owner.UID == c.Composite.Metadata.UID || c.Claim != nil && owner.UID == c.Claim.Metadata.UID
}

func (c *oldComposite) instanceAt() location {
	resource := schema.ParseGroupResource(c.Key.Export.Name).WithVersion(c.Instance.GroupVersionKind().Version)
	return location{v1alpha1.TargetConsumer, resource, c.Key.Namespace, c.Key.Name}
}

func (c *oldComposite) isDamaged() bool {
	return c == nil || c.Composite == nil || c.Instance == nil || c.Handover == nil || slices.Contains(c.dependents(), nil) ||
		slices.ContainsFunc(c.Nested, (*oldComposite).isDamaged)
}

// original is an object on the host as it was. The migration only changes metadata.
type original struct {
	location
	Kind     string            `json:"kind"`
	Metadata metav1.ObjectMeta `json:"metadata"`
}

func originalOf(resource schema.GroupVersionResource, object *unstructured.Unstructured) *original {
	annotations := object.GetAnnotations()
	delete(annotations, corev1.LastAppliedConfigAnnotation) // of a Secret, it has the content
	return &original{
		location: location{v1alpha1.TargetHost, resource, object.GetNamespace(), object.GetName()},
		Kind:     object.GetKind(),
		Metadata: metav1.ObjectMeta{
			UID: object.GetUID(), Labels: object.GetLabels(), Annotations: annotations, Finalizers: object.GetFinalizers(),
			OwnerReferences: object.GetOwnerReferences(), ManagedFields: object.GetManagedFields(),
		},
	}
}

func (o *original) String() string { return o.Kind + " " + qualified(o.Namespace, o.Name) }

func (o *original) gvk() schema.GroupVersionKind { return o.Resource.GroupVersion().WithKind(o.Kind) }

// wasPaused says whether somebody else than a migration had paused the object.
func (o *original) wasPaused() bool {
	return o.Metadata.Annotations[annotationPaused] == "true" && o.Metadata.Annotations[annotationMovedTo] == ""
}

func (s *transfers) identify() (logicalcluster.Name, bool) {
	return s.Workspace, s.Format == transfersFormat &&
		!slices.ContainsFunc(s.Transfers, func(t *transfer) bool { return t == nil || t.Source == nil || t.Root.isDamaged() })
}

func loadTransfers(file string, workspace logicalcluster.Name, host types.UID) (*transfers, error) {
	s := &transfers{}
	switch err := readDocument(file, workspace, s); {
	case errors.Is(err, fs.ErrNotExist), err == nil && len(s.Transfers) == 0:
		return &transfers{Format: transfersFormat, Workspace: workspace, Host: host}, nil
	case err != nil:
		return nil, err
	case s.Host != host:
		return nil, fmt.Errorf("%s is for the cluster %s, but --host-kubeconfig leads to %s", file, s.Host, host)
	}
	return s, nil
}
