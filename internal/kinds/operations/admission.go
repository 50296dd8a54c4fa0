package operations

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/internal/kinds/operations/operationspec"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/ownkind"
)

// admission checks one new or changed Operation. It calls no function.
type admission struct {
	*Controller
	op     *compiled
	served *registry.Served // nil without spec.for
	errs   field.ErrorList
	// denial says which right is missing, once a check has failed for that.
	denial error
}

// admit takes the stored Operation too; nil for a create.
func (c *Controller) admit(ctx context.Context, op, old *v1alpha1.Operation) error {
	parsed, errs := compile(op, c.Limits)
	if len(errs) > 0 {
		return invalid(op, errs...)
	}
	a := &admission{Controller: c, op: parsed}
	for _, check := range []func(context.Context) error{a.checkFunctions, a.checkBlueprint, a.checkAccess} {
		if err := check(ctx); err != nil {
			return err
		}
	}
	hasNewCondition := old == nil || old.Spec.When != op.Spec.When
	if a.served != nil && hasNewCondition {
		a.errs = append(a.errs, operationspec.CheckWhen(a.served.Program, op, parsed.Compiled)...)
	}
	if len(a.errs) > 0 {
		return invalid(op, a.errs...)
	}
	return nil
}

func (a *admission) checkFunctions(ctx context.Context) error {
	for i, step := range a.op.Spec.Steps {
		exists, err := a.Functions.Exists(ctx, v1alpha1.FunctionKey{Cluster: a.op.provider, Name: step.Function})
		if err != nil {
			return registry.Unavailable("the Functions of the workspace can't be read now", err)
		}
		if !exists {
			a.errs = append(a.errs, field.Invalid(specPath.Child("steps").Index(i).Child("function"), step.Function, "this workspace has no such Function"))
		}
	}
	return nil
}

func (a *admission) checkBlueprint(context.Context) (err error) {
	a.served, err = a.Controller.served(a.op.Operation)
	if _, isMissing := errors.AsType[*noBlueprintError](err); isMissing && a.Catalog.Synced() {
		return invalid(a.op.Operation, append(a.errs, field.Invalid(specPath.Child("for", "blueprint"), a.op.Spec.For.Blueprint, "this workspace has no such blueprint"))...)
	} else if err != nil {
		return registry.TryAgain(fmt.Sprintf("the blueprint %q is not served now", a.op.Spec.For.Blueprint))
	}
	if a.served != nil {
		a.errs = append(a.errs, operationspec.CheckAgainst(a.served.Program, a.op.Operation, a.op.Compiled)...)
	}
	return nil
}

// use is an entry of reads or writes, or the watch.
type use struct {
	v1alpha1.OperationKind
	at    *field.Path
	name  string
	verbs []string
	// isWatch says that the entry has nothing to do with an instance.
	isWatch bool
}

func (c *compiled) uses() (uses []use) {
	if watch := c.Spec.Watch; watch != nil {
		uses = append(uses, use{OperationKind: watch.OperationKind, at: specPath.Child("watch"), name: watch.Name, verbs: plane.ReadVerbs, isWatch: true})
	}
	for i, read := range c.Spec.Reads {
		verbs := []string{"list"}
		if read.Name != "" || read.Child != "" {
			verbs = []string{"get"}
		}
		uses = append(uses, use{OperationKind: read.OperationKind, at: specPath.Child("reads").Index(i), name: read.Name, verbs: verbs})
	}
	for i, write := range c.Spec.Writes {
		verbs := []string{"get", "create", "patch"}
		if !operationspec.HoldsData(write) {
			verbs = append(verbs, "delete")
		}
		uses = append(uses, use{OperationKind: write.OperationKind, at: specPath.Child("writes").Index(i), verbs: verbs})
	}
	return uses
}

// checkAccess checks that all kinds exist, and that krop and the author may use them.
func (a *admission) checkAccess(ctx context.Context) error {
	if err := a.checkMayWriteBlueprint(ctx); err != nil {
		return err
	}
	for _, each := range a.op.uses() {
		for _, host := range a.hostsOf(each) {
			if err := a.checkUse(ctx, each, host); err != nil {
				return err
			}
		}
	}
	return nil
}

func (a *admission) hostsOf(each use) []string {
	if each.Target != v1alpha1.TargetHost || each.Host != "" || each.isWatch || a.served == nil || len(a.served.Program.Hosts) == 0 {
		return []string{each.Host}
	}
	return a.served.Program.Hosts
}

