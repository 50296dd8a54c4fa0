package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"

	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"go.opendefense.cloud/krop/internal/kinds/functions/functionclient"
	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/composite"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

// functionAddresses is the flag --function: the address for each name.
type functionAddresses map[string]string

func (a *functionAddresses) addTo(flags *pflag.FlagSet, usage string) {
	flags.StringToStringVar((*map[string]string)(a), "function", nil, usage)
	flags.Lookup("function").DefValue = ""
}

// localFunctions are the functions that the user runs. They are called without TLS.
type localFunctions struct {
	connections functionclient.Static
	// traces are those of the last run.
	traces []functionclient.StepTrace
}

// connect does not dial yet. The result has to be closed.
func (a functionAddresses) connect() (*localFunctions, error) {
	functions := &localFunctions{connections: functionclient.Static{}}
	for _, name := range slices.Sorted(maps.Keys(a)) {
		if _, port, err := net.SplitHostPort(a[name]); err != nil || name == "" || !isPort(port) {
			functions.close()
			return nil, fmt.Errorf("--function: expected NAME=HOST:PORT, such as go-templating=localhost:9443, found %q", name+"="+a[name])
		}
		connection, err := functionclient.Connect(functionclient.Endpoint{Address: a[name], Plaintext: true}, nil)
		if err != nil {
			functions.close()
			return nil, fmt.Errorf("--function %s: %w", name, err)
		}
		functions.connections[name] = connection
	}
	return functions, nil
}

func isPort(text string) bool {
	_, err := strconv.ParseUint(text, 10, 16)
	return err == nil
}

func (f *localFunctions) close() {
	for _, connection := range f.connections {
		connection.Close()
	}
}

// run answers the call of a plan.
func (f *localFunctions) run(ctx context.Context, call *engine.Call) (reply engine.Reply) {
	reply.Err = f.withRunner(call, func(runner *functionclient.Runner) (err error) {
		reply.Answer, err = runner.Run(ctx, call)
		return err
	})
	return reply
}

// withRunner keeps the traces of a call, and explains its error to the user.
func (f *localFunctions) withRunner(call *engine.Call, run func(*functionclient.Runner) error) error {
	f.traces = nil
	for _, step := range call.Steps {
		if !step.BuiltIn && f.connections[step.Function] == nil {
			return &engine.UnavailableError{Step: step.Name, Message: fmt.Sprintf(
				"the function %q has no address: start it with --insecure, and add --function %s=localhost:9443", step.Function, step.Function)}
		}
	}
	err := run(&functionclient.Runner{Functions: f.connections, Trace: func(trace functionclient.StepTrace) { f.traces = append(f.traces, trace) }})
	if unavailable, is := errors.AsType[*engine.UnavailableError](err); is && unavailable.Cause != nil { // the user's own network
		return &engine.UnavailableError{Step: unavailable.Step, Message: fmt.Sprintf("the function is unavailable: %v", unavailable.Cause)}
	}
	return err
}

func isFunction(object *unstructured.Unstructured) bool {
	return object.GroupVersionKind() == v1alpha1.GroupVersion.WithKind("Function")
}

// checkFunction compares a Function with the schema of its kind. Only a server knows which addresses it allows.
func checkFunction(d *document) []problem {
	crd, err := manifests.Definition(manifests.FunctionCRD)
	if err != nil {
		return []problem{d.problem("", err.Error())}
	}
	of, err := kind.New(crd)
	if err != nil {
		return []problem{d.problem("", err.Error())}
	}
	_, errs := admit(of, d.Object, budget.BlueprintBytes)
	return d.problems(errs)
}

// observeProduced adds the objects that have a key, as Crossplane's files of observed resources do. They need no name.
func observeProduced(program *engine.Program, instance *unstructured.Unstructured, objects givenObjects, used objectSet) engine.Observed {
	observed := engine.Observed{}
	if program.Pipeline == nil {
		return observed
	}
	for _, object := range objects.produced {
		key := object.GetAnnotations()[v1alpha1.AnnotationProducedKey]
		id, isTaken := program.Pipeline.NodeFor(object.GroupVersionKind(), key)
		if !isTaken || isOfAnother(object, instance, objects) {
			continue
		}
		node := &program.Nodes[slices.IndexFunc(program.Nodes, func(node engine.Node) bool { return node.ID == id })]
		child := object.DeepCopy()
		child.SetLabels(labels.Merge(child.GetLabels(), labels.Set{v1alpha1.LabelNode: string(node.ID)}))
		if child.GetName() == "" {
			child.SetName(instance.GetName() + "-" + offlineSuffix + strconv.Itoa(len(observed)))
		}
		observed[v1alpha1.ObjectKey{Target: node.Target, GroupResource: node.GVR.GroupResource(), Namespace: child.GetNamespace(), Name: child.GetName()}] = child
		used.Insert(object)
	}
	return observed
}

// isOfAnother says whether a produced object belongs to another instance among the objects.
func isOfAnother(child, instance *unstructured.Unstructured, objects givenObjects) bool {
	owner := composite.Source{Consumer: offlineConsumer}.Untagged(child.GetLabels()[v1alpha1.LabelComposite])
	return owner != instance.GetName() && slices.ContainsFunc(objects.ofKind(instance.GetKind()), func(other *unstructured.Unstructured) bool {
		return other.GetName() == owner
	})
}
