package engine

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// What the two editions alone can prove needs no plan. That matters twice: a large fleet can't be planned within one request, and an
// instance that waits has no value for a name that reads the awaited resource.

// selection matches an identifier with the fields that follow it, such as schema.spec.?size.
var selection = regexp.MustCompile(`\w+(\.\??\w+)*`)

// reads judges text that both editions have in one resource.
type reads struct {
	edit
	// dependencies are all that the resource has in either edition.
	dependencies []v1alpha1.NodeID
	// changed says that the objects of any of them may change.
	changed bool
	// sameNames are the answers of keepsName.
	sameNames map[v1alpha1.NodeID]bool
}

// mayDiffer says whether the expressions in a text may have other values after the edit. If one reads more of a dependency than its
// name, each change of any dependency counts.
func (r reads) mayDiffer(text string) bool {
	start, end := strings.Index(text, "${"), strings.LastIndex(text, "}")
	if start < 0 || end < start {
		return false
	}
	return slices.ContainsFunc(selection.FindAllString(text[start:end], -1), func(read string) bool {
		path := strings.Split(strings.ReplaceAll(read, "?", ""), ".")
		if r.isSame(path) {
			return false
		}
		if r.reshaped && strings.Contains(read, "schema") {
			return true
		}
		// In JSON, an escape such as \n may stand directly before the id.
		return r.changed && slices.ContainsFunc(r.dependencies, func(id v1alpha1.NodeID) bool { return strings.HasSuffix(path[0], string(id)) })
	})
}

// mayRename says whether the same identity may stand for other objects after the edit.
func (r reads) mayRename(of objectIdentity) bool {
	rest, _ := json.Marshal(objectIdentity{ForEach: of.ForEach, Naming: of.Naming})
	return slices.ContainsFunc([]string{of.APIVersion, of.Kind, of.Namespace, of.Name, string(rest)}, r.mayDiffer)
}

// isSame says whether a selection is known to keep its value.
func (r reads) isSame(path []string) bool {
	switch {
	case len(path) < 2:
		return false
	case path[0] == "schema":
		return path[1] == "metadata" || r.keepsField(path[1:])
	case len(path) > 2 && path[1] == "metadata" && (path[2] == "name" || path[2] == "namespace"):
		return r.keepsName(v1alpha1.NodeID(path[0]))
	default:
		return false
	}
}

// keepsName says whether a dependency is a child that has the same name and namespace in both editions.
func (r reads) keepsName(id v1alpha1.NodeID) bool {
	if same, isKnown := r.sameNames[id]; isKnown {
		return same
	}
	r.sameNames[id] = false // literal text in its name may look like a read of itself
	if !r.before.isRequiredChild(id) || !r.after.isRequiredChild(id) || !r.keepsIdentity(id) {
		return false
	}
	r.sameNames[id] = !r.mayRename(identityOf(r.after.resource(id)))
	return r.sameNames[id]
}

// isRequiredChild says whether a template names the resource's objects, and its readers are left out with it.
func (e Edition) isRequiredChild(id v1alpha1.NodeID) bool {
	node := e.node(id)
	if node == nil || node.ID != id || node.External || node.Produced {
		return false
	}
	return !slices.ContainsFunc(e.Resources, func(reader v1alpha1.Resource) bool { return slices.Contains(reader.Optional, string(id)) })
}

// keepsIdentity says whether a resource that both editions have names its objects with the same text and rules.
func (e edit) keepsIdentity(id v1alpha1.NodeID) bool {
	was, is := e.before.resource(id), e.after.resource(e.after.CurrentID(id))
	if was == nil || is == nil || e.before.FirstIDs.Of(was.ID) != e.after.FirstIDs.Of(is.ID) {
		return false
	}
	sameIsolation := e.before.Isolates == e.after.Isolates && e.before.node(id).Isolated == e.after.node(id).Isolated
	return sameIsolation && equality.Semantic.DeepEqual(identityOf(was), identityOf(is))
}

// keepsField says whether both editions see the same value in a field of an instance. The path may go on into that value.
func (e edit) keepsField(path []string) bool {
	if e.before.APIVersion() != e.after.APIVersion() || e.before.readsConverted() || e.after.readsConverted() {
		return false
	}
	was, is := *specSchema(e.before.Program), *specSchema(e.after.Program)
	for _, name := range path {
		was, is = was.Properties[name], is.Properties[name]
		if !sameType(&was, &is) || !sameDefault(&was, &is) {
			return false
		}
		if isPlain(&was) && isPlain(&is) {
			return keepsAll(&was, &is, sameType) && keepsAll(&was, &is, sameDefault)
		}
	}
	return false
}

func (e Edition) readsConverted() bool { return e.kept() != nil && e.kept().ReadAs != nil }

// isPlain says whether a value has no fields that a rollback could hide: it is a scalar, or a list or a map of such values.
func isPlain(schema *apiextensionsv1.JSONSchemaProps) bool {
	switch {
	case schema == nil:
		return false
	case schema.Items != nil:
		return isPlain(schema.Items.Schema)
	case schema.AdditionalProperties != nil:
		return isPlain(schema.AdditionalProperties.Schema)
	default:
		return schema.Type != "" && schema.Type != "object"
	}
}

// mayRepeat says whether the runs of a resource with Overwrites may get another template.
func (r reads) mayRepeat(was, is *v1alpha1.Resource) bool {
	if !r.after.node(v1alpha1.NodeID(is.ID)).Overwrites {
		return false
	}
	return !equality.Semantic.DeepEqual(was.Template, is.Template) || r.mayDiffer(string(is.Template.Raw))
}
