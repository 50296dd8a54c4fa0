package blueprint

import (
	"context"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/message/advice"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/ownkind"
)

// CheckRights fails with Forbidden unless krop's user may do on planes what the program needs there: otherwise consumers would
// be rejected for what the provider or the host's operator has to grant. In the provider's workspace the blueprint's author needs the
// same rights, if the author is known: krop's user may have more. at is the place of a resource in the blueprint.
func CheckRights(ctx context.Context, rights plane.Rights, program *engine.Program, at func(v1alpha1.NodeID) *field.Path) error {
	found := denials{program: program, at: at}
	if err := found.addKrops(ctx, rights, registry.MissingRights{Target: v1alpha1.TargetProvider}, neededRights(program, v1alpha1.TargetProvider)); err != nil {
		return err
	}
	if err := found.addHosts(ctx, rights); err != nil {
		return err
	}
	if err := found.addAuthors(ctx, rights); err != nil {
		return err
	}
	return found.rejection()
}

// denials are the rights that are lacking for a program.
type denials struct {
	program   *engine.Program
	at        func(v1alpha1.NodeID) *field.Path
	sentences []string
	causes    []metav1.StatusCause
	missing   []registry.MissingRights
}

// sentence says that rights are lacking on a plane.
type sentence func(*engine.Program, v1alpha1.Target, ...plane.Right) string

// addKrops adds what krop's user lacks on a plane.
func (d *denials) addKrops(ctx context.Context, rights plane.Rights, on registry.MissingRights, needed []plane.Right) (err error) {
	if len(needed) == 0 {
		return nil
	}
	on.Rights, err = rights.Denied(ctx, on.Target, d.program.Export, needed)
	if err != nil {
		return registry.Unavailable(fmt.Sprintf("the rights of krop's user on the %s plane can't be read now", on.Target), err)
	}
	var name string
	if len(on.Rights) > 0 {
		name, _ = rights.User(ctx, on.Target, d.program.Export) // or the advice has a placeholder
	}
	d.add(on, kropLacks(name, on.Host))
	return nil
}

// addHosts adds what krop's user lacks on the first host on which it lacks anything. Hosts that can't be used now are left to checkHosts.
func (d *denials) addHosts(ctx context.Context, rights plane.Rights) error {
	before := len(d.causes)
	for _, host := range d.program.HostKeys() {
		on := rights.RightsOn(host)
		confined, err := on.HostNamespaces(ctx)
		if isHostError(err) {
			continue
		}
		needed := confine(d.program, neededRights(d.program, v1alpha1.TargetHost), confined)
		if err := d.addKrops(ctx, on, registry.MissingRights{Target: v1alpha1.TargetHost, Host: host}, needed); err != nil || len(d.causes) > before {
			return err
		}
	}
	return nil
}

// confine turns each right on a namespaced kind into one for each of the namespaces, if there are any.
func confine(program *engine.Program, rights []plane.Right, to []string) (confined []plane.Right) {
	for _, right := range rights {
		isNamespaced := func(node engine.Node) bool {
			return node.Target == v1alpha1.TargetHost && node.Namespaced && node.GVR.GroupResource() == right.GroupResource
		}
		if len(to) == 0 || !slices.ContainsFunc(program.Nodes, isNamespaced) {
			confined = append(confined, right)
			continue
		}
		for _, right.Namespace = range to {
			confined = append(confined, right)
		}
	}
	return confined
}

// add adds what somebody lacks on a plane.
func (d *denials) add(missing registry.MissingRights, say sentence) {
	target, lacking := missing.Target, missing.Rights
	for _, right := range lacking {
		d.causes = append(d.causes, metav1.StatusCause{
			Type: metav1.CauseTypeForbidden, Field: d.firstNeeding(target, right).String(), Message: say(d.program, target, right),
		})
	}
	if len(lacking) > 0 {
		d.sentences = append(d.sentences, say(d.program, target, lacking...))
		d.missing = append(d.missing, missing)
	}
}

// addAuthors adds what the author of the blueprint lacks in the provider's workspace.
func (d *denials) addAuthors(ctx context.Context, rights plane.Rights) error {
	author, needed := registry.AuthorFrom(ctx), neededRights(d.program, v1alpha1.TargetProvider)
	if author == nil || len(needed) == 0 {
		return nil
	}
	denied, err := rights.DeniedTo(ctx, author, d.program.Export, needed)
	if _, refused := plane.DeniedBy(err); refused {
		return apierrors.NewForbidden(v1alpha1.GroupVersion.WithResource("resourcegraphdefinitions").GroupResource(), d.program.Blueprint,
			fmt.Errorf("krop can't find out what you may do in the workspace %s; run krop prepare%s to apply %s there: %w",
				d.program.Export.Cluster, advice.UserFlag(advice.RefusedUser(err)), path.Join(manifests.Folder, manifests.KropRights), err))
	}
	if err != nil {
		return registry.Unavailable("the rights of the blueprint's author can't be read now", err)
	}
	missing := registry.MissingRights{Target: v1alpha1.TargetProvider, User: author.GetName(), Rights: denied}
	d.add(missing, func(program *engine.Program, target v1alpha1.Target, rights ...plane.Right) string {
		return fmt.Sprintf("user %q may not %s in the workspace %s, as the blueprint's resources with target %s need; "+
			"a blueprint can do there only what its author may do", author.GetName(), list(rights), program.Export.Cluster, target)
	})
	return nil
}

