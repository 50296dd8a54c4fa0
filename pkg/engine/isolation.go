package engine

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// The name of an isolated namespace is krop-NAMESPACE--TAG, where the tag stands for provider and consumer. So the name alone says whose
// it is. No name that krop hashes for a child has two dashes there.
const (
	isolatedPrefix    = "krop"
	isolatedSeparator = "--"
	// isolatedRoom is what is left for the consumer's namespace.
	isolatedRoom = maxNameLength - len(isolatedPrefix+"-"+isolatedSeparator) - digestLength
)

var isolatedName = regexp.MustCompile(fmt.Sprintf(`^%s(-.+)?%s[a-z2-7]{%d}$`, isolatedPrefix, isolatedSeparator, digestLength))

// IsIsolatedNamespace says whether a name is that of anybody's isolated namespace.
func IsIsolatedNamespace(name string) bool {
	return strings.HasPrefix(name, isolatedPrefix) && isolatedName.MatchString(name)
}

// Isolation has the namespaces on a host that belong to one consumer of one provider. All blueprints of the provider share them.
type Isolation struct{ Provider, Consumer logicalcluster.Name }

func (i Isolation) suffix() string {
	return isolatedSeparator + digest(i.Provider.String(), i.Consumer.String())
}

// Namespace is the one on the host for a namespace of the consumer. Cluster-scoped instances have the empty one.
func (i Isolation) Namespace(ofConsumer string) string {
	if ofConsumer == "" {
		return isolatedPrefix + i.suffix()
	}
	if len(ofConsumer) > isolatedRoom {
		ofConsumer = shorten(ofConsumer, digest(ofConsumer), isolatedRoom)
	}
	return isolatedPrefix + "-" + ofConsumer + i.suffix()
}

// ofConsumer is the reverse of Namespace, unless that has shortened the name.
func (i Isolation) ofConsumer(onHost string) string {
	return strings.TrimPrefix(strings.TrimPrefix(strings.TrimSuffix(onHost, i.suffix()), isolatedPrefix), "-")
}

// Has says whether a namespace on the host is one of the consumer's.
func (i Isolation) Has(onHost string) bool {
	return IsIsolatedNamespace(onHost) && strings.HasSuffix(onHost, i.suffix())
}

// Labels are those of the consumer's namespaces on the host.
func (i Isolation) Labels() map[string]string {
	return map[string]string{v1alpha1.LabelIsolatedProvider: i.Provider.String(), v1alpha1.LabelIsolatedConsumer: i.Consumer.String()}
}

func (n naming) isolation() Isolation {
	return Isolation{Provider: n.program.Export.Cluster, Consumer: n.consumer}
}

var errOthersNamespace = errors.New("this namespace on the host belongs to another consumer")

// place changes the namespace of an object on the host to the one that the consumer has for it. Of a Namespace, that is its name.
func (n naming) place(node *Node, namespace, name *string) error {
	if node.isNamespace() {
		namespace = name
	}
	switch own := n.isolation(); {
	case node.Target != v1alpha1.TargetHost:
	case !node.Isolated && IsIsolatedNamespace(*namespace) && !own.Has(*namespace):
		return errOthersNamespace
	case !node.Isolated:
	case *namespace == "", *namespace == n.instance.GetNamespace():
		*namespace = n.onHost(n.instance.GetNamespace())
	case !node.mayMap(*namespace):
		return fmt.Errorf("%s is not the name of a namespace", Truncated(fmt.Sprintf("%q", *namespace)))
	default:
		*namespace = n.onHost(*namespace)
	}
	return nil
}

// onHost is the namespace that the consumer has for one of its own. An instance that was moved stays where its objects were.
func (n naming) onHost(namespace string) string {
	switch own := n.isolation(); {
	case n.moved != nil && n.moved.Namespace != "" && (namespace == n.instance.GetNamespace() || namespace == n.moved.Namespace):
		return n.moved.Namespace
	case own.Has(namespace) && namespace != n.instance.GetNamespace(): // an expression has read it from another child
		return namespace
	default:
		return own.Namespace(namespace)
	}
}

// mayMap says whether a name can stand for an isolated namespace. One that contains a composite's name may be too long only because of
// krop's hash, and is shortened anyway.
func (n *Node) mayMap(namespace string) bool {
	if n.Composed && len(namespace) > maxNameLength && !IsIsolatedNamespace(namespace) {
		namespace = shorten(namespace, digest(namespace), maxNameLength)
	}
	return len(validation.IsDNS1123Label(namespace)) == 0
}

// placeChild is place for a rendered object.
func (n naming) placeChild(node *Node, object *unstructured.Unstructured) error {
	namespace, name := object.GetNamespace(), object.GetName()
	if err := n.place(node, &namespace, &name); err != nil || !node.Isolated {
		return err
	}
	object.SetNamespace(namespace)
	if object.SetName(name); node.isNamespace() {
		labels := map[string]string{}
		maps.Copy(labels, object.GetLabels())
		maps.Copy(labels, n.isolation().Labels())
		object.SetLabels(labels)
	}
	return nil
}

func (n *Node) isNamespace() bool { return n.GVK.Group == "" && n.GVK.Kind == "Namespace" }
