package policy

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/client-go/kubernetes"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
)

// requestNamespace reads the instance's namespace, at most once for a request.
func (s *step) requestNamespace() (*corev1.Namespace, error) {
	defer s.turn.pause()()
	s.namespaceOnce.Do(func() { s.namespaceObject, s.namespaceErr = s.findNamespace(s.attributes.GetNamespace()) })
	if s.namespaceErr != nil {
		s.failure = s.namespaceErr
	}
	return s.namespaceObject, s.namespaceErr
}

func (s *step) findNamespace(name string) (*corev1.Namespace, error) {
	namespace, err := s.readNamespace(name)
	switch {
	case err == nil:
	case s.attributes.GetOperation() == admission.Create: // the answer is the same as without rules
		if err := s.config.Namespaces.Check(s.ctx, s.request.Served.Export, s.request.Consumer, name); err != nil {
			return nil, err
		}
		namespace, err = s.readNamespace(name)
	case plane.IsGone(err): // 404 would say that the instance is gone, and nobody could delete it
		return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelMetadataName: name}}}, nil
	}
	if err == nil {
		return namespace, nil
	}
	unread := fmt.Sprintf("namespace %q can't be read in the consumer's workspace now", name)
	if plane.IsNotServed(err) || plane.TimedOut(err) {
		return nil, registry.TryAgain(unread)
	}
	return nil, registry.Unavailable(unread, err)
}

func (s *step) readNamespace(name string) (*corev1.Namespace, error) {
	at, err := s.plane(v1alpha1.TargetConsumer)
	if err != nil {
		return nil, err
	}
	found, err := at.Get(s.ctx, plane.Object{GVR: corev1.SchemeGroupVersion.WithResource("namespaces"), Name: name})
	if err != nil {
		return nil, err
	}
	return v1alpha1.Decode[corev1.Namespace](found)
}

// noNamespaces makes the plugins ask their client.
var noNamespaces = corelisters.NewNamespaceLister(cache.NewIndexer(cache.MetaNamespaceKeyFunc, nil))

type namespaceSource interface {
	requestNamespace() (*corev1.Namespace, error)
}

// namespaceClient implements the one call that the plugins make with their client: CoreV1().Namespaces().Get.
type namespaceClient struct {
	kubernetes.Interface
	source namespaceSource
}

type coreClient struct {
	coreclient.CoreV1Interface
	source namespaceSource
}

type namespaceGetter struct {
	coreclient.NamespaceInterface
	source namespaceSource
}

// CoreV1 implements kubernetes.Interface.
func (c namespaceClient) CoreV1() coreclient.CoreV1Interface { return coreClient{source: c.source} }

// Namespaces implements coreclient.CoreV1Interface.
func (c coreClient) Namespaces() coreclient.NamespaceInterface {
	return namespaceGetter{source: c.source}
}

// Get implements coreclient.NamespaceInterface.
func (g namespaceGetter) Get(context.Context, string, metav1.GetOptions) (*corev1.Namespace, error) {
	return g.source.requestNamespace()
}
