package setupcheck

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/message/advice"
)

// trialBlueprint is only sent as a dry run, for which krop calls kcp with its own credentials.
const trialBlueprint = `{
  "apiVersion": "krop.opendefense.cloud/v1alpha1", "kind": "ResourceGraphDefinition", "metadata": {"name": "krop-setup-check"},
  "spec": {
    "schema": {"group": "setup-check.example.org", "apiVersion": "v1", "kind": "SetupCheck", "spec": {"text": "string"}},
    "resources": [{"id": "child", "template": {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "${schema.metadata.name}"}}}]
  }
}`

// setupFlags are those that krop bootstrap and krop prepare need, each with a space before it.
func (a *attempt) setupFlags() string {
	flags := advice.UserFlag(a.KropUser)
	if a.Home != kcp.DefaultHome.String() {
		flags += " --workspace=" + a.Home
	}
	return flags
}

func (a *attempt) checkProvider(ctx context.Context, workspace string) Outcome {
	prepare := "Run krop prepare" + a.setupFlags() + " with a kubeconfig for " + workspace + "."
	switch err := a.checkBound(ctx, workspace); {
	case errors.Is(err, errNotBound):
		return failed(err.Error(), prepare)
	case apierrors.IsForbidden(err), apierrors.IsNotFound(err):
		return failed("the workspace does not exist, or you may not read it", "Correct --provider, or use a kubeconfig that may read "+workspace+".")
	case err != nil:
		return unable("list its APIBindings", err)
	}
	missing, err := a.missingRights(ctx, workspace, manifests.KropRights)
	if err != nil {
		return unable("create SubjectAccessReviews there", err)
	}
	lacksLaterSlices := slices.ContainsFunc(missing, isForAPIExportSlices)
	missing = slices.DeleteFunc(missing, a.isForOtherSlices)
	if needed := slices.DeleteFunc(slices.Clone(missing), a.isOptional); len(needed) > 0 {
		return failed(a.describe(needed), prepare+otherUser)
	}
	outcome := a.tryBlueprint(ctx, workspace)
	if outcome.Result == OK {
		outcome = cmp.Or(a.findLostBlueprint(ctx, workspace), outcome)
	}
	if len(missing) > 0 {
		outcome.Message += "; optional: " + a.describe(missing)
	}
	if lacksLaterSlices {
		outcome.Warning = workspace + laterSlicesWarning + " " + prepare
	}
	return outcome
}

// accessReview is the name in the dry runs by which krop asks kcp what a blueprint may refer to.
const accessReview = "krop-access-review"

// isOptional says that a provider may take the right away. The comments in manifests.KropRights say what is lost.
func (a *attempt) isOptional(r right) bool {
	if r.Verb == "impersonate" || r.Name == accessReview {
		return true
	}
	if r.Verb == "bind" {
		return a.sliceGroup != apiExportSlicesGroup // kcp admits such a slice only from a user who may bind its export
	}
	return slices.Contains([]string{"clusterroles", "events", "customresourcedefinitions"}, r.Resource)
}

func (a *attempt) tryBlueprint(ctx context.Context, workspace string) Outcome {
	switch got := a.send(ctx, http.MethodPost, workspace, blueprintsPath+"?dryRun=All", []byte(trialBlueprint)); {
	case got.servedByKcp():
		return failed("kcp serves krop's kinds from its own storage there", enableGate)
	case got.err == nil:
		return passed("krop has its rights, and accepts a blueprint in a dry run")
	case got.code == http.StatusForbidden && a.isDenied(ctx, workspace, "create"):
		return notChecked("krop has its rights, but you may not create a blueprint for a dry run")
	default:
		return failed("the dry run of a blueprint fails: "+quoted(got.err),
			"Follow that message, and read krop's log. Check that kcp accepts krop's --kubeconfig as the user "+a.KropUser+".")
	}
}
