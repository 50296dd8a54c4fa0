package check

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/kcp/addresses"
	"go.opendefense.cloud/krop/pkg/plane"
)

func (l *look) readPublished(ctx context.Context) error {
	if err := l.config.Published.LoadConsumerShards(ctx, l.config.Storage.Values(kcp.ConsumerShardsFolder)); err != nil {
		return err
	}
	l.config.Published.ProbeShards(ctx, l.home)
	holders, err := l.config.Published.BindingsTo(ctx, l.home)
	switch {
	case err == nil:
		l.bindings[l.home] = byCluster(holders)
	case len(holders) > 0, errors.Is(err, kcp.ErrShardDown):
		l.notChecked("bindings to "+l.home.String(), err)
	default:
		return err
	}
	for _, holder := range holders {
		l.providers[holder.Cluster] = false
	}
	for _, b := range l.blueprints {
		l.providers[b.at.cluster] = false
	}
	for _, i := range l.instances {
		l.providers[i.export.Cluster] = false
	}
	l.checkSlices(ctx, l.home.Cluster)
	delete(l.providers, l.home.Cluster) // krop's own workspace has nothing but the blueprint kind
	if err := each(ctx, slices.Collect(maps.Keys(l.providers)), l.readExports); err != nil {
		return err
	}
	return each(ctx, slices.Collect(maps.Keys(l.exports)), l.readBindings)
}

func (l *look) readExports(ctx context.Context, provider logicalcluster.Name) {
	exports, err := l.config.Published.Exports(ctx, provider)
	if err != nil {
		l.notChecked("exports of provider "+provider.String(), err)
		return
	}
	l.checkSlices(ctx, provider)
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.providers[provider] = true
	for _, export := range exports {
		if export.Key != l.home {
			l.exports[export.Key] = export
			l.report.Checked.Exports++
		}
	}
}

func (l *look) checkSlices(ctx context.Context, workspace logicalcluster.Name) {
	found, err := l.config.Published.CheckSlices(ctx, workspace, l.home, l.config.Storage.Values(addresses.Folder))
	if err != nil {
		l.notChecked("endpoint slices of workspace "+workspace.String(), err)
	}
	for _, fault := range found.Faults {
		difference := Difference{Problem: NotRouted, Plane: "provider " + workspace.String(), Object: "workspace", Message: fault.Message, Action: fault.Action}
		if fault.Export != "" {
			difference.Object = locationOf(v1alpha1.ExportKey{Cluster: workspace, Name: fault.Export}).String()
		}
		if fault.IsOpen {
			difference.Problem = OpenAddress
		}
		l.record(difference)
	}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.report.SliceWarnings = append(l.report.SliceWarnings, found.Warnings...)
}

func (l *look) readBindings(ctx context.Context, export v1alpha1.ExportKey) {
	found, err := l.config.Published.BindingsTo(ctx, export)
	if err != nil {
		l.notChecked("bindings to "+export.String(), err)
		return
	}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.bindings[export] = byCluster(found)
	l.report.Checked.Bindings += len(found)
	l.report.WideBindings = append(l.report.WideBindings, l.exports[export].WideBindings(found)...)
}

// byCluster keeps the binding of each workspace that serves. Another one may wait to succeed it.
func byCluster(list []kcp.ConsumerBinding) map[logicalcluster.Name]kcp.ConsumerBinding {
	out := map[logicalcluster.Name]kcp.ConsumerBinding{}
	for _, binding := range list {
		if !out[binding.Cluster].Bound {
			out[binding.Cluster] = binding
		}
	}
	return out
}

var (
	apiExports     = schema.GroupResource{Group: "apis.kcp.io", Resource: "apiexports"}
	revisionKinds  = schema.GroupResource{Group: v1alpha1.GroupVersion.Group, Resource: "graphrevisions"}
	blueprintKinds = schema.GroupResource{Group: v1alpha1.GroupVersion.Group, Resource: "resourcegraphdefinitions"}
)

func locationOf(export v1alpha1.ExportKey) location {
	return location{cluster: export.Cluster, GroupResource: apiExports, name: export.Name}
}

// blueprintOf is the blueprint that is published as an export; nil if there is none. Others may have tried to.
func (l *look) blueprintOf(export v1alpha1.ExportKey) *blueprint {
	var found *blueprint
	for _, b := range l.blueprints {
		if b.export != export {
			continue
		}
		if found = b; l.exports[export].Owner == engine.BlueprintLabel(b.Name) {
			break
		}
	}
	return found
}

// checkBlueprints compares blueprints with their status, and with the exports that they are published as.
func (l *look) checkBlueprints() {
	l.report.Checked.Blueprints = len(l.blueprints)
	for _, b := range l.blueprints {
		if _, bound := l.bindings[l.home][b.at.cluster]; !bound && l.bindings[l.home] != nil {
			l.add(NoBinding, b.at, nil, "its workspace has no APIBinding to krop's API")
		}
		if b.DeletionTimestamp != nil || v1alpha1.PausedBy(b) != "" {
			continue // what differs is yet to be done
		}
		for _, stale := range l.staleStatus(b) {
			l.add(Stale, b.at, nil, stale)
		}
		if !meta.IsStatusConditionTrue(b.Status.Conditions, v1alpha1.ConditionPublished) {
			continue // which its status says
		}
		l.checkNewest(b)
		if l.providers[b.at.cluster] {
			l.checkPublished(b)
		}
	}
}

