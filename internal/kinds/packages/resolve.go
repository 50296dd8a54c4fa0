package packages

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/internal/api/ownkind"
	"go.opendefense.cloud/krop/internal/clients/artifact"
	"go.opendefense.cloud/krop/internal/clients/dialer"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
)

// resolve asks the registry for the highest versions that suit all Packages of the workspace.
func (c *Controller) resolve(ctx context.Context, p *v1alpha1.Package, all []*v1alpha1.Package) (next v1alpha1.PackageRevision, _ []*artifact.Package, _ error) {
	request, err := requestOf(p, all)
	if err != nil {
		return next, nil, err
	}
	keychain, err := c.credentialsOf(ctx, p)
	if err != nil {
		return next, nil, err
	}
	client, err := artifact.NewClient(artifact.Options{Dial: c.Allowed.For(logicalcluster.From(p)).DialContext, CA: []byte(p.Spec.CA), Keychain: keychain})
	if err != nil {
		return next, nil, invalid(p, field.Invalid(specPath("ca"), field.OmitValueType{}, err.Error()))
	}
	defer client.Close()
	limited, cancel := withShare(ctx, registryShare)
	defer cancel()
	graph, err := client.Resolve(limited, request)
	if countResolution(err); err != nil {
		return next, nil, rejectionOf(p, err)
	}
	for _, text := range graph.Warnings {
		warning.AddWarning(ctx, "", text)
	}
	keys := keysOf(append(without(all, p), p))
	for _, content := range graph.Packages {
		pin := pinOf(content, p.Spec.Source)
		pin.SignedBy = signersOf(pin.Digest, all)
		for name, key := range keys {
			if (&artifact.Graph{Packages: []*artifact.Package{content}}).Verify(key) == nil {
				pin.SignedBy = union(pin.SignedBy, []string{name})
			}
		}
		next.Packages = append(next.Packages, pin)
	}
	return next, graph.Packages, nil
}

// requestOf validates the spec.
func requestOf(p *v1alpha1.Package, all []*v1alpha1.Package) (request artifact.Request, err error) {
	var errs field.ErrorList
	if _, err := artifact.NameOf(p.Spec.Source); err != nil {
		errs = append(errs, field.Invalid(specPath("source"), field.OmitValueType{}, err.Error()))
	}
	if err := artifact.CheckVersion(p.Spec.Version); err != nil {
		errs = append(errs, field.Invalid(specPath("version"), p.Spec.Version, err.Error()))
	}
	if p.Spec.PublicKey != "" {
		if request.Key, err = artifact.ParseKey([]byte(p.Spec.PublicKey)); err != nil {
			errs = append(errs, field.Invalid(specPath("publicKey"), field.OmitValueType{}, err.Error()))
		}
	}
	if len(errs) > 0 {
		return request, invalid(p, errs...)
	}
	request.Source, request.Version = p.Spec.Source, p.Spec.Version
	chosen, conflicts := settle(all)
	for _, other := range without(all, p) {
		if other.DeletionTimestamp != nil || other.Status.Current() == nil || conflicts[other.Name] != nil {
			continue
		}
		pins, _ := chosen.pinsOf(other) // settle has checked them
		installed := artifact.Installed{Title: titleOf(other), Root: artifact.Requirement{Name: other.Status.Current().Root().Name, Version: other.Spec.Version}}
		for _, pin := range pins {
			installed.Releases = append(installed.Releases, releaseOf(pin))
		}
		request.Others = append(request.Others, installed)
		request.Signatures = request.Signatures || other.Spec.PublicKey != "" // what they share must suit its key too
	}
	return request, nil
}

// keysOf has the public keys of Packages by their fingerprints.
func keysOf(packages []*v1alpha1.Package) map[string]*artifact.Key {
	keys := map[string]*artifact.Key{}
	for _, p := range packages {
		if key, err := artifact.ParseKey([]byte(p.Spec.PublicKey)); err == nil {
			keys[fingerprint(p.Spec.PublicKey)] = key
		}
	}
	return keys
}

// rejectionOf names the field that a user would change.
func rejectionOf(p *v1alpha1.Package, err error) error {
	isAny := func(causes ...error) bool {
		return slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
	}
	switch {
	case isAny(dialer.ErrNotAllowed):
		return invalid(p, field.Forbidden(specPath("source"), err.Error()))
	case isAny(artifact.ErrUnavailable, context.Canceled):
		return apierrors.NewServiceUnavailable(err.Error()) // without Retry-After: clients would repeat a slow request ten times
	case isAny(artifact.ErrDenied):
		return invalid(p, field.Invalid(specPath("pullSecretRef"), field.OmitValueType{}, err.Error()))
	case isAny(artifact.ErrUntrusted):
		return invalid(p, field.Invalid(specPath("ca"), field.OmitValueType{}, err.Error()))
	case isAny(artifact.ErrUnsigned):
		return invalid(p, field.Invalid(specPath("publicKey"), field.OmitValueType{}, err.Error()))
	default:
		return invalid(p, field.Invalid(specPath("version"), p.Spec.Version, err.Error()))
	}
}

// credentialsOf reads the Secret, if its author may. It returns nil if the Package names none.
func (c *Controller) credentialsOf(ctx context.Context, p *v1alpha1.Package) (artifact.Keychain, error) {
	from := p.Spec.PullSecretRef
	if from == nil {
		return nil, nil
	}
	name := from.Namespace + "/" + from.Name
	unusable := func(why string) error { return invalid(p, field.Invalid(specPath("pullSecretRef"), name, why)) }
	denied, err := c.deniedTo(ctx, p, ownkind.RightToRead(*from))
	if err != nil {
		return nil, err
	}
	if len(denied) > 0 {
		return nil, forbidden(p, fmt.Sprintf("user %q may not get the Secret %s, as the author of a Package has to", p.Status.Author.Username, name))
	}
	secret, err := ownkind.ReadSecret(ctx, c.Planes, logicalcluster.From(p), *from)
	switch {
	case plane.IsGone(err):
		return nil, unusable("the Secret does not exist")
	case apierrors.IsForbidden(err):
		return nil, unusable("krop may not get the Secret: grant that to its user in this workspace")
	case err != nil:
		return nil, registry.Unavailable("the Secret "+name+" can't be read now", err)
	}
	keychain, err := artifact.DockerConfig(secret.Data[corev1.DockerConfigJsonKey])
	if err != nil {
		return nil, unusable(fmt.Sprintf("its key %s: %v, as kubectl create secret docker-registry writes it", corev1.DockerConfigJsonKey, err))
	}
	return keychain, nil
}

func forbidden(p *v1alpha1.Package, why string) error {
	return apierrors.NewForbidden(v1alpha1.GroupVersion.WithResource("packages").GroupResource(), p.Name, errors.New(why))
}
