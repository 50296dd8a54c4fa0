package upgrade

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/internal/check"
	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/internal/fixture"
	"go.opendefense.cloud/krop/test/testbed"
)

var (
	disks      = projects.GroupVersion().WithResource("disks")
	blueprints = schema.GroupVersionResource{Group: "krop.opendefense.cloud", Version: "v1alpha1", Resource: "resourcegraphdefinitions"}
	exports    = schema.GroupVersionResource{Group: "apis.kcp.io", Version: "v1alpha2", Resource: "apiexports"}

	// marks are those that every child has after an upgrade.
	marks = []string{v1alpha1.AnnotationInstance, v1alpha1.AnnotationHoldsData, v1alpha1.AnnotationInstanceProtected, v1alpha1.AnnotationDeletionPolicy}
)

// TestOlderDataKeepsItsUIDs starts this krop on the data directory of an older one: first with the workspaces and the host as the
// older one has set them up, and again after the other steps of an upgrade. In between, the older krop must refuse to start.
func TestOlderDataKeepsItsUIDs(t *testing.T) {
	t.Parallel()
	forEach(t, []string{oldest, baseline}, keepsItsUIDs)
}

// These commits have introduced the formats 3 and 4. No release writes them.
func TestLongDataOfUnreleasedFormatsKeepsItsUIDs(t *testing.T) {
	t.Parallel()
	forEach(t, []string{"18102a83", "1100e2ad"}, keepsItsUIDs)
}

func keepsItsUIDs(t *testing.T, version string) {
	older := replaceable(t, version)
	bed := start(t, testbed.Options{Checkout: older})
	stored, composed := fill(t, bed), children(t, bed)
	if len(stored) != 7 || len(composed) != 11 {
		t.Fatalf("%d blueprints, exports and instances with %d children, want 7 and 11", len(stored), len(composed))
	}
	before := observe(t, bed)
	intact := func() {
		t.Helper()
		restart(t, bed)
		eventually(t, func() error { return unmarked(children(t, bed)) })
		eventually(t, func() error { return unobserved(list(t, bed, testbed.Consumer, "", projects, disks)) })
		eventually(t, func() error { return onlyOpenAddresses(t, bed) })
		if diff := cmp.Diff(stored, identities(t, bed)); diff != "" {
			t.Errorf("before (-) and after (+) the upgrade:\n%s", diff)
		}
		now := children(t, bed)
		sameChildren(t, composed, now)
		composed = now // marks are written once
	}
	if version == oldest { // its krop may not read its own slice. The guide runs this before each upgrade
		run(t, kropIn(checkout), "bootstrap", "--kubeconfig="+bed.Kubeconfig(testbed.Admin), "--external-url="+bed.KropURL())
	}
	replace(t, older, checkout)
	intact()
	// The changelog says that graphRevision has replaced this field of the oldest version.
	delete(before.project.Properties["status"].Properties["composition"].Properties, "revision")
	stillAnswers(t, bed, before)
	setUpAgain(t, bed)
	settled(t, bed)
	replace(t, older, checkoutOf(t, version))
	refusesNewerData(t, bed)
	replace(t, older, checkout)
	intact()
	stillServes(t, bed, before)
	if version == oldest { // going back would break promises of each kind
		wantNoticed(t, observe(t, bed).brokenBy(before), "/graphrevisions answers", "discovery of graphrevisions lists watch",
			"krop_plane_calls_total is a COUNTER", "krop_plane_calls_total has the label code", "Project.status.composition.references: is gone")
	}
	kubectl(t, bed, testbed.Consumer2, "delete", "disk/archive", "--timeout=60s")
	if left := len(children(t, bed)); left != len(composed)-4 {
		t.Errorf("%d of %d children are left after an instance with 4 was deleted", left, len(composed))
	}
}

// onlyOpenAddresses allows what the first releases' workspaces have until they are set up again.
func onlyOpenAddresses(t *testing.T, bed *fixture.Bed) error {
	t.Helper()
	report, err := bed.Check(t.Context(), "--wait=0")
	if report == nil {
		return err
	}
	for _, difference := range report.Differences {
		if difference.Problem != check.OpenAddress {
			return errors.New(report.String())
		}
	}
	return nil
}

// fill creates a Project, and Disks of the same name in two workspaces. It returns their identities.
func fill(t *testing.T, bed *fixture.Bed) map[string]string {
	t.Helper()
	kubectl(t, bed, testbed.Provider, "apply", "-f", "testdata/disks.yaml")
	create := func(consumer testbed.User, file string) {
		kubectl(t, bed, consumer, "apply", "-f", file)
		kubectl(t, bed, consumer, "wait", "--for=condition=Ready", "--timeout=60s", "-f", file)
	}
	for _, consumer := range []testbed.User{testbed.Consumer, testbed.Consumer2} {
		bind(t, bed, consumer, "disks")
		create(consumer, "testdata/disk.yaml")
	}
	create(testbed.Consumer, "testdata/project.yaml")
	return identities(t, bed)
}

// setUpWorkspaces takes the steps of the administrator and the provider with the krop of a checkout.
func setUpWorkspaces(t *testing.T, bed *fixture.Bed, dir string) {
	t.Helper()
	run(t, kropIn(dir), "bootstrap", "--kubeconfig="+bed.Kubeconfig(testbed.Admin), "--external-url="+bed.KropURL())
	run(t, kropIn(dir), "prepare", "--kubeconfig="+bed.Kubeconfig(testbed.Provider))
}

