package absence

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// crateReference is an owner reference to a crate as it is now.
func (s scene) crateReference(name string) string {
	s.Helper()
	return fmt.Sprintf("{apiVersion: test.example.org/v1alpha1, kind: Crate, name: %s, uid: %q}", name, s.kubectl(s.consumer, "get", "crate", name, "-o=jsonpath={.metadata.uid}"))
}

func (s scene) applyOwned(kind, name string, owners ...string) {
	s.Helper()
	s.apply(s.consumer, fmt.Sprintf("{apiVersion: v1, kind: %s, metadata: {namespace: default, name: %s, ownerReferences: [%s]}}", kind, name, strings.Join(owners, ",")))
}

// The API claims ConfigMaps, and no Secrets: only kcp can delete those.
func TestLongKcpCollectsNothingOfAnOwnerThatARestoreHasLost(t *testing.T) {
	s := newScene(t, "owning").bind()
	s.applyCrate("deleted", "", "data: false")
	var restore func()
	whileDown(t, func() { restore = backUp(t, "krop") })
	owners := map[string]string{}
	for _, name := range []string{"absent", "again", "deleted"} {
		s.applyCrate(name, "", "data: false")
		owners[name] = s.crateReference(name)
		s.applyOwned("ConfigMap", name, owners[name])
	}
	whileDown(t, func() {
		restore()
		report, err := bed.Check(t.Context(), "--wait=0")
		must(t, err)
		var got []string
		for _, absent := range report.AbsentOwners {
			if absent.Plane == "consumer "+s.cluster {
				got = append(got, absent.Object+" of "+absent.Owner)
			}
		}
		if want := []string{"configmaps default/absent of Crate absent", "configmaps default/again of Crate again"}; !slices.Equal(got, want) {
			t.Errorf("krop check lists %q, want %q:\n%s", got, want, report)
		}
	})
	s.applyCrate("again", "", "data: false")
	s.kubectl(s.consumer, "delete", "crate/deleted")

	// When one owner of an object goes, kcp asks for the others without its backoff.
	for _, name := range []string{"absent", "again", "deleted"} {
		s.applyOwned("Secret", name, owners[name], fmt.Sprintf("{apiVersion: v1, kind: Secret, name: never, uid: never-%s}", name))
	}
	s.kubectl(s.consumer, "wait", "--for=delete", "secret/deleted", "configmap/deleted", "--timeout="+patience.String())
	s.kubectl(s.consumer, "get", "secrets,configmaps", "absent", "again")
}

func (s scene) applyUsage(name, more string) {
	s.Helper()
	s.apply(s.consumer, fmt.Sprintf(`{apiVersion: krop.opendefense.cloud/v1alpha1, kind: Usage, metadata: {name: %[1]s},
  spec: {reason: audit, of: {apiVersion: test.example.org/v1alpha1, kind: Crate, resourceRef: {namespace: default, name: %[1]s}}, %[2]s}}`, name, more))
}

// awaitOwnersOfNear waits until the children of crates in the consumer's workspace have so many owners.
func (s scene) awaitOwnersOfNear(want int, names ...string) {
	s.Helper()
	for _, name := range names {
		eventually(s.T, "the owners of the child of "+name, func() error {
			child, err := s.client(s.consumer, configMaps).Namespace("default").Get(s.Context(), name+"-near", metav1.GetOptions{})
			if err == nil && len(child.GetOwnerReferences()) != want {
				return fmt.Errorf("got %v, want %d", child.GetOwnerReferences(), want)
			}
			return err
		})
	}
}

func TestAUsageWithoutAUserOutlivesTheBinding(t *testing.T) {
	s := newScene(t, "audited").bind()
	s.kubectl(s.consumer, "krop", "bind", "root:krop:usages.krop.opendefense.cloud", "--name=usages", "--timeout="+patience.String())
	s.applyUsage("early", "")
	for _, name := range []string{"early", "late", "paused", "ended", "used"} {
		s.applyCrate(name, "", "")
	}
	s.kubectl(s.consumer, "annotate", "crate/paused", v1alpha1.AnnotationPaused+"=true")
	s.applyUsage("used", "by: {apiVersion: v1, kind: ConfigMap, resourceRef: {namespace: default, name: user}}")
	for _, name := range []string{"late", "paused", "ended"} {
		s.applyUsage(name, "")
	}
	s.awaitOwnersOfNear(0, "early", "late", "paused", "ended")
	s.kubectl(s.consumer, "delete", "usage/ended")
	s.awaitOwnersOfNear(1, "ended", "used")
	kept := s.children().without("ended-*", "used-*")

	s.kubectl(s.consumer, "delete", "apibinding/crates")
	protected := []string{"early BindingDeleted Protected", "late BindingDeleted Protected", "paused BindingDeleted Protected"}
	s.awaitOrphans("early BindingDeleted Protected", "ended BindingDeleted", "late BindingDeleted Protected", "paused BindingDeleted Protected", "used BindingDeleted")
	whileDown(t, func() {}, "--orphan-grace-period=1s")
	s.awaitOrphans(protected...)
	s.awaitChildren(kept)

	// The end of a Usage counts only once the API is bound again.
	s.kubectl(s.consumer, "delete", "apibinding/usages")
	s.bind().awaitOrphans()
	s.awaitOwnersOfNear(1, "early", "late")
	s.awaitChildren(kept)
}

// kcp turns an apply in a consumer's workspace into an update, which owns only what it changes.
func TestAnAdoptedObjectOfAConsumerLosesWhatItsTemplateDrops(t *testing.T) {
	s := newScene(t, "adopting")
	s.apply(s.provider, strings.NewReplacer(
		"id: near\n", "id: near\n    conflictPolicy: Adopt\n",
		`-near"}}`, `-near"}, data: "${schema.spec.settings}"}`,
		"spec: {data:", "spec: {settings: 'map[string]string', data:",
	).Replace(crateBlueprint))
	s.bind().apply(s.consumer, "{apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: a-near}, data: {size: one, allow: all, theirs: stays}}")
	s.applyCrate("a", "", "settings: {size: one, allow: all}")
	s.applyCrate("a", "", "settings: {size: one}")
	if got := s.kubectl(s.consumer, "get", "configmap/a-near", "-o=jsonpath={.data}"); got != `{"size":"one","theirs":"stays"}` {
		t.Errorf("the data is %s", got)
	}
}
