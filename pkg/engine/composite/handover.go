package composite

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/json"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const (
	// HandoverNamespace is the namespace of the provider's workspace that has the Secrets of handovers.
	HandoverNamespace = metav1.NamespaceDefault
	// LabelHandover marks these Secrets. Templates and functions can't set it, so no consumer can have a blueprint write one.
	LabelHandover = v1alpha1.Prefix + "handover"

	handoverEntry = "handover.json"
)

// Handover gives the resources of one composite of Crossplane, or the objects that api-syncagent has made for one order, to the instance
// with one key. It takes two rights: the Secret with the
// handover is in the provider's workspace, and each object on the host has v1alpha1.AnnotationReleasedBy with the key. The server only
// reads the Secret.
type Handover struct {
	// Instance is the key of the instance, as a string.
	Instance string `json:"instance"`
	// Host is the provider's Host that has the objects; empty for the administrator's.
	Host      string                     `json:"host,omitempty"`
	Composite v1alpha1.CompositeIdentity `json:"composite"`
	// Spec and Status are the composite's. Compositions pass values through the status, and parents read both.
	Spec   map[string]any `json:"spec,omitempty"`
	Status map[string]any `json:"status,omitempty"`
	// Details is the data of a legacy composite's own connection Secret. Functions may keep a password there.
	Details map[string][]byte `json:"details,omitempty"`
	// Objects are the composed resources, by their keys in the pipeline. For templates, the keys are the ids of resources.
	Objects map[string]HandedObject `json:"objects"`
}

// IsForTemplates says whether the objects are for templates, and not for a pipeline. Composite then has their names.
func (h *Handover) IsForTemplates() bool { return len(KeptNames(&h.Composite)) > 0 }

// HandedObject is a composed resource as it is on the host.
type HandedObject struct {
	APIVersion string    `json:"apiVersion"`
	Kind       string    `json:"kind"`
	Resource   string    `json:"resource"`
	Namespace  string    `json:"namespace,omitempty"`
	Name       string    `json:"name"`
	UID        types.UID `json:"uid"`
	// Export is set for a nested composite: the provider's APIExport that serves its kind. It has a handover of its own, to NestedKey.
	Export string `json:"export,omitempty"`
}

// GVR is the object's resource.
func (o HandedObject) GVR() schema.GroupVersionResource {
	return schema.FromAPIVersionAndKind(o.APIVersion, o.Kind).GroupVersion().WithResource(o.Resource)
}

// NestedKey is the key of the instance that a nested composite becomes.
func (o HandedObject) NestedKey(parent v1alpha1.InstanceKey) v1alpha1.InstanceKey {
	key := parent
	key.Export.Name, key.Name = o.Export, o.Name
	if o.Namespace == "" || parent.Namespace == "" {
		key.Namespace = o.Namespace
	}
	return key
}

// HandoverName is the name of the Secret for an instance's key.
func HandoverName(instance string) string {
	hash := sha256.Sum256([]byte(instance))
	return "krop-handover-" + hex.EncodeToString(hash[:16])
}

// Secret returns the object that stores the handover.
func (h *Handover) Secret() (*unstructured.Unstructured, error) {
	if err := h.validate(); err != nil {
		return nil, err
	}
	content, err := json.Marshal(h)
	if err != nil {
		return nil, fmt.Errorf("encoding the handover: %w", err)
	}
	secret := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "Secret", "data": map[string]any{handoverEntry: base64.StdEncoding.EncodeToString(content)},
	}}
	secret.SetNamespace(HandoverNamespace)
	secret.SetName(HandoverName(h.Instance))
	source := "crossplane"
	if h.IsForTemplates() {
		source = "api-syncagent"
	}
	secret.SetLabels(map[string]string{LabelHandover: source})
	return secret, nil
}

// HandoverIn returns the handover in a Secret; nil if the Secret lacks LabelHandover.
func HandoverIn(secret *unstructured.Unstructured) (*Handover, error) {
	if secret.GetLabels()[LabelHandover] == "" {
		return nil, nil
	}
	if secret.GetLabels()[v1alpha1.LabelInstanceUID] != "" || secret.GetAnnotations()[v1alpha1.AnnotationReleasedBy] != "" {
		return nil, errors.New("an instance has written the handover")
	}
	encoded, _, _ := unstructured.NestedString(secret.Object, "data", handoverEntry)
	content, err := base64.StdEncoding.DecodeString(encoded)
	handover := &Handover{}
	if err != nil || json.Unmarshal(content, handover) != nil { // their errors may quote the content
		return nil, fmt.Errorf("the entry %s is not a handover", handoverEntry)
	}
	if secret.GetName() != HandoverName(handover.Instance) {
		return nil, errors.New("the handover is for another instance")
	}
	return handover, handover.validate()
}

func (h *Handover) validate() error {
	if h.Instance == "" || h.Composite.Name == "" || h.Composite.UID == "" {
		return errors.New("a handover needs the instance's key, and the composite's name and uid")
	}
	for key, o := range h.Objects {
		if key == "" || o.APIVersion == "" || o.Kind == "" || o.Resource == "" || o.Name == "" || o.UID == "" {
			return fmt.Errorf("object %q of the handover needs a key, apiVersion, kind, resource, name and uid", key)
		}
		if h.IsForTemplates() && o.Namespace != h.Composite.Namespace { // or the annotation would not prove the right to that namespace
			return fmt.Errorf("object %q of the handover is in another namespace", key)
		}
	}
	return nil
}
