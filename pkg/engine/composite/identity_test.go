package composite

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func written(t *testing.T, text string) *unstructured.Unstructured {
	t.Helper()
	object := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte(text), &object.Object); err != nil {
		t.Fatal(err)
	}
	return object
}

func sourceOf(t *testing.T, scope v1alpha1.CompositeScope, fields string) Source {
	t.Helper()
	return Source{
		Provider: "provider", Consumer: "consumer", Blueprint: "shops", Composite: v1alpha1.Composite{Kind: "XShop", Scope: scope},
		Instance: written(t, "{apiVersion: example.org/v1, kind: Shop, "+fields+"}"),
		Shown:    func(namespace string) string { return "shown-" + namespace },
	}
}

func TestAnIdentityNeverChanges(t *testing.T) {
	const name = "main-oqfzex2llz55toll"
	want := v1alpha1.CompositeIdentity{Name: name, Root: name, UID: "b8379e78-4915-43c5-9b9a-89a0965cb50e", ClaimName: "main", ClaimNamespace: "shown-team"}
	for _, uid := range []string{"first", "second"} {
		got := sourceOf(t, v1alpha1.CompositeLegacyCluster, "metadata: {name: main, namespace: team, uid: "+uid+"}").Identity()
		if diff := cmp.Diff(want, got); diff != "" {
			t.Error(diff)
		}
	}
}

func TestEachInstanceHasItsOwnValidName(t *testing.T) {
	long, seen := strings.Repeat("a", 45)+"."+strings.Repeat("b", 200), map[string]bool{}
	for _, change := range []func(*Source){
		func(*Source) {},
		func(s *Source) { s.Provider = "other" },
		func(s *Source) { s.Consumer = "other" },
		func(s *Source) { s.Blueprint = "other" },
		func(s *Source) { s.Instance.SetNamespace("other") },
		func(s *Source) { s.Instance.SetName(s.Identity().Name) },
		func(s *Source) { s.Instance.SetName(long + "1") },
		func(s *Source) { s.Instance.SetName(long + "2") },
	} {
		source := sourceOf(t, v1alpha1.CompositeLegacyCluster, "metadata: {name: main, namespace: team}")
		change(&source)
		identity := source.Identity()
		if seen[identity.Name] || seen[string(identity.UID)] || len(validation.IsDNS1123Label(identity.Name)) > 0 {
			t.Errorf("repeated or invalid: %+v", identity)
		}
		seen[identity.Name], seen[string(identity.UID)] = true, true
		for key, value := range Labels(identity) {
			if problems := validation.IsValidLabelValue(value); len(problems) > 0 {
				t.Errorf("%s: %v", key, problems)
			}
		}
	}
}

func TestOnlyTheSameConsumerInheritsAnIdentity(t *testing.T) {
	parent := sourceOf(t, v1alpha1.CompositeLegacyCluster, "metadata: {name: main, namespace: team}").Identity()
	name := "net-" + parent.Name + "-a"
	nested := sourceOf(t, v1alpha1.CompositeLegacyCluster, "metadata: {name: "+name+"}")
	nested.Instance.SetLabels(Labels(parent))
	if got := nested.Identity(); got.Name != name || got.Root != parent.Name || got.ClaimName != "main" || got.ClaimNamespace != "shown-shown-team" {
		t.Errorf("the nested composite is %+v", got)
	}
	nested.Consumer = "other"
	if got := nested.Identity(); got.Name == name || got.Root != got.Name || got.ClaimName != "" || got.ClaimNamespace != "" {
		t.Errorf("its copy in another workspace is %+v", got)
	}
}