func setUpAgain(t *testing.T, bed *fixture.Bed) {
	t.Helper()
	setUpWorkspaces(t, bed, checkout)
	kubectl(t, bed, testbed.Host, "apply", "-f", filepath.Join(checkout, manifests.HostFolder))
	for _, export := range []string{"projects.example.org", "disks.example.org"} {
		kubectl(t, bed, testbed.Provider, "wait", "cachedresourceendpointslice/"+export, "--for=jsonpath={.status.endpoints[0].url}")
		kubectl(t, bed, testbed.Consumer, "get", export)
	}
}

func refusesNewerData(t *testing.T, bed *fixture.Bed) {
	t.Helper()
	must(t, bed.Krop.Stop())
	if err := bed.Krop.Start(t.Context()); err == nil || !strings.Contains(err.Error(), "start the newer krop again") {
		t.Errorf("an older krop on newer data: %v, want it to refuse", err)
	}
}

// objects are by workspace, resource and name.
type objects map[string]*unstructured.Unstructured

func list(t *testing.T, bed *fixture.Bed, user testbed.User, selector string, resources ...schema.GroupVersionResource) objects {
	t.Helper()
	found := objects{}
	for _, resource := range resources {
		all, err := client(t, bed, user).Resource(resource).List(t.Context(), metav1.ListOptions{LabelSelector: selector})
		must(t, err)
		for _, object := range all.Items {
			found[fmt.Sprintf("%s/%s/%s", user, resource.Resource, object.GetName())] = &object
		}
	}
	return found
}

// identities are the UIDs of blueprints and instances, with their spec and state, and those of exports, with their hash.
func identities(t *testing.T, bed *fixture.Bed) map[string]string {
	t.Helper()
	stored := list(t, bed, testbed.Provider, "", blueprints)
	maps.Copy(stored, list(t, bed, testbed.Consumer, "", projects, disks))
	maps.Copy(stored, list(t, bed, testbed.Consumer2, "", disks))
	found := map[string]string{}
	for name, object := range stored {
		state, _, _ := unstructured.NestedString(object.Object, "status", "state")
		found[name] = fmt.Sprintln(object.GetUID(), object.GetGeneration(), state, object.Object["spec"])
	}
	for name, export := range list(t, bed, testbed.Provider, "", exports) {
		hash, _, _ := unstructured.NestedString(export.Object, "status", "identityHash")
		found[name] = fmt.Sprintln(export.GetUID(), hash)
	}
	return found
}

// children are those of all instances, on all planes.
func children(t *testing.T, bed *fixture.Bed) objects {
	t.Helper()
	return childrenIn(t, bed, testbed.Consumer, testbed.Consumer2, testbed.Provider, testbed.Host)
}

func childrenIn(t *testing.T, bed *fixture.Bed, users ...testbed.User) objects {
	t.Helper()
	found := objects{}
	for _, user := range users {
		maps.Copy(found, list(t, bed, user, v1alpha1.LabelInstanceUID, configMaps, secrets, serviceAccounts))
	}
	return found
}

func unobserved(instances objects) error {
	for name, instance := range instances {
		if observed, _, _ := unstructured.NestedInt64(instance.Object, "status", v1alpha1.FieldObservedGeneration); observed != instance.GetGeneration() {
			return fmt.Errorf("%s has observed generation %d of %d", name, observed, instance.GetGeneration())
		}
	}
	return nil
}

func unmarked(children objects) error {
	for name, child := range children {
		for _, mark := range marks {
			if child.GetAnnotations()[mark] == "" {
				return fmt.Errorf("%s lacks the annotation %s", name, mark)
			}
		}
	}
	return nil
}

// sameChildren checks that children are as they were. One that has got marks may differ in these, and in what records a write.
func sameChildren(t *testing.T, before, after objects) {
	t.Helper()
	for name, was := range before {
		is := after[name]
		if added := addedMarks(was, is); len(added) > 0 {
			was, is = withoutMarks(was, added), withoutMarks(is, added)
			expectBindingAsOwner(t, was, is)
		}
		if diff := cmp.Diff(was, is); diff != "" {
			t.Errorf("%s before (-) and after (+) the upgrade:\n%s", name, diff)
		}
	}
}

// expectBindingAsOwner updates a child that its instance owns, as the oldest version has written it. Later ones name the binding,
// and have another hash for that.
func expectBindingAsOwner(t *testing.T, was, is *unstructured.Unstructured) {
	t.Helper()
	if owners := was.GetOwnerReferences(); len(owners) != 1 || string(owners[0].UID) != was.GetLabels()[v1alpha1.LabelInstanceUID] {
		return
	}
	owners := is.GetOwnerReferences()
	if len(owners) != 1 || owners[0].Kind != "APIBinding" {
		t.Errorf("%s belongs to %v, want its binding", is.GetName(), owners)
	}
	was.SetOwnerReferences(owners)
	annotations := was.GetAnnotations()
	annotations[v1alpha1.AnnotationDesiredHash] = is.GetAnnotations()[v1alpha1.AnnotationDesiredHash]
	was.SetAnnotations(annotations)
}

// addedMarks are the annotations of krop that a child has got.
func addedMarks(was, is *unstructured.Unstructured) (added []string) {
	if is == nil {
		return nil
	}
	for key := range is.GetAnnotations() {
		if _, had := was.GetAnnotations()[key]; !had && strings.HasPrefix(key, v1alpha1.Prefix) {
			added = append(added, key)
		}
	}
	return added
}

func withoutMarks(child *unstructured.Unstructured, marks []string) *unstructured.Unstructured {
	child = child.DeepCopy()
	child.SetResourceVersion("")
	child.SetManagedFields(nil)
	annotations := map[string]string{}
	maps.Copy(annotations, child.GetAnnotations())
	for _, mark := range marks {
		delete(annotations, mark)
	}
	child.SetAnnotations(annotations)
	return child
}
