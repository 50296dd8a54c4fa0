package operationplan

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/internal/kinds/operations/operationspec"
)

// checkReferences rejects an answer in which one object refers to another by a name that krop changes.
func checkReferences(all []Planned) error {
	for _, renamed := range all {
		if Fits(renamed.returnedName, renamed.Write.Name) {
			continue
		}
		to := referent{kind: renamed.Write.Kind, name: renamed.returnedName}
		for _, other := range all {
			if other.Key == renamed.Key || other.Write.Target != renamed.Write.Target || other.Write.Host != renamed.Write.Host {
				continue
			}
			if at := to.findIn(other.Object.Object, nil, ""); at != nil {
				return fmt.Errorf("object %q: %s refers to %s %q, whose name would get a hash of the run. In both places, append the suffix of the context %s, or set exactNames in spec.writes",
					other.Key, at, to.kind, to.name, runContext)
			}
		}
	}
	return nil
}

// referent is an object that others may refer to. No schema says which fields are references, so they are known by the conventions of
// Kubernetes' APIs. An equal text alone says nothing: functions name many things after their instance.
type referent struct{ kind, name string }

// freeKeys are the fields whose keys users choose.
var freeKeys = sets.New("labels", "annotations", "matchLabels", "selector", "nodeSelector", "data", "stringData")

// findIn returns the first field of a JSON value that is such a reference; nil if there is none. key is that of the value.
func (r referent) findIn(value any, at *field.Path, key string) *field.Path {
	switch typed := value.(type) {
	case string:
		if typed == r.name && r.isKindOf(key) {
			return at
		}
	case []any:
		for i, element := range typed {
			if found := r.findIn(element, at.Index(i), key); found != nil {
				return found
			}
		}
	case map[string]any:
		if kind, hasKind := typed["kind"]; typed["name"] == r.name && (kind == r.kind || !hasKind && r.isKindOf(key)) {
			return at.Child("name")
		}
		for _, inner := range sets.List(sets.KeySet(typed).Difference(freeKeys)) {
			if found := r.findIn(typed[inner], at.Child(inner), inner); found != nil {
				return found
			}
		}
	}
	return nil
}

// referenceEnding is what follows the kind in the name of a field.
var referenceEnding = regexp.MustCompile(`(Key)?(Name|Ref)?s?$`)

// isKindOf says whether a field is named after the last word of the kind, as secretKeyRef, claimName and imagePullSecrets are.
func (r referent) isKindOf(key string) bool {
	stem := strings.TrimSuffix(strings.ToLower(referenceEnding.ReplaceAllString(key, "")), "s")
	word := strings.TrimSuffix(strings.ToLower(r.kind[max(strings.LastIndexFunc(r.kind, unicode.IsUpper), 0):]), "s")
	return strings.HasSuffix(stem, word) || r.kind == operationspec.SecretKind.Kind && strings.HasSuffix(stem, "credential")
}
