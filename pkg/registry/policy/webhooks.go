package policy

import (
	"errors"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/admission/plugin/webhook/generic"
	"k8s.io/apiserver/pkg/admission/plugin/webhook/mutating"
	"k8s.io/apiserver/pkg/admission/plugin/webhook/validating"
	webhookutil "k8s.io/apiserver/pkg/util/webhook"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

const (
	// maxIdlePlugins bounds the memory and the connections that an API keeps between writes.
	maxIdlePlugins = 8
	// maxAnswerBytes is enough for a patch that replaces the largest instance.
	maxAnswerBytes = 4 << 20
)

// webhookPool lends plugins to one request at a time. They ask for a namespace by name alone, without the request's context, so
// that requests of different consumers can't share them.
type webhookPool struct {
	rules *rules
	guard dialer.Dialer
	idle  chan *webhookPlugins
}

type webhookPlugins struct {
	*step      // that has borrowed them
	mutating   *mutating.Plugin
	validating *validating.Plugin
}

func (p *webhookPool) lend(to *step, use func(*webhookPlugins) error) (err error) {
	var plugins *webhookPlugins
	select {
	case plugins = <-p.idle:
	default:
		if plugins, err = p.build(); err != nil {
			return err
		}
	}
	plugins.step = to
	err = use(plugins)
	plugins.step = nil
	select {
	case p.idle <- plugins:
	default:
	}
	return err
}

func (p *webhookPool) build() (_ *webhookPlugins, err error) {
	built := &webhookPlugins{}
	if built.mutating, err = mutating.NewMutatingWebhook(nil); err != nil {
		return nil, err
	}
	if built.validating, err = validating.NewValidatingAdmissionWebhook(nil); err != nil {
		return nil, err
	}
	factory := informers.NewSharedInformerFactory(nil, 0) // never started
	err = errors.Join(provide(factory, p.rules.mutatingWebhooks), provide(factory, p.rules.validatingWebhooks), provide(factory, []*corev1.Namespace{}))
	for _, plugin := range []*generic.Webhook{built.mutating.Webhook, built.validating.Webhook} {
		plugin.SetExternalKubeInformerFactory(factory)
		plugin.SetExternalKubeClientSet(namespaceClient{source: built})
		plugin.SetAuthorizer(built)
		plugin.SetAuthenticationInfoResolverWrapper(func(webhookutil.AuthenticationInfoResolver) webhookutil.AuthenticationInfoResolver { return p })
		err = errors.Join(err, plugin.ValidateInitialization())
	}
	return built, err
}

// ClientConfigFor implements webhookutil.AuthenticationInfoResolver. The default one would send krop's service account token to
// kubernetes.default.svc.
func (p *webhookPool) ClientConfigFor(string) (*rest.Config, error) {
	return p.guard.RESTConfig(maxAnswerBytes), nil
}

// ClientConfigForService implements webhookutil.AuthenticationInfoResolver.
func (p *webhookPool) ClientConfigForService(string, string, int) (*rest.Config, error) {
	return p.ClientConfigFor("")
}

// provide makes these objects all that the factory's informer of their type has.
func provide[T runtime.Object](factory informers.SharedInformerFactory, objects []T) (err error) {
	informer := fixedInformer{objects: cache.NewIndexer(cache.MetaNamespaceKeyFunc, nil)}
	for _, object := range objects {
		err = errors.Join(err, informer.objects.Add(object))
	}
	var ofType T
	factory.InformerFor(ofType, func(kubernetes.Interface, time.Duration) cache.SharedIndexInformer { return informer })
	return err
}

// fixedInformer has objects that never change. It implements the methods that the plugins call.
type fixedInformer struct {
	cache.SharedIndexInformer
	objects cache.Indexer
}

// HasSynced implements cache.SharedIndexInformer.
func (fixedInformer) HasSynced() bool { return true }

// GetIndexer implements cache.SharedIndexInformer.
func (f fixedInformer) GetIndexer() cache.Indexer { return f.objects }

// AddEventHandler implements cache.SharedIndexInformer.
func (f fixedInformer) AddEventHandler(handler cache.ResourceEventHandler) (cache.ResourceEventHandlerRegistration, error) {
	for _, object := range f.objects.List() {
		handler.OnAdd(object, true)
	}
	return f, nil
}
