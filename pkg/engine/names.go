package engine

import (
	"cmp"
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

const (
	// maxNameLength keeps names usable as DNS labels and label values, whatever the kind.
	maxNameLength = 63
	// digestLength is 65 bits: nobody finds another tenant's name by trying.
	digestLength = 13
)

// digestEncoding gives letters and digits that every kind of name allows.
var digestEncoding = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

// digest hashes the parts, each delimited so that no two lists of parts read the same.
func digest(parts ...string) string {
	hash := sha256.New()
	for _, part := range parts {
		hash.Write([]byte(part))
		hash.Write([]byte{0})
	}
	return digestEncoding.EncodeToString(hash.Sum(nil))[:digestLength]
}

// shorten joins as much of the prefix as fits with the suffix.
func shorten(prefix, suffix string, length int) string {
	if room := length - len(suffix) - 1; len(prefix) > room {
		prefix = prefix[:room]
	}
	prefix = strings.TrimRight(strings.ToValidUTF8(prefix, ""), "-._:")
	if prefix == "" {
		return suffix
	}
	return prefix + "-" + suffix
}

// FieldManager is the field manager that an instance's children are applied with.
func FieldManager(instanceUID types.UID) string {
	return v1alpha1.FieldManagerPrefix + string(instanceUID)
}

// BlueprintLabel is the value of LabelBlueprint: the name, or a prefix and a hash of it if it is
// longer than a label value may be.
func BlueprintLabel(name string) string {
	if len(name) <= maxNameLength {
		return name
	}
	return shorten(name, digest(name), maxNameLength)
}

// fixedNames are resources whose API servers require certain names. Their children keep the name in the template. If two instances
// use the same name, the second one gets a conflict.
var fixedNames = map[schema.GroupResource]bool{
	{Group: "apiextensions.k8s.io", Resource: "customresourcedefinitions"}: true,
	{Group: "apiregistration.k8s.io", Resource: "apiservices"}:             true,
	{Group: "apis.kcp.io", Resource: "apiresourceschemas"}:                 true,
}

// hashesNames says whether krop makes the names of the node's children unique.
func (n *Node) hashesNames() bool {
	return n.Target != v1alpha1.TargetConsumer && !n.Isolated && !n.Composed && !n.Naming.Exact && !fixedNames[n.GVR.GroupResource()]
}

// HasExactNames says whether the node's children have the names of the template on a plane that consumers share.
func (n *Node) HasExactNames() bool {
	return !n.External && n.Target != v1alpha1.TargetConsumer && !n.hashesNames()
}

// FitsName says whether names of this length have room for all of the prefix and the hash.
func FitsName(prefix string, length int) bool { return len(prefix)+1+digestLength <= length }

// naming gives children their names. Consumers share the provider's workspace, and providers share the host. So names there contain
// a hash of everything that identifies an instance.
type naming struct {
	program  *Program
	consumer logicalcluster.Name
	instance *unstructured.Unstructured
	// moved is nil unless the instance's templates have taken over objects on the host.
	moved *v1alpha1.CompositeIdentity
}

// child returns the name of a node's child. name is the one in the template.
func (n naming) child(node *Node, name string) string {
	if node.BeforeDeletion > 0 { // what an earlier instance of this name has left must not pass for this one's backup
		suffix := digest(n.consumer.String(), string(n.instance.GetUID()), string(node.ID), name)
		return shorten(node.Naming.Prefix+name, suffix, cmp.Or(int(node.Naming.MaxLength), maxNameLength))
	}
	if n.moved != nil && node.Target == v1alpha1.TargetHost && !node.Collection {
		if handed := composite.KeptNames(n.moved)[n.program.FirstIDs.Of(string(node.ID))]; handed != "" {
			return handed
		}
	}
	if !node.hashesNames() {
		return name
	}
	if kept, is := n.kept(node, name); is {
		return kept
	}
	return shorten(node.Naming.Prefix+name, digest(
		n.program.Export.Cluster.String(), n.program.Blueprint,
		n.consumer.String(), n.instance.GetNamespace(), n.instance.GetName(),
		n.program.FirstIDs.Of(string(node.ID)), name,
	), cmp.Or(int(node.Naming.MaxLength), maxNameLength))
}

// maxObjectName is how long the name of a cluster-scoped object may be.
const maxObjectName = 253

// RevisionName is the name of a blueprint's GraphRevision: databases-r3.
func RevisionName(blueprint string, revision int64) string {
	suffix := fmt.Sprintf("-r%d", revision)
	if len(blueprint)+len(suffix) <= maxObjectName {
		return blueprint + suffix
	}
	return shorten(blueprint, digest(blueprint), maxNameLength) + suffix
}
