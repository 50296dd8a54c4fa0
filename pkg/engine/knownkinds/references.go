package knownkinds

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
)

const namespaceKey = "namespace"

// Reference is a place in an object that names a namespace, and usually something in it.
type Reference struct {
	// At leads to the namespace.
	At Path
	// Fields are those of the enclosing object, and are not copied.
	Fields map[string]any
	// NameKey is the field that has the name; it need not exist.
	NameKey string
}

// Namespace is empty unless the field has a text.
func (r Reference) Namespace() string { return r.text(r.At[len(r.At)-1]) }

// SetNamespace changes the object.
func (r Reference) SetNamespace(namespace string) { r.Fields[r.At[len(r.At)-1]] = namespace }

// IsSame says whether a planned reference is in the same field as an existing one, and names the same.
func (r Reference) IsSame(other Reference) bool {
	isSamePlace := r.At.String() == other.At.String() && r.Namespace() == other.Namespace()
	return isSamePlace && r.text(r.NameKey) == other.text(other.NameKey) && !r.namesMoreThan(other)
}

// namesMoreThan says whether a field such as secretName has a name that the other lacks there. The reverse is no change: a default or
// a webhook may have added a name to an existing object.
func (r Reference) namesMoreThan(other Reference) bool {
	if r.At[len(r.At)-1] != namespaceKey {
		return false
	}
	for key := range r.Fields {
		if name := r.text(key); name != "" && name != other.text(key) && namesObject(key) {
			return true
		}
	}
	return false
}

func namesObject(key string) bool { return WordsOf(key).IsNameOf(Namespaced) }

func (r Reference) text(key string) string {
	text, _ := r.Fields[key].(string)
	return text
}

// NameBeside says whether a path leads to the namespace of a reference, and returns the key of the name. keys are the fields that the
// enclosing object can have. A lone namespace may be one of Vault or of a metric, and so may a parameter of a managed resource.
func NameBeside(at Path, keys sets.Set[string]) (nameKey string, isReference bool) {
	key, parent := at[len(at)-1], ""
	for _, step := range at[:len(at)-1] {
		if step != EachItem {
			parent = step
		}
	}
	prefix, isCompound := strings.CutSuffix(key, "Namespace")
	switch {
	case key == namespaceKey:
		isParameter := parent == "forProvider" || parent == "initProvider"
		hasName := keys.Has("name") || slices.ContainsFunc(keys.UnsortedList(), namesObject)
		isReference = hasName || WordsOf(parent).EndIn("ref", "reference", "selector", "secret")
		return "name", isReference && !isParameter
	case !isCompound:
		return "", false
	case keys.Has(prefix + "Name"):
		return prefix + "Name", true
	default:
		return prefix, keys.Has(prefix)
	}
}

// IsAboutNamespaces says whether a field may name or select namespaces of Kubernetes. keys are as for NameBeside.
func IsAboutNamespaces(key string, keys sets.Set[string]) bool {
	isForeign := func(other string) bool { return WordsOf(other).IsNameOf(Foreign) }
	if key == namespaceKey && slices.ContainsFunc(keys.UnsortedList(), isForeign) {
		return false
	}
	return slices.ContainsFunc(WordsOf(key), func(word string) bool { return strings.Contains(word, namespaceKey) && word != "namespaced" })
}

// Widens says whether a switch about namespaces reaches more of them, as watchAllNamespaces does and createNamespace does not.
func Widens(key string) bool {
	return slices.ContainsFunc(WordsOf(key), func(word string) bool { return slices.Contains(vocabulary()[Widening], word) })
}
