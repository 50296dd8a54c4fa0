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

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/internal/kinds/functions/functionclient"
	"go.opendefense.cloud/krop/internal/kinds/functions/functionspec"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

func specPath(name string) *field.Path { return field.NewPath("spec", name) }

func invalid(f *v1alpha1.Function, errs ...*field.Error) error {
	return apierrors.NewInvalid(v1alpha1.GroupVersion.WithKind("Function").GroupKind(), f.Name, errs)
}

type admission struct{ *Controller }

// Admit checks a new or changed Function. What may just be late, such as the Secret or the function itself, is a warning.
func (a admission) Admit(ctx context.Context, w *kinds.Write[v1alpha1.Function]) (err error) {
	f, old := w.Object, w.Old
	if f.Spec.Image != "" {
		w.AddFinalizer()
	}
	if !w.ChangesSpec() {
		return nil
	}
	if errs := append(validate(f.Spec), functionspec.ValidateRuntime(f.Spec)...); len(errs) > 0 {
		return invalid(f, errs...)
	}
	if old != nil {
		err = checkUnchanged(f, old)
	}
	switch {
	case err != nil:
		return err
	case f.Spec.Image == "":
		return a.admitAddress(ctx, w)
	case a.Images == nil:
		return invalid(f, field.Forbidden(specPath("image"), errNoImages.Message))
	default:
		return a.admitImage(ctx, w)
	}
}

func (a admission) admitImage(ctx context.Context, w *kinds.Write[v1alpha1.Function]) error {
	if settings := w.Object.Spec.Runtime; settings != nil {
		if err := w.CheckSecret(ctx, a.Planes, settings.PullSecretRef); err != nil {
			return err
		}
	}
	return a.Images.Admit(ctx, w.Object)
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
	before, err := v1alpha1.Decode[v1alpha1.Function](old)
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

// admitAddress tries the function, and sets the status of the object.
func (a admission) admitAddress(ctx context.Context, w *kinds.Write[v1alpha1.Function]) error {
	f := w.Object
	if err := w.CheckSecret(ctx, a.Planes, f.Spec.TLSSecretRef); err != nil {
		return err
	}
	if guarded, flag := a.dialerFor(f); errors.Is(guarded.Check(ctx, f.Spec.Address), dialer.ErrNotAllowed) {
		return invalid(f, field.Forbidden(specPath("address"), fmt.Sprintf("krop's administrator has not allowed this address (%s)", flag)))
	}
	problem := functionclient.ProblemOf(a.try(ctx, f))
	if from := f.Spec.TLSSecretRef; problem != nil && problem.Reason == v1alpha1.ReasonCertificateRejected {
		return invalid(f, field.Invalid(specPath("tlsSecretRef"), from.Namespace+"/"+from.Name, problem.Message))
	} else if problem != nil {
		warning.AddWarning(ctx, "", "the Function is not ready: "+functionclient.ForProvider(problem))
	}
	setStatus(f, problem)
	return kinds.CopyStatus(w.Raw, f)
}

func (a admission) try(ctx context.Context, f *v1alpha1.Function) error {
	connection, err := a.connect(ctx, f)
	if err != nil {
		return err
	}
	defer connection.Close()
	return connection.Probe(ctx)
}

// AdmitDeletion rejects it while a blueprint, a retained revision or an Operation names the Function, unless an annotation forces it.
func (a admission) AdmitDeletion(ctx context.Context, d *kinds.Deletion[v1alpha1.Function]) error {
	overridden, err := d.CheckUnused(ctx, a.users.of, "nothing will call it any more")
	if overridden != "" {
		warning.AddWarning(ctx, "", "calls will fail, so that no instance is changed or repaired and no run succeeds, for "+overridden)
	}
	return err
}
