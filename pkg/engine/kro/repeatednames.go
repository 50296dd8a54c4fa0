package kro

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/kubernetes-sigs/kro/pkg/graph/fieldpath"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// writtenName identifies an object by the text of a template, with its expressions.
type writtenName struct{ namespace, name string }

func (r *resource) writtenName() writtenName {
	namespace, _, _ := unstructured.NestedString(r.object, "metadata", "namespace")
	name, _, _ := unstructured.NestedString(r.object, "metadata", "name")
	return writtenName{namespace, name}
}

// repeatedNames warns of references that repeat the name in another resource's template, and so lack its hash.
func (s *separation) repeatedNames() (warnings []engine.Warning) {
	for _, c := range s.children {
		for _, f := range c.fields {
			missed := s.referredBy(c, f)
			if len(missed) == 0 || slices.ContainsFunc(missed, func(other *resource) bool { return s.keepsName(other, f) }) {
				continue
			}
			var objects, repairs []string
			for _, other := range missed {
				objects = append(objects, fmt.Sprintf("the %s of resource %q", other.gvk().Kind, other.ID))
				repairs = append(repairs, other.finalName())
			}
			warning := engine.Warning{Field: below(c.body(), f.at).String(), Fault: c.fault("repeated name", f.path()), Message: s.about(c.resource, "", fmt.Sprintf(
				"this misses %s, whose name gets a hash: write %s%s", strings.Join(objects, " or "), strings.Join(repairs, " or "), orIsolate(missed[0])))}
			warnings = slices.CompactFunc(append(warnings, warning), func(a, b engine.Warning) bool { return a.Field == b.Field && a.Message == b.Message })
			if len(warnings) == maxNameWarnings {
				return warnings
			}
		}
	}
	return warnings
}

// keepsName says whether a field that repeats the written name of a resource finds its object.
func (s *separation) keepsName(r *resource, f textField) bool {
	if f.text == r.finalName() {
		return true
	}
	if r.isolated && r.isNamespace() {
		return f.path() == namespacePath || f.by == byKrop // krop changes these too
	}
	// An operator's clusterName may mean the name in the cluster's spec, which krop leaves alone.
	if !f.isReference() && !f.isInSection() && s.hasOutsideName(r, f.text) {
		return true
	}
	return !hasHashedNames(&s.graph.nodeOf(r).Node)
}

func (s *separation) hasOutsideName(r *resource, name string) bool {
	return slices.ContainsFunc(s.children, func(c *sharedChild) bool { return c.resource == r && slices.Contains(c.identities, name) })
}

// referredBy returns the siblings that a field may mean by their written name.
func (s *separation) referredBy(c *sharedChild, f textField) []*resource {
	if services := s.addressedBy(c, f); len(services) > 0 {
		return services
	}
	named := s.siblings(c, f.text, f.beside["namespace"])
	if len(named) == 0 || f.isObjectName() {
		return nil
	}
	if read := s.readSibling(c, f); read != nil {
		named = append(named, read) // the others have taken their names from it
	}
	if kind := f.statedKind(); kind != "" {
		return ofKind(named, kind)
	}
	if slices.ContainsFunc(named, f.suggests) {
		return slices.DeleteFunc(named, func(other *resource) bool { return !f.suggests(other) })
	}
	if f.noun().EndIn("backend") {
		return ofKind(named, serviceKind)
	}
	if f.saysReference() && !c.Shared && f.noun().Mean(knownkinds.AnyKind) {
		return named
	}
	return nil
}

// siblings returns the other resources that are written with a name. The namespace defaults to the child's.
func (s *separation) siblings(c *sharedChild, name, namespace string) []*resource {
	return slices.DeleteFunc(slices.Clone(s.byName[name]), func(other *resource) bool {
		isElsewhere := other.kind.Namespaced && other.writtenName().namespace != cmp.Or(namespace, c.writtenName().namespace)
		return other == c.resource || other.Target != c.Target || isElsewhere
	})
}

