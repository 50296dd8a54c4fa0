package policy

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	v1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/tools/cache"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
)

// paramResource is where the objects of a paramKind are.
type paramResource struct {
	resource schema.GroupVersionResource
	scope    meta.RESTScope // nil if the kind wasn't found
	problem  string
	// isTransient says that the lookup has failed, and may succeed later.
	isTransient bool
}

func isTransient(err error) bool { return err != nil && !apierrors.IsNotFound(err) && !isLasting(err) }

func (r *reading) findParam(ctx context.Context, kind v1.ParamKind) paramResource {
	gvk, root := schema.FromAPIVersionAndKind(kind.APIVersion, kind.Kind), "/apis"
	if gvk.Group == "" {
		root = "/api"
	}
	root = path.Join(root, gvk.Group, gvk.Version)
	var served metav1.APIResourceList
	err := decode(ctx, r.get().AbsPath(root), &served)
	if isTransient(err) {
		return paramResource{problem: fmt.Sprintf("the paramKind %s of %s can't be looked up now", kind.Kind, kind.APIVersion), isTransient: true}
	}
	i := slices.IndexFunc(served.APIResources, func(each metav1.APIResource) bool {
		return each.Kind == kind.Kind && !strings.Contains(each.Name, "/")
	})
	if err != nil || i < 0 {
		return paramResource{problem: fmt.Sprintf("the paramKind %s of %s is not served in the provider's workspace", kind.Kind, kind.APIVersion)}
	}
	found := paramResource{resource: gvk.GroupVersion().WithResource(served.APIResources[i].Name), scope: meta.RESTScopeRoot}
	if served.APIResources[i].Namespaced {
		found.scope = meta.RESTScopeNamespace
	}
	err = r.get().AbsPath(root, found.resource.Resource).Param("limit", "1").Do(ctx).Error()
	if found.isTransient = isTransient(err); apierrors.IsForbidden(err) {
		found.problem = fmt.Sprintf("krop may not read %s, the params of a policy: grant it get and list", found.resource.GroupResource())
	}
	return found
}

// params returns what a dispatcher needs to find the params of a policy.
func (s *step) params(kind *v1.ParamKind) (informers.GenericInformer, meta.RESTScope, error) {
	if kind == nil {
		return nil, nil, nil
	}
	found := s.chain.rules.params[*kind]
	if found.scope == nil {
		if found.isTransient {
			s.failure = registry.TryAgain(found.problem)
		}
		return nil, nil, errors.New(found.problem)
	}
	return paramReader{step: s, resource: found.resource}, found.scope, nil
}

// paramReader reads params when they are needed. An informer would keep all objects of their kind, which may be that of thousands
// of children.
type paramReader struct {
	*step
	resource  schema.GroupVersionResource
	namespace string
}

// Informer implements informers.GenericInformer.
func (paramReader) Informer() cache.SharedIndexInformer { return fixedInformer{} }

// Lister implements informers.GenericInformer.
func (p paramReader) Lister() cache.GenericLister { return p }

// ByNamespace implements cache.GenericLister.
func (p paramReader) ByNamespace(namespace string) cache.GenericNamespaceLister {
	p.namespace = namespace
	return p
}

// Get implements cache.GenericLister.
func (p paramReader) Get(name string) (runtime.Object, error) {
	defer p.turn.pause()()
	at, err := p.plane(v1alpha1.TargetProvider)
	if err != nil {
		return nil, p.redacted(err)
	}
	param, err := at.Get(p.ctx, plane.Object{GVR: p.resource, Namespace: p.namespace, Name: name})
	return param, p.redacted(err)
}

// List implements cache.GenericLister.
func (p paramReader) List(selector labels.Selector) (params []runtime.Object, err error) {
	defer p.turn.pause()()
	at, err := p.plane(v1alpha1.TargetProvider)
	if err != nil {
		return nil, p.redacted(err)
	}
	found, err := at.List(p.ctx, p.resource, p.namespace, plane.ListOptions{Labels: selector, Limit: p.config.Limits.Of(budget.SelectedObjects)})
	for _, param := range found {
		params = append(params, param)
	}
	return params, p.redacted(err)
}

// redacted keeps the messages of the provider's workspace from consumers.
func (p paramReader) redacted(err error) error {
	const unread = "the params of the provider's admission policy can't be read"
	if err == nil || plane.IsGone(err) {
		return err
	}
	if plane.TimedOut(err) || apierrors.IsInternalError(err) { // kcp is busy
		p.failure = registry.TryAgain(unread)
	} else if plane.IsTransient(err) {
		p.failure = registry.Unavailable(unread, err)
	}
	return errors.New(unread)
}
