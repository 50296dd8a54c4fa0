package packages

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/internal/kinds/packages/artifact"
	"go.opendefense.cloud/krop/internal/kinds/packages/artifact/resolve"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/ownkind"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

// query asks the registry of a Package for versions.
type query struct {
	p      *v1alpha1.Package
	within string
	// keep has the versions that stay unless a range forces them.
	keep versions
	// others have to be met too. versions meets them now.
	others   []demand
	versions versions
}

type resolution struct {
	pins []v1alpha1.PinnedPackage
	// passedOver says why the package doesn't have the highest version of its range.
	passedOver []string
	// conflict comes with the error if the registry has no versions that meet all ranges.
	conflict error
}

// resolve adds what it finds to the downloads. Its error is a Status.
func (c *chooser) resolve(ctx context.Context, q query) (found resolution, _ error) {
	request, err := requestOf(q)
	if err != nil {
		return found, err
	}
	client, err := c.clientFor(ctx, q.p)
	if err != nil {
		return found, err
	}
	defer client.Close()
	keys := keysOf(append(without(c.workspace.packages, c.p), c.p))
	request.Signatures = len(keys) > 0 // what Packages share must suit the keys of all
	request.Stored = func(name, digest string) (*artifact.Package, error) {
		// An installed version stays although the registry has dropped it. That says nothing about another source.
		if pin := (v1alpha1.PinnedPackage{Name: name, Digest: digest, Source: c.sourceOf(q.p, name, digest)}); hasPin(c.workspace.pins(), pin) {
			return c.read(ctx, logicalcluster.From(c.p), pin, nil)
		}
		return nil, resolve.ErrNotFound
	}
	graph, err := client.Resolve(ctx, request)
	if _, is := errors.AsType[*resolve.Error](err); is {
		found.conflict = err
	}
	if err != nil {
		return found, rejectionOf(q.p, err)
	}
	for _, each := range graph.Packages {
		pin := pinOf(each, c.sourceOf(q.p, each.Name, each.Digest))
		pin.SignedBy = signersOf(pin.Digest, c.workspace.packages)
		for name, key := range keys {
			if (&artifact.Graph{Packages: []*artifact.Package{each}}).Verify(key) == nil {
				pin.SignedBy = union(pin.SignedBy, []string{name})
			}
		}
		found.pins, c.downloads[pin.Digest] = append(found.pins, pin), content{Manifest: each.Manifest, Layer: each.Layer}
	}
	found.passedOver = graph.Warnings
	return found, nil
}

// sourceOf is the repository beside the Package's own. What the Package has keeps its source until spec.source is edited: in storage
// format 5, that can be the source of another Package.
func (c *chooser) sourceOf(p *v1alpha1.Package, name, digest string) string {
	before := named(c.workspace.packages, p.Name)
	if pin := pinNamed(currentPins(before), name); pin.Digest == digest && installedDemandOf(before).source == p.Spec.Source {
		return pin.Source
	}
	return artifact.Beside(p.Spec.Source, name)
}

func (c *chooser) clientFor(ctx context.Context, p *v1alpha1.Package) (*artifact.Client, error) {
	keychain, err := c.credentialsOf(ctx, p)
	if err != nil {
		return nil, err
	}
	client, err := artifact.NewClient(artifact.Options{Dial: c.Allowed.For(logicalcluster.From(p)).Through(c.Proxy).DialContext, CA: []byte(p.Spec.CA), Keychain: keychain})
	if err != nil {
		return nil, invalid(p, field.Invalid(specPath("ca"), field.OmitValueType{}, err.Error()))
	}
	return client, nil
}

// requestOf validates the spec.
func requestOf(q query) (request artifact.Request, err error) {
	p := q.p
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
	request.Source, request.Version = p.Spec.Source, q.within
	for _, kept := range q.keep {
		request.Keep = append(request.Keep, releaseOf(kept.PinnedPackage))
	}
	for _, other := range q.others {
		pins, _ := q.versions.meet(other) // see query
		installed := artifact.Installed{Title: other.title, Root: artifact.Requirement{Name: rootOf(pins).Name, Version: other.within}}
		for _, pin := range pins {
			installed.Releases = append(installed.Releases, releaseOf(pin))
		}
		request.Others = append(request.Others, installed)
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
	own, _ := artifact.NameOf(p.Spec.Source) // requestOf has checked it
	switch unmet, isUnmet := errors.AsType[*resolve.Error](err); {
	case isUnmet && unmet.Reason == resolve.Missing && unmet.Name == own && len(unmet.Versions) == 0 && !resolve.IsDigest(p.Spec.Version):
		return invalid(p, field.Invalid(specPath("source"), p.Spec.Source, err.Error()))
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

// credentialsOf reads the Secret, if the author of the write may. It returns nil if the Package names none.
func (c *chooser) credentialsOf(ctx context.Context, p *v1alpha1.Package) (artifact.Keychain, error) {
	from := p.Spec.PullSecretRef
	if from == nil {
		return nil, nil
	}
	name := from.Namespace + "/" + from.Name
	unusable := func(why string) error { return invalid(p, field.Invalid(specPath("pullSecretRef"), name, why)) }
	denied, err := c.deniedTo(ctx, logicalcluster.From(p), c.asked.Author, ownkind.RightToRead(*from))
	if err != nil {
		return nil, err
	}
	if len(denied) > 0 {
		return nil, forbidden(p, fmt.Sprintf("user %q may not get the Secret %s, as the author of a Package has to", c.asked.Author.Username, name))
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
	keychain, err := artifact.PullSecret(secret.Data)
	if err != nil {
		return nil, unusable(err.Error())
	}
	return keychain, nil
}

func forbidden(p *v1alpha1.Package, why string) error {
	return apierrors.NewForbidden(v1alpha1.GroupVersion.WithResource("packages").GroupResource(), p.Name, errors.New(why))
}
