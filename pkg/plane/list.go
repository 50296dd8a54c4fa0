package plane

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/scheme"

	"go.opendefense.cloud/krop/pkg/budget"
)

// List implements Plane.
func (s *server) List(ctx context.Context, gvr schema.GroupVersionResource, namespace string, options ListOptions) ([]*unstructured.Unstructured, error) {
	if problems := namespaceProblems(namespace); len(problems) > 0 {
		return nil, apierrors.NewInvalid(schema.GroupKind{Group: gvr.Group, Kind: gvr.Resource}, "", problems)
	}
	reading := &listing{server: s, gvr: gvr, namespace: namespace, options: options, room: budget.SelectedBytes.Default}
	if options.ReadFeed != nil && s.connection != nil {
		return nil, options.ReadFeed(ctx, hostFeed{*reading})
	}
	if err := reading.allPages(ctx); err != nil {
		return nil, err
	}
	slices.SortFunc(reading.found, func(a, b *unstructured.Unstructured) int {
		return cmp.Or(cmp.Compare(a.GetNamespace(), b.GetNamespace()), cmp.Compare(a.GetName(), b.GetName()))
	})
	return reading.found, nil
}

// listing is one List under way. A server may answer in pages even if all would fit into one, and the last page may be empty.
type listing struct {
	*server
	gvr       schema.GroupVersionResource
	namespace string
	options   ListOptions

	found []*unstructured.Unstructured
	room  int
	next  string
	// version is the resource version of the first page.
	version string
}

func (l *listing) allPages(ctx context.Context) error {
	for {
		if err := l.page(ctx); err != nil || l.next == "" {
			return err
		}
	}
}

func (l *listing) page(ctx context.Context) error {
	raw, err := l.fetch(ctx)
	if err != nil {
		return err
	}
	if l.room -= len(raw); l.room < 0 {
		return l.exceeds(budget.SelectedBytes, budget.SelectedBytes.Default)
	}
	if err := l.take(raw); err != nil {
		return err
	}
	if len(l.found) > l.options.Limit {
		return l.exceeds(budget.SelectedObjects, l.options.Limit)
	}
	return nil
}

// fetch reads one page, or as much of it as shows that it is too large. A client would take it whole.
func (l *listing) fetch(ctx context.Context) (raw []byte, err error) {
	options := &metav1.ListOptions{LabelSelector: l.options.Labels.String(), FieldSelector: l.options.Fields, Limit: int64(l.options.Limit) + 1, Continue: l.next}
	if l.options.Hides != nil {
		options.Limit = max(options.Limit, minHidingPage)
	}
	request := l.client.Get().AbsPath(resourcePath(l.gvr, l.namespace)...).SetHeader("Accept", runtime.ContentTypeJSON).
		SpecificallyVersionedParams(options, scheme.ParameterCodec, metav1.Unversioned)
	err = l.within(ctx, func(ctx context.Context) error {
		body, err := request.Stream(ctx)
		if err != nil {
			return err
		}
		defer func() { _ = body.Close() }()
		if l.options.Hides != nil {
			raw, err = withoutHidden(body, l.options.Hides, l.room)
			return err
		}
		raw, err = io.ReadAll(io.LimitReader(body, int64(l.room)+1))
		return err
	})
	return raw, err
}

func (l *listing) take(raw []byte) error {
	list := &unstructured.UnstructuredList{}
	if err := list.UnmarshalJSON(raw); err != nil {
		return fmt.Errorf("list of %s: %w", l.gvr.GroupResource(), err)
	}
	if _, err := CompleteList(list, nil); err != nil {
		return err
	}
	page := make([]*unstructured.Unstructured, len(list.Items))
	for i := range list.Items {
		page[i] = &list.Items[i]
	}
	l.found = append(l.found, l.options.Deliver(page)...)
	if l.options.Visit != nil {
		l.room += len(raw)
	}
	l.version = cmp.Or(l.version, list.GetResourceVersion())
	l.next = list.GetContinue()
	return nil
}

// CompleteList passes on the result of a list call, but fails with ErrIncomplete if the list has no resourceVersion. Such a list was
// not read from a storage: virtual workspaces of kcp v0.33 answer with an empty one while a resource isn't served.
func CompleteList(list runtime.Object, err error) (runtime.Object, error) {
	if err != nil {
		return nil, err
	}
	if listed, ok := list.(metav1.ListInterface); !ok || listed.GetResourceVersion() == "" {
		return nil, ErrIncomplete
	}
	return list, nil
}

// path is where the object is, from the root of an API server.
func (o Object) path() []string { return append(resourcePath(o.GVR, o.Namespace), o.Name) }

// resourcePath is the path of a resource, from the root of an API server.
func resourcePath(gvr schema.GroupVersionResource, namespace string) []string {
	path := []string{"/" + groupVersionPath(gvr.GroupVersion())}
	if namespace != "" {
		path = append(path, "namespaces", namespace)
	}
	return append(path, gvr.Resource)
}

// exceeds is the error of a list that is larger than a bound.
func (l *listing) exceeds(bound *budget.Bound, limit int) error {
	picked := "all " + l.gvr.GroupResource().String()
	if !l.options.Labels.Empty() {
		picked = fmt.Sprintf("%s that match %q", l.gvr.GroupResource(), l.options.Labels)
	}
	if l.namespace != "" {
		picked += " in namespace " + l.namespace
	}
	return fmt.Errorf("%s: %w", picked, budget.Limits{bound: limit}.More(bound))
}
