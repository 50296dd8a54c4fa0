package sql

import (
	"encoding/json"

	"github.com/crossplane/crossplane-runtime/v2/pkg/resource"
	xp "github.com/crossplane/crossplane/apis/v2/core/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
)

// A scheme needs a Go type for each kind. These tell the types apart.
type (
	database struct{}
	user     struct{}
	grant    struct{}
	kind     interface{ database | user | grant }
)

// Settings are the fields of spec.forProvider that reach the external object. Each CRD has some of them.
type Settings struct {
	Region     string `json:"region"`
	Comment    string `json:"comment,omitempty"`
	Size       int    `json:"size,omitempty"`
	DatabaseID string `json:"databaseId,omitempty"`
	Privilege  string `json:"privilege,omitempty"`
	Database   string `json:"database,omitempty"`
	User       string `json:"user,omitempty"`
}

type parameters[R xp.Reference | xp.NamespacedReference, S xp.Selector | xp.NamespacedSelector] struct {
	Settings         `json:",inline"`
	DatabaseRef      *R `json:"databaseRef,omitempty"`
	DatabaseSelector *S `json:"databaseSelector,omitempty"`
	UserRef          *R `json:"userRef,omitempty"`
	UserSelector     *S `json:"userSelector,omitempty"`
}

// Status is that of all kinds.
type Status struct {
	xp.ManagedResourceStatus `json:",inline"`
	AtProvider               struct {
		ID string `json:"id,omitempty"`
	} `json:"atProvider"`
}

func (s *Status) setID(id string) { s.AtProvider.ID = id }

// object is a managed resource of any kind and scope.
type object interface {
	resource.Managed
	settings() Settings
	setID(string)
}

// legacy is a cluster-scoped managed resource, as in Crossplane v1.
type legacy[K kind] struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		xp.ClusterManagedResourceSpec `json:",inline"`
		ForProvider                   parameters[xp.Reference, xp.Selector] `json:"forProvider"`
	} `json:"spec"`
	Status `json:"status"`
}

func (m *legacy[K]) settings() Settings                            { return m.Spec.ForProvider.Settings }
func (m *legacy[K]) DeepCopyObject() runtime.Object                { return copyInto(&legacy[K]{}, m) }
func (m *legacy[K]) GetDeletionPolicy() xp.DeletionPolicy          { return m.Spec.DeletionPolicy }
func (m *legacy[K]) SetDeletionPolicy(p xp.DeletionPolicy)         { m.Spec.DeletionPolicy = p }
func (m *legacy[K]) GetManagementPolicies() xp.ManagementPolicies  { return m.Spec.ManagementPolicies }
func (m *legacy[K]) SetManagementPolicies(p xp.ManagementPolicies) { m.Spec.ManagementPolicies = p }
func (m *legacy[K]) GetProviderConfigReference() *xp.Reference     { return m.Spec.ProviderConfigReference }
func (m *legacy[K]) SetProviderConfigReference(r *xp.Reference)    { m.Spec.ProviderConfigReference = r }

func (m *legacy[K]) GetWriteConnectionSecretToReference() *xp.SecretReference {
	return m.Spec.WriteConnectionSecretToReference
}

func (m *legacy[K]) SetWriteConnectionSecretToReference(r *xp.SecretReference) {
	m.Spec.WriteConnectionSecretToReference = r
}

// namespaced is a managed resource as in Crossplane v2.
type namespaced[K kind] struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		xp.ManagedResourceSpec `json:",inline"`
		ForProvider            parameters[xp.NamespacedReference, xp.NamespacedSelector] `json:"forProvider"`
	} `json:"spec"`
	Status `json:"status"`
}

func (m *namespaced[K]) settings() Settings             { return m.Spec.ForProvider.Settings }
func (m *namespaced[K]) DeepCopyObject() runtime.Object { return copyInto(&namespaced[K]{}, m) }

func (m *namespaced[K]) GetManagementPolicies() xp.ManagementPolicies {
	return m.Spec.ManagementPolicies
}

func (m *namespaced[K]) SetManagementPolicies(p xp.ManagementPolicies) { m.Spec.ManagementPolicies = p }

func (m *namespaced[K]) GetProviderConfigReference() *xp.ProviderConfigReference {
	return m.Spec.ProviderConfigReference
}

func (m *namespaced[K]) SetProviderConfigReference(r *xp.ProviderConfigReference) {
	m.Spec.ProviderConfigReference = r
}

func (m *namespaced[K]) GetWriteConnectionSecretToReference() *xp.LocalSecretReference {
	return m.Spec.WriteConnectionSecretToReference
}

func (m *namespaced[K]) SetWriteConnectionSecretToReference(r *xp.LocalSecretReference) {
	m.Spec.WriteConnectionSecretToReference = r
}

type list[T object] struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata"`
	Items           []T `json:"items"`
}

func (l *list[T]) DeepCopyObject() runtime.Object { return copyInto(&list[T]{}, l) }

func (l *list[T]) GetItems() []resource.Managed {
	items := make([]resource.Managed, len(l.Items))
	for i, item := range l.Items {
		items[i] = item
	}
	return items
}

// copyInto goes through JSON, since the generator of deep copies does not know type parameters.
func copyInto(empty, from runtime.Object) runtime.Object {
	encoded, err := json.Marshal(from)
	utilruntime.Must(err)
	utilruntime.Must(json.Unmarshal(encoded, empty))
	return empty
}
