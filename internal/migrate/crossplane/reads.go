package crossplane

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// environmentConfig is the kind that function-environment-configs asks for.
var environmentConfig = typeRef{APIVersion: "apiextensions.crossplane.io/v1beta1", Kind: "EnvironmentConfig"}

// readingInput is the input of function-environment-configs or function-extra-resources.
type readingInput struct {
	Spec struct {
		EnvironmentConfigs []readSource `json:"environmentConfigs"`
		ExtraResources     []readSource `json:"extraResources"`
		Policy             struct {
			Resolution string `json:"resolution"`
		} `json:"policy"`
	} `json:"spec"`
}

type readSource struct {
	typeRef
	Type      string  `json:"type"`
	Namespace string  `json:"namespace"`
	Ref       nameRef `json:"ref"`
	Selector  struct {
		MatchLabels []struct {
			Type  string `json:"type"`
			Key   string `json:"key"`
			Value string `json:"value"`
		} `json:"matchLabels"`
	} `json:"selector"`
}

func (in readingInput) inspect() findings {
	found := findings{complete: true, neverReady: true}
	for _, source := range slices.Concat(in.Spec.EnvironmentConfigs, in.Spec.ExtraResources) {
		r := requirement{Namespace: source.Namespace}
		r.APIVersion, r.Kind = cmp.Or(source.APIVersion, environmentConfig.APIVersion), cmp.Or(source.Kind, environmentConfig.Kind)
		if source.Type == "Selector" {
			for _, label := range source.Selector.MatchLabels {
				if label.Type == "Value" {
					r.MatchLabels = with(r.MatchLabels, label.Key, label.Value)
				}
			}
		} else if in.Spec.Policy.Resolution != "Optional" { // a reference by name waits for its object
			r.Name = source.Ref.Name
		}
		found.reads = append(found.reads, r)
	}
	return found
}

// addRead adds a resource that is only read, unless there is one like it. It returns the id.
func (b *builder) addRead(name string, resource v1alpha1.Resource) string {
	for _, known := range b.spec.Resources {
		if resource.ID = known.ID; reflect.DeepEqual(known, resource) {
			return known.ID
		}
	}
	id := b.add(name, resource)
	b.idOfKind[schema.FromAPIVersionAndKind(resource.ExternalRef.APIVersion, resource.ExternalRef.Kind)] = id
	return id
}

// addRequirement returns the id of a resource that reads the required objects.
func (b *builder) addRequirement(name string, r requirement, includeWhen []string) (id string, err error) {
	metadata := v1alpha1.ExternalRefMetadata{Namespace: r.Namespace, Name: r.Name}
	if r.Name == "" {
		if metadata.Selector.Raw, err = json.Marshal(metav1.LabelSelector{MatchLabels: r.MatchLabels}); err != nil {
			return "", err
		}
	}
	return b.addRead(name, v1alpha1.Resource{
		Target: b.targetOf(r.gvk()), IncludeWhen: includeWhen,
		ExternalRef: &v1alpha1.ExternalRef{APIVersion: r.APIVersion, Kind: r.Kind, Metadata: metadata},
	}), nil
}

// addReads lets the functions ask for objects while they run.
func (b *builder) addReads(reads []requirement, includeWhen []string, warn func(message string)) error {
	for _, r := range reads {
		name := "existing" + upperFirst(plural(r.Kind))
		if r.Name != "" {
			name = identifier(r.Name+"-"+r.Kind, "existing")
		}
		id, err := b.addRequirement(name, r, includeWhen)
		if err != nil {
			return err
		}
		if slices.Contains(b.spec.Pipeline.Reads, id) {
			continue
		}
		b.spec.Pipeline.Reads = append(b.spec.Pipeline.Reads, id)
		switch onHost := b.onHost(r.gvk()); {
		case onHost && r.Name == "" && len(r.MatchLabels) == 0 && (r.Namespace != "" || !b.isNamespaced(r.gvk())):
			warn(fmt.Sprintf("the resource %q reads every %s on the host: give it a selector for those that all consumers may use", id, r.Kind))
		case onHost && r.typeRef == environmentConfig:
			warn("the blueprint reads EnvironmentConfigs on the host: keep them there, and let krop get, list and watch them")
		}
	}
	return nil
}

// Advice says what to do with an object of Crossplane that is not converted; empty for other objects.
func Advice(object *unstructured.Unstructured) string {
	switch gvk := object.GroupVersionKind(); {
	case gvk.GroupKind() == environmentConfig.gvk().GroupKind():
		return "apply it on the host, where blueprints read it as " + environmentConfig.APIVersion
	case isUsage(gvk):
		return "to protect an instance, write a Usage of krop"
	case gvk.Group == packageKind.Group && gvk.Kind == ProviderPackage:
		return "run it with Crossplane on the host"
	default:
		return ""
	}
}