func TestEachScopeGetsWhatCrossplaneSends(t *testing.T) {
	const (
		labels = "annotations: {krop.opendefense.cloud/consumer-cluster: a}, labels: {a: b, app.kubernetes.io/name: c, crossplane.io/claim-name: wrong, crossplane.io/composite: wrong}"
		ref    = "apiVersion: v1, kind: Secret, name: s"
	)
	for _, c := range []struct {
		scope                             v1alpha1.CompositeScope
		namespace, spec, metadata, wanted string
	}{{
		v1alpha1.CompositeLegacyCluster, "team", "resourceRefs: [{}], resourceRef: {}, compositeDeletePolicy: Foreground, writeConnectionSecretToRef: {}",
		"generateName: main-, labels: {a: b, crossplane.io/composite: NAME, crossplane.io/claim-name: main, crossplane.io/claim-namespace: shown-team}",
		"claimRef: {apiVersion: example.org/v1, kind: Shop, name: main, namespace: shown-team}, resourceRefs: [{namespace: ns, " + ref + "}]",
	}, {
		v1alpha1.CompositeLegacyCluster, "''", "crossplane: {}",
		"labels: {a: b, app.kubernetes.io/name: c, crossplane.io/composite: NAME}", "resourceRefs: [{namespace: ns, " + ref + "}]",
	}, {
		v1alpha1.CompositeCluster, "''", "crossplane: {resourceRefs: [{}]}",
		"labels: {a: b, app.kubernetes.io/name: c, crossplane.io/composite: NAME}", "crossplane: {resourceRefs: [{namespace: ns, " + ref + "}]}",
	}, {
		v1alpha1.CompositeNamespaced, "team", "crossplane: {compositionRef: {name: c}}",
		"namespace: shown-team, labels: {a: b, app.kubernetes.io/name: c, crossplane.io/composite: NAME}",
		"crossplane: {compositionRef: {name: c}, resourceRefs: [{" + ref + "}]}",
	}} {
		source := sourceOf(t, c.scope, "metadata: {name: main, namespace: "+c.namespace+", "+labels+"}, spec: {size: 1, claimRef: {name: wrong}, "+c.spec+"}")
		got, identity := source.Instance.DeepCopy(), source.Identity()
		source.Convert(got, map[string]*unstructured.Unstructured{"key": written(t, "{apiVersion: v1, kind: Secret, metadata: {name: s, namespace: ns}}")})
		want := "{apiVersion: example.org/v1, kind: XShop, metadata: {name: NAME, uid: " + string(identity.UID) + ", " + c.metadata + "}, spec: {size: 1, " + c.wanted + "}}"
		if diff := cmp.Diff(written(t, strings.ReplaceAll(want, "NAME", identity.Name)), got); diff != "" {
			t.Errorf("%s in %s: %s", c.scope, c.namespace, diff)
		}
	}
}

func TestSelectorsAtAnyDepthSelectTheInstance(t *testing.T) {
	const (
		marks = v1alpha1.LabelInstanceUID + ": u1, " + v1alpha1.LabelConsumerCluster + ": consumer"
		left  = "c: {matchControllerRef: false}, d: {matchControllerRef: true, matchLabels: text}"
	)
	got := written(t, "{a: {matchControllerRef: true}, b: [[{matchControllerRef: true, matchLabels: {zone: a, "+v1alpha1.LabelInstanceUID+": u2}}]], "+left+"}")
	sourceOf(t, v1alpha1.CompositeCluster, "metadata: {name: main, uid: u1}").SelectSiblings(got.Object)
	if diff := cmp.Diff(written(t, "{a: {matchLabels: {"+marks+"}}, b: [[{matchLabels: {zone: a, "+marks+"}}]], "+left+"}"), got); diff != "" {
		t.Error(diff)
	}
}

func TestAProviderMayOnlyAddFieldsToElements(t *testing.T) {
	with := func(list string) *unstructured.Unstructured {
		return written(t, "spec: {forProvider: {rules: "+list+"}}")
	}
	for live, isKept := range map[string]bool{
		"[{port: 1, open: false, netRef: {name: a}}]": true,
		"[{port: 1, net: a}]":                         true,
		"[{port: 1, open: true}]":                     false,
		"[{port: 1}, {port: 2}]":                      false,
		"[{port: {}}]":                                false,
		"[{}]":                                        false,
		"null":                                        false,
	} {
		const desired = "[{port: 1, open: false}]"
		want := with(desired)
		if isKept {
			want = with(live)
		}
		if diff := cmp.Diff(want, WithResolved(with(desired), with(live))); diff != "" {
			t.Errorf("%s: %s", live, diff)
		}
	}
}

func TestEditsThatChangeNamesAreFound(t *testing.T) {
	spec := func(replacements ...string) (out *v1alpha1.ResourceGraphDefinitionSpec) {
		const text = "{schema: {kind: Shop}, pipeline: {composite: {}}, hosts: {}, resources: [{target: host, produced: {namespace: shops}}]}"
		if err := yaml.Unmarshal([]byte(strings.NewReplacer(replacements...).Replace(text)), &out); err != nil {
			t.Fatal(err)
		}
		return out
	}
	for edit, renames := range map[[2]string]bool{
		{"composite: {}", ""}:                                          true,
		{"composite: {", "composite: {scope: Cluster"}:                 true,
		{"composite: {", "composite: {connectionSecretsNamespace: a"}:  true,
		{"hosts: {", "hosts: {namespaces: Isolated"}:                   true,
		{"target: host", "target: consumer"}:                           true,
		{"shops", "other"}:                                             true,
		{"composite: {", "composite: {scope: Namespaced, kind: XShop"}: false,
		{"composite: {", "composite: {connectionSecretKeys: [a]"}:      false,
		{"resources: [", "resources: [{target: host, produced: {}}, "}: false,
	} {
		if forth, back := Renaming(spec(), spec(edit[:]...)), Renaming(spec(edit[:]...), spec()); (forth != nil) != renames || (back != nil) != renames {
			t.Errorf("%q: %v, and back: %v", edit, forth, back)
		}
	}
}
