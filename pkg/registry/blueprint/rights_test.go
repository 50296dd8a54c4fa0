package blueprint_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/authentication/user"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/blueprint"
)

// rights remembers what it was asked, and denies part of it.
type rights struct {
	asked map[v1alpha1.Target][]plane.Right
	deny  func(v1alpha1.Target, plane.Right) bool
	err   error
	// of are the rights of users; those of krop are above.
	of map[string]*rights
}

func (r *rights) Denied(_ context.Context, target v1alpha1.Target, _ v1alpha1.ExportKey, needed []plane.Right) (denied []plane.Right, err error) {
	if r.asked == nil {
		r.asked = map[v1alpha1.Target][]plane.Right{}
	}
	r.asked[target] = needed
	for _, right := range needed {
		if r.deny != nil && r.deny(target, right) {
			denied = append(denied, right)
		}
	}
	return denied, r.err
}

func (r *rights) DeniedTo(ctx context.Context, who user.Info, export v1alpha1.ExportKey, needed []plane.Right) ([]plane.Right, error) {
	return r.of[who.GetName()].Denied(ctx, v1alpha1.TargetProvider, export, needed)
}

func (*rights) User(_ context.Context, target v1alpha1.Target, _ v1alpha1.ExportKey) (string, error) {
	return "krop-on-" + string(target), nil
}

func (*rights) HostNamespaces(context.Context) ([]string, error) { return nil, nil }

func (r *rights) RightsOn(v1alpha1.HostKey) plane.Rights { return r }

func node(target v1alpha1.Target, resource string, external bool) engine.Node {
	return engine.Node{
		ID: v1alpha1.NodeID(string(target) + resource), Target: target, External: external,
		GVR: schema.GroupVersionResource{Version: "v1", Resource: resource},
	}
}

func check(granted *rights, nodes ...engine.Node) error { return checkAs(nil, granted, nodes...) }

// checkAs checks the blueprint of an author; nil if nobody knows who that is.
func checkAs(author user.Info, granted *rights, nodes ...engine.Node) error {
	return blueprint.CheckRights(registry.WithAuthor(context.Background(), author), granted, &engine.Program{Blueprint: "widgets", Export: export, Nodes: nodes}, func(id v1alpha1.NodeID) *field.Path {
		return field.NewPath("spec", "resources").Key(string(id))
	})
}

func TestRightsAreAskedForOnThePlaneThatTheyAreNeededOn(t *testing.T) {
	granted := &rights{}
	err := check(granted,
		node(v1alpha1.TargetHost, "secrets", true), node(v1alpha1.TargetHost, "configmaps", true),
		node(v1alpha1.TargetHost, "configmaps", false), node(v1alpha1.TargetConsumer, "secrets", false))
	if err != nil {
		t.Fatal(err)
	}
	if _, asked := granted.asked[v1alpha1.TargetProvider]; asked || len(granted.asked) != 1 {
		t.Errorf("asked for %v", granted.asked)
	}
	needed := granted.asked[v1alpha1.TargetHost]
	if len(needed) != 2 || needed[0].Resource != "configmaps" || needed[1].Resource != "secrets" {
		t.Fatalf("asked for %v", needed)
	}
	if !slices.Equal(needed[0].Verbs, plane.ComposeVerbs) || !slices.Equal(needed[1].Verbs, plane.ReadVerbs) {
		t.Errorf("asked for %v: what is only read needs reading only", needed)
	}
}

func TestLackingRightsAreNamedWithPlaneAndUser(t *testing.T) {
	denying := &rights{deny: func(_ v1alpha1.Target, right plane.Right) bool { return right.Resource == "secrets" }}
	err := check(denying,
		node(v1alpha1.TargetHost, "secrets", true), node(v1alpha1.TargetHost, "configmaps", false), node(v1alpha1.TargetProvider, "secrets", false))
	if !apierrors.IsForbidden(err) {
		t.Fatalf("got %v, want Forbidden", err)
	}
	for _, part := range []string{"get, list, watch secrets on the host", "--verb=get,list,watch --resource=secrets", "--user=krop-on-host`", "create, update, patch, delete secrets in the workspace provider1", "--user=krop-on-provider`"} {
		if !strings.Contains(err.Error(), part) {
			t.Errorf("%q lacks %q", err, part)
		}
	}
	if causes := causes(err); len(causes) != 2 || causes[0].Field != "spec.resources[providersecrets]" || causes[1].Field != "spec.resources[hostsecrets]" || !strings.Contains(causes[1].Message, "host") {
		t.Errorf("causes: %+v", causes)
	}
}

func TestRightsThatCannotBeFoundOutAreNoRefusal(t *testing.T) {
	away := &rights{err: plane.ErrNotReachable}
	if err := check(away, node(v1alpha1.TargetHost, "secrets", false)); !apierrors.IsServiceUnavailable(err) || !strings.Contains(err.Error(), "host") {
		t.Errorf("got %v, want 503 that names the host", err)
	}
}

func TestABlueprintCanDoInItsWorkspaceOnlyWhatItsAuthorMayDo(t *testing.T) {
	alice := &rights{deny: func(_ v1alpha1.Target, right plane.Right) bool { return right.Resource == "secrets" }}
	granted := &rights{of: map[string]*rights{"alice": alice}}
	nodes := []engine.Node{
		node(v1alpha1.TargetProvider, "configmaps", false), node(v1alpha1.TargetProvider, "secrets", false),
		node(v1alpha1.TargetHost, "secrets", false), node(v1alpha1.TargetConsumer, "secrets", false),
	}
	err := checkAs(&user.DefaultInfo{Name: "alice"}, granted, nodes...)
	if !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), `user "alice" may not get, list, watch, create, update, patch, delete secrets in the workspace provider1`) {
		t.Errorf("got %v, want Forbidden that names user, verbs and resource", err)
	}
	if forbidden, is := errors.AsType[*registry.MissingRightsError](err); !is || forbidden.Missing[0].User != "alice" {
		t.Errorf("got %#v, want the rights that alice lacks", err)
	}
	if causes := causes(err); len(causes) != 1 || causes[0].Field != "spec.resources[providersecrets]" {
		t.Errorf("causes: %+v", causes)
	}
	if _, asked := alice.asked[v1alpha1.TargetHost]; asked || len(alice.asked) != 1 {
		t.Errorf("alice was asked about on %v", alice.asked)
	}
	if err := check(granted, nodes...); err != nil {
		t.Errorf("without a known author: %v", err)
	}
}

func TestWhoMayNotReviewAuthorsIsToldWhatToApply(t *testing.T) {
	refusal := apierrors.NewForbidden(schema.GroupResource{Group: "authorization.k8s.io", Resource: "subjectaccessreviews"}, "",
		errors.New(`User "composer" cannot create resource "subjectaccessreviews" in API group "authorization.k8s.io" at the cluster scope`))
	granted := &rights{of: map[string]*rights{"alice": {err: refusal}}}
	err := checkAs(&user.DefaultInfo{Name: "alice"}, granted, node(v1alpha1.TargetProvider, "secrets", false))
	if !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), "krop prepare --krop-user=composer to apply manifests/provider/30-krop-rights.yaml") {
		t.Errorf("got %v, want Forbidden with the manifest's name", err)
	}
}
