package integration

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/retry"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// editOf is a blueprint in the group of authored kinds. settings are more fields of its spec.
func editOf(kind, settings string, resources ...string) string {
	return fmt.Sprintf(`
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: %ss}
spec:
  %s
  schema: {group: %s, apiVersion: v1alpha1, kind: %s, spec: {text: string}}
  resources: [%s]
`, strings.ToLower(kind), settings, authoringGroup, kind, strings.Join(resources, ", "))
}

// mapResource is a resource for a ConfigMap that is named after its instance.
func mapResource(fields, suffix, text string) string {
	return fmt.Sprintf(`{%s, template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: "${schema.metadata.name}-%s"}, data: {text: %q}}}`, fields, suffix, text)
}

// submits applies a blueprint, and checks whether it is accepted and what kubectl prints.
func (a actor) submits(manifest string, accepted bool, texts ...string) string {
	a.t.Helper()
	said, failed := a.tellsOfApplying(manifest)
	if failed == accepted {
		a.t.Fatalf("accepted: %v, want %v: %s", !failed, accepted, said)
	}
	wantTexts(a.t, said, texts...)
	return said
}

func (a actor) makesOwn(kind, name string) *unstructured.Unstructured {
	a.t.Helper()
	made, err := a.in(authored(strings.ToLower(kind)+"s")).Create(a.t.Context(), instance(kind, name, map[string]any{}), metav1.CreateOptions{})
	must(a.t, err)
	return made
}

func TestAnEditCanNotDeleteDataByANewDependency(t *testing.T) {
	t.Parallel()
	provider, consumer := theOffers(t), newUser(t, "cellarer")
	provider.submits(editOf("Cellar", "", mapResource("id: volume, holdsData: true", "volume", "wine")), true)
	must(t, bindOfferings(t.Context(), consumer.user, "cellars"))
	consumer.makesOwn("Cellar", "one")
	reading := func(included string) string {
		return editOf("Cellar", "", mapResource("id: volume, holdsData: true", "volume", "${backup.metadata.uid}"),
			mapResource(`id: backup, includeWhen: ["${`+included+`}"]`, "backup", ""))
	}
	provider.submits(reading("false"), false, "the change deletes the data of 1 instance", `"volume@`)
	provider.submits(reading("true"), true) // the volume only waits for the UID
}

func TestARenamedResourceKeepsItsChildren(t *testing.T) {
	t.Parallel()
	provider, consumer, sheds := theOffers(t), newUser(t, "renamer"), authored("sheds")
	// Each plane has a resource whose id is the prefix and a digit.
	edit := func(id, previous string, more ...string) string {
		for i, target := range []string{"consumer", "provider", "host"} {
			fields, suffix := fmt.Sprintf("id: %s%d, target: %s, holdsData: true", id, i, target), "data"
			if previous != "" {
				fields += fmt.Sprintf(", previousId: %s%d", previous, i)
			}
			if target == "host" {
				fields, suffix = fields+`, forEach: [{part: "${['a', 'b']}"}]`, "${part}"
			}
			more = append(more, mapResource(fields, suffix, "tools"))
		}
		return editOf("Shed", "rollout: {strategy: Manual}", more...)
	}
	children := func(of *unstructured.Unstructured, id string) map[string]types.UID {
		uids := map[string]types.UID{}
		for i, plane := range []actor{consumer, provider, theHost(t)} {
			found, err := plane.children(configMaps, of, fmt.Sprint(id, i))
			must(t, err)
			for _, child := range found {
				uids[child.GetName()] = child.GetUID()
			}
		}
		return uids
	}
	provider.submits(edit("first", ""), true)
	must(t, bindOfferings(t.Context(), consumer.user, "sheds"))
	follower, skipper := consumer.makesOwn("Shed", "follower"), consumer.makesOwn("Shed", "skipper")
	before := map[string]map[string]types.UID{"follower": children(follower, "first"), "skipper": children(skipper, "first")}
	moves := func(of *unstructured.Unstructured, revision int, id string) {
		t.Helper()
		consumer.patch(sheds, of.GetName(), fmt.Sprintf(`{"metadata":{"annotations":{"kro.run/graph-revision":"%d"}}}`, revision))
		if now := children(of, id); len(now) != 4 || !maps.Equal(now, before[of.GetName()]) {
			t.Fatalf("with revision %d, %s has %v, want %v", revision, of.GetName(), now, before[of.GetName()])
		}
	}

	provider.submits(edit("second", ""), false, "deletes the data of 2 instances", "set previousId: first1", "set previousId: first2")
	provider.submits(edit("second", "typo"), false, "no revision has this id")
	if said := provider.submits(edit("second", "first"), true); strings.Contains(said, "Warning") {
		t.Error(said)
	}
	moves(follower, 2, "second")
	provider.submits(edit("third", "second"), true, "Set previousId: first1")
	moves(follower, 3, "third")
	provider.submits(edit("third", ""), true, "Set previousId: first1")
	moves(follower, 4, "third")
	moves(skipper, 4, "third")
	for _, old := range []string{"first1", "second1"} {
		provider.submits(edit("third", "", mapResource("id: "+old+", target: provider", "new", "")), false, "has or had this id")
	}
	moves(skipper, 2, "second")
	provider.kubectl("krop", "rollback", "rgd/sheds", "--to=1")
	moves(follower, 5, "first")
	moves(skipper, 5, "first")
}

func TestAChangedDefaultDeletesNoDataWhenTheSameFileReplacesAnInstance(t *testing.T) {
	t.Parallel()
	provider, consumer := theOffers(t), newUser(t, "replacer")
	defaulting := func(text string) string {
		return strings.Replace(editOf("Attic", "", mapResource(`id: volume, holdsData: true, includeWhen: ["${schema.spec.text == 'kept'}"]`, "volume", "boxes")),
			"text: string", fmt.Sprintf("text: 'string | default=%s'", text), 1)
	}
	provider.submits(defaulting("kept"), true)
	must(t, bindOfferings(t.Context(), consumer.user, "attics"))
	consumer.makesOwn("Attic", "one")
	provider.submits(defaulting("dropped"), true)

	attics := consumer.in(authored("attics"))
	err := retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		replaced, err := attics.Get(t.Context(), "one", metav1.GetOptions{})
		if err == nil {
			replaced.Object["spec"] = map[string]any{}
			_, err = attics.Update(t.Context(), replaced, metav1.UpdateOptions{})
		}
		return err
	})
	if !apierrors.HasStatusCause(err, v1alpha1.CauseTypeNeedsConsent) {
		t.Errorf("got %v, want to be asked for a consent", err)
	}
}
