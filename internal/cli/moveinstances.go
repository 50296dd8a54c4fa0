package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/printers"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/pager"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/kcp"
)

var errNoInstance = errors.New("the blueprint has no such instance")

// placements reads which hosts the instances of a blueprint are on.
type placements struct {
	config    *rest.Config
	export    string
	instances dynamic.ResourceInterface
	paths     kcp.ConsumerPaths
}

// placement is an instance with its host. name has the path of its workspace, and id the logical cluster.
type placement struct {
	object         *unstructured.Unstructured
	name, id, host string
	move           *v1alpha1.Move
}

func placementsOf(ctx context.Context, kubectl *genericclioptions.ConfigFlags, name string) (*placements, error) {
	blueprint, err := blueprintWithin(ctx, kubectl, name)
	if err != nil {
		return nil, err
	}
	if blueprint.Status.ExportedAPI == "" {
		return nil, errors.New("the blueprint is not published yet")
	}
	config, err := kubectl.ToRESTConfig()
	if err != nil {
		return nil, err
	}
	instances, err := kcp.InstancesOf(config, blueprint)
	if err != nil {
		return nil, err
	}
	return &placements{config: config, export: blueprint.Status.ExportedAPI, instances: instances, paths: kcp.ConsumerPathsOf(ctx, config, blueprint)}, nil
}

// blueprintWithin returns when ctx ends. kubectl's libraries take no context, so their request is left to end with the process.
func blueprintWithin(ctx context.Context, kubectl *genericclioptions.ConfigFlags, name string) (*v1alpha1.ResourceGraphDefinition, error) {
	var blueprint *v1alpha1.ResourceGraphDefinition
	done := make(chan error, 1)
	go func() {
		var err error
		blueprint, err = blueprintOf(kubectl, []string{name})
		done <- err
	}()
	select {
	case err := <-done:
		return blueprint, err
	case <-ctx.Done():
		return nil, fmt.Errorf("reading %s: %w", name, ctx.Err())
	}
}

func (p *placements) list(ctx context.Context, selector fields.Selector) (found []placement, _ error) {
	pages := pager.New(func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
		return p.instances.List(ctx, options)
	})
	err := pages.EachListItem(ctx, metav1.ListOptions{FieldSelector: selector.String()}, func(item runtime.Object) error {
		object := item.(*unstructured.Unstructured)
		cluster, name := logicalcluster.From(object), path.Join(object.GetNamespace(), object.GetName())
		composition, err := engine.CompositionOf(object)
		found = append(found, placement{
			object: object, name: p.paths.Of(cluster).String() + "/" + name, id: cluster.String() + "/" + name, host: composition.Host, move: composition.Move,
		})
		return err
	})
	return found, err
}

func (p *placements) find(ctx context.Context, name string) (placement, error) {
	found, err := p.list(ctx, fields.OneTermEqualSelector("metadata.name", path.Base(name)))
	if err != nil {
		return placement{}, err
	}
	if i := slices.IndexFunc(found, func(each placement) bool { return each.name == name || each.id == name }); i >= 0 {
		return found[i], nil
	}
	return placement{}, fmt.Errorf("%q: %w; krop move rgd/NAME lists them. An orphan is not among them, and cannot be moved: see krop orphans", name, errNoInstance)
}

func (p *placements) print(ctx context.Context, out io.Writer) error {
	found, err := p.list(ctx, fields.Everything())
	if err != nil {
		return err
	}
	slices.SortFunc(found, func(a, b placement) int { return cmp.Or(cmp.Compare(a.host, b.host), cmp.Compare(a.name, b.name)) })
	const none, administrators = "<none>", "<administrator's>"
	table := printers.GetNewTabWriter(out)
	_, _ = fmt.Fprintln(table, "INSTANCE\tHOST\tLEAVING\tREADY")
	for _, each := range found {
		host, leaving := cmp.Or(each.host, none), none
		if engine.HasHostChildren(each.object) {
			host = cmp.Or(each.host, administrators)
		}
		if each.move != nil {
			leaving = cmp.Or(each.move.From, administrators)
		}
		_, _ = fmt.Fprintf(table, "%s\t%s\t%s\t%t\n", each.name, host, leaving, engine.IsReady(each.object))
	}
	return table.Flush()
}

// waitsFor is empty if the instance has no unfinished move.
func (p placement) waitsFor() string {
	switch blockedBy, _, _ := unstructured.NestedString(p.object.Object, "status", v1alpha1.FieldBlockedBy); {
	case p.move == nil:
		return ""
	case !engine.IsReady(p.object):
		return "the instance is not ready (" + blockedBy + ")"
	default:
		return "the instance is ready, but still has children on " + engine.DescribeHost(p.move.From)
	}
}
