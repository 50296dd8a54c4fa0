package production

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/features"
	featuretesting "k8s.io/client-go/features/testing"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
)

// TestClientsWatchThroughTheFrontProxy begins with what must get no ticket: a client that is stopped can leave a request under way.
func TestClientsWatchThroughTheFrontProxy(t *testing.T) {
	s := newWatchScene(t, theBed(t), "watch")
	t.Run("a client of the shard itself is forwarded", func(t *testing.T) {
		config := configIn(t, s.bed.Kubeconfig(s.consumer))
		config.Host = "https://" + s.bed.KCP.Address() + "/clusters/" + clusterOf(t, s.bed, s.consumer)
		s.forbidRedirects(t, func() { s.wantEvent(t, config) })
	})
	s.testGoClients(t)
}

func (s watchScene) testGoClients(t *testing.T) {
	certificate, token := configIn(t, s.bed.Kubeconfig(s.consumer)), configIn(t, s.serviceAccount(t, "informer"))
	t.Run("other user agents are forwarded", s.testOtherAgents)
	t.Run("the export's virtual workspace is forwarded", s.testExport)
	t.Run("a user without rights gets no ticket", s.testStranger)
	t.Run("revoked rights count for the next watch", s.testRevoked)
	t.Run("kubectl get", func(t *testing.T) {
		s.wantPrinted(t, s.bed.Kubectl(s.consumer).Command(patient(t), "get", "pings", "--watch"))
	})
	t.Run("kubectl wait and delete", s.testWaitAndDelete)
	t.Run("krop rollout status", func(t *testing.T) {
		s.awaitRedirect(t, func() { must(t, run(t, s.bed, s.provider, "krop rollout status rgd/pings --timeout=3m")) })
	})
	for name, config := range map[string]*rest.Config{"certificate": certificate, "token": token} {
		t.Run("informer with a "+name, func(t *testing.T) { s.testInformer(t, config, false) })
		t.Run("informer with WatchList and a "+name, func(t *testing.T) { s.testInformer(t, config, true) })
	}
}

// testOtherAgents includes the agent of a99e00fc and krop's client for hosts, which follow no redirect.
func (s watchScene) testOtherAgents(t *testing.T) {
	config := configIn(t, s.bed.Kubeconfig(s.consumer))
	for _, config.UserAgent = range []string{"unknown/1.0", "krop-agent", "krop"} {
		s.forbidRedirects(t, func() { s.wantEvent(t, config) })
	}
}

func (s watchScene) testExport(t *testing.T) {
	config := configIn(t, s.bed.Kubeconfig(s.provider))
	server, _, _ := strings.Cut(config.Host, "/clusters/")
	for _, cluster := range []string{clusterOf(t, s.bed, s.consumer), "*"} {
		config.Host = fmt.Sprintf("%s/services/apiexport/%s/%s/clusters/%s", server, clusterOf(t, s.bed, s.provider), pings.GroupResource(), cluster)
		eventually(t, func() error {
			_, err := pingsOf(config).List(t.Context(), metav1.ListOptions{})
			return err
		})
		s.forbidRedirects(t, func() { s.wantEvent(t, config) })
	}
}

func (s watchScene) testStranger(t *testing.T) {
	config := configIn(t, s.bed.Kubeconfig(s.provider))
	config.Host = configIn(t, s.bed.Kubeconfig(s.consumer)).Host
	s.forbidRedirects(t, func() { must(t, watchIsForbidden(t.Context(), config)) })
}

func watchIsForbidden(ctx context.Context, config *rest.Config) error {
	switch events, err := pingsOf(config).Watch(ctx, metav1.ListOptions{}); {
	case err == nil:
		events.Stop()
		return fmt.Errorf("the watch at %s is allowed", config.Host)
	case apierrors.IsForbidden(err):
		return nil
	default:
		return err
	}
}

func (s watchScene) testRevoked(t *testing.T) {
	config := configIn(t, s.serviceAccount(t, "revoked"))
	s.awaitRedirect(t, func() { s.wantEvent(t, config) })
	kubectl(t, s.bed, s.consumer, "delete", "clusterrolebinding", "revoked")
	eventually(t, func() error { return watchIsForbidden(t.Context(), config) })
	s.forbidRedirects(t, func() { must(t, watchIsForbidden(t.Context(), config)) })
}

// testWaitAndDelete lets each command wait for a change that comes after its watch.
func (s watchScene) testWaitAndDelete(t *testing.T) {
	name := s.create(t)
	waiting := s.bed.Kubectl(s.consumer).Command(patient(t), "wait", "ping/"+name, "--for=jsonpath={.spec.text}=changed", "--timeout=3m")
	s.startRedirected(t, waiting)
	kubectl(t, s.bed, s.consumer, "patch", "ping/"+name, "--type=merge", `--patch={"spec": {"text": "changed"}}`)
	must(t, waiting.Wait())

	kubectl(t, s.bed, s.consumer, "patch", "configmap/"+name, "--type=merge", `--patch={"metadata": {"finalizers": ["example.org/hold"]}}`)
	deleting := s.bed.Kubectl(s.consumer).Command(patient(t), "delete", "ping/"+name)
	s.startRedirected(t, deleting)
	kubectl(t, s.bed, s.consumer, "patch", "configmap/"+name, "--type=merge", `--patch={"metadata": {"finalizers": null}}`)
	must(t, deleting.Wait())
}

// testInformer ends the first watch, and wants the second one to resume from a resourceVersion.
func (s watchScene) testInformer(t *testing.T, config *rest.Config, watchList bool) {
	featuretesting.SetFeatureDuringTest(t, features.WatchListClient, watchList)
	var listed, resumed atomic.Bool
	var watches atomic.Int32
	informer := cache.NewSharedInformer(&cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			listed.Store(true)
			return pingsOf(config).List(ctx, options)
		},
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
			resumes := watches.Add(1) > 1 && options.SendInitialEvents == nil && options.ResourceVersion != ""
			if !resumes {
				options.TimeoutSeconds = new(int64(2))
			}
			events, err := pingsOf(config).Watch(ctx, options)
			resumed.Store(resumes && err == nil)
			return events, err
		},
	}, &unstructured.Unstructured{}, 0)
	before := s.tickets(t, "spent")
	go informer.RunWithContext(t.Context())
	if !cache.WaitForCacheSync(patient(t).Done(), informer.HasSynced, resumed.Load) {
		t.Fatal("the informer has not resumed its watch")
	}
	for _, name := range []string{"first", s.create(t)} {
		eventually(t, func() error {
			if _, has, err := informer.GetStore().GetByKey("default/" + name); has || err != nil {
				return err
			}
			return fmt.Errorf("the informer lacks %s", name)
		})
	}
	spent := s.tickets(t, "spent") - before
	if isRedirected := spent >= 2; isRedirected == s.forwardsAll || listed.Load() == watchList {
		t.Errorf("%d tickets were spent; the informer has listed: %t", spent, listed.Load())
	}
}
