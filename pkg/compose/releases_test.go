package compose_test

import (
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
)

const charted = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {name: string}}
  resources:
  - {id: site, externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: site, namespace: PROVIDER}}, target: provider}
  - id: release
    target: provider
    template:
      apiVersion: helm.toolkit.fluxcd.io/v2
      kind: HelmRelease
      metadata: {name: chart, namespace: PROVIDER}
      spec: {releaseName: "${schema.spec.name}", storageNamespace: "${site.data.storage}"}
`

// newReleases has two consumers, who ask for the same release name.
func newReleases(t *testing.T) (f *fixture, first, second namesake) {
	t.Helper()
	f, _, _ = newIssuer(t, issuing)
	f.installKind(schema.GroupVersionKind{Group: "helm.toolkit.fluxcd.io", Version: "v2", Kind: "HelmRelease"}, "Namespaced", "flux")
	f.put(f.providerNamespace, "site", nil, map[string]string{"storage": "old"})
	f.program = f.compile(charted)
	return f, f.namesake("first"), f.namesake("second")
}

func TestAReleaseIsOnlyUninstalledIfSomebodyAsks(t *testing.T) {
	f, first, second := newReleases(t)
	expect := func(field, want string) {
		t.Helper()
		_, live := first.live("release")
		if got, _, _ := unstructured.NestedString(live.Object, "spec", field); got != want {
			t.Fatalf("%s is %q, want %q", field, got, want)
		}
	}
	first.manages("")
	second.manages("") // the name is not reserved
	if warnings := first.renames("other"); !strings.Contains(warnings, `its release name from "tls" to "other", which uninstalls`) {
		t.Errorf("the warnings are %q", warnings)
	}
	expect("releaseName", "other")
	v1alpha1.Annotate(first.store.instance, v1alpha1.AnnotationProtected, "true")
	uninstall := func() { first.change(map[string]any{"name": "third"}) }
	if _, err := first.tries(uninstall, func(r *compose.Request) { r.Consumer = first.cluster }); !apierrors.HasStatusCause(err, v1alpha1.CauseTypeNeedsConsent) {
		t.Errorf("got %v without a consent", err)
	}
	first.store.instance.SetAnnotations(nil)

	f.remove(f.providerNamespace, "site")
	f.put(f.providerNamespace, "site", nil, map[string]string{"storage": "new"})
	if err := first.loop(); err == nil || rows(t, first.store.get())["release"][0].Reason != v1alpha1.ReasonDataNameChanged {
		t.Errorf("got %v after a change of an object that is read", err)
	}
	expect("storageNamespace", "old")
	first.program.Revision, first.program.AllowDataLoss = 2, map[string]int64{"release": 2}
	f.succeeds(first.loop())
	expect("storageNamespace", "new")
}

func TestANewReleaseGetsNoClaimsOfAnotherConsumer(t *testing.T) {
	f, first, second := newReleases(t)
	left := v1alpha1.OrphanInstance{Cluster: first.cluster.String(), Namespace: first.store.get().GetNamespace()}
	f.composer.Neighbours = neighbourhood{claims: []v1alpha1.OrphanInstance{left}}
	second.isRefused(rejection.ErrOthersClaims.Error())
	first.manages("")
}

func TestAnotherChartInASourceUninstallsItsRelease(t *testing.T) {
	const source = `
  - id: source
    target: provider
    holdsData: true
    template: {apiVersion: source.toolkit.fluxcd.io/v1, kind: OCIRepository, metadata: {name: chart, namespace: PROVIDER}, spec: {url: "oci://${schema.spec.name}"}}`
	sourced := func(name, more string) string {
		return strings.Replace(charted, `releaseName: "${schema.spec.name}"`, `releaseName: "${uniqueName}", chartRef: {name: "`+name+`"}`+more, 1)
	}
	f, _, _ := newReleases(t)
	f.installKind(schema.GroupVersionKind{Group: "source.toolkit.fluxcd.io", Version: "v1", Kind: "OCIRepository"}, "Namespaced", "flux")
	for more, want := range map[string]bool{"": true, ", upgrade: {chartNameChangeStrategy: InPlaceUpdate}": false} {
		if warnings := fmt.Sprint(f.compile(sourced("elsewhere", more)).Warnings); strings.Contains(warnings, "InPlaceUpdate") != want {
			t.Errorf("a source outside the blueprint, and %q: got the warnings %s", more, warnings)
		}
	}
	f.program = f.compile(sourced("${source.metadata.name}", "") + source[1:])
	f.program.Revision = 1 // a dry run without one is the preview of a blueprint
	user := f.namesake("third")
	user.manages("")
	for name, asks := range map[string]bool{"mirror/tls": false, "mirror/other": true} {
		_, err := user.tries(func() { user.change(map[string]any{"name": name}) }, func(r *compose.Request) { r.Consumer, r.DryRun = user.cluster, true })
		if apierrors.HasStatusCause(err, v1alpha1.CauseTypeNeedsConsent) != asks {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
