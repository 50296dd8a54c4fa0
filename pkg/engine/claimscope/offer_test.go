package claimscope

import (
	"reflect"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

func TestOnlyKindsThatAreOnlyCreatedAreOffered(t *testing.T) {
	claims := []v1alpha1.PermissionClaim{{Resource: "serviceaccounts", Verbs: []string{"get"}}}
	for _, resource := range []string{"secrets", "namespaces", "resourcequotas", "events"} {
		claims = append(claims, v1alpha1.PermissionClaim{Resource: resource, Verbs: []string{"create"}})
	}
	for name, c := range map[string]struct {
		node     engine.Node
		operated []schema.GroupKind
		want     string
		isWide   bool
	}{
		"created":          {node: engine.Node{Target: v1alpha1.TargetConsumer}, want: "caches:secrets"},
		"read on the host": {node: engine.Node{Target: v1alpha1.TargetHost, External: true}, want: "caches:secrets"},
		"read":             {node: engine.Node{Target: v1alpha1.TargetConsumer, External: true}, want: "caches:", isWide: true},
		"adopted":          {node: engine.Node{Target: v1alpha1.TargetConsumer, ConflictPolicy: v1alpha1.ConflictAdopt}, want: "caches:", isWide: true},
		"operated":         {node: engine.Node{Target: v1alpha1.TargetConsumer}, operated: []schema.GroupKind{{Kind: "Secret"}}, want: "caches:"},
	} {
		c.node.GVK, c.node.GVR = corev1.SchemeGroupVersion.WithKind("Secret"), corev1.SchemeGroupVersion.WithResource("secrets")
		program := &engine.Program{Blueprint: "caches", Nodes: []engine.Node{c.node}, Claims: claims}
		if got := OfferIn(map[string]string{Annotation: OfferOf(program, claims, c.operated).String()}); got.String() != c.want {
			t.Errorf("%s: the offer is %q, want %q", name, got, c.want)
		}
		if needed := Needs(program)[1]; IsWide(needed) != c.isWide || !reflect.DeepEqual(Plain(needed), claims[1]) {
			t.Errorf("%s: it needs %v", name, needed)
		}
	}
}

func TestAMalformedOfferIsNone(t *testing.T) {
	for _, value := range []string{"", "caches", ":secrets", "two words:secrets"} {
		if got := OfferIn(map[string]string{Annotation: value}); got.Blueprint != "" || len(got.Resources) > 0 {
			t.Errorf("%q is read as %+v", value, got)
		}
	}
}
