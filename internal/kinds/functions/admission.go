package functions

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/internal/api/ownkind"
	"go.opendefense.cloud/krop/internal/clients/dialer"
	"go.opendefense.cloud/krop/internal/clients/function"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
)

func specPath(name string) *field.Path { return field.NewPath("spec", name) }

func invalid(f *v1alpha1.Function, errs ...*field.Error) error {
	return apierrors.NewInvalid(v1alpha1.GroupVersion.WithKind("Function").GroupKind(), f.Name, errs)
}

// admit checks a new or changed Function. What may just be late, such as the Secret or the function itself, is a warning.
func (r *REST) admit(ctx context.Context, object, old *unstructured.Unstructured) error {
	f, err := ownkind.Decode[v1alpha1.Function](object)
	if err != nil {
		return apierrors.NewBadRequest(err.Error())
	}
	if f.Spec.Image != "" && f.DeletionTimestamp == nil && !slices.Contains(f.Finalizers, v1alpha1.Finalizer) {
		object.SetFinalizers(append(object.GetFinalizers(), v1alpha1.Finalizer))
	}
	if old != nil && equality.Semantic.DeepEqual(object.Object["spec"], old.Object["spec"]) {
		return nil
	}
	if errs := validate(f.Spec); len(errs) > 0 {
		return invalid(f, errs...)
	}
	if old == nil {
		err = r.checkCount(ctx, f)
	} else {
		err = checkUnchanged(f, old)
	}
	switch {
	case err != nil:
		return err
	case f.Spec.Image == "":
		return r.admitAddress(ctx, f, object)
	case r.controller.Images == nil:
		return invalid(f, field.Forbidden(specPath("image"), errNoImages.Message))
	case old == nil:
		return r.controller.Images.Admit(ctx, f)
	default:
		return nil
	}
}

func validate(spec v1alpha1.FunctionSpec) (errs field.ErrorList) {
	forbid := func(isWrong bool, name, why string) {
		if isWrong {
			errs = append(errs, field.Forbidden(specPath(name), why))
		}
	}
	hasSecret := spec.TLSSecretRef != nil
	switch {
	case spec.Address == "" && spec.Image == "":
		return field.ErrorList{field.Required(specPath("address"), "set address or image")}
	case spec.Image != "":
		forbid(spec.Address != "", "address", "set address or image, not both")
		forbid(hasSecret, "tlsSecretRef", "krop issues the certificates for an image")
		forbid(spec.Plaintext, "plaintext", "krop calls an image with TLS")
		return errs
	}
	if !isHostAndPort(spec.Address) {
		errs = append(errs, field.Invalid(specPath("address"), spec.Address, "expected host:port, such as templating.functions.svc:9443"))
	}
	if !hasSecret && !spec.Plaintext {
		errs = append(errs, field.Required(specPath("tlsSecretRef"), "name a Secret with ca.crt, tls.crt and tls.key, or set plaintext: true"))
	}
	forbid(hasSecret && spec.Plaintext, "plaintext", "set tlsSecretRef or plaintext, not both")
	forbid(spec.Host != "", "host", "only an image runs on a Host")
	return errs
}

func isHostAndPort(address string) bool {
	host, digits, err := net.SplitHostPort(address)
	port, invalid := strconv.ParseUint(digits, 10, 16)
	if err != nil || invalid != nil || port == 0 {
		return false
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.Zone() == ""
	}
	return len(validation.IsDNS1123Subdomain(strings.TrimSuffix(strings.ToLower(host), "."))) == 0
}

// checkUnchanged keeps a new version from reaching all instances at once.
func checkUnchanged(f *v1alpha1.Function, old *unstructured.Unstructured) error {
	before, err := ownkind.Decode[v1alpha1.Function](old)
	if err != nil {
		return err
	}
	errs := slices.Concat(
		apivalidation.ValidateImmutableField(f.Spec.Address, before.Spec.Address, specPath("address")),
		apivalidation.ValidateImmutableField(f.Spec.Image, before.Spec.Image, specPath("image")),
		apivalidation.ValidateImmutableField(f.Spec.Host, before.Spec.Host, specPath("host")))
	if len(errs) == 0 {
		return nil
	}
	errs[0].Detail += ": create another Function, and name it in the blueprint"
	return invalid(f, errs...)
}

func (r *REST) checkCount(ctx context.Context, f *v1alpha1.Function) error {
	others, err := r.controller.records.ListIn(ctx, keyOf(f).Cluster)
	if err != nil {
		return registry.Unavailable("the Functions of the workspace can't be counted now", err)
	}
	return registry.Refused(r.controller.Limits.Check(budget.Functions, len(others)+1))
}

// admitAddress tries the function, and sets the status of the object.
func (r *REST) admitAddress(ctx context.Context, f *v1alpha1.Function, object *unstructured.Unstructured) error {
	if err := r.checkAuthor(ctx, f); err != nil {
		return err
	}
	if guarded, flag := r.controller.dialerFor(f); errors.Is(guarded.Check(ctx, f.Spec.Address), dialer.ErrNotAllowed) {
		return invalid(f, field.Forbidden(specPath("address"), fmt.Sprintf("krop's administrator has not allowed this address (%s)", flag)))
	}
	problem := function.ProblemOf(r.try(ctx, f))
	if from := f.Spec.TLSSecretRef; problem != nil && problem.Reason == v1alpha1.ReasonCertificateRejected {
		return invalid(f, field.Invalid(specPath("tlsSecretRef"), from.Namespace+"/"+from.Name, problem.Message))
	} else if problem != nil {
		warning.AddWarning(ctx, "", "the Function is not ready: "+problem.Message)
	}
	return setStatus(object, statusOf(f, readyOf(f, problem)))
}

func (r *REST) try(ctx context.Context, f *v1alpha1.Function) error {
	connection, err := r.controller.connect(ctx, f)
	if err != nil {
		return err
	}
	defer connection.Close()
	return connection.Probe(ctx)
}

// checkAuthor keeps a user from using a certificate that only krop may read. kcp names the user since v0.33.
func (r *REST) checkAuthor(ctx context.Context, f *v1alpha1.Function) error {
	author, from := registry.AuthorFrom(ctx), f.Spec.TLSSecretRef
	if author == nil || from == nil {
		return nil
	}
	get := ownkind.RightToRead(*from)
	switch denied, err := r.controller.Planes.DeniedTo(ctx, author, v1alpha1.ExportKey{Cluster: keyOf(f).Cluster}, []plane.Right{get}); {
	case err != nil:
		return registry.Unavailable("the rights of the Function's author can't be read now", err)
	case len(denied) > 0:
		return apierrors.NewForbidden(r.DefaultQualifiedResource, f.Name,
			fmt.Errorf("user %q may not get the Secret %s/%s, as the author of a Function has to", author.GetName(), from.Namespace, from.Name))
	default:
		return nil
	}
}
