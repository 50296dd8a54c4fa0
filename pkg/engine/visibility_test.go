package engine_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

var (
	reader  = v1alpha1.InstanceKey{Export: v1alpha1.ExportKey{Cluster: "ours", Name: "apps"}, Cluster: "team", Namespace: "default", Name: "shop"}
	secrets = engine.VisibleList{Reader: reader, Target: v1alpha1.TargetHost, Resource: corev1.Resource("secrets")}

	own       = engine.Isolation{Provider: "ours", Consumer: "team"}
	neighbour = engine.Isolation{Provider: "ours", Consumer: "neighbour"}
	rival     = engine.Isolation{Provider: "rival", Consumer: "team"}
)

func TestOthersNamespacesShowOnlyWhatHasTheProvidersMarks(t *testing.T) {
	ours := map[string]string{v1alpha1.LabelProviderCluster: "ours"}
	for name, test := range map[string]struct {
		namespace           string
		labels, annotations map[string]string
		hidden              bool
	}{
		"cluster-scoped":                    {},
		"a shared namespace":                {namespace: "krop-system"},
		"the instance's namespace":          {namespace: own.Namespace("default")},
		"another namespace of the consumer": {namespace: own.Namespace("other")},
		"that of cluster-scoped instances":  {namespace: own.Namespace("")},
		"another consumer's":                {namespace: neighbour.Namespace("default"), hidden: true},
		"another provider's":                {namespace: rival.Namespace("default"), hidden: true},
		"a child":                           {namespace: neighbour.Namespace("default"), labels: ours},
		"a child without labels": {
			namespace: neighbour.Namespace("default"), annotations: map[string]string{v1alpha1.AnnotationInstance: "ours/apps|neighbour|default/shop"},
		},
		"a released child": {
			namespace: neighbour.Namespace("default"), annotations: map[string]string{v1alpha1.AnnotationReleasedBy: "ours/apps|neighbour|default/shop"},
		},
		"marks of two providers": {
			namespace: neighbour.Namespace("default"), labels: ours, annotations: map[string]string{v1alpha1.AnnotationReleasedBy: "rival/apps|team|default/shop"},
			hidden: true,
		},
		"another provider's child in a shared namespace": {
			namespace: "default", labels: map[string]string{v1alpha1.LabelProviderCluster: "rival"}, hidden: true,
		},
	} {
		object := &metav1.ObjectMeta{Namespace: test.namespace, Name: "login", Labels: test.labels, Annotations: test.annotations}
		if got := secrets.Hides(object); got != test.hidden {
			t.Errorf("%s: hidden is %t", name, got)
		}
	}
}

func TestTheIsolatedNamespacesOfOtherProvidersAreHiddenThemselves(t *testing.T) {
	namespaces := secrets
	namespaces.Resource = corev1.Resource("namespaces")
	for of, hidden := range map[engine.Isolation]bool{own: false, neighbour: false, rival: true} {
		if got := namespaces.Hides(&metav1.ObjectMeta{Name: of.Namespace("default"), Labels: of.Labels()}); got != hidden {
			t.Errorf("%+v: hidden is %t", of, got)
		}
	}
}

func TestOnlyTheSharedHostHidesObjects(t *testing.T) {
	login := &metav1.ObjectMeta{Namespace: neighbour.Namespace("default"), Name: "login"}
	for _, list := range []engine.VisibleList{
		{Reader: reader, Target: v1alpha1.TargetHost, Host: "eu"},
		{Reader: reader, Target: v1alpha1.TargetProvider},
		{Reader: reader, Target: v1alpha1.TargetConsumer},
	} {
		if list.Hides(login) {
			t.Errorf("hidden from %+v", list)
		}
	}
}
