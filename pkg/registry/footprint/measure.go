package footprint

import (
	"bytes"
	"cmp"
	"encoding/json"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

var (
	blueprints = schema.GroupResource{Group: v1alpha1.GroupVersion.Group, Resource: "resourcegraphdefinitions"}
	revisions  = schema.GroupResource{Group: v1alpha1.GroupVersion.Group, Resource: "graphrevisions"}
)

// measured is what the JSON of an object says about its memory.
type measured struct {
	// bytes is 0 for an object that was deleted.
	bytes int64
	// nesting is nil unless the object is the child of an instance.
	nesting *nesting
}

// nesting is what the marks of a nested instance say. Whoever can write the instance can write them.
type nesting struct {
	parent etcd.ObjectKey
	// root is the workspace of the outermost instance.
	root logicalcluster.Name
}

// measure counts the compiled expressions of a blueprint with the blueprint.
func measure(key etcd.ObjectKey, text []byte) measured {
	found := measured{bytes: estimate(text)}
	if key.Resource != blueprints && !bytes.Contains(text, []byte(v1alpha1.AnnotationInstance)) {
		return found
	}
	var object struct {
		Metadata struct {
			Annotations map[string]string `json:"annotations"`
		} `json:"metadata"`
		Spec json.RawMessage `json:"spec"`
	}
	if json.Unmarshal(text, &object) != nil {
		return found
	}
	if key.Resource == blueprints {
		found.bytes += ofExpressions(object.Spec)
	}
	if key.Resource.Group != blueprints.Group {
		found.nesting = nestingOf(key, object.Metadata.Annotations)
	}
	return found
}

// nestingOf only believes in a parent that can have a child there: one in the same workspace, or of an API that this workspace
// publishes. Otherwise anybody could charge a stranger.
func nestingOf(key etcd.ObjectKey, marks map[string]string) *nesting {
	parent := v1alpha1.ParseInstanceKey(marks[v1alpha1.AnnotationInstance])
	if parent.Cluster != key.Cluster && parent.Export.Cluster != key.Cluster {
		return nil
	}
	root := v1alpha1.ParseInstanceKey(marks[v1alpha1.AnnotationRootInstance])
	return &nesting{root: cmp.Or(root.Cluster, parent.Cluster), parent: etcd.ObjectKey{
		ExportCluster: parent.Export.Cluster, Resource: schema.ParseGroupResource(parent.Export.Name),
		Cluster: parent.Cluster, Namespace: parent.Namespace, Name: parent.Name,
	}}
}
