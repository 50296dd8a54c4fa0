package plane

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/api/validate/content"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/budget/seats"
)

const (
	// slotPatience is how long a call waits for a slot. If it takes longer, the plane is slow or very busy, and the request
	// would keep one of krop's slots from requests for other planes.
	slotPatience = 5 * time.Second
	// callTimeout bounds one call, retries that its server asks for included. kcp gives a request
	// 60 seconds as a whole, and composing one takes several calls, one after the other.
	callTimeout = 15 * time.Second
)

// server is a Plane over one API server, or one workspace of it.
type server struct {
	client   rest.Interface
	limits   budget.Limits
	slots    *budget.FairSemaphore // of all consumers that use the plane
	consumer logicalcluster.Name
	target   v1alpha1.Target
	// namespaces are the only ones in which krop creates objects, since it watches no others. If there are none, it uses all.
	namespaces []string
	// connection is nil unless the server is a host.
	connection *HostConnection
}

var _ Plane = &server{}

// newServer makes a plane with slots of its own.
func newServer(config *rest.Config, limits budget.Limits) (*server, error) {
	client, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("client for %s: %w", config.Host, err)
	}
	return &server{
		client: client.RESTClient(), limits: limits, slots: budget.NewFairSemaphore(limits.Of(budget.CallsPerPlane), limits.Of(budget.CallsPerConsumer), math.MaxInt),
	}, nil
}

// Get implements Plane.
func (s *server) Get(ctx context.Context, object Object) (*unstructured.Unstructured, error) {
	if err := checkName(object); err != nil {
		return nil, err
	}
	if object.IsHint {
		ctx = context.WithValue(ctx, hintKey{}, true)
	}
	return s.send(ctx, s.client.Get().AbsPath(object.path()...), nil)
}

// Create implements Plane.
func (s *server) Create(ctx context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured, options WriteOptions) (*unstructured.Unstructured, error) {
	at := locate(gvr, object)
	if err := checkName(at); err != nil {
		return nil, err
	}
	if at.Namespace != "" && len(s.namespaces) > 0 && !slices.Contains(s.namespaces, at.Namespace) {
		confined := field.Forbidden(field.NewPath("metadata", "namespace"), "krop is confined to other namespaces there")
		return nil, apierrors.NewInvalid(object.GroupVersionKind().GroupKind(), at.Name, field.ErrorList{confined})
	}
	return s.write(ctx, s.client.Post().SetHeader("Content-Type", runtime.ContentTypeJSON).AbsPath(resourcePath(gvr, at.Namespace)...), object, options)
}

// Update implements Plane.
func (s *server) Update(ctx context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured, options WriteOptions) (*unstructured.Unstructured, error) {
	return s.write(ctx, s.client.Put().SetHeader("Content-Type", runtime.ContentTypeJSON).AbsPath(locate(gvr, object).path()...), object, options)
}

// write sends an object.
func (s *server) write(ctx context.Context, request *rest.Request, object *unstructured.Unstructured, options WriteOptions) (*unstructured.Unstructured, error) {
	body, err := json.Marshal(object.Object)
	if err != nil {
		return nil, fmt.Errorf("sending %s: %w", object.GetName(), err)
	}
	request.Param("fieldManager", options.FieldManager)
	if options.DryRun {
		request.Param("dryRun", metav1.DryRunAll)
	}
	if options.Strict {
		request.Param("fieldValidation", metav1.FieldValidationStrict)
	}
	if options.Warn != nil {
		request.WarningHandler(warnFunc(options.Warn))
	}
	written, err := s.send(ctx, request, body)
	return written, asInvalid(object, err)
}

type warnFunc func(text string)

// HandleWarningHeader implements rest.WarningHandler.
func (warn warnFunc) HandleWarningHeader(_ int, _, text string) { warn(text) }

// send makes a request about one object, and returns the object of the answer. A dynamic client does the same, but it parses each answer
// several times, and there are ten answers for an instance with five children.
func (s *server) send(ctx context.Context, request *rest.Request, body []byte) (*unstructured.Unstructured, error) {
	answer, err := s.exchange(ctx, request, body)
	if err != nil {
		return nil, err
	}
	object := &unstructured.Unstructured{}
	if err := utiljson.Unmarshal(answer, &object.Object); err != nil {
		return nil, fmt.Errorf("reading the answer: %w", err)
	}
	return object, nil
}

