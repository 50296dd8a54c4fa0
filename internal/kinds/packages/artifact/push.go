package artifact

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"go.opendefense.cloud/krop/internal/kinds/packages/artifact/resolve"
	"go.opendefense.cloud/krop/pkg/message/progress"
)

// ErrExists says that the registry has the version with other content.
var ErrExists = errors.New("this version exists with other content")

// outages are the answers after which the library repeats a request. The client itself does that after a 429.
var outages = []int{http.StatusRequestTimeout, http.StatusInternalServerError, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout}

// PushOptions are the options of Push.
type PushOptions struct {
	// Force moves the tag of a version that exists with other content.
	Force bool
}

// Push uploads the graph's root to a repository, and its other packages beside that. They keep their digests and signatures. Nothing
// is written if one of the versions exists with other content, and a version's tag comes after all that it needs. If the registry has
// the content of an unsigned root under another digest, that package stays, and becomes the graph's root.
func (c *Client) Push(ctx context.Context, source string, graph *Graph, options PushOptions) error {
	if err := checkRepository(source, graph.Root()); err != nil {
		return err
	}
	pusher, err := remote.NewPusher(remote.WithTransport(guard{c}), remote.WithAuthFromKeychain(c.options.Keychain), remote.WithUserAgent("krop"),
		remote.WithRetryStatusCodes(outages...))
	if err != nil {
		return err
	}
	var uploads []upload
	for i, p := range graph.Packages {
		r, err := c.repository(ctx, Beside(source, p.Name))
		if err != nil {
			return err
		}
		present, err := r.manifest(ctx, p.Version)
		if err == nil && !bytes.Equal(present, p.Manifest) && !options.Force {
			err = ErrExists
			if p == graph.Root() && len(p.signatures) == 0 { // nothing in the graph names its digest
				graph.Packages[i], err = r.equalTo(ctx, p)
			}
		}
		// Some registries deny reading a repository until the first push creates it.
		if err != nil && !errors.Is(err, resolve.ErrNotFound) && !errors.Is(err, ErrDenied) {
			return fmt.Errorf("%s: %w", referenceOf(r.Name(), p.Version), err)
		}
		uploads = append(uploads, upload{r, pusher})
	}
	for i, p := range graph.Packages {
		progress.Step(ctx, "Uploading "+p.String())
		if err := uploads[i].all(ctx, p); err != nil {
			return fmt.Errorf("%s: %w", referenceOf(uploads[i].Name(), p.Version), err)
		}
	}
	return nil
}

// equalTo returns the repository's package of p's version if only its compression differs, as between versions of Go. Otherwise it
// returns p and ErrExists.
func (r *repository) equalTo(ctx context.Context, p *Package) (*Package, error) {
	present, err := r.download(ctx, p.Version)
	if err == nil {
		_, err = present.unpack()
	}
	switch {
	case err != nil:
		return p, fmt.Errorf("%w, or with content that can't be read: %s", ErrExists, err.Error())
	case !reflect.DeepEqual(present.Header, p.Header) || !reflect.DeepEqual(present.Objects, p.Objects):
		return p, ErrExists
	}
	return present, nil
}

func checkRepository(repository string, p *Package) error {
	name, err := NameOf(repository)
	if err == nil && name != p.Name {
		return fmt.Errorf("a repository ends in the name of its package, such as %s or %s/%s", Beside(repository, p.Name), repository, p.Name)
	}
	return err
}

func (p *Package) image() (image, error) {
	manifest, err := v1.ParseManifest(bytes.NewReader(p.Manifest))
	return image{raw: p.Manifest, manifest: manifest, blobs: map[v1.Hash][]byte{hashOf([]byte(config)): []byte(config), hashOf(p.Layer): p.Layer}}, err
}

// RawManifest implements remote.Taggable.
func (i image) RawManifest() ([]byte, error) { return i.raw, nil }

// MediaType is what the library sends the manifest as.
func (i image) MediaType() (types.MediaType, error) { return i.mediaType(), nil }

func (i image) mediaType() types.MediaType {
	return cmp.Or(i.manifest.MediaType, types.OCIManifestSchema1)
}

// upload writes to one repository.
type upload struct {
	*repository
	pusher *remote.Pusher
}

func (u upload) all(ctx context.Context, p *Package) error {
	content, err := p.image()
	if err != nil {
		return err
	}
	if err := u.image(ctx, content, u.Digest(p.Digest)); err != nil {
		return err
	}
	for _, s := range p.signatures {
		if s.isTagged() {
			err = u.classic(ctx, s, tagOf(p.Digest)+classicSuffix)
		} else {
			err = u.image(ctx, s.image, u.Digest(hashOf(s.raw).String()))
		}
		if err != nil {
			return err
		}
	}
	return explain(u.pusher.Put(ctx, u.Tag(p.Version), content))
}

func (u upload) image(ctx context.Context, i image, reference name.Reference) error {
	for _, described := range blobsOf(i.manifest) {
		if content, has := i.blobs[described.Digest]; has {
			if err := u.pusher.Upload(ctx, u.Repository, static.NewLayer(content, described.MediaType)); err != nil {
				return explain(err)
			}
		}
	}
	return explain(u.pusher.Put(ctx, reference, i))
}

// classic keeps the signatures that the registry has under the same tag.
func (u upload) classic(ctx context.Context, s signature, tag string) error {
	raw, err := u.manifest(ctx, tag)
	if errors.Is(err, resolve.ErrNotFound) {
		return u.image(ctx, s.image, u.Tag(tag))
	} else if err != nil {
		return err
	}
	merged, err := v1.ParseManifest(bytes.NewReader(raw))
	if err != nil {
		return damaged("the manifest of a signature can't be read")
	}
	present := len(merged.Layers)
	for _, layer := range s.manifest.Layers {
		if !slices.ContainsFunc(merged.Layers, func(l v1.Descriptor) bool {
			return l.Annotations[classicAnnotation] == layer.Annotations[classicAnnotation]
		}) {
			merged.Layers = append(merged.Layers, layer)
		}
	}
	if len(merged.Layers) == present {
		return nil
	}
	if raw, err = json.Marshal(merged); err != nil {
		return err
	}
	return u.image(ctx, image{raw: raw, manifest: merged, blobs: s.blobs}, u.Tag(tag))
}
