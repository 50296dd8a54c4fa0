package hosts

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/internal/kinds/hosts/hostaccess"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

type admission struct{ *Controller }

// Admit tries a new or changed Host, and sets its identity and status. It rejects what is wrong with the Host or its kubeconfig. What
// may just be late, such as the Secret or the cluster, is a warning.
func (a admission) Admit(ctx context.Context, w *kinds.Write[v1alpha1.Host]) error {
	if request, asks := w.Object.Annotations[v1alpha1.AnnotationMove]; asks {
		return a.admitMove(w, request)
	}
	if !w.ChangesSpec() {
		return nil
	}
	object, host, from := w.Raw, w.Object, w.Object.Spec.KubeconfigSecretRef
	if _, err := dialer.ParseNetworks(host.Spec.FunctionEgress); err != nil {
		wrong := field.Invalid(field.NewPath("spec", "functionEgress"), field.OmitValueType{}, err.Error())
		return apierrors.NewInvalid(v1alpha1.GroupVersion.WithKind("Host").GroupKind(), host.Name, field.ErrorList{wrong})
	}
	if err := w.CheckSecret(ctx, a.Connector.Planes, &v1alpha1.SecretReference{Namespace: from.Namespace, Name: from.Name}); err != nil {
		return err
	}
	if w.Old == nil {
		if err := a.inheritIdentity(ctx, object, host); err != nil {
			return err
		}
	}
	link, contact, err := a.Connector.Open(ctx, kinds.KeyOf(host).Cluster, host.Spec)
	problem := hostaccess.ProblemOf(err)
	if problem == nil {
		link.Close()
		if err := unstructured.SetNestedField(object.Object, contact.Identity, "spec", "identity"); err != nil {
			return err
		}
	} else if err := rejectOrWarn(ctx, host, problem); err != nil {
		return err
	}
	setStatus(host, contact, problem, kinds.Provider{})
	return kinds.CopyStatus(object, host)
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
