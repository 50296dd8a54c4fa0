package cli

import (
	"context"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/internal/client/graph"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/kcp"
)

// instanceMark is the form of v1alpha1.InstanceKey as text.
var instanceMark = regexp.MustCompile(`^([\w:-]+)/([\w.-]+)\|([\w:-]+)\|([\w-]*)/([\w.-]+)$`)

// errUnmarked follows the name of an object that has no mark of an instance.
var errUnmarked = errors.New("is no instance, no child of one and no blueprint")

// graphOfParent is the graph of the instance that a child names. Anybody can copy an annotation, so the instance has to list the child.
func (r *instanceReader) graphOfParent(ctx context.Context, child *unstructured.Unstructured) (*graph.Graph, error) {
	mark := instanceMark.FindStringSubmatch(child.GetAnnotations()[v1alpha1.AnnotationInstance])
	if mark == nil {
		return nil, fmt.Errorf("%s %w", kindAndName(child), errUnmarked)
	}
	key := v1alpha1.InstanceKey{
		Export:  v1alpha1.ExportKey{Cluster: logicalcluster.Name(mark[1]), Name: mark[2]},
		Cluster: logicalcluster.Name(mark[3]), Namespace: mark[4], Name: mark[5],
	}
	g, err := r.readParent(ctx, child, key)
	if err != nil {
		return nil, fmt.Errorf("%s is marked as a child of %s %s in workspace %s: %w", kindAndName(child), key.Export.Name, path.Join(key.Namespace, key.Name), key.Cluster, err)
	}
	return g, nil
}

func (r *instanceReader) readParent(ctx context.Context, child *unstructured.Unstructured, key v1alpha1.InstanceKey) (*graph.Graph, error) {
	instance, workspace, err := r.instanceAt(ctx, logicalcluster.From(child), key)
	if err != nil {
		return nil, err
	}
	rows, err := graph.Rows(instance)
	if err != nil {
		return nil, err
	}
	row := slices.IndexFunc(rows, func(row v1alpha1.ComposedResource) bool {
		return row.Kind == child.GetKind() && row.Name == child.GetName() && engine.IsChildOf(instance.GetUID(), key.Cluster, row, child)
	})
	if row < 0 {
		return nil, errors.New("that instance does not list it")
	}
	note := fmt.Sprintf("%s is the resource %q of %s", kindAndName(child), rows[row].ID, kindAndName(instance))
	options := graph.Options{Resource: schema.ParseGroupResource(key.Export.Name).Resource, Unfolded: r.unfolded}
	if workspace == "" {
		r.notes = append(r.notes, note+".")
		return r.Graph(ctx, instance, options)
	}
	r.notes = append(r.notes, fmt.Sprintf("%s in workspace %s. Its users see this:", note, workspace))
	return graph.Of(instance, options)
}

// instanceAt reads an instance as a user of the workspace here. It also returns the instance's workspace if that is another one.
func (r *instanceReader) instanceAt(ctx context.Context, here logicalcluster.Name, key v1alpha1.InstanceKey) (*unstructured.Unstructured, string, error) {
	switch {
	case here == key.Cluster:
		instance, err := r.ownInstance(ctx, key)
		return instance, "", err
	case here == key.Export.Cluster && !r.watching:
		return r.consumersInstance(ctx, key)
	default:
		return nil, "", errors.New("run this command for the instance in that workspace")
	}
}

func (r *instanceReader) ownInstance(ctx context.Context, key v1alpha1.InstanceKey) (*unstructured.Unstructured, error) {
	mapper, err := r.kubectl.ToRESTMapper()
	if err != nil {
		return nil, err
	}
	resource, err := mapper.ResourceFor(schema.ParseGroupResource(key.Export.Name).WithVersion(""))
	if err != nil {
		return nil, err
	}
	return r.Objects.Resource(resource).Namespace(key.Namespace).Get(ctx, key.Name, metav1.GetOptions{})
}

// consumersInstance reads an instance through the provider's APIExport.
func (r *instanceReader) consumersInstance(ctx context.Context, key v1alpha1.InstanceKey) (*unstructured.Unstructured, string, error) {
	blueprint, err := r.blueprintExporting(ctx, key.Export.Name)
	if err != nil {
		return nil, "", err
	}
	instances, err := kcp.InstancesOf(r.config, blueprint)
	if err != nil {
		return nil, "", err
	}
	named, err := instances.List(ctx, metav1.ListOptions{FieldSelector: fields.OneTermEqualSelector(metav1.ObjectNameField, key.Name).String()})
	if err != nil {
		return nil, "", err
	}
	for _, instance := range named.Items {
		if logicalcluster.From(&instance) == key.Cluster && instance.GetNamespace() == key.Namespace {
			return &instance, kcp.ConsumerPathsOf(ctx, r.config, blueprint).Of(key.Cluster).String(), nil
		}
	}
	return nil, "", apierrors.NewNotFound(schema.ParseGroupResource(key.Export.Name), key.Name)
}

func (r *instanceReader) blueprintExporting(ctx context.Context, export string) (*v1alpha1.ResourceGraphDefinition, error) {
	list, err := r.Objects.Resource(blueprints).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	for _, object := range list.Items {
		if blueprint, err := asBlueprint(&object); err != nil || blueprint.Status.ExportedAPI == export {
			return blueprint, err
		}
	}
	return nil, errors.New("no blueprint here serves this API")
}

func kindAndName(object *unstructured.Unstructured) string {
	return strings.ToLower(object.GetKind()) + "/" + object.GetName()
}