// exchange makes a request within the plane's bounds, and returns the body of the answer.
func (s *server) exchange(ctx context.Context, request *rest.Request, body []byte) (answer []byte, err error) {
	request.SetHeader("Accept", runtime.ContentTypeJSON)
	if body != nil {
		request.Body(body)
	}
	err = s.within(ctx, func(ctx context.Context) error {
		result := request.Do(ctx)
		answer, _ = result.Raw()
		return result.Error()
	})
	return answer, err
}

// Delete implements Plane. It does not wait for what depends on the object.
func (s *server) Delete(ctx context.Context, object Object, only DeleteOptions) (gone bool, err error) {
	if err := checkName(object); err != nil {
		return false, err
	}
	background := metav1.DeletePropagationBackground
	options, err := json.Marshal(metav1.DeleteOptions{
		TypeMeta: metav1.TypeMeta{APIVersion: coreVersion, Kind: "DeleteOptions"}, Preconditions: &only.Preconditions, PropagationPolicy: &background,
	})
	if err != nil {
		return false, fmt.Errorf("deleting %s: %w", object.Name, err)
	}
	ctx = context.WithValue(ctx, waveKey{}, only.Wave)
	answer, err := s.exchange(ctx, s.client.Delete().SetHeader("Content-Type", runtime.ContentTypeJSON).AbsPath(object.path()...), options)
	if err != nil {
		return false, err
	}
	// The answer is the object if something holds it, and for a few kinds also if it is gone. Otherwise it is a Status.
	var left metav1.PartialObjectMetadata
	if err := json.Unmarshal(answer, &left); err != nil {
		return false, fmt.Errorf("deleting %s: %w", object.Name, err)
	}
	return left.DeletionTimestamp == nil, nil
}

// within makes one call within the plane's bounds, and tells errors of the way from those of the server.
func (s *server) within(ctx context.Context, do func(context.Context) error) (err error) {
	began := time.Now()
	defer func() { observe(s.target, err, began) }()
	if ctx.Err() != nil {
		return s.judge(ctx, false, ctx.Err())
	}
	calling, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if s.target == v1alpha1.TargetConsumer { // nobody else uses the plane, but all share its shard
		return s.judge(ctx, true, do(seats.InWindow(calling)))
	}
	leave, err := s.acquireSlot(calling)
	if err != nil {
		return s.judge(ctx, false, err)
	}
	defer leave()
	return s.judge(ctx, true, do(calling))
}

func (s *server) acquireSlot(ctx context.Context) (leave func(), err error) {
	waiting, cancel := context.WithTimeout(ctx, slotPatience)
	defer cancel()
	leave, err = s.slots.Acquire(waiting, s.consumer.String())
	if err != nil && ctx.Err() == nil {
		return nil, s.limits.Exceeded(budget.CallsPerPlane, fmt.Sprintf("this one has waited for %s", slotPatience))
	}
	return leave, err
}

// locate says where an object is to be.
func locate(gvr schema.GroupVersionResource, object *unstructured.Unstructured) Object {
	return Object{GVR: gvr, Namespace: object.GetNamespace(), Name: object.GetName()}
}

// checkName rejects names that no URL path can hold, with the messages of an API server: such a request can't be sent.
func checkName(object Object) error {
	var problems field.ErrorList
	metadata := field.NewPath("metadata")
	for _, problem := range content.IsPathSegmentName(object.Name) {
		problems = append(problems, field.Invalid(metadata.Child("name"), object.Name, problem))
	}
	if object.Name == "" {
		problems = append(problems, field.Required(metadata.Child("name"), "name is required"))
	}
	problems = append(problems, namespaceProblems(object.Namespace)...)
	if len(problems) == 0 {
		return nil
	}
	return apierrors.NewInvalid(schema.GroupKind{Group: object.GVR.Group, Kind: object.GVR.Resource}, object.Name, problems)
}

func namespaceProblems(namespace string) field.ErrorList {
	var problems field.ErrorList
	for _, problem := range content.IsPathSegmentName(namespace) {
		problems = append(problems, field.Invalid(field.NewPath("metadata", "namespace"), namespace, problem))
	}
	return problems
}