// staleStatus says what a blueprint's status doesn't know yet.
func (l *look) staleStatus(b *blueprint) []string {
	var stale []string
	if b.Status.ObservedGeneration != b.Generation {
		stale = append(stale, "its status is of an earlier generation")
	}
	serving := meta.FindStatusCondition(b.Status.Conditions, v1alpha1.ConditionServing)
	if serving != nil && serving.Status == metav1.ConditionUnknown && l.isBound(b.export) {
		stale = append(stale, "its condition Serving is Unknown, and consumers have bound the export")
	}
	return stale
}

func (l *look) isBound(export v1alpha1.ExportKey) bool {
	for _, binding := range l.bindings[export] {
		if binding.Bound {
			return true
		}
	}
	return false
}

func (l *look) checkPublished(b *blueprint) {
	export, exists := l.exports[b.export]
	switch {
	case !exists:
		l.add(NoExport, b.at, nil, "its APIExport "+b.Status.ExportedAPI+" doesn't exist")
		return
	case export.Owner != engine.BlueprintLabel(b.Name):
		l.add(NoExport, b.at, nil, "its APIExport "+b.Status.ExportedAPI+" is labelled as that of another blueprint")
		return
	case !export.Routed:
		l.add(NoExport, b.at, nil, "no endpoint slice tells kcp where krop serves its APIExport")
	case !export.Grantable:
		l.add(NoExport, b.at, nil, "no ClusterRole lets consumers bind its APIExport")
	}
	l.checkClaims(b, export)
}

// checkClaims compares what an export claims with what krop needs in the workspaces of its consumers.
func (l *look) checkClaims(b *blueprint, export kcp.PublishedExport) {
	needed := l.neededClaims(b)
	for _, need := range needed {
		if !slices.ContainsFunc(export.Claims, func(claim v1alpha1.PermissionClaim) bool { return meets(claim, need) }) {
			l.add(MissingClaim, locationOf(export.Key), nil, "it doesn't claim "+need.GroupResource().String()+", which its blueprint or an instance needs")
		}
	}
	// An export works without this one, and only its compiled program says whether it asks for it.
	if b.Spec.Schema != nil && b.Spec.Schema.Scope == v1alpha1.ScopeCluster {
		needed = append(needed, claimscope.WorkspaceEndClaim)
	}
	for _, claim := range export.Claims {
		if !slices.ContainsFunc(needed, func(need v1alpha1.PermissionClaim) bool { return need.GroupResource() == claim.GroupResource() }) {
			l.add(UnneededClaim, locationOf(export.Key), nil, "it claims "+claim.GroupResource().String()+", which neither its blueprint nor an instance needs")
		}
	}
}

// neededClaims are what every export claims, what the newest revision and all that instances have claim, and what it takes to
// change and delete the children that inventories list.
func (l *look) neededClaims(b *blueprint) []v1alpha1.PermissionClaim {
	needed := []v1alpha1.PermissionClaim{
		{Group: "authorization.k8s.io", Resource: "subjectaccessreviews", Verbs: []string{"create"}},
		{Resource: "events", Verbs: []string{"create", "patch"}},
	}
	if b.Spec.Schema == nil || b.Spec.Schema.Scope != v1alpha1.ScopeCluster {
		needed = append(needed, v1alpha1.PermissionClaim{Resource: "namespaces", Verbs: []string{"get"}}, v1alpha1.QuotaClaim)
	}
	used, written := map[*revision]bool{}, map[schema.GroupResource]bool{}
	if len(b.revisions) > 0 {
		used[b.revisions[len(b.revisions)-1]] = true
	}
	for _, i := range l.instances {
		if i.export != b.export {
			continue
		}
		if r := revisionOf(i, b.revisions); r != nil {
			used[r] = true
		}
		for _, row := range i.Status.Composition.Resources {
			if resource := row.Key().GroupResource; row.Target == v1alpha1.TargetConsumer && row.Name != "" && resource != i.at.GroupResource {
				written[resource] = true
			}
		}
	}
	for r := range used {
		needed = append(needed, r.Spec.PermissionClaims...)
	}
	for resource := range written {
		needed = append(needed, v1alpha1.PermissionClaim{Group: resource.Group, Resource: resource.Resource, Verbs: plane.ComposeVerbs})
	}
	return needed
}

func meets(claim, need v1alpha1.PermissionClaim) bool {
	return claim.GroupResource() == need.GroupResource() &&
		!slices.ContainsFunc(need.Verbs, func(verb string) bool { return !slices.Contains(claim.Verbs, verb) })
}

func (l *look) checkExports() {
	for key, export := range l.exports {
		if b := l.blueprintOf(key); b == nil || engine.BlueprintLabel(b.Name) != export.Owner {
			l.add(NoBlueprint, locationOf(key), nil, "no stored blueprint is published as it")
		}
	}
}
