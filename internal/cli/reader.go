package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/resource"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/internal/client/graph"
	"go.opendefense.cloud/krop/internal/client/reader"
	"go.opendefense.cloud/krop/internal/client/servedkinds"
	agent "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/kro"
	"go.opendefense.cloud/krop/pkg/engine/variables"
)

var errNoInstances = errors.New("no instances found")

// instanceReader reads the instances that arguments name.
type instanceReader struct {
	*reader.Reader
	kubectl            *genericclioptions.ConfigFlags
	config             *rest.Config
	unfolded, watching bool
	// notes say to which instances the children belong that the last arguments have named.
	notes []string
	// children are those of the instances that the last arguments have named.
	children map[types.UID]graph.Objects
}

func newInstanceReader(kubectl *genericclioptions.ConfigFlags) (*instanceReader, error) {
	config, err := kubectl.ToRESTConfig()
	if err != nil {
		return nil, err
	}
	of, err := reader.New(config)
	return &instanceReader{Reader: of, kubectl: kubectl, config: config}, err
}

// graphs are those of the instances and blueprints that the arguments name. A child stands for its instance.
// single says that they name one.
func (r *instanceReader) graphs(ctx context.Context, args []string) (graphs []*graph.Graph, single bool, err error) {
	found, single, err := r.find(ctx, args)
	if err != nil {
		return nil, single, err
	}
	for _, info := range found {
		g, err := r.graphOf(ctx, info)
		if err != nil {
			return nil, single, err
		}
		graphs = append(graphs, g)
	}
	if len(graphs) == 0 {
		return nil, single, errNoInstances
	}
	return graphs, single, nil
}

// find reads what the arguments name, and the children of the instances among that.
func (r *instanceReader) find(ctx context.Context, args []string) (found []*resource.Info, single bool, err error) {
	if found, single, err = find(r.kubectl, args); err != nil {
		return nil, single, err
	}
	var instances []*unstructured.Unstructured
	for _, info := range found {
		if object := info.Object.(*unstructured.Unstructured); graph.IsInstance(object) {
			instances = append(instances, object)
		}
	}
	r.notes, r.children = nil, r.Children(ctx, instances...)
	return found, single, nil
}

// allKinds returns the arguments that name the instances of all kinds that krop serves in the workspace.
func (r *instanceReader) allKinds() ([]string, error) {
	finder, err := servedkinds.New(r.config)
	if err != nil {
		return nil, err
	}
	kinds, err := finder.Preferred()
	if err != nil || len(kinds) == 0 {
		return nil, cmp.Or(err, errNoInstances)
	}
	names := make([]string, 0, len(kinds))
	for _, kind := range kinds {
		names = append(names, kind.Resource+"."+kind.Version+"."+kind.Group)
	}
	return []string{strings.Join(names, ",")}, nil
}

// find reads the instances that the arguments name, as kubectl get does: database/orders, database orders, or databases. single
// says that they name one.
func find(flags *genericclioptions.ConfigFlags, args []string) (found []*resource.Info, single bool, err error) {
	namespace, _, err := flags.ToRawKubeConfigLoader().Namespace()
	if err != nil {
		return nil, false, err
	}
	result := resource.NewBuilder(flags).Unstructured().NamespaceParam(namespace).DefaultNamespace().
		ResourceTypeOrNameArgs(true, args...).ContinueOnError().Latest().Flatten().Do()
	result.IntoSingleItemImplied(&single)
	found, err = result.Infos()
	return found, single, err
}

// graphlessKinds are those of krop whose state is in their wide columns.
var graphlessKinds = []string{"Host", "Function", "Package", "Operation", "OperationRun"}

func (r *instanceReader) graphOf(ctx context.Context, found *resource.Info) (*graph.Graph, error) {
	object := found.Object.(*unstructured.Unstructured)
	switch {
	case found.Mapping.Resource == blueprints:
		blueprint, err := asBlueprint(object)
		if err != nil {
			return nil, err
		}
		return graph.OfBlueprint(blueprint, kro.Reads(variables.Expanded(&blueprint.Spec).Resources))
	case graph.IsInstance(object):
		return graph.Of(object, graph.Options{Resource: found.Mapping.Resource.Resource, Unfolded: r.unfolded, Known: r.children[object.GetUID()]})
	case object.GetLabels()[agent.LabelCopyOf] != "" && metav1.GetControllerOf(object) != nil:
		return r.graphOfCopy(ctx, object, metav1.GetControllerOf(object))
	case found.Mapping.Resource.Group == v1alpha1.GroupVersion.Group && slices.Contains(graphlessKinds, object.GetKind()):
		return nil, fmt.Errorf("%s has no graph: kubectl get %s -o wide shows how it is", kindAndName(object), found.Mapping.Resource.Resource)
	}
	g, err := r.graphOfParent(ctx, object)
	if errors.Is(err, errUnmarked) && r.connectionName(ctx, found.Mapping.Resource.GroupResource()) != "" {
		return nil, fmt.Errorf("%s has no status from the agent yet: see %s", kindAndName(object), listAgentsObjects)
	}
	return g, err
}

// printNotes prints nothing in formats that programs read.
func (r *instanceReader) printNotes(out io.Writer, format string) {
	if len(r.notes) > 0 && (format == "" || format == "wide") {
		_, _ = fmt.Fprintf(out, "%s\n\n", strings.Join(r.notes, "\n"))
	}
}
