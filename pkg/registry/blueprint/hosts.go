package blueprint

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/sharedhost"
)

func hostsPath() *field.Path { return field.NewPath("spec", "hosts") }

func hostNames(blueprint *v1alpha1.ResourceGraphDefinition) []string {
	if blueprint.Spec.Hosts == nil {
		return nil
	}
	return blueprint.Spec.Hosts.Names
}

// firstHost is the one that a blueprint is compiled against.
func firstHost(workspace logicalcluster.Name, blueprint *v1alpha1.ResourceGraphDefinition) v1alpha1.HostKey {
	if names := hostNames(blueprint); len(names) > 0 {
		return v1alpha1.HostKey{Cluster: workspace, Name: names[0]}
	}
	return v1alpha1.HostKey{}
}

func isMissingHost(err error) bool {
	return errors.Is(err, plane.ErrNoSuchHost) || errors.Is(err, plane.ErrHostGone)
}

func isHostError(err error) bool {
	_, is := errors.AsType[*plane.HostError](err)
	return is
}

// checkFirstHost says why a blueprint can't be compiled now, which only its provider may know.
func (w *write) checkFirstHost(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition) error {
	if w.Hosts == nil {
		return nil
	}
	if _, err := w.Hosts.On(firstHost(w.key.Cluster, blueprint)).HostNamespaces(ctx); isHostError(err) && !isMissingHost(err) {
		return registry.TryAgain(fmt.Sprintf("the blueprint is compiled against the first of spec.hosts.names, and %v", err))
	}
	return nil
}

// checkHosts rejects a blueprint that doesn't fit one of its hosts. A Host that is down, or that has gone since an earlier edit, must
// not keep the provider from serving the others.
func (w *write) checkHosts(ctx context.Context, old *unstructured.Unstructured, program *engine.Program, at func(v1alpha1.NodeID) *field.Path) error {
	if w.Hosts == nil {
		return nil
	}
	var named []string
	if old != nil {
		named, _, _ = unstructured.NestedStringSlice(old.Object, "spec", "hosts", "names")
	}
	var errs field.ErrorList
	for i, key := range program.HostKeys() {
		host := hostCheck{planes: w.Hosts.On(key), name: key.Name, program: program, at: at}
		found, err := host.run(ctx, i > 0)
		switch errs = append(errs, found...); {
		case isMissingHost(err) && !slices.Contains(named, key.Name):
			errs = append(errs, field.Invalid(hostsPath().Child("names").Index(i), key.Name, "this workspace has no such Host"))
		case isHostError(err):
			warning.AddWarning(ctx, "", "not all hosts are checked: "+err.Error())
		case err != nil && !errors.Is(err, plane.ErrNoHost):
			warning.AddWarning(ctx, "", fmt.Sprintf("not all hosts are checked: the kinds of %s can't be read now", engine.DescribeHost(key.Name)))
		}
	}
	if len(errs) > 0 {
		return invalid(w.key.Name, errs)
	}
	w.warnOfClosed(ctx, program, at)
	return nil
}

// warnOfClosed tells the provider before its first consumer finds out. It rejects nothing: instances that exist, or that krop migrate is
// about to move, keep their namespaces.
func (w *write) warnOfClosed(ctx context.Context, program *engine.Program, at func(v1alpha1.NodeID) *field.Path) {
	if w.SharedHost == nil || len(program.Hosts) > 0 {
		return
	}
	checked := sets.New[string]()
	for _, node := range program.Nodes {
		if node.Target != v1alpha1.TargetHost || node.Isolated || checked.Has(node.Namespace) {
			continue
		}
		checked.Insert(node.Namespace)
		if err := w.SharedHost.Check(ctx, w.key.Cluster, node.Namespace); sharedhost.IsRefusal(err) {
			warning.AddWarning(ctx, "", fmt.Sprintf("%s: new instances are rejected, since %v", at(node.ID), err))
		}
	}
}

// hostCheck compares a program with one of its hosts.
type hostCheck struct {
	planes  *plane.Set
	name    string
	program *engine.Program
	at      func(v1alpha1.NodeID) *field.Path
}

func (h hostCheck) run(ctx context.Context, withKinds bool) (errs field.ErrorList, err error) {
	confined, err := h.planes.HostNamespaces(ctx)
	if err != nil {
		return nil, err
	}
	nodes := slices.DeleteFunc(slices.Clone(h.program.Nodes), func(node engine.Node) bool { return node.Target != v1alpha1.TargetHost })
	if len(confined) > 0 {
		errs = h.checkNamespaces(nodes, confined)
	} else {
		errs = h.checkSetup(ctx)
	}
	if !withKinds || len(nodes) == 0 {
		return errs, nil
	}
	lacking, err := h.checkKinds(ctx, nodes)
	return append(errs, lacking...), err
}

