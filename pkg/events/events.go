// Package events writes Kubernetes events, which kubectl describe shows. Events of blueprints go to the provider's workspace.
// Events of instances go to the consumer's workspace, if the consumer accepts the claim for that. Events are written in the
// background, and callers never wait for them.
package events

import (
	"context"
	"fmt"
	"hash/maphash"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/cache"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/record"
	"k8s.io/client-go/tools/record/util"
	"k8s.io/klog/v2"
	"k8s.io/utils/clock"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const (
	// maxWaiting bounds the memory of events that are not written yet. More are dropped, as client-go does.
	maxWaiting = 1000
	// writers is how many events are written at once, so that a slow workspace doesn't delay the events of all others.
	writers = 4
	// writeTimeout bounds one write.
	writeTimeout = 5 * time.Second
	// pause is how long krop writes no events to a workspace after one was rejected, or could not be written.
	pause = time.Minute
	// maxPaused bounds the memory of these workspaces.
	maxPaused = 4096
	// maxMessage is how long the message of an event may be.
	maxMessage = 1024
	// maxRequested is how many Requested events an object can have at once. It can have one more each second.
	maxRequested = 1000
	source       = "krop"
)

// seed spreads workspaces over the writers.
var seed = maphash.MakeSeed()

// Claim is what a consumer accepts to see events of its instances.
var Claim = v1alpha1.PermissionClaim{Resource: "events", Verbs: []string{"create", "patch"}}

// Workspaces says how krop reaches a workspace. plane.Set implements it.
type Workspaces interface {
	Config(ctx context.Context, target v1alpha1.Target, export v1alpha1.ExportKey, consumer logicalcluster.Name) (*rest.Config, error)
}

// Consumers knows which claims consumers have accepted. kcp.Bindings implements it.
type Consumers interface {
	Unaccepted(export v1alpha1.ExportKey, consumer logicalcluster.Name, claims []v1alpha1.PermissionClaim) (missing []v1alpha1.PermissionClaim, known bool)
}

// Place identifies the workspace of an object: a provider's, or that of a consumer of an export.
type Place struct {
	Target   v1alpha1.Target
	Export   v1alpha1.ExportKey
	Consumer logicalcluster.Name
}

// Event is what has happened.
type Event struct {
	// Warning says that somebody should do something about it.
	Warning bool
	Reason  string
	Message string
	// Requested says that the event records a user's request. Such events have a generous limit of their own, so that neither they nor
	// an object's other events crowd each other out.
	Requested bool
}

// Recorder records events. Like client-go, it combines similar events and limits their number per object. A nil Recorder records
// nothing. Safe for concurrent use.
type Recorder struct {
	workspaces Workspaces
	consumers  Consumers
	waiting    [writers]chan placed // each has all events of a workspace, in their order
	correlator *record.EventCorrelator
	requested  *record.EventCorrelator
	paused     *cache.LRUExpireCache
}

type placed struct {
	Place
	event      *corev1.Event
	correlator *record.EventCorrelator
}

// New makes a recorder. It writes nothing before Run.
func New(workspaces Workspaces, consumers Consumers) *Recorder {
	r := &Recorder{
		workspaces: workspaces, consumers: consumers,
		correlator: record.NewEventCorrelator(clock.RealClock{}), paused: cache.NewLRUExpireCache(maxPaused),
		requested: record.NewEventCorrelatorWithOptions(record.CorrelatorOptions{BurstSize: maxRequested, QPS: 1, MaxEvents: maxRequested}),
	}
	for i := range r.waiting {
		r.waiting[i] = make(chan placed, maxWaiting)
	}
	return r
}

// Record records an event about a stored object, and returns at once.
func (r *Recorder) Record(at Place, object *unstructured.Unstructured, happened Event) {
	if r == nil {
		return
	}
	if at.Target == v1alpha1.TargetConsumer {
		missing, known := r.consumers.Unaccepted(at.Export, at.Consumer, []v1alpha1.PermissionClaim{Claim})
		if !known || len(missing) > 0 {
			return
		}
	}
	writer := maphash.String(seed, clusterOf(at).String()) % writers
	correlator := r.correlator
	if happened.Requested {
		correlator = r.requested
	}
	select {
	case r.waiting[writer] <- placed{at, newEvent(object, happened, time.Now()), correlator}:
	default:
	}
}

func newEvent(object *unstructured.Unstructured, happened Event, now time.Time) *corev1.Event {
	namespace, kind, message := object.GetNamespace(), corev1.EventTypeNormal, []rune(happened.Message)
	if namespace == "" {
		namespace = metav1.NamespaceDefault
	}
	if happened.Warning {
		kind = corev1.EventTypeWarning
	}
	if len(message) > maxMessage {
		message = append(message[:maxMessage-1], '…')
	}
	return &corev1.Event{
		ObjectMeta: metav1.ObjectMeta{Name: util.GenerateEventName(object.GetName(), now.UnixNano()), Namespace: namespace},
		InvolvedObject: corev1.ObjectReference{
			APIVersion: object.GetAPIVersion(), Kind: object.GetKind(), Namespace: object.GetNamespace(), Name: object.GetName(), UID: object.GetUID(),
		},
		Type: kind, Reason: happened.Reason, Message: string(message), Count: 1,
		FirstTimestamp: metav1.NewTime(now), LastTimestamp: metav1.NewTime(now),
		Source: corev1.EventSource{Component: source}, ReportingController: source,
	}
}

// Run writes events until ctx ends.
func (r *Recorder) Run(ctx context.Context) {
	var running sync.WaitGroup
	for _, waiting := range r.waiting {
		running.Go(func() {
			for {
				select {
				case <-ctx.Done():
					return
				case next := <-waiting:
					r.write(ctx, next)
				}
			}
		})
	}
	running.Wait()
}

// write creates an event, or increases the count of an earlier event with the same message.
func (r *Recorder) write(ctx context.Context, next placed) {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	config, err := r.workspaces.Config(ctx, next.Target, next.Export, next.Consumer)
	if err != nil {
		return
	}
	if _, paused := r.paused.Get(config.Host); paused {
		return
	}
	result, err := next.correlator.EventCorrelate(next.event)
	if err != nil || result.Skip {
		return
	}
	written, err := send(ctx, config, result)
	if err != nil {
		r.paused.Add(config.Host, struct{}{}, pause)
		klog.FromContext(ctx).V(2).Info("event can't be written", "cluster", clusterOf(next.Place), "target", next.Target, "err", err)
		return
	}
	next.correlator.UpdateState(written)
}

func clusterOf(at Place) logicalcluster.Name {
	if at.Target == v1alpha1.TargetConsumer {
		return at.Consumer
	}
	return at.Export.Cluster
}

func send(ctx context.Context, config *rest.Config, result *record.EventCorrelateResult) (*corev1.Event, error) {
	client, err := corev1client.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("client for events: %w", err)
	}
	events := client.Events(result.Event.Namespace)
	if result.Event.Count > 1 {
		// The patch has plain fields only. kcp takes no strategic merge patch for what an export claims.
		written, err := events.Patch(ctx, result.Event.Name, types.MergePatchType, result.Patch, metav1.PatchOptions{})
		if !apierrors.IsNotFound(err) {
			return written, err
		}
	}
	result.Event.ResourceVersion = "" // the earlier one has expired
	return events.Create(ctx, result.Event, metav1.CreateOptions{})
}