const serviceKind = "Service"

func ofKind(resources []*resource, kind string) []*resource {
	return slices.DeleteFunc(resources, func(r *resource) bool { return r.gvk().Kind != kind })
}

// statedKind is the kind beside a name, or its default.
func (f textField) statedKind() string {
	if f.steps[len(f.steps)-1] != "name" {
		return ""
	}
	if f.beside["kind"] != "" || f.around == nil {
		return f.beside["kind"]
	}
	kind, _ := f.around.Properties["kind"].Default.(string)
	return kind
}

// suggests says whether the name of a field points to the kind of a resource, as claimName does to PersistentVolumeClaim.
func (f textField) suggests(other *resource) bool {
	kind := other.gvk()
	domain, _, hasDomain := strings.Cut(f.steps[len(f.steps)-1], "/")
	switch {
	case hasDomain: // an operator's label or annotation
		return fate.IsCustom(kind.Group) && strings.HasSuffix("."+kind.Group, "."+domain)
	case f.isPayload() && !f.key(0).EndIn("name"), f.key(1).EndIn("volume", "container", "port") && len(f.key(0)) == 1:
		return false
	case f.noun().Mean(knownkinds.Object) && fate.IsCustom(kind.Group): // secretName means no SealedSecret
		return false
	}
	word := knownkinds.WordsOf(kind.Kind).Last()
	isNamedType := f.steps[len(f.steps)-1] == "name" && strings.EqualFold(f.beside["type"], word)
	return f.isAbout(kind.Kind) || isNamedType
}

// writtenAddress finds the host in a URL or a text: its start, a Service's name, its namespace, and what follows.
var writtenAddress = regexp.MustCompile(`(://|@)?((?:\$\{[^}]*\}|[\w-])+)(?:\.((?:\$\{[^}]*\}|[\w-])+))?(\.svc|:\d{2}|[.:@])?`)

// addressedBy returns the Services whose written name is the host of an address in the field.
func (s *separation) addressedBy(c *sharedChild, f textField) []*resource {
	if c.Shared {
		return nil
	}
	// The space keeps a URL's scheme from taking the colon.
	for _, match := range writtenAddress.FindAllStringSubmatch(strings.ReplaceAll(f.text, "://", " ://"), maxParts) {
		whole, start, name, namespace, end := match[0], match[1], match[2], match[3], match[4]
		services := ofKind(s.siblings(c, name, namespace), serviceKind)
		if len(services) == 0 || f.noun().Mean(knownkinds.Setting) {
			continue
		}
		wantsAddress := f.noun().Mean(knownkinds.Address) || knownkinds.WordsOf(f.beside["name"]).Mean(knownkinds.Address)
		isWholeAddress := wantsAddress && whole == f.text && whole != f.beside["name"]
		isInURL := start != "" && end == ""
		hasPortOrDomain := len(end) > 1
		if isWholeAddress || isInURL || hasPortOrDomain {
			return services
		}
	}
	return nil
}

// eachWritten visits the strings of a template, and what makes a selector without any, in a stable order.
func eachWritten(f textField, tree any, visit func(textField)) {
	switch v := tree.(type) {
	case string:
		f.text = v
		visit(f)
	case bool:
		if v && f.key(1).EndIn("selector") { // as in namespaceSelector: {any: true}
			visit(f)
		}
	case map[string]any:
		if len(v) == 0 {
			visit(f)
		}
		f.beside = make(map[string]string, len(v))
		for key := range v {
			f.beside[key], _ = v[key].(string)
		}
		for _, key := range slices.Sorted(maps.Keys(v)) {
			inner := f.into(key)
			inner.at = append(slices.Clone(f.at), fieldpath.NewNamedSegment(key))
			eachWritten(inner, v[key], visit)
		}
	case []any:
		for i, element := range v {
			inner := f.into(everyItem)
			inner.at = append(slices.Clone(f.at), fieldpath.NewIndexedSegment(i))
			eachWritten(inner, element, visit)
		}
	}
}
