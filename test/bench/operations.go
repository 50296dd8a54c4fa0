package main

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strconv"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/structpb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	watchtools "k8s.io/client-go/tools/watch"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

//go:embed operation.yaml
var notesOperation string

// operationTurns are the runs over all instances: with fewer, no difference to an earlier run could be told from chance.
const operationTurns = 4

// operations has servers of its own, where no other measure has left instances.
func operations(ctx context.Context, much size) (results []result, err error) {
	ended := withServers(ctx, much, func(b *bench) { results, err = b.operationRuns(ctx, much) })
	return results, errors.Join(err, ended)
}

// operationRuns compares a run over all instances to a client that makes the same calls, as many at a time. Only krop keeps a record.
// A second client does the least that gives each instance its note.
func (b *bench) operationRuns(ctx context.Context, much size) (_ []result, err error) {
	function, err := b.bed.StartFunction(ctx, testbed.FunctionOptions{Program: testbed.GoTemplating})
	if err != nil {
		return nil, err
	}
	if err := errors.Join(b.bed.Apply(ctx, testbed.Provider, function.Manifest("templating")+separator+notesOperation), b.idle.ensure(ctx, much.operated)); err != nil {
		return nil, err
	}
	connection, err := grpc.NewClient(function.Address(), grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, connection.Close()) }()
	least := operationClient{bench: b, function: fnv1.NewFunctionRunnerServiceClient(connection)}
	if err := yaml.Unmarshal([]byte(notesOperation), &least.operation); err != nil {
		return nil, err
	}
	same := least
	if same.asKrop, err = b.kropOnHost(); err != nil {
		return nil, err
	}
	samples, err := b.byTurns(plan{to: operationTurns, turns: operationTurns, clients: 1},
		operation{what: "run over all instances", do: func(turn int) error { return b.runOperation(ctx, least.operation.Name, turn) }},
		operation{what: "the same calls by hand", do: func(turn int) error { return same.run(ctx, fmt.Sprint("same-", turn)) }},
		operation{what: "the least calls by hand", do: func(turn int) error { return least.run(ctx, fmt.Sprint("least-", turn)) }})
	if err != nil {
		return nil, err
	}
	report(fmt.Sprintf("A function and a write to the host for each of %d instances (times are of all)", much.operated), samples...)
	results := []result{samples[0].against(samples[1], "operations", 1.5, elapsed), samples[0].against(samples[2], "operations-alone", 2, elapsed)}
	return results, b.hasNotes(ctx, len(samples)*operationTurns*much.operated)
}

// kropOnHost is a client with krop's credentials. The host evaluates roles for it, which it doesn't for its administrator.
func (b *bench) kropOnHost() (dynamic.Interface, error) {
	config, err := b.bed.KropOnHost()
	if err != nil {
		return nil, err
	}
	return dynamic.NewForConfig(config)
}

// hasNotes checks that both have done all the work.
func (b *bench) hasNotes(ctx context.Context, want int) error {
	notes, err := b.host.Resource(configMaps).Namespace(namespace).List(ctx, metav1.ListOptions{})
	if err == nil && len(notes.Items) != want {
		err = fmt.Errorf("the host has %d ConfigMaps, and not %d", len(notes.Items), want)
	}
	return err
}