func (a *admission) checkUse(ctx context.Context, each use, host string) error {
	reject := func(name, value, why string) error {
		a.errs = append(a.errs, field.Invalid(each.at.Child(name), value, why))
		return nil
	}
	onHost := each.OperationKind
	onHost.Host = host
	found, err := a.scope(a.op, a.served).Locate(ctx, onHost)
	target := found.Target
	_, isUnknown := errors.AsType[*plane.UnknownKindError](err)
	_, isHostDown := errors.AsType[*plane.HostError](err)
	switch needsNamespace := found.Namespaced && each.Namespace == "" && (a.served == nil || each.isWatch); {
	case isUnknown:
		return reject("kind", each.Kind, err.Error())
	case errors.Is(err, plane.ErrNoHost):
		return reject("target", string(target), "krop can't use a host: "+err.Error())
	case each.Host != "" && errors.Is(err, plane.ErrNoSuchHost):
		return reject("host", host, "this workspace has no such Host")
	case isHostDown: // its runs will say so
		return nil
	case err != nil:
		return registry.Unavailable(fmt.Sprintf("the kinds of the %s plane can't be read now", target), err)
	case !found.Namespaced && each.Namespace != "":
		return reject("namespace", each.Namespace, "this kind has no namespaces")
	case needsNamespace && (each.name != "" || target == v1alpha1.TargetHost):
		return reject("namespace", "", "name the namespace of these objects")
	}
	right := plane.Right{GroupResource: found.Resource.GroupResource(), Verbs: each.verbs, Namespace: each.Namespace}
	if !each.isWatch {
		right.Name = each.name
	}
	if target == v1alpha1.TargetConsumer {
		a.checkClaimed(each, right)
		return nil
	}
	isSharedHost := target == v1alpha1.TargetHost && host == ""
	if err := a.checkRight(ctx, each, host, right); err != nil || !isSharedHost {
		return err
	}
	return a.checkOpen(ctx, each)
}

// checkClaimed rejects what consumers are not even asked to accept.
func (a *admission) checkClaimed(each use, right plane.Right) {
	if right.GroupResource == a.served.Program.Resource() {
		return
	}
	needed := []v1alpha1.PermissionClaim{{Group: right.Group, Resource: right.Resource, Verbs: right.Verbs}}
	if len(registry.AddedClaims(a.served.Program.Claims, needed)) > 0 {
		a.errs = append(a.errs, field.Forbidden(each.at, fmt.Sprintf(
			"the blueprint does not claim to %s %s in consumers' workspaces: it needs a resource of this kind there", strings.Join(right.Verbs, ", "), right.GroupResource)))
	}
}

// checkRight asks a plane about krop's user, and the provider's workspace about the author too.
func (a *admission) checkRight(ctx context.Context, each use, host string, right plane.Right) error {
	export, target := v1alpha1.ExportKey{Cluster: a.op.provider}, operationspec.TargetOf(each.OperationKind)
	planes := a.Planes.On(export.Host(host))
	if author := registry.AuthorFrom(ctx); author != nil && target == v1alpha1.TargetProvider {
		denied, err := planes.DeniedTo(ctx, author, export, []plane.Right{right})
		if err := a.lacks(each.at, registry.MissingRights{Target: target, User: author.GetName(), Rights: denied}, err, "an Operation can do in this workspace only what its author may do"); err != nil {
			return err
		}
	}
	if target == v1alpha1.TargetHost && right.Namespace == "" {
		if confined, _ := planes.HostNamespaces(ctx); len(confined) > 0 { // the error was that of resolving the kind
			right.Namespace = confined[0]
		}
	}
	denied, err := planes.Denied(ctx, target, export, []plane.Right{right})
	missing := registry.MissingRights{Target: target, Host: export.Host(host), Rights: denied}
	var name string
	if len(denied) > 0 {
		name, _ = planes.User(ctx, target, export) // or the advice has a placeholder
	}
	where := "in this workspace"
	if target == v1alpha1.TargetHost {
		where = "on " + engine.DescribeHost(host)
	}
	return a.lacks(each.at, missing, err, fmt.Sprintf("to grant it, run %s: `%s`", where, ownkind.GrantCommand(name, denied)))
}

// checkMayWriteBlueprint keeps an Operation from reaching consumers and hosts for somebody whose blueprints could not.
func (a *admission) checkMayWriteBlueprint(ctx context.Context) error {
	author := registry.AuthorFrom(ctx)
	right := plane.Right{GroupResource: v1alpha1.GroupVersion.WithResource("resourcegraphdefinitions").GroupResource(), Verbs: []string{"create"}}
	at := specPath.Child("for")
	uses := a.op.uses()
	switch onHost := slices.IndexFunc(uses, func(each use) bool { return each.Target == v1alpha1.TargetHost }); {
	case author == nil:
		return nil
	case a.served != nil:
		right.Verbs, right.Name = []string{"update"}, a.served.Blueprint()
	case onHost >= 0:
		at = uses[onHost].at
	default:
		return nil
	}
	denied, err := a.Planes.DeniedTo(ctx, author, v1alpha1.ExportKey{Cluster: a.op.provider}, []plane.Right{right})
	return a.lacks(at, registry.MissingRights{Target: v1alpha1.TargetProvider, User: author.GetName(), Rights: denied}, err, "only authors of blueprints reach consumers and hosts")
}

func (a *admission) lacks(at *field.Path, missing registry.MissingRights, err error, advice string) error {
	who := "krop's user"
	if missing.User != "" {
		who = fmt.Sprintf("user %q", missing.User)
	}
	if err != nil {
		return registry.Unavailable("the rights of "+who+" can't be read now", err)
	}
	if len(missing.Rights) == 0 {
		return nil
	}
	right := missing.Rights[0]
	a.denial = fmt.Errorf("%s: %s may not %s %s; %s", at, who, strings.Join(right.Verbs, ", "), right.GroupResource, advice)
	return &registry.MissingRightsError{
		StatusError: apierrors.NewForbidden(a.Operations.Main.DefaultQualifiedResource, a.op.Name, a.denial), Missing: []registry.MissingRights{missing},
	}
}
