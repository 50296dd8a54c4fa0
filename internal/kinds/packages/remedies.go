package packages

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/ownkind"
)

// remedyOf says what somebody has to do because krop's user may not: grant a right, apply a CRD, or bind an API. It returns nil if the
// rejection of an item has another cause.
func (in *installation) remedyOf(ctx context.Context, it *item, rejection error) *problem {
	if forbidden, is := errors.AsType[*registry.MissingRightsError](rejection); is {
		return in.grant(ctx, forbidden.Missing[0]) // a command is for one plane
	}
	for _, used := range kindsUsedBy(it.object) {
		at := slices.DeleteFunc(causesOf(rejection), func(cause metav1.StatusCause) bool { return !strings.HasPrefix(cause.Field, used.path) })
		if brought, isBrought := in.crds[used.GroupKind]; isBrought && len(at) > 0 {
			where := "in this workspace"
			if used.isHost {
				where = "on the host"
			}
			return &problem{
				reason:  v1alpha1.ReasonNeedsCRD,
				message: fmt.Sprintf("it needs the CRD of %s from the package %s %s (%s)", used.GroupKind, brought.from.Name, where, at[0].Message),
				command: brought.command(),
			}
		}
		if used.isHost || !used.isUnknownIn(rejection) {
			continue
		}
		for key, live := range in.live {
			if export := textAt(live.Object, "status", "exportedAPI"); key.kind == kindBlueprint && export != "" && kindDefinedBy(live) == used.GroupKind {
				return &problem{reason: v1alpha1.ReasonNeedsBinding, message: fmt.Sprintf("it needs a binding to the API of %s in this workspace", key), command: "krop bind " + export}
			}
		}
	}
	return nil
}

// isUnknownIn says whether a rejection is about the field that names the kind.
func (u usedKind) isUnknownIn(rejection error) bool {
	return slices.ContainsFunc(causesOf(rejection), func(cause metav1.StatusCause) bool {
		return strings.HasPrefix(cause.Field, u.path) && strings.HasSuffix(cause.Field, ".kind")
	})
}

// grant says who lacks which rights, with the command that grants them.
func (in *installation) grant(ctx context.Context, missing registry.MissingRights) *problem {
	who, where := fmt.Sprintf("user %q", missing.User), "in this workspace"
	if missing.User == "" {
		who = "krop's user"
		missing.User, _ = in.OwnUser(ctx, in.cluster, missing.Target, missing.Host) // or the command has a placeholder
	}
	if missing.Target == v1alpha1.TargetHost {
		where = "on " + engine.DescribeHost(missing.Host.Name)
	}
	var texts []string
	for _, right := range missing.Rights {
		texts = append(texts, strings.Join(right.Verbs, ",")+" "+right.GroupResource.String())
	}
	return &problem{reason: v1alpha1.ReasonNeedsRight, message: fmt.Sprintf("%s may not %s %s", who, strings.Join(texts, ", nor "), where), command: ownkind.GrantCommand(missing.User, missing.Rights)}
}

func statusOf(err error) metav1.Status {
	var known apierrors.APIStatus
	if errors.As(err, &known) {
		return known.Status()
	}
	return metav1.Status{}
}

// causesOf returns a copy. A Status without causes is its own.
func causesOf(rejection error) []metav1.StatusCause {
	if details := statusOf(rejection).Details; details != nil && len(details.Causes) > 0 {
		return slices.Clone(details.Causes)
	}
	return []metav1.StatusCause{{Message: rejection.Error()}}
}

// isRejection says whether trying again would not help.
func isRejection(err error) bool {
	code := statusOf(err).Code
	return code >= http.StatusBadRequest && code < http.StatusInternalServerError && code != http.StatusTooManyRequests &&
		!apierrors.IsNotFound(err) && !apierrors.IsAlreadyExists(err)
}
