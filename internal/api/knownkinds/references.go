package knownkinds

import "strings"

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

// IsSame says whether two references, such as those in two versions of an object, are in the same field and name the same.
func (r Reference) IsSame(other Reference) bool {
	return r.At.String() == other.At.String() && r.Namespace() == other.Namespace() && r.text(r.NameKey) == other.text(other.NameKey)
}

func (r Reference) text(key string) string {
	text, _ := r.Fields[key].(string)
	return text
}

// NameBeside says whether a path leads to the namespace of a reference, and returns the key of the name. has says whether the enclosing
// object can have a field. A lone namespace may be one of Vault or of a metric, and so may a parameter of a managed resource.
func NameBeside(at Path, has func(key string) bool) (nameKey string, isReference bool) {
	key, parent := at[len(at)-1], ""
	for _, step := range at[:len(at)-1] {
		if step != EachItem {
			parent = step
		}
	}
	prefix, isCompound := strings.CutSuffix(key, "Namespace")
	switch {
	case key == "namespace":
		isParameter := parent == "forProvider" || parent == "initProvider"
		return "name", !isParameter && (has("name") || WordsOf(parent).EndIn("ref", "reference", "selector", "secret"))
	case !isCompound:
		return "", false
	case has(prefix + "Name"):
		return prefix + "Name", true
	default:
		return prefix, has(prefix)
	}
}
