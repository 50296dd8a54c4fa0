package compose_test

import (
	"strings"
	"testing"

	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// putIngress creates one that no instance has made, with a host name like those of routing.
func (f *fixture) putIngress(namespace, name, word string, owners ...metav1.OwnerReference) {
	f.Helper()
	ingress := &networkingv1.Ingress{
		ObjectMeta: metav1.ObjectMeta{Name: name, OwnerReferences: owners},
		Spec:       networkingv1.IngressSpec{Rules: []networkingv1.IngressRule{{Host: word + "." + f.providerNamespace + ".test"}}},
	}
	_, err := f.client.NetworkingV1().Ingresses(namespace).Create(f.Context(), ingress, metav1.CreateOptions{})
	f.succeeds(err)
}

func TestAnObjectOfNoInstanceTakesItsName(t *testing.T) {
	f, first, second := newIssuer(t, routing)
	first.naming("earlier").manages("")
	f.putIngress(f.providerNamespace, "earlier", "earlier")
	f.putIngress(f.providerNamespace, "portal", "portal.team")
	f.putIngress(f.providerNamespace, "fallback", "*")
	f.putIngress(f.providerNamespace, "solver", "shop", metav1.OwnerReference{
		APIVersion: "acme.cert-manager.io/v1", Kind: "Challenge", Name: "shop", UID: "1", Controller: new(true),
	})

	for _, name := range []string{"portal.team", "*.team"} {
		if err := second.naming(name).submit(); !apierrors.IsConflict(err) || !strings.Contains(err.Error(), "in use by a running resource") {
			t.Errorf("%s: got %v, want a conflict", name, err)
		}
	}
	second.naming("shop").manages("")
	first.naming("earlier later").manages("")
	first.naming("earlier portal.team").conflicts()

	f.succeeds(f.client.NetworkingV1().Ingresses(f.providerNamespace).Delete(t.Context(), "portal", metav1.DeleteOptions{}))
	first.manages("")
}

func TestAnAdoptedObjectTakesNoNameFromItsSiblings(t *testing.T) {
	const sibling = `
  - id: portal
    conflictPolicy: Adopt
    naming: {exact: true}
    template: {apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: portal, namespace: PROVIDER}, spec: {rules: ` + chosenHosts + `}}
`
	f, first, _ := newIssuer(t, routing+sibling)
	f.putIngress(f.providerNamespace, "portal", "portal")
	f.putIngress(f.providerNamespace, "other", "other")
	first.naming("portal other").conflicts()
	first.naming("portal").manages("")
}

func TestAnObjectInAnIsolatedNamespaceTakesItsNameOnlyFromOtherConsumers(t *testing.T) {
	onHost := strings.NewReplacer("defaultTarget: provider", "defaultTarget: host\n  hosts: {namespaces: Isolated}", ", namespace: PROVIDER", "")
	f, first, second := newIssuer(t, onHost.Replace(routing))
	first.naming("shop").manages("")
	f.putIngress(rows(t, first.store.get())["web"][0].Namespace, "installed-by-a-chart", "blog")
	second.naming("blog").conflicts()
	first.naming("shop blog").manages("")
}
