// Package composite has the rules by which an instance stands for a composite resource of Crossplane. It has no client and no clock.
package composite

import (
	"cmp"
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// A tag makes a name unique. Its first half tells the names of one consumer apart. Its second half is a hash of the first and of the
// consumer's cluster, so a tag that is copied from another consumer counts as plain text.
//
// External objects are named after tags: how they are computed must never change.
const (
	// halfTag is 40 bits. Each try at another consumer's tag takes a new workspace, since nobody chooses the id of a cluster.
	halfTag = 8
	// maxName keeps names usable as DNS labels and label values.
	maxName = validation.DNS1123LabelMaxLength
)

var tagLike = regexp.MustCompile(fmt.Sprintf(`-[a-z2-7]{%d}`, 2*halfTag))

func sum(parts ...string) []byte {
	hash := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return hash[:]
}

func half(parts ...string) string {
	return strings.ToLower(base32.StdEncoding.EncodeToString(sum(parts...))[:halfTag])
}

// Source is an instance with all that its composite is derived from.
type Source struct {
	Provider, Consumer logicalcluster.Name
	Blueprint          string
	Instance           *unstructured.Unstructured
	// Composite has a kind and a scope.
	Composite v1alpha1.Composite
	// Shown returns the namespace that functions see for one that the consumer has chosen.
	Shown func(namespace string) string
}

// IsClaim says whether the instance is the claim of its composite.
func (s Source) IsClaim() bool {
	return s.Composite.Scope == v1alpha1.CompositeLegacyCluster && s.Instance.GetNamespace() != ""
}

// TakenOver returns the composite whose resources an instance has taken over; nil if there is none. Only krop writes a status.
func TakenOver(instance *unstructured.Unstructured) *v1alpha1.CompositeIdentity {
	fields, _, _ := unstructured.NestedMap(instance.Object, "status", "composition", "composite")
	var identity v1alpha1.CompositeIdentity
	if fields == nil || runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &identity) != nil || identity.Name == "" {
		return nil
	}
	return &identity
}

// Moved is TakenOver for an instance whose templates have taken the objects; nil for all others.
func Moved(instance *unstructured.Unstructured) *v1alpha1.CompositeIdentity {
	if identity := TakenOver(instance); len(KeptNames(identity)) > 0 {
		return identity
	}
	return nil
}

// KeptNames are the children of an identity, which may be nil.
func KeptNames(identity *v1alpha1.CompositeIdentity) map[string]string {
	if identity == nil || identity.Children == nil {
		return nil
	}
	return *identity.Children
}

// Identity returns that of the composite that the instance has taken over, or else a derived one. It has a name, a UID and a root. None of
// it depends on the instance's UID, so an instance that is applied again finds its external objects.
func (s Source) Identity() v1alpha1.CompositeIdentity {
	derived, taken := s.derived(), TakenOver(s.Instance)
	if taken == nil {
		return derived
	}
	taken.Namespace, taken.UID, taken.Root = cmp.Or(taken.Namespace, derived.Namespace), cmp.Or(taken.UID, derived.UID), cmp.Or(taken.Root, taken.Name)
	return *taken
}

func (s Source) derived() v1alpha1.CompositeIdentity {
	name, namespace, labels := s.Instance.GetName(), s.Instance.GetNamespace(), s.Instance.GetLabels()
	identity := v1alpha1.CompositeIdentity{Name: name, UID: s.uid()}
	if s.Composite.Scope == v1alpha1.CompositeNamespaced {
		identity.Namespace = s.Shown(namespace)
	}
	// Such a composite has only its name to tell it from those of the consumer's other namespaces.
	losesNamespace := namespace != "" && identity.Namespace == ""
	if losesNamespace || !s.IsUnique(name) || len(name) > maxName {
		identity.Name = s.Tagged(name, "")
	}
	identity.Root = identity.Name
	switch root := labels[v1alpha1.LabelComposite]; {
	case s.IsClaim():
		identity.ClaimName, identity.ClaimNamespace = name, s.Shown(namespace)
	case !losesNamespace && s.IsUnique(root):
		identity.Root = root
		if claim, in := labels[v1alpha1.LabelClaimName], labels[v1alpha1.LabelClaimNamespace]; claim != "" && len(validation.IsDNS1123Label(in)) == 0 {
			identity.ClaimName, identity.ClaimNamespace = claim, s.Shown(in)
		}
	}
	return identity
}

func (s Source) parts(more ...string) []string {
	return append([]string{s.Provider.String(), s.Blueprint, s.Consumer.String(), s.Instance.GetNamespace(), s.Instance.GetName()}, more...)
}

// uid has the version and the variant of the UUIDs that API servers make, since some external APIs check them.
func (s Source) uid() types.UID {
	b := sum(s.parts()...)
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return types.UID(fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:16]))
}

// Tagged returns as much of the prefix as fits, and the tag of the child with this key. The empty key is that of the composite itself.
func (s Source) Tagged(prefix, key string) string {
	tag := s.tag(half(s.parts(key)...))
	return cmp.Or(fit(prefix, maxName-len(tag)), "x") + tag
}

func fit(name string, length int) string {
	return strings.TrimRight(strings.ToValidUTF8(name[:min(len(name), length)], ""), "-.")
}

func (s Source) tag(first string) string { return "-" + first + half(s.Consumer.String(), first) }

func (s Source) isOwn(tag string) bool { return tag == s.tag(tag[1:1+halfTag]) }

// IsUnique says whether a name has a tag of this consumer.
func (s Source) IsUnique(name string) bool {
	return slices.ContainsFunc(tagLike.FindAllString(name, -1), s.isOwn)
}

// Untagged removes the consumer's tags from a name, so that names don't grow with each level of nesting.
func (s Source) Untagged(name string) string {
	return tagLike.ReplaceAllStringFunc(name, func(tag string) string {
		if s.isOwn(tag) {
			return ""
		}
		return tag
	})
}

// Labels are those that Crossplane gives a composite and its children.
func Labels(identity v1alpha1.CompositeIdentity) map[string]string {
	labels := map[string]string{v1alpha1.LabelComposite: identity.Root}
	if claim := identity.ClaimName; claim != "" && identity.ClaimNamespace != "" {
		if len(claim) > maxName {
			claim = fit(claim, maxName-1-halfTag) + "-" + half(claim)
		}
		labels[v1alpha1.LabelClaimName], labels[v1alpha1.LabelClaimNamespace] = claim, identity.ClaimNamespace
	}
	return labels
}
