package ui

import (
	"cmp"
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// source says which objects of a resource are followed. Without a name or a selector, it has all.
type source struct {
	client         dynamic.ResourceInterface
	name           string
	fields, labels string
}

func (s source) options() metav1.ListOptions {
	if s.name != "" {
		return metav1.ListOptions{FieldSelector: fields.OneTermEqualSelector(metav1.ObjectNameField, s.name).String()}
	}
	return metav1.ListOptions{FieldSelector: s.fields, LabelSelector: s.labels}
}

// list needs only the right get for a named object.
func (s source) list(ctx context.Context) (*unstructured.UnstructuredList, error) {
	list, err := s.client.List(ctx, s.options())
	if s.name == "" || !apierrors.IsForbidden(err) {
		return list, err
	}
	object, err := s.client.Get(ctx, s.name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		return &unstructured.UnstructuredList{}, nil
	case err != nil:
		return nil, err
	default:
		return &unstructured.UnstructuredList{Items: []unstructured.Unstructured{*object}}, nil
	}
}

func (s source) watch(ctx context.Context, version string) (watch.Interface, error) {
	options := s.options()
	options.ResourceVersion = version
	return s.client.Watch(ctx, options)
}

// probe finds out whether the server of a quiet watch still answers.
func (s source) probe(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if s.name != "" {
		_, err := s.list(ctx)
		return err
	}
	// Without the selectors, the server reads no more than one object.
	_, err := s.client.List(ctx, metav1.ListOptions{Limit: 1})
	return err
}

// onlyObject returns the one object that is followed, and an error if there is none or it may be out of date.
func onlyObject(ctx context.Context, objects *followed, kind, name string) (*unstructured.Unstructured, error) {
	found, problem := objects.objects(ctx)
	if len(found) == 0 {
		return nil, cmp.Or(problem, fmt.Errorf("%s %q %w", kind, name, errGone))
	}
	return found[0], problem
}

// only is onlyObject for krop's own kinds.
func only[T any](ctx context.Context, objects *followed, kind, name string) (*T, error) {
	found, problem := onlyObject(ctx, objects, kind, name)
	if found == nil {
		return nil, problem
	}
	object, err := v1alpha1.Decode[T](found)
	return object, cmp.Or(err, problem)
}

// named is one of the workspace's cluster-scoped objects.
func (s *Server) named(resource schema.GroupVersionResource, name string) source {
	return source{client: s.reader.Objects.Resource(resource), name: name}
}