func (h hostCheck) checkNamespaces(nodes []engine.Node, confined []string) (errs field.ErrorList) {
	only := fmt.Sprintf("on %s, krop is confined to the namespaces %s", engine.DescribeHost(h.name), strings.Join(confined, ", "))
	if len(setupOf(h.program)) > 0 || slices.ContainsFunc(nodes, func(node engine.Node) bool { return node.Isolated || node.Composed && h.program.Isolates }) {
		return field.ErrorList{field.Invalid(hostsPath().Child("namespaces"), v1alpha1.NamespacesIsolated, only)}
	}
	for _, node := range nodes {
		if node.Namespace != "" && !slices.Contains(confined, node.Namespace) {
			errs = append(errs, field.Invalid(h.at(node.ID), node.Namespace, only))
		}
	}
	return errs
}

// checkKinds only compares names and scopes. Preflight finds differences of schemas.
func (h hostCheck) checkKinds(ctx context.Context, nodes []engine.Node) (errs field.ErrorList, _ error) {
	schemas, err := h.planes.Schemas(ctx, v1alpha1.TargetHost, h.program.Export)
	if err != nil {
		return nil, err
	}
	for _, node := range nodes {
		resource, namespaced, err := schemas.Resource(ctx, node.GVK)
		_, isUnknown := errors.AsType[*plane.UnknownKindError](err)
		switch {
		case isUnknown:
			errs = append(errs, field.Invalid(h.at(node.ID), node.GVK.Kind, fmt.Sprintf("%s serves no %s", engine.DescribeHost(h.name), node.GVK)))
		case err != nil:
			return errs, err
		case resource != node.GVR || namespaced != node.Namespaced:
			errs = append(errs, field.Invalid(h.at(node.ID), node.GVK.Kind, engine.DescribeHost(h.name)+" serves this kind with another plural or scope than the first host"))
		}
	}
	return errs, nil
}

// checkDroppedHosts rejects an edit that no longer names a Host with instances. It only warns if naming it would not help: the Host is
// gone, or it is the administrator's, which has no name.
func (w *write) checkDroppedHosts(ctx context.Context, after *v1alpha1.ResourceGraphDefinition, edited *engine.Program, candidates []candidate) error {
	var errs field.ErrorList
	left := onUnnamedHosts(edited, candidates)
	for _, name := range slices.Sorted(maps.Keys(left)) {
		has := fmt.Sprintf("%s has %s, for example %s", engine.DescribeHost(name), v1alpha1.Count(len(left[name]), "instance"), describeInstance(left[name][0]))
		switch {
		case name == "" && w.Hosts != nil:
			unfit, err := hostCheck{planes: w.Hosts.On(v1alpha1.HostKey{}), program: edited, at: placesIn(after)}.run(ctx, true)
			if err != nil && !errors.Is(err, plane.ErrNoHost) {
				return registry.Unavailable("instances are still on the administrator's host, whose kinds can't be read now", err)
			}
			errs = append(errs, unfit...)
			warning.AddWarning(ctx, "", has+": an instance stays there until `krop move` takes it to a Host")
		case w.lacksHost(ctx, edited.Export.Host(name)):
			warning.AddWarning(ctx, "", has+": that Host is gone, and an instance gets no other by itself")
		default:
			errs = append(errs, field.Forbidden(hostsPath(), "an instance keeps its host, and "+has+
				": keep the name, and set spec.unschedulable in the Host until `krop move` has taken all instances to another one"))
		}
	}
	if len(errs) > 0 {
		return invalid(after.Name, errs)
	}
	return nil
}

func (w *write) lacksHost(ctx context.Context, host v1alpha1.HostKey) bool {
	if w.Hosts == nil {
		return false
	}
	_, err := w.Hosts.On(host).HostNamespaces(ctx)
	return isMissingHost(err)
}

// onUnnamedHosts has the instances on hosts that the program would give to no new one, by host.
func onUnnamedHosts(program *engine.Program, candidates []candidate) map[string][]*unstructured.Unstructured {
	if !program.UsesHost() {
		return nil
	}
	left, named := map[string][]*unstructured.Unstructured{}, program.HostKeys()
	for _, each := range candidates {
		host := engine.HostOf(each.instance)
		if !slices.Contains(named, program.Export.Host(host)) && (host != "" || engine.HasHostChildren(each.instance)) {
			left[host] = append(left[host], each.instance)
		}
	}
	return left
}
