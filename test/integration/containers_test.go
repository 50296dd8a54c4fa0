package integration

import (
	"fmt"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

// plainly is a provider and a consumer of blueprints that leave all defaults.
type plainly struct {
	*testing.T
	provider, consumer, host actor
}

func newPlainly(t *testing.T, name string) plainly {
	t.Helper()
	provider, consumer := bed.NewProvider(t, name+"provider"), bed.NewConsumer(t, name)
	return plainly{t, as(t, provider), as(t, consumer), as(t, testbed.Host)}
}

func (p plainly) layer(kind string) layer {
	return layer{p.provider.user, bundles.GroupVersion().WithResource(strings.ToLower(kind) + "s"), kind}
}

// edit applies a blueprint, and returns its warnings.
func (p plainly) edit(kind, resources string) (string, error) {
	output, err := bed.Kubectl(p.provider.user).Apply(p.Context(), fmt.Sprintf(`
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: %s}
spec:
  schema: {group: %s, apiVersion: %s, kind: %s, spec: {place: string}}
  resources: [%s]`, p.layer(kind).resource.Resource, bundles.Group, bundles.Version, kind, resources))
	return output.Stderr, err
}

// offer publishes and binds a blueprint, and returns its warnings.
func (p plainly) offer(kind, resources string) (warnings string) {
	p.Helper()
	eventually(p.T, "the blueprint's kinds and rights are there", func() (err error) {
		warnings, err = p.edit(kind, resources)
		return err
	})
	must(p.T, bindLayer(p.Context(), p.consumer.user, p.layer(kind)))
	return warnings
}

// order applies the instance "a".
func (p plainly) order(kind, namespace, place, annotations string) error {
	_, err := bed.Kubectl(p.consumer.user).Apply(p.Context(), fmt.Sprintf(
		"apiVersion: %s\nkind: %s\nmetadata: {namespace: %s, name: a, annotations: {%s}}\nspec: {place: %q}", bundles.GroupVersion(), kind, namespace, annotations, place))
	return err
}

// prints waits until a command of kubectl prints just this.
func (a actor) prints(want string, args ...string) {
	a.t.Helper()
	eventually(a.t, strings.Join(args, " "), func() error {
		if output, err := bed.Kubectl(a.user).Run(a.t.Context(), args...); err != nil || output.Stdout != want {
			return fmt.Errorf("got %q and %v, want %q", output.Stdout, err, want)
		}
		return nil
	})
}

func TestANamespaceStaysWhileAnotherInstanceKeepsSomethingInIt(t *testing.T) {
	t.Parallel()
	p := newPlainly(t, "rooms")
	const room = `{id: near, template: {apiVersion: v1, kind: Namespace, metadata: {name: "${schema.spec.place}"}}},
    {id: far, target: host, naming: {exact: true}, template: {apiVersion: v1, kind: Namespace, metadata: {name: "${schema.spec.place}"}}}`
	p.offer("Room", room)
	p.offer("Ledger", `{id: book, target: host, shared: true, template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: "${schema.spec.place}", name: book}}}`)
	must(t, p.order("Room", "default", "room-sales", ""))
	must(t, p.order("Ledger", "room-sales", "room-sales", v1alpha1.AnnotationProtected+": 'true'"))
	if _, err := p.edit("Room", strings.ReplaceAll(room, "${", "team-${")); err == nil || !strings.Contains(err.Error(), v1alpha1.AnnotationAllowDataLoss) {
		t.Errorf("renaming the namespaces: %v", err)
	}

	// Neither kcp deletes it with the binding, nor krop for the user of the room.
	p.consumer.prints("", "get", "namespace/room-sales", "-o=jsonpath={.metadata.ownerReferences}")
	must(t, p.order("Room", "default", "room-empty", v1alpha1.AnnotationAllowDataLossOnce+": 'near,far'"))
	p.consumer.prints("Orphaned Orphaned", "get", "room/a", `-o=jsonpath={.status.composition.resources[?(@.name=="room-sales")].state}`)
	p.consumer.kubectl("delete", "room/a", "--timeout=120s")
	for _, at := range []actor{p.consumer, p.host} {
		at.prints("Active", "get", "namespace/room-sales", "-o=jsonpath={.status.phase}")
		at.prints("", "get", "namespace/room-empty", "--ignore-not-found")
	}
}

func TestAParentKeepsTheNamespaceInWhichANestedInstanceHasRetainedData(t *testing.T) {
	t.Parallel()
	p := newPlainly(t, "cellars")
	p.offer("Jar", `{id: jam, target: host, shared: true, deletionPolicy: Retain, template: {apiVersion: v1, kind: Secret, metadata: {namespace: "${schema.spec.place}", name: jam}}}`)
	must(t, bindLayer(t.Context(), p.provider.user, p.layer("Jar")))
	p.offer("Cellar", `{id: space, target: host, naming: {exact: true}, template: {apiVersion: v1, kind: Namespace, metadata: {name: cellar}}},
    {id: jar, template: {apiVersion: `+bundles.GroupVersion().String()+`, kind: Jar, metadata: {name: a}, spec: {place: "${space.metadata.name}"}}}`)
	must(t, p.order("Cellar", "default", "", v1alpha1.AnnotationWaitForOthers+": 'true'"))
	p.consumer.kubectl("wait", "--for=condition=Ready", "cellar/a", "--timeout=60s")
	p.consumer.kubectl("delete", "cellar/a", "--timeout=60s")
	p.host.prints("Active", "get", "namespace/cellar", "-o=jsonpath={.status.phase}")
	p.host.prints("Secret", "get", "secrets", "-n=cellar", "-o=jsonpath={.items[*].kind}")
}

func TestANamespaceThatIsTakenBackStaysForTheReleasedDataInIt(t *testing.T) {
	t.Parallel()
	p := newPlainly(t, "attics")
	const attic = `{id: spaceON, target: ON, naming: {exact: true}, template: {apiVersion: v1, kind: Namespace, metadata: {name: "${schema.spec.place.split('-')[0]}"}}},
    {id: boxON, target: ON, holdsData: true, deletionPolicy: Orphan, includeWhen: ["${schema.spec.place.endsWith('-full')}"],
      template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: "${spaceON.metadata.name}", name: box}}}`
	p.offer("Attic", strings.ReplaceAll(attic, "ON", "host")+", "+strings.NewReplacer("naming: {exact: true}, ", "", "ON", "consumer").Replace(attic))
	for _, place := range []string{"attic-full", "attic-bare", "shed-bare"} {
		must(t, p.order("Attic", "default", place, ""))
		p.consumer.kubectl("delete", "attic/a", "--timeout=120s")
	}
	for _, at := range []actor{p.consumer, p.host} {
		at.prints("Active", "get", "namespace/attic", "-o=jsonpath={.status.phase}")
		at.prints("", "get", "namespace/shed", "--ignore-not-found")
	}
}

func TestTheClaimsThatAStatefulSetLeavesAreOrphans(t *testing.T) {
	t.Parallel()
	p := newPlainly(t, "barns")
	const barn = `{id: store, target: host, template: {apiVersion: apps/v1, kind: StatefulSet, metadata: {namespace: default, name: barn}, spec: {
    selector: {matchLabels: {app: barn}}, template: {metadata: {labels: {app: barn}}, spec: {containers: [{name: db, image: db}]}},
    volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]}}}`
	if warned := p.offer("Barn", barn); !strings.Contains(warned, "persistentVolumeClaimRetentionPolicy") {
		t.Errorf("the author is warned of %q", warned)
	}
	claims := []string{"get", "pvc", "-n=default", "-l=app=barn", "-o=jsonpath={.items[*].kind}"}
	orphans := []string{"get", "orphans", "-o=jsonpath={.items[*].spec['cause','kept']}"}
	p.consumer.kubectl("create", "namespace", "team")
	must(t, p.order("Barn", "team", "", ""))
	p.host.prints("PersistentVolumeClaim", claims...)
	p.consumer.kubectl("delete", "namespace/team", "--timeout=120s")
	p.provider.prints("StatefulSetDeleted HoldsData", orphans...)

	uid := p.consumer.kubectl("create", "namespace", "team", "-o=jsonpath={.metadata.uid}")
	if err := p.order("Barn", "team", "", ""); err == nil || !strings.Contains(err.Error(), v1alpha1.AnnotationTakeBack+"="+uid) {
		t.Fatalf("the next team gets the volume: %v", err)
	}
	must(t, p.order("Barn", "team", "", v1alpha1.AnnotationTakeBack+": "+uid))
	p.provider.prints("", orphans...)

	p.consumer.kubectl("delete", "barn/a", "-n=team", "--timeout=60s")
	p.provider.prints("StatefulSetDeleted HoldsData", orphans...)
	p.provider.kubectl("delete", "orphans", "--all", "--timeout=120s")
	p.host.prints("", claims...)
}

func TestAnEditThatDropsAnUnknownCustomResourceNeedsAConsent(t *testing.T) {
	t.Parallel()
	p := newPlainly(t, "motors")
	must(t, bed.Apply(t.Context(), p.provider.user, `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: engines.operator.example.org}
spec:
  group: operator.example.org
  scope: Namespaced
  names: {kind: Engine, plural: engines}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]`))
	p.provider.kubectl("create", "clusterrolebinding", "engines", "--clusterrole=cluster-admin", "--user=krop")
	motor := func(id string) string {
		return "{id: " + id + ", target: provider, template: {apiVersion: operator.example.org/v1, kind: Engine, metadata: {namespace: default, name: main}}}"
	}
	p.offer("Motor", motor("first"))
	must(t, p.order("Motor", "default", "", v1alpha1.AnnotationProtected+": 'true'"))
	p.consumer.prints("Ready", "get", "motor/a", "-o=jsonpath={.status.composition.resources[*].state}")
	_, err := p.edit("Motor", motor("second"))
	if err == nil {
		t.Fatal("the edit was accepted")
	}
	p.provider.kubectl("annotate", "rgd/motors", v1alpha1.AnnotationAllowDataLoss+"="+consentIn(t, err.Error()))
	_, err = p.edit("Motor", motor("second"))
	must(t, err)

	// The protected instance skips the revision, and holds up no rollout.
	p.provider.kubectl("krop", "rollout", "status", "rgd/motors", "--timeout=60s")
	p.consumer.hears("it holds protected data", "get", "motor/a", "-o=jsonpath={.status.conditions}")
	const ids = "-o=jsonpath={.status.composition.resources[*].id}"
	p.consumer.prints("first", "get", "motor/a", ids)
	p.consumer.hears("may get revision 2", "annotate", "motor/a", v1alpha1.AnnotationProtected+"-", "--dry-run=server")
	must(t, p.order("Motor", "default", "", ""))
	p.consumer.prints("second", "get", "motor/a", ids)
}
