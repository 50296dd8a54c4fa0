package instance

import (
	"context"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// readersPage bounds the memory that a list of whole instances takes.
const readersPage = 50

// Sent is a Secret or ConfigMap that a binding has copied to the workspace.
type Sent struct {
	Cluster
	Workspace dynamic.Interface
	// Kinds are the namespaced APIs that the cluster has from this workspace.
	Kinds    []*Kind
	Resource schema.GroupVersionResource
	// Source is in the cluster, and Copy in the workspace.
	Source Key
	Copy   metav1.Object
	// KeptFor names the instance that has last needed the copy. IsObsolete sets it, and lists no others while that one still does.
	KeptFor string
}

// IsObsolete says whether the source is gone, and no instance needs the copy. A source may also be absent because a backup lacks it, or
// because a restore has not reached it yet.
func (s *Sent) IsObsolete(ctx context.Context) (bool, error) {
	here, namespace, err := s.readOrigin(ctx, s.Source.Namespace)
	if err != nil {
		return false, err
	}
	if namespace != nil { // otherwise the right to read the source may have gone with it
		if _, err := s.Objects.Resource(s.Resource).Namespace(s.Source.Namespace).Get(ctx, s.Source.Name, metav1.GetOptions{}); !plane.IsGone(err) {
			return false, err
		}
		if here, namespace, err = s.readOrigin(ctx, s.Source.Namespace); err != nil { // its deletion may just have taken the source
			return false, err
		}
	}
	wentAlone := namespace != nil && namespace.GetDeletionTimestamp() == nil && slices.Contains([]origin{"", here}, originOf(s.Copy)) &&
		sourceVersionOf(s.Copy) != sourceLost
	needs := func(kind *Kind, reader *unstructured.Unstructured) bool {
		return !wentAlone || krop.IsProtected(reader) || !kind.isInSync(ctx, reader)
	}
	if s.KeptFor != "" {
		if reader, err := s.findReader(ctx, fields.OneTermEqualSelector(metav1.ObjectNameField, s.KeptFor).String(), needs); reader != "" || err != nil {
			return false, err
		}
	}
	s.KeptFor, err = s.findReader(ctx, "", needs)
	return s.KeptFor == "" && err == nil, err
}

func everyReader(*Kind, *unstructured.Unstructured) bool { return true }

// findReader names an instance that matches a field selector, may read the copy, and counts. All those of forgotten APIs count.
func (s *Sent) findReader(ctx context.Context, selector string, counts func(*Kind, *unstructured.Unstructured) bool) (string, error) {
	for _, resource := range s.forgottenAPIs() {
		if name, err := s.readerAmong(ctx, resource, selector, func(*unstructured.Unstructured) bool { return true }); name != "" || err != nil {
			return name, err
		}
	}
	for _, kind := range s.Kinds {
		name, err := s.readerAmong(ctx, kind.RemoteResource(), selector, func(reader *unstructured.Unstructured) bool { return counts(kind, reader) })
		if name != "" || err != nil {
			return name, err
		}
	}
	return "", nil
}

// forgottenAPIs are those that the copy was sent for, and that the cluster no longer has.
func (s *Sent) forgottenAPIs() (resources []schema.GroupVersionResource) {
	for key, value := range s.Copy.GetAnnotations() {
		resource, _ := schema.ParseResourceArg(value)
		if strings.HasPrefix(key, api.AnnotationSentFor) && resource != nil &&
			!slices.ContainsFunc(s.Kinds, func(kind *Kind) bool { return kind.Resource.GroupResource() == resource.GroupResource() }) {
			resources = append(resources, *resource)
		}
	}
	return resources
}

func (s *Sent) readerAmong(ctx context.Context, resource schema.GroupVersionResource, selector string, counts func(*unstructured.Unstructured) bool) (string, error) {
	options := metav1.ListOptions{Limit: readersPage, LabelSelector: "!" + krop.LabelInstanceUID, FieldSelector: selector}
	for {
		page, err := s.Workspace.Resource(resource).Namespace(s.Copy.GetNamespace()).List(ctx, options)
		if err != nil {
			return "", err
		}
		for i := range page.Items {
			if s.mayBeReadBy(&page.Items[i]) && counts(&page.Items[i]) {
				return page.Items[i].GetName(), nil
			}
		}
		if options.Continue = page.GetContinue(); options.Continue == "" {
			return "", nil
		}
	}
}

// mayBeReadBy is true in doubt: for a selector, and for a parent, which stands for its nested instances.
func (s *Sent) mayBeReadBy(remote *unstructured.Unstructured) bool {
	composition, err := engine.CompositionOf(remote)
	return err != nil || slices.ContainsFunc(composition.Resources, func(row krop.ComposedResource) bool { return row.Nested }) ||
		slices.ContainsFunc(composition.References, func(row krop.ComposedReference) bool {
			mayNameIt := row.Name == "" && row.State != krop.StateIgnored
			return row.Target == krop.TargetConsumer && row.Resource == s.Resource.Resource && (mayNameIt || row.Name == s.Copy.GetName())
		})
}

// isInSync says whether a remote instance is known to be what a living object of the cluster asks for.
func (k *Kind) isInSync(ctx context.Context, remote *unstructured.Unstructured) bool {
	key, isMapped := k.Mapper.ToCluster(k.Resource.GroupResource(), Key{Namespace: remote.GetNamespace(), Name: remote.GetName()})
	if !isMapped {
		return false
	}
	local, err := k.Objects.Resource(k.Resource).Namespace(key.Namespace).Get(ctx, key.Name, metav1.GetOptions{})
	if err != nil || local.GetDeletionTimestamp() != nil {
		return false
	}
	p := k.newPass(local, ignore)
	p.remote = remote
	return p.ownsRemote() && !p.isOlder() && hashOf(remote) == hashOf(p.desired())
}

// Drop deletes the copy, unless it has changed. If the source has just come back, its readers change, and their passes send it again.
func (s *Sent) Drop(ctx context.Context) error {
	err := copies{in: s.Workspace.Resource(s.Resource).Namespace(s.Copy.GetNamespace())}.delete(ctx, s.Copy)
	if plane.IsGone(err) || apierrors.IsConflict(err) {
		return nil
	}
	return err
}
