package crossplane

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

// collision is a way in which the children of two consumers can meet on the host.
type collision struct {
	// message takes the objects, and where the value comes from.
	message string
	// values returns those that must differ between consumers.
	values func(*builder, *object) []fieldValue
}

const useIdentity = ": build it from the composite's metadata.name"

const useIsolate = ". Or import without --isolate=false"

var collisions = []collision{
	{"the name of %s %s, so only one consumer can have it" + useIdentity, (*builder).sharedNames},
	{"the external name of %s %s, so two consumers can mean the same external resource" + useIdentity, (*builder).externalNames},
	{"a selector's label in %s %s, so it can match another consumer's object: add matchControllerRef, or the label " + v1alpha1.LabelClaimNamespace, (*builder).selectorLabels},
	{"the name of the connection Secret of %s %s, so two consumers can mean the same Secret" + useIdentity, (*builder).writtenSecrets},
	{"a reference to a Secret in %s %s, so a consumer can name any Secret on the host: take its namespace from the claim, or its name from the composite's", (*builder).readSecrets},
}

var sharedOrigins = [...]string{fromAuthor: "is constant", fromConsumer: "is chosen by consumers"}

// warnOfCollisions gives one warning for all objects with the same fault.
func (b *builder) warnOfCollisions(c *composition) {
	for _, kind := range collisions {
		for from, cause := range sharedOrigins {
			b.warnOfValues(c, kind, cause, func(v fieldValue) bool { return v.origin == origin(from) && !v.isolable })
		}
		if !b.Isolate {
			kind.message += useIsolate
			b.warnOfValues(c, kind, sharedOrigins[fromConsumer], func(v fieldValue) bool { return v.isolable })
		}
	}
}

func (b *builder) warnOfValues(c *composition, kind collision, cause string, isMeant func(fieldValue) bool) {
	var at, titles []string
	for _, o := range c.objects {
		if b.onHost(o.gvk) && !slices.Contains(titles, o.title()) && slices.ContainsFunc(kind.values(b, o), isMeant) {
			at, titles = append(at, o.at), append(titles, o.title())
		}
	}
	if len(at) > 0 {
		b.note(c.object, at[0], fmt.Sprintf(kind.message, strings.Join(titles, ", "), cause))
	}
}

// withIsolable takes a value of a selector or of a reference that the server can change.
func withIsolable(v fieldValue) fieldValue {
	v.isolable = v.origin == fromConsumer && !disguise.MatchString(v.source)
	return v
}

// isShared says that the object is in no isolated namespace, and is none itself.
func (b *builder) isShared(o *object) bool {
	return o.gvk != namespaceKind && (!b.isNamespaced(o.gvk) || b.literalNamespace(o) != "")
}

func (b *builder) sharedNames(o *object) []fieldValue {
	if !b.isShared(o) {
		return nil
	}
	return o.get("metadata.name")
}

func (b *builder) externalNames(o *object) []fieldValue {
	policies := o.below("spec.managementPolicies").values
	if !b.isManaged(o.gvk) || len(policies) == 1 && policies[0].text == "Observe" {
		return nil
	}
	if names := o.get("metadata.annotations." + v1alpha1.AnnotationExternalName); len(names) > 0 || b.isShared(o) {
		return names
	}
	return o.get("metadata.name") // the default of most providers
}

var (
	selectorPath  = regexp.MustCompile(`^(spec\.(?:forProvider|initProvider)\..*Selector)\.matchLabels`)
	secretRefPath = regexp.MustCompile(`^(spec\..*[sS]ecret(?:Key)?Ref)(\.name|\.namespace)?$`)
	// disguise matches the functions of templates after which the server doesn't recognise a consumer's value.
	disguise = regexp.MustCompile(`\b(sha\d+sum|adler32sum|b(32|64)(enc|dec)|trunc|substr|trim(Prefix|Suffix|All)|replace|split\w*|(mustR|r)egex\w+|abbrev\w*|initials)\b`)
)

func (b *builder) selectorLabels(o *object) (values []fieldValue) {
	for _, v := range o.values {
		match := selectorPath.FindStringSubmatch(v.path)
		if match == nil || composite.IsPayload(v.path) || !b.isShared(o) || o.literal(match[1]+".matchControllerRef") == "true" {
			continue
		}
		values = append(values, withIsolable(strongest(append(o.below(match[1]+".matchLabels").values, v))))
	}
	return values
}

// strongest returns the value that tells consumers apart best.
func strongest(values []fieldValue) fieldValue {
	return slices.MaxFunc(values, func(a, b fieldValue) int { return int(a.origin - b.origin) })
}

// secretAt returns the name and the namespace in a reference, unless one of them keeps consumers apart.
func (b *builder) secretAt(o *object, path string) []fieldValue {
	names, namespaces := o.get(path+".name"), o.get(path+".namespace")
	if len(names) == 0 || len(namespaces) == 0 && !b.isShared(o) {
		return nil
	}
	if len(namespaces) == 0 { // the Secret is beside the object
		return []fieldValue{strongest(names)}
	}
	return []fieldValue{withIsolable(strongest(slices.Concat(names, namespaces)))}
}

func (b *builder) writtenSecrets(o *object) []fieldValue {
	return b.secretAt(o, "spec.writeConnectionSecretToRef")
}

// readSecrets leaves out constant references: the author means to share such a Secret.
func (b *builder) readSecrets(o *object) (values []fieldValue) {
	for _, v := range o.values {
		if match := secretRefPath.FindStringSubmatch(v.path); match != nil && v.origin == fromConsumer && !composite.IsPayload(v.path) {
			values = append(values, b.secretAt(o, match[1])...)
		}
	}
	return values
}
