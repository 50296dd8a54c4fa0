package nameguard

import (
	"fmt"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

func TestAChangeThatUninstallsAReleaseIsARename(t *testing.T) {
	resource := schema.GroupVersionResource{Group: "helm.toolkit.fluxcd.io", Version: "v2", Resource: "helmreleases"}
	release := func(spec string) *unstructured.Unstructured {
		object := &unstructured.Unstructured{}
		if err := yaml.Unmarshal([]byte("{metadata: {namespace: apps, name: db}, spec: {"+spec+"}}"), &object.Object); err != nil {
			t.Fatal(err)
		}
		v1alpha1.Annotate(object, v1alpha1.AnnotationDesiredHash, engine.HashOf(spec))
		return object
	}
	helm := knownkinds.ReleaseOf(resource.GroupResource())
	changeOf := func(live *unstructured.Unstructured, spec string, identity *knownkinds.Identity) string {
		node := &engine.NodePlan{Node: &engine.Node{GVR: resource, Identity: identity}}
		child := engine.Child{Key: v1alpha1.ObjectKey{GroupResource: resource.GroupResource()}, Object: release(spec)}
		if rename := RenameOf(node, child, live); rename != nil {
			return fmt.Sprint(rename.Change)
		}
		return ""
	}
	const chart = "chart: {spec: {chart: %s, sourceRef: {kind: %s}}}"
	const inPlace = "upgrade: {chartNameChangeStrategy: InPlaceUpdate}"
	for specs, want := range map[[2]string]string{
		{"", "releaseName: other"}:                      "{release name db other}",
		{"releaseName: other", ""}:                      "{release name other db}",
		{"", "targetNamespace: apps"}:                   "{release name db apps-db}",
		{"", "targetNamespace: data, releaseName: db"}:  "{target namespace apps data}",
		{"", "storageNamespace: data"}:                  "{storage namespace apps data}",
		{"", "releaseName: db, storageNamespace: apps"}: "",
		{"values: {a: 1}", "values: {a: 2}"}:            "",

		{fmt.Sprintf(chart, "a", "HelmRepository"), fmt.Sprintf(chart, "b", "HelmRepository")}:                  "{chart a b}",
		{fmt.Sprintf(chart, "a", "HelmRepository"), fmt.Sprintf(chart, "./a", "GitRepository")}:                 "",
		{fmt.Sprintf(chart, "./charts/a", "GitRepository"), fmt.Sprintf(chart, "./charts/b/", "GitRepository")}: "{chart a b}",
		{fmt.Sprintf(chart, "./a-1.0.0.tgz", "Bucket"), fmt.Sprintf(chart, "./a-1.1.0.tgz", "Bucket")}:          "",
		{"chart: {spec: {url: 'oci://x/a'}}", "chart: {spec: {url: 'oci://x/b'}}"}:                              "{chart a b}",
		{"chart: {spec: {url: 'oci://x/a'}}", "chart: {spec: {url: 'oci://mirror/a'}}"}:                         "",
		{"chartRef: {name: a}", "chartRef: {name: b}"}:                                                          "{chart's source a b}",
		{"chartRef: {name: a}", "chartRef: {name: b}, " + inPlace}:                                              "",
		{"chartRef: {name: a}, " + inPlace, "chartRef: {name: b}"}:                                              "{chart's source a b}",
	} {
		if got := changeOf(release(specs[0]), specs[1], &helm.Identity); got != want {
			t.Errorf("%q: got %q, want %q", specs, got, want)
		}
	}
	if got := changeOf(release("url: 'oci://x/a'"), "url: 'oci://x/b'", &helm.Source.Identity); got != "{chart a b}" {
		t.Errorf("another chart in a source: got %q", got)
	}
	kustomization := knownkinds.ReleaseOf(schema.GroupResource{Group: "kustomize.toolkit.fluxcd.io", Resource: "kustomizations"})
	for spec, want := range map[string]string{
		"prune: true, targetNamespace: docs":  "{target namespace (none) docs}",
		"prune: true, namePrefix: a-":         "{name prefix (none) a-}",
		"prune: true, nameSuffix: -a":         "{name suffix (none) -a}",
		"prune: false, targetNamespace: docs": "",
	} {
		if got := changeOf(release("prune: true"), spec, &kustomization.Identity); got != want {
			t.Errorf("%s: got %q, want %q", spec, got, want)
		}
	}
	adopted := release("releaseName: theirs, interval: 1m")
	adopted.SetLabels(map[string]string{v1alpha1.LabelInstanceUID: "uid"})
	adopted.SetManagedFields([]metav1.ManagedFieldsEntry{{Manager: engine.FieldManager("uid"), FieldsV1: metav1.NewFieldsV1(`{"f:spec": {"f:interval": {}}}`)}})
	if got := changeOf(adopted, "interval: 2m", &helm.Identity); got != "" {
		t.Errorf("a name that stays another manager's: got %q", got)
	}
}
