package compose_test

import (
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/reservation"
)

// sibling is another instance of the same consumer.
func (v vaults) sibling(of namesake, name string) namesake {
	c := v.namesake(name)
	c.cluster = of.cluster
	c.store.instance.SetName(name)
	return c
}

// edit is a client's update, which only returns the error of its preflight.
func (c namesake) edit(name string) (warnings string, err error) {
	request := c.request()
	request.Before = c.store.get()
	c.succeeds(unstructured.SetNestedField(request.Instance.Object, name, "spec", "name"))
	result, err := c.composer.Preflight(c.Context(), request)
	if err != nil {
		return "", err
	}
	c.store.put(result.Instance)
	return strings.Join(result.Warnings, "\n"), nil
}

func (c namesake) renames(name string) (warnings string) {
	c.Helper()
	warnings, err := c.edit(name)
	c.succeeds(err)
	c.succeeds(c.loop())
	return warnings
}

func (c namesake) isRefused(text string) {
	c.Helper()
	if err := c.submit(); !apierrors.IsConflict(err) || !strings.Contains(err.Error(), text) {
		c.Fatalf("%s: got %v, want a conflict with %q", c.cluster, err, text)
	}
}

func (v vaults) expectName(of namesake, want string) {
	v.Helper()
	live, err := v.objects.Get(v.Context(), of.vault(), metav1.GetOptions{})
	v.succeeds(err)
	if got := live.GetAnnotations()[v1alpha1.AnnotationExternalName]; got != want {
		v.Fatalf("the external name is %q, want %q", got, want)
	}
}

func TestDataNameBelongsToOneInstanceUnlessItIsShared(t *testing.T) {
	v, first, _ := newVaults(t)
	staging := v.sibling(first, "staging")
	v.unreserved(first)
	staging.isRefused("another instance")
	first.manages("")
	staging.isRefused("another instance")

	v.unreserved(staging)
	staging.manages("True")
	first.manages("True")

	v.use("id: vault", "id: vault\n    shared: true\n    unique: [metadata.name]")
	v.sibling(first, "third").manages("")
	v.namesake("second").conflicts()
}

func TestDataNameChangesByItsUsersEditAndStaysWithTheConsumer(t *testing.T) {
	v, first, second := newVaults(t)
	first.manages("")
	v.patch(first.vault(), `{"spec": {"forProvider": {"project": "late"}}}`)
	v.succeeds(first.loop())
	if warnings := first.renames("other"); !strings.Contains(warnings, `from "tls" to "other"`) {
		t.Errorf("the warnings are %q", warnings)
	}
	v.expectName(first, "other")
	if row := rows(t, first.store.get())["vault"][0]; row.RequestedNames != "" {
		t.Errorf("the request outlasts the write: %+v", row)
	}

	v1alpha1.Annotate(first.store.instance, v1alpha1.AnnotationProtected, "true")
	if _, err := first.edit("third"); !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), "protected") {
		t.Errorf("got %v for a protected instance", err)
	}

	v1alpha1.Annotate(first.store.instance, v1alpha1.AnnotationProtected, "false")
	first.leave()
	v.succeeds(reservation.Sweep(t.Context(), v.composer.Reservations, v.planes))
	second.isRefused("ask the provider")
	second.naming("other").manages("")
	v.sibling(first, "again").manages("")
}

func TestDataNameDoesNotFollowAnObjectThatIsRead(t *testing.T) {
	v, first, _ := newVaults(t, "schema.spec.name", "site.data.name",
		"resources:", "resources:\n  - {id: site, externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: site, namespace: PROVIDER}}}")
	v.put(v.providerNamespace, "site", nil, map[string]string{"name": "old"})
	first.manages("")
	v.remove(v.providerNamespace, "site")
	v.put(v.providerNamespace, "site", nil, map[string]string{"name": "new"})
	_, err := first.edit("harmless")
	v.succeeds(err)
	if err := first.loop(); err == nil || rows(t, first.store.get())["vault"][0].Reason != v1alpha1.ReasonDataNameChanged {
		t.Errorf("got %v, %v", err, first.store.get())
	}
	v.expectName(first, "old")

	first.program.Revision, first.program.AllowDataLoss = 2, map[string]int64{"vault": 2}
	v.succeeds(first.loop())
	v.expectName(first, "new")
}

func TestDataNameOfAnotherRevisionNeedsConsent(t *testing.T) {
	v, first, _ := newVaults(t)
	first.manages("")
	for from, to := range map[string]string{"schema.spec.name": "uniqueName", "north": "south"} {
		v.use(from, to)
		move := first.request()
		move.Admission, move.Program, v.program.Revision = false, v.program, 2
		if _, err := v.composer.Preflight(t.Context(), move); !apierrors.IsInvalid(err) {
			t.Errorf("%s: got %v without consent", to, err)
		}
		v.program.AllowDataLoss = map[string]int64{"vault": 2}
		_, err := v.composer.Preflight(t.Context(), move)
		v.succeeds(err)
	}
}

func TestDataNameOfANestedInstanceStaysWithItsOwnConsumer(t *testing.T) {
	v, provider, _ := newVaults(t, "{forProvider", "{deletionPolicy: Orphan, forProvider")
	nested := func(name, root string) namesake {
		c := v.sibling(provider, name)
		v1alpha1.Annotate(c.store.instance, v1alpha1.AnnotationInstance, "provider/parents|"+root+"|default/"+name)
		return c
	}
	first := nested("a", "alpha")
	first.manages("")
	first.leave()
	nested("b", "beta").isRefused("ask the provider")
	nested("c", "alpha").manages("")
}

func TestDataNameOfAnUnknownKindStaysUnlessItsAuthorKnowsBetter(t *testing.T) {
	for fields, stays := range map[string]bool{
		"holdsData: true":                                          true,
		"outsideData: {names: [data.one]}":                         true,
		"outsideData: {names: [data.one], deletedWithChild: true}": false,
		"holdsData: true\n    outsideData: {names: []}":            false,
	} {
		f, first, second := newIssuer(t, withNames+ownField+"\n    "+fields)
		if isAsked := strings.Contains(fmt.Sprint(f.program.AllWarnings()), "outsideData"); isAsked == strings.Contains(fields, "outsideData") {
			t.Errorf("%s: the warnings are %v", fields, f.program.AllWarnings())
		}
		first.manages("")
		first.leave()
		if err := second.submit(); apierrors.IsConflict(err) != stays {
			t.Errorf("%s: got %v", fields, err)
		}
	}
}

func TestDataNameThatIsSharedKeepsAChildWithoutAPolicyUntilTheLast(t *testing.T) {
	f, first, second := newIssuer(t, withNames+ownField+"\n    outsideData: {names: [data.one]}")
	f.unreserved(first, second)
	first.manages("")
	second.manages("True")
	done, result, err := f.composer.Teardown(t.Context(), first.request(), first.store)
	if !done || err != nil || len(result.Left) != 1 || len(f.configMaps(f.providerNamespace)) != 2 {
		t.Fatalf("got %t, %+v, %v; want an orphan", done, result, err)
	}
	second.manages("")
	second.leave()
	if left := f.configMaps(f.providerNamespace); len(left) != 1 {
		t.Errorf("got %v, want only the orphan", left)
	}
}