// rejection is nil if nothing is lacking.
func (d *denials) rejection() error {
	if len(d.causes) == 0 {
		return nil
	}
	return &registry.MissingRightsError{Missing: d.missing, StatusError: &apierrors.StatusError{ErrStatus: metav1.Status{
		Status: metav1.StatusFailure, Code: http.StatusForbidden, Reason: metav1.StatusReasonForbidden, Message: strings.Join(d.sentences, "; "),
		Details: &metav1.StatusDetails{Group: v1alpha1.GroupVersion.Group, Kind: "resourcegraphdefinitions", Causes: d.causes},
	}}}
}

// kropLacks names plane, resources and verbs, and the command that grants them to krop's user of this name.
func kropLacks(name string, host v1alpha1.HostKey) sentence {
	return func(program *engine.Program, target v1alpha1.Target, rights ...plane.Right) string {
		lack := fmt.Sprintf("krop's user may not %s in the workspace %s", list(rights), program.Export.Cluster)
		switch {
		case host.Name != "":
			lack = fmt.Sprintf("the user of the Host %q may not %s", host.Name, list(rights))
		case target == v1alpha1.TargetHost:
			lack = fmt.Sprintf("krop's user may not %s on the host", list(rights))
		}
		return fmt.Sprintf("%s, as the blueprint's resources with target %s need; to grant it, run there: `%s`", lack, target, ownkind.GrantCommand(name, rights))
	}
}

// list names verbs and resources.
func list(rights []plane.Right) string {
	all := make([]string, 0, len(rights))
	for _, right := range rights {
		text := strings.Join(right.Verbs, ", ") + " " + right.String()
		if right.Namespace != "" {
			text += " in the namespace " + right.Namespace
		}
		all = append(all, text)
	}
	return strings.Join(all, "; nor ")
}

// firstNeeding is the first resource, in the order of the program, that needs a right. If none does, the setup of namespaces needs it.
func (d *denials) firstNeeding(target v1alpha1.Target, right plane.Right) *field.Path {
	i := slices.IndexFunc(d.program.Nodes, func(node engine.Node) bool {
		return node.Target == target && (node.GVR.GroupResource() == right.GroupResource || (node.Isolated || node.Composed) && right.GroupResource == namespaces)
	})
	if i < 0 {
		return hostsPath()
	}
	return d.at(d.program.Nodes[i].ID)
}

var namespaces = schema.GroupResource{Resource: "namespaces"}

// neededRights is what the program needs on a plane, by resource; sorted.
func neededRights(program *engine.Program, target v1alpha1.Target) []plane.Right {
	wanted := map[schema.GroupResource][]string{}
	for _, node := range program.Nodes {
		resource := node.GVR.GroupResource()
		switch {
		case node.Target != target:
		case !node.External:
			wanted[resource] = plane.ComposeVerbs
		case wanted[resource] == nil:
			wanted[resource] = plane.ReadVerbs
		}
	}
	createsNamespaces := func(node engine.Node) bool { return node.Target == target && node.Isolated && !node.External }
	if slices.ContainsFunc(program.Nodes, createsNamespaces) && !slices.Contains(wanted[namespaces], "create") {
		wanted[namespaces] = append(slices.Clone(wanted[namespaces]), "create")
	}
	// The namespace that the functions of a composite are told has to exist without any child in it.
	isComposed := func(node engine.Node) bool { return node.Target == target && node.Composed }
	for _, verb := range []string{"get", "create"} {
		if program.Isolates && target == v1alpha1.TargetHost && slices.ContainsFunc(program.Nodes, isComposed) && !slices.Contains(wanted[namespaces], verb) {
			wanted[namespaces] = append(slices.Clone(wanted[namespaces]), verb)
		}
	}
	if target == v1alpha1.TargetHost {
		addSetupRights(wanted, program)
	}
	rights := make([]plane.Right, 0, len(wanted))
	for resource, verbs := range wanted {
		rights = append(rights, plane.Right{GroupResource: resource, Verbs: verbs})
	}
	slices.SortFunc(rights, func(a, b plane.Right) int { return strings.Compare(a.String(), b.String()) })
	return rights
}
