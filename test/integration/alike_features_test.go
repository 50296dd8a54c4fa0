package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestScaleAndSelectableFieldsWorkInAllVersions(t *testing.T) {
	t.Parallel()
	provider, consumer := theOffers(t), newUser(t, "alike-scales")
	provider.publishesPools("Herd", "    apiVersion: v1alpha1", "    apiVersion: v1\n    previousVersions: [{apiVersion: v1alpha1, spec: {size: integer}}]")
	consumer.kubectl("krop", "bind", "root:offers:herds."+authoringGroup, "--roles", "--timeout=2m")
	_, err := consumer.in(authored("herds")).Create(t.Context(), instance("Herd", "one", map[string]any{}), metav1.CreateOptions{})
	must(t, err)
	for version, size := range map[string]int{"v1": 20, "v1alpha1": 30} {
		herds := "herds." + version + "." + authoringGroup
		consumer.kubectl("scale", herds, "one", fmt.Sprint("--replicas=", size))
		if got, _, _ := unstructured.NestedString(consumer.get(configMaps, "one").Object, "data", "size"); got != fmt.Sprint(size) {
			t.Errorf("%s: the child has the size %q after a scale to %d", version, got, size)
		}
		if got := consumer.kubectl("get", herds, "one", "--subresource=scale", "-o", "jsonpath={.status.replicas} {.status.selector}"); got != fmt.Sprint(size/10, " pool=one") {
			t.Errorf("%s: the status of the scale is %q", version, got)
		}
		if got := consumer.kubectl("get", herds, "-o", "name", fmt.Sprint("--field-selector=status.state=ACTIVE,spec.size=", size)); !strings.Contains(got, "/one") {
			t.Errorf("%s: selected %q", version, got)
		}
	}
	_, err = consumer.in(authored("herds")).Patch(t.Context(), "one", mergePatch, []byte(`{"spec":{"replicas":13}}`), metav1.PatchOptions{}, "scale")
	if !apierrors.IsInvalid(err) {
		t.Errorf("a scale that makes a child invalid: %v", err)
	}
	if rules := consumer.kubectl("get", "clusterrole", "herds."+authoringGroup+":edit", "-o", "jsonpath={.rules[1]}"); !strings.Contains(rules, "herds/scale") {
		t.Errorf("the role edit may write %s", rules)
	}
}

func TestAWatchEndsBeforeItWouldLackANewField(t *testing.T) {
	t.Parallel()
	provider, consumer := theOffers(t), newUser(t, "alike-watches")
	provider.publishesPools("Pond")
	consumer.kubectl("krop", "bind", "root:offers:ponds."+authoringGroup, "--timeout=2m")
	ponds := consumer.in(authored("ponds"))
	watcher, err := ponds.Watch(t.Context(), metav1.ListOptions{})
	must(t, err)
	defer watcher.Stop()
	provider.publishesPools("Pond", "      notes:", "      added: string\n      notes:")
	eventually(t, "the new field is accepted", func() error {
		_, err := ponds.Create(t.Context(), instance("Pond", "one", map[string]any{"added": "x"}), metav1.CreateOptions{FieldValidation: metav1.FieldValidationStrict})
		return err
	})
	select {
	case event, isOpen := <-watcher.ResultChan():
		if isOpen {
			t.Errorf("the watch of the earlier schema has sent %v", event)
		}
	case <-time.After(eventTimeout):
		t.Error("the watch has not ended")
	}
}

// kcp labels one namespace after the other for the claim, and the binding is Ready before it has finished.
func TestTheFirstCreatesAfterBindingWork(t *testing.T) {
	t.Parallel()
	const count = 30
	provider, consumer := theOffers(t), newUser(t, "alike-early")
	for i := range count {
		must(t, bed.Apply(t.Context(), consumer.user, fmt.Sprintf("apiVersion: v1\nkind: Namespace\nmetadata: {name: n%d}", i)))
	}
	for kind, timeout := range map[string]string{"Lake": "2m", "Tarn": "0"} {
		resource := authored(strings.ToLower(kind) + "s")
		provider.publishesPools(kind, "[pl]", "[]")
		consumer.kubectl("krop", "bind", "root:offers:"+resource.GroupResource().String(), "--timeout="+timeout)
		if timeout == "0" {
			eventually(t, "kcp knows the kind", func() error {
				_, err := consumer.in(resource).List(t.Context(), metav1.ListOptions{})
				return err
			})
		}
		for i := 0; i < count; i += 5 {
			object := instance(kind, "first", map[string]any{})
			object.SetNamespace(fmt.Sprint("n", i))
			if _, err := consumer.tries(resource, object); err != nil {
				t.Errorf("after krop bind --timeout=%s: %v", timeout, err)
			}
		}
	}
}

func TestAGroupThatNoClaimCanNameIsExplained(t *testing.T) {
	t.Parallel()
	provider := newProvider(t, "alike-short")
	kubectl := bed.Kubectl(provider.user)
	output, err := kubectl.Apply(t.Context(), poolBlueprint(t, "Pool", authoringGroup, "t.example.org"))
	must(t, err)
	if !strings.Contains(output.Stderr, "first label") {
		t.Errorf("the warnings are %q", output.Stderr)
	}
	provider.kubectl("krop", "bind", "pools.t.example.org", "--timeout=2m")
	user := poolBlueprint(t, "Park", "  resources:", "  resources:\n  - {id: inner, template: {apiVersion: t.example.org/v1alpha1, kind: Pool, metadata: {name: inner}}}")
	eventually(t, "the resource that uses it is named", func() error {
		_, err := kubectl.Apply(t.Context(), user)
		if text := fmt.Sprint(err); !strings.Contains(text, "spec.resources[0]") || !strings.Contains(text, "first label") {
			return fmt.Errorf("got %s", text)
		}
		return nil
	})
}