// runOperation starts a run as krop run does, and waits until it has succeeded.
func (b *bench) runOperation(ctx context.Context, name string, turn int) error {
	request := strconv.Itoa(turn)
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:%q}}}`, v1alpha1.AnnotationRun, request)
	patched, err := b.provider.Resource(v1alpha1.GroupVersion.WithResource("operations")).Patch(ctx, name, types.MergePatchType, patch, metav1.PatchOptions{})
	if err != nil {
		return err
	}
	started := v1alpha1.Operation{ObjectMeta: metav1.ObjectMeta{Name: name, UID: patched.GetUID()}}
	events, err := b.provider.Resource(v1alpha1.GroupVersion.WithResource("operationruns")).Watch(ctx, metav1.SingleObject(metav1.ObjectMeta{Name: started.RequestedRun(request)}))
	if err != nil {
		return err
	}
	_, err = watchtools.UntilWithoutRetry(ctx, events, hasSucceeded)
	return err
}

func hasSucceeded(event watch.Event) (bool, error) {
	object, is := event.Object.(*unstructured.Unstructured)
	if !is {
		return false, fmt.Errorf("the watch has failed: %v", event.Object)
	}
	var run v1alpha1.OperationRun
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &run); err != nil {
		return false, err
	}
	if state := run.Status.State; state.IsFinished() && state != v1alpha1.RunSucceeded {
		return false, fmt.Errorf("the run is %s: %s", state, run.Status.Message)
	}
	return run.Status.State.IsFinished(), nil
}

// operationClient does the work of an operation by hand.
type operationClient struct {
	*bench
	operation v1alpha1.Operation
	function  fnv1.FunctionRunnerServiceClient
	// asKrop is nil for the client that makes the least calls. The other one checks the host's identity, and gives its notes the marks
	// of this one, which a run has written.
	asKrop  dynamic.Interface
	example unstructured.Unstructured
}

func (c *operationClient) run(ctx context.Context, turn string) error {
	written, err := c.host.Resource(configMaps).Namespace(namespace).List(ctx, metav1.ListOptions{LabelSelector: v1alpha1.LabelRun, Limit: 1})
	if err != nil || len(written.Items) == 0 {
		return cmp.Or(err, errors.New("no run has written a note"))
	}
	c.example = written.Items[0]
	input := &structpb.Struct{}
	if err := input.UnmarshalJSON(c.operation.Spec.Steps[0].Input.Raw); err != nil {
		return err
	}
	instances, err := c.consumer.Resource(bares).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	_, err = together(0, len(instances.Items), int(c.operation.Spec.Parallelism), func(i int) error {
		return c.runFor(ctx, input, &instances.Items[i], turn)
	})
	return err
}

// runFor calls the function, and writes what it returns.
func (c *operationClient) runFor(ctx context.Context, input *structpb.Struct, instance *unstructured.Unstructured, turn string) error {
	instance.SetManagedFields(nil)
	watched, err := structpb.NewStruct(instance.Object)
	if err != nil {
		return err
	}
	answer, err := c.function.RunFunction(ctx, &fnv1.RunFunctionRequest{
		Input:             input,
		RequiredResources: map[string]*fnv1.Resources{"ops.crossplane.io/watched-resource": {Items: []*fnv1.Resource{{Resource: watched}}}},
	})
	if err != nil {
		return err
	}
	for _, desired := range answer.GetDesired().GetResources() {
		note := &unstructured.Unstructured{Object: desired.GetResource().AsMap()}
		note.SetName(fmt.Sprintf("%s-%s", note.GetName(), turn))
		if err := c.write(ctx, note); err != nil {
			return err
		}
	}
	return nil
}

// write makes a dry run first.
func (c *operationClient) write(ctx context.Context, note *unstructured.Unstructured) error {
	host, options := c.host, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}}
	if c.asKrop != nil {
		host, options.FieldValidation = c.asKrop, metav1.FieldValidationStrict
		note.SetLabels(c.example.GetLabels())
		note.SetAnnotations(c.example.GetAnnotations())
	}
	notes := host.Resource(configMaps).Namespace(namespace)
	if _, err := notes.Create(ctx, note, options); err != nil {
		return err
	}
	if c.asKrop != nil {
		if _, err := host.Resource(corev1.SchemeGroupVersion.WithResource("namespaces")).Get(ctx, metav1.NamespaceSystem, metav1.GetOptions{}); err != nil {
			return err
		}
	}
	options.DryRun = nil
	_, err := notes.Create(ctx, note, options)
	return err
}
