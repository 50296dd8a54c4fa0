package gc

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

var connectionSecrets = corev1.SchemeGroupVersion.WithResource("secrets")

// connectionSources are the Secrets among which a program's children may have their connection details. For consumers' workspaces,
// see nestedSecretChanged.
func connectionSources(program *engine.Program) (sources []planeResource) {
	if program.Pipeline == nil || program.Pipeline.Composite == nil {
		return nil
	}
	for _, node := range program.Nodes {
		copiesNested := slices.ContainsFunc(program.Pipeline.Routes, func(route engine.Route) bool {
			return route.Node == node.ID && slices.ContainsFunc(route.Keys, func(key string) bool { return key != composite.KeyDetails && composite.IsDetailsKey(key) })
		})
		if node.Produced && node.Target != v1alpha1.TargetConsumer && (copiesNested || composite.MayHaveDetails(program.Pipeline.Schemas[node.GVK])) {
			sources = append(sources, resourcesOf(program, engine.Node{Target: node.Target, GVR: connectionSecrets})...)
		}
	}
	return sources
}

// nestedSecretChanged passes the event of a child on to the parents that read it. Their exports may not see it.
func (k *servedKind) nestedSecretChanged(of planeResource, child metav1.Object) {
	if of.target != v1alpha1.TargetConsumer || of.gvr != connectionSecrets || child.GetLabels()[v1alpha1.LabelComposite] == "" {
		return
	}
	for _, parent := range k.controller.allKinds() {
		if parent != k && parent.export.Cluster == k.export.Cluster {
			parent.referencedChanged(of, child, nil)
		}
	}
}
