package hosts

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/internal/clients/hostaccess"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
)

// admit tries a new or changed Host, and sets its identity and status. It rejects what is wrong with the Host or its kubeconfig. What
// may just be late, such as the Secret or the cluster, is a warning.
func (r *REST) admit(ctx context.Context, object, old *unstructured.Unstructured) error {
	if old != nil && equality.Semantic.DeepEqual(object.Object["spec"], old.Object["spec"]) {
		return nil
	}
	host, err := decode(object)
	if err != nil {
		return apierrors.NewBadRequest(err.Error())
	}
	key := keyIn(ctx, host.Name)
	if old == nil {
		if err := r.checkCount(ctx, key); err != nil {
			return err
		}
	}
	if err := r.checkAuthor(ctx, key, host.Spec.KubeconfigSecretRef); err != nil {
		return err
	}
	if old == nil {
		if err := r.inheritIdentity(ctx, object, host); err != nil {
			return err
		}
	}
	link, contact, err := r.controller.Connector.Open(ctx, key.Cluster, host.Spec)
	problem := hostaccess.ProblemOf(err)
	if problem == nil {
		link.Close()
		if err := unstructured.SetNestedField(object.Object, contact.Identity, "spec", "identity"); err != nil {
			return err
		}
	} else if err := rejectOrWarn(ctx, host, problem); err != nil {
		return err
	}
	return setStatus(object, statusOf(host, contact, problem, false))
}

func rejectOrWarn(ctx context.Context, host *v1alpha1.Host, problem *hostaccess.Problem) error {
	var cause *field.Error
	switch spec, from := field.NewPath("spec"), host.Spec.KubeconfigSecretRef; problem.Reason {
	case v1alpha1.ReasonKubeconfigRejected:
		cause = field.Invalid(spec.Child("kubeconfigSecretRef"), from.Namespace+"/"+from.Name, problem.Message)
	case v1alpha1.ReasonIdentityChanged:
		cause = field.Invalid(spec.Child("identity"), host.Spec.Identity, problem.Message)
	default:
		warning.AddWarning(ctx, "", "the Host is not ready: "+problem.Message)
		return nil
	}
	return apierrors.NewInvalid(v1alpha1.GroupVersion.WithKind("Host").GroupKind(), host.Name, field.ErrorList{cause})
}

func (r *REST) checkCount(ctx context.Context, key v1alpha1.HostKey) error {
	others, err := r.controller.records.ListIn(ctx, key.Cluster)
	if err != nil {
		return registry.Unavailable("the Hosts of the workspace can't be counted now", err)
	}
	return registry.Refused(r.limits.Check(budget.Hosts, len(others)+1))
}

// checkAuthor keeps a user from using a Secret that only krop may read. kcp names the user since v0.33.
func (r *REST) checkAuthor(ctx context.Context, key v1alpha1.HostKey, from v1alpha1.KubeconfigReference) error {
	author := registry.AuthorFrom(ctx)
	if author == nil {
		return nil
	}
	needed := []plane.Right{{GroupResource: hostaccess.Secrets.GroupResource(), Verbs: []string{"get"}, Namespace: from.Namespace, Name: from.Name}}
	denied, err := r.controller.Connector.Planes.DeniedTo(ctx, author, v1alpha1.ExportKey{Cluster: key.Cluster}, needed)
	if err != nil {
		return registry.Unavailable("the rights of the Host's author can't be read now", err)
	}
	if len(denied) > 0 {
		return apierrors.NewForbidden(r.DefaultQualifiedResource, key.Name,
			fmt.Errorf("user %q may not get the Secret %s/%s, as the author of a Host has to", author.GetName(), from.Namespace, from.Name))
	}
	return nil
}
