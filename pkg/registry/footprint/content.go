package footprint

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// settings are the fields in the spec of krop's own kinds that pause, limit or protect something.
var settings = []string{"suspend", "rollout", "limits", "concurrencyPolicy", "unschedulable", "dataPolicy"}

// isControl says whether a label or an annotation tells krop what to do, or comes with a write that does.
func isControl(key, _ string) bool {
	isOwn := strings.Contains(key, v1alpha1.Prefix) || strings.HasPrefix(key, "kro.run/") || key == "crossplane.io/paused"
	return isOwn || strings.HasPrefix(key, v1alpha1.LabelPrefixClaims) || key == corev1.LastAppliedConfigAnnotation
}

func isOwnKind(object *unstructured.Unstructured) bool {
	return object.GroupVersionKind().Group == v1alpha1.GroupVersion.Group
}

// hasRevisions says whether krop keeps a copy of each graph.
func hasRevisions(object *unstructured.Unstructured) bool {
	return isOwnKind(object) && object.GetKind() == "ResourceGraphDefinition"
}

// graphHashes are those of a blueprint with and without its data policy. They are empty if it can't be decoded, and gets no revision.
func graphHashes(object *unstructured.Unstructured) (whole, content string) {
	blueprint, err := v1alpha1.Decode[v1alpha1.ResourceGraphDefinition](object)
	if err != nil {
		return "", ""
	}
	whole = engine.SpecHash(blueprint.Spec)
	blueprint.Spec.DataPolicy = nil
	return whole, engine.SpecHash(blueprint.Spec)
}

// parts are the sizes of an object. Its content is the spec without settings, and the labels and annotations that are no controls.
type parts struct {
	whole, status, content int64
	// spec is JSON, without settings.
	spec []byte
}

func partsOf(object *unstructured.Unstructured) (parts, error) {
	text, err := json.Marshal(object.Object)
	if err != nil {
		return parts{}, err
	}
	var fields struct {
		Spec   map[string]json.RawMessage `json:"spec"`
		Status json.RawMessage            `json:"status"`
	}
	if err := json.Unmarshal(text, &fields); err != nil {
		return parts{}, err
	}
	if isOwnKind(object) {
		for _, name := range settings {
			delete(fields.Spec, name)
		}
	}
	spec, err := json.Marshal(fields.Spec)
	content := estimate(spec) + contentIn(object.GetLabels()) + contentIn(object.GetAnnotations())
	return parts{whole: estimate(text), status: estimate(fields.Status), content: content, spec: spec}, err
}

// contentIn changes its argument.
func contentIn(metadata map[string]string) (size int64) {
	maps.DeleteFunc(metadata, isControl)
	for key, value := range metadata {
		size += int64(slotBytes + stringCost(len(key), true) + stringCost(len(value), false))
	}
	return size
}

// change is what an update does to the size of an object.
type change struct {
	growth int64
	// ofGraph is the part of the growth that revisions keep.
	ofGraph     int64
	addsContent bool
	changesSpec bool
	// revision is what a new revision adds to the stored ones. isRollback says that it has the graph of one of these.
	revision   int64
	isRollback bool
}

// changeOf takes the programs of the object's workspace. old is nil for a create.
func changeOf(ctx context.Context, object, old *unstructured.Unstructured, served Programs) (change, error) {
	switch {
	case old == nil:
		return change{addsContent: true}, nil
	case hasRevisions(object):
		return changeOfBlueprint(ctx, object, old, served)
	default:
		return changeOfObject(object, old)
	}
}

func changeOfObject(object, old *unstructured.Unstructured) (change, error) {
	before, err := partsOf(old)
	if err != nil {
		return change{}, err
	}
	after, err := partsOf(object)
	if err != nil {
		return change{}, err
	}
	growth, changesSpec := after.whole-before.whole, !bytes.Equal(before.spec, after.spec)
	if !changesSpec { // the controller would have written the same status
		growth -= after.status - before.status
	}
	return change{growth: growth, addsContent: growth > 0 && after.content > before.content, changesSpec: changesSpec}, nil
}

// allowance leaves half to controls, whatever edits of the spec have used.
func (c change) allowance() int64 {
	if c.changesSpec && c.growth > 0 {
		return allowanceBytes / 2
	}
	return allowanceBytes
}

// spareRevisions is how many revisions beyond the workspace's share the blueprint may have with this one.
func (c change) spareRevisions() int {
	if c.isRollback {
		return spareEdits + 1
	}
	return spareEdits
}
