package composite

import (
	"cmp"
	"maps"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

var (
	// selectorPath has the selectors that providers resolve among managed resources. Others select Pods, which lack krop's labels.
	selectorPath = regexp.MustCompile(`^spec\.(forProvider|initProvider)\..*Selector$`)
	payloadPath  = regexp.MustCompile(`^spec\.forProvider\.(manifest|values)(\.|$)`)
)

// IsPayload says whether a path is in what provider-kubernetes and provider-helm pass on. They resolve nothing there.
func IsPayload(path string) bool { return payloadPath.MatchString(path) }

// Namespaces are the isolated namespaces of one consumer.
type Namespaces interface {
	Namespace(ofConsumer string) string
	Has(onHost string) bool
}

// Isolator keeps what an instance's values refer to within its consumer. Not safe for concurrent use.
type Isolator struct {
	source   Source
	identity v1alpha1.CompositeIdentity
	origins  origins
	own      Namespaces
	produced map[types.NamespacedName]string
}

// NewIsolator takes a source whose instance lacks krop's marks. produced has the namespace to which each Secret of the answer goes.
func NewIsolator(source Source, own Namespaces, authored Authored, produced map[types.NamespacedName]string) *Isolator {
	return &Isolator{source: source, identity: source.Identity(), origins: originsOf(source, authored), own: own, produced: produced}
}

// Composed is an object of an answer, in its final namespace.
type Composed struct {
	Key string
	// Live is nil for a new child.
	Object, Live *unstructured.Unstructured
	// Shared says that the author lets it select anybody's objects, and read Secrets where they are named.
	Shared bool
}

// reference is a selector or a reference to a Secret, with what the existing child has in its place.
type reference struct {
	part
	live    part
	patched fieldPaths
}

// Isolate changes the child's object. It returns the isolated namespaces into which the child's provider may write Secrets.
func (i *Isolator) Isolate(child Composed) (namespaces []string) {
	live := map[string]part{}
	if child.Live != nil {
		for _, each := range specParts(child.Live) {
			live[each.path] = each
		}
	}
	patched := i.origins.patched(child.Key)
	for _, each := range specParts(child.Object) {
		ref := reference{each, live[each.path], patched}
		switch {
		case IsPayload(ref.path), ref.readsPayloadOf(child.Object):
		case selectorPath.MatchString(ref.path):
			isConfined := i.own.Has(child.Object.GetNamespace()) && ref.text("namespace") == ""
			if !child.Shared && !isConfined {
				i.confine(ref)
			}
		case ref.namesSecret():
			namespace := i.secretNamespace(ref, child.Shared)
			ref.fields["namespace"] = namespace
			// With a list, a consumer could have any number of namespaces created.
			if !ref.inList && i.own.Has(namespace) && len(validation.IsDNS1123Label(namespace)) == 0 {
				namespaces = append(namespaces, namespace)
			}
		}
	}
	return namespaces
}

func specParts(object *unstructured.Unstructured) []part {
	return partsOf(part{path: "spec", name: "spec"}, object.Object["spec"])
}

func (p part) text(field string) string {
	text, _ := p.fields[field].(string)
	return text
}

// matchLabels leaves out nulls, and what no API server accepts.
func (p part) matchLabels() labels.Set {
	written, _, _ := unstructured.NestedMap(p.fields, "matchLabels")
	set := labels.Set{}
	for key, value := range written {
		if text, is := value.(string); is {
			set[key] = text
		}
	}
	return set
}

func (p part) namesSecret() bool {
	isSecret := strings.Contains(strings.ToLower(p.name), "secret") || p.text("kind") == "Secret"
	return isSecret && p.text("name") != "" && p.text("namespace") != ""
}

// readsPayloadOf says whether a connection detail is read where the child's chart or manifest is installed. krop does not move that.
func (p part) readsPayloadOf(child *unstructured.Unstructured) bool {
	ofChart, _, _ := unstructured.NestedString(child.Object, "spec", "forProvider", "namespace")
	ofManifest, _, _ := unstructured.NestedString(child.Object, "spec", "forProvider", "manifest", "metadata", "namespace")
	return p.name == "connectionDetails" && p.text("namespace") == cmp.Or(ofChart, ofManifest)
}

func (i *Isolator) isChosen(ref reference, field string) bool {
	return ref.patched.overlap(ref.path+"."+field) || i.origins.isChosen(ref.name, entry{field, ref.text(field)})
}

func (i *Isolator) confine(selector reference) {
	if namespace := selector.text("namespace"); namespace != "" && !i.own.Has(namespace) && i.isChosen(selector, "namespace") {
		selector.fields["namespace"] = i.own.Namespace(namespace)
	}
	if i.hasChosenLabels(selector) {
		if selector.fields["matchLabels"] == nil {
			delete(selector.fields, "matchLabels")
		}
		// If matchLabels is no map, the API server rejects the child.
		_ = unstructured.SetNestedField(selector.fields, i.source.Consumer.String(), "matchLabels", v1alpha1.LabelConsumerCluster)
	}
}

func (i *Isolator) hasChosenLabels(selector reference) bool {
	wanted, present := selector.matchLabels(), selector.live.matchLabels()
	if len(wanted) == 0 { // it would match everybody's objects
		return true
	}
	// An edit of another field must not change what the selector matches.
	wasChosen := present.Has(v1alpha1.LabelConsumerCluster)
	delete(present, v1alpha1.LabelConsumerCluster)
	if maps.Equal(wanted, present) {
		return wasChosen
	}
	for key, value := range wanted {
		if i.origins.isChosen(selector.name, entry{key, value}) && !i.origins.isSetting(value) {
			return true
		}
	}
	return selector.patched.overlap(selector.path + ".matchLabels")
}

// secretNamespace returns the namespace to which a reference has to point.
func (i *Isolator) secretNamespace(ref reference, isShared bool) string {
	name, written := ref.text("name"), ref.text("namespace")
	if namespace, isProduced := i.produced[types.NamespacedName{Namespace: written, Name: name}]; isProduced {
		return namespace
	}
	isolated, present := i.own.Namespace(written), ref.live.text("namespace")
	hasSameNamespace := present == written || present == isolated
	isUnique := i.source.IsUnique(name) || strings.Contains(name, string(i.identity.UID))
	// A parent, or krop itself, may have put the author's namespace into the spec.
	mayBePassedOn := i.identity.Root != i.identity.Name || written == i.source.Composite.ConnectionSecretsNamespace
	switch {
	case i.own.Has(written):
		return written
	case hasSameNamespace && ref.live.text("name") == name: // an edit of another field must not move a password
		return present
	case isUnique && mayBePassedOn, isShared && ref.name != ConnectionField:
		return written
	case i.isChosen(ref, "namespace"):
		return isolated
	case isUnique || !i.isChosen(ref, "name"):
		return written
	}
	// The consumer has only given a name, and means a Secret beside the claim.
	for _, home := range []string{i.identity.Namespace, i.identity.ClaimNamespace} {
		if i.own.Has(home) {
			return home
		}
	}
	return isolated
}
