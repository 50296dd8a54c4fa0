package shards

import (
	"fmt"
	"path"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

var (
	projects   = schema.GroupVersionResource{Group: "example.org", Version: "v1alpha1", Resource: "projects"}
	configMaps = schema.GroupVersionResource{Version: "v1", Resource: "configmaps"}
	accounts   = schema.GroupVersionResource{Version: "v1", Resource: "serviceaccounts"}
)

// object is an instance or a child as it was first seen.
type object struct {
	*unstructured.Unstructured
	client dynamic.ResourceInterface
}

// project is an instance with its children. The record is at the provider, the others are at the consumer.
type project struct{ instance, record, account, settings object }

func (p project) children() []object { return []object{p.record, p.account, p.settings} }

// order binds the API and creates a project.
func (s scene) order(consumer testbed.User) project {
	s.apply(consumer, "binding.yaml")
	s.apply(consumer, "shop.yaml")
	settings := s.find(consumer, configMaps, "shop-settings")
	registry, _, _ := unstructured.NestedString(settings.Object, "data", "registry")
	return project{
		instance: s.find(consumer, projects, "shop"),
		record:   s.find(testbed.Provider, configMaps, path.Base(registry)),
		account:  s.find(consumer, accounts, "shop-deployer"),
		settings: settings,
	}
}

func (s scene) find(user testbed.User, resource schema.GroupVersionResource, name string) object {
	found := object{client: s.client(user).Resource(resource).Namespace(metav1.NamespaceDefault)}
	s.eventually(func() (err error) {
		found.Unstructured, err = found.client.Get(s.Context(), name, metav1.GetOptions{})
		return err
	})
	return found
}

// intact ends the test if an object was deleted or replaced. It returns the error of a read that may succeed later.
func (s scene) intact(objects ...object) error {
	for _, was := range objects {
		now, err := was.client.Get(s.Context(), was.GetName(), metav1.GetOptions{})
		if isGone(err) || err == nil && (now.GetUID() != was.GetUID() || now.GetDeletionTimestamp() != nil) {
			s.Fatalf("%s %s with UID %s is lost: found %v, error %v", was.GetKind(), was.GetName(), was.GetUID(), now, err)
		}
		if err != nil {
			return fmt.Errorf("%s %s: %w", was.GetKind(), was.GetName(), err)
		}
	}
	return nil
}

// isGone is false for the 404 of a kind that kcp doesn't serve yet.
func isGone(err error) bool {
	return apierrors.IsNotFound(err) && !apierrors.IsUnexpectedServerError(err)
}

// awaitKept waits until the project has been an orphan for longer than the grace period, with all children and no date for its deletion.
func (s scene) awaitKept(list func() ([]v1alpha1.Orphan, error), p project) {
	s.Helper()
	s.eventually(func() error {
		if err := s.intact(p.children()...); err != nil {
			return err
		}
		now := time.Now()
		orphans, err := list()
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(orphans, func(o v1alpha1.Orphan) bool { return p.isNamedBy(o) && outlivesGrace(o.Spec, now) }) {
			return fmt.Errorf("%s is not kept as BindingAbsent and Unproven: %+v", p.instance.GetUID(), orphans)
		}
		return s.intact(p.children()...)
	})
}

func (p project) isNamedBy(orphan v1alpha1.Orphan) bool {
	return orphan.Spec.Instance != nil && orphan.Spec.Instance.UID == p.instance.GetUID()
}

func outlivesGrace(spec v1alpha1.OrphanSpec, now time.Time) bool {
	return spec.Cause == v1alpha1.CauseBindingAbsent && spec.Kept == v1alpha1.KeptUnproven && spec.DeleteAfter == nil &&
		now.Sub(spec.Since.Time) > grace+time.Second // since is rounded down
}

// awaitReconciled waits until the project has its UIDs, is no orphan, and krop reverts a change to a child.
func (s scene) awaitReconciled(p project) {
	s.Helper()
	all := append(p.children(), p.instance)
	s.eventually(func() error { return s.intact(all...) })
	_, err := p.settings.client.Patch(s.Context(), p.settings.GetName(), types.MergePatchType, []byte(`{"data":null}`), metav1.PatchOptions{})
	s.must(err)
	s.eventually(func() error {
		if now, err := p.settings.client.Get(s.Context(), p.settings.GetName(), metav1.GetOptions{}); err != nil || now.Object["data"] == nil {
			return fmt.Errorf("the change is not reverted: found %v, error %v", now, err)
		}
		if orphans, err := s.orphansOfProvider(); err != nil || slices.ContainsFunc(orphans, p.isNamedBy) {
			return fmt.Errorf("want no orphan of %s: found %+v, error %v", p.instance.GetUID(), orphans, err)
		}
		return s.intact(all...)
	})
}

func (s scene) awaitDeleted(p project) {
	s.Helper()
	s.eventually(func() error {
		for _, child := range p.children() {
			if _, err := child.client.Get(s.Context(), child.GetName(), metav1.GetOptions{}); !isGone(err) {
				return fmt.Errorf("%s %s is not gone: error %v", child.GetKind(), child.GetName(), err)
			}
		}
		return nil
	})
}

func (s scene) orphansOfProvider() ([]v1alpha1.Orphan, error) {
	list, err := s.client(testbed.Provider).Resource(v1alpha1.GroupVersion.WithResource("orphans")).List(s.Context(), metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	var orphans v1alpha1.OrphanList
	err = runtime.DefaultUnstructuredConverter.FromUnstructured(list.UnstructuredContent(), &orphans)
	return orphans.Items, err
}

// orphansInStorage also works while krop can't see the provider's binding.
func (s scene) orphansInStorage() ([]v1alpha1.Orphan, error) {
	report, err := s.bed.Check(s.Context(), "--wait=0")
	if err != nil {
		return nil, err
	}
	return report.Orphans, nil
}
