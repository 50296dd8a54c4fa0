package artifact

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"go.opendefense.cloud/krop/internal/kinds/packages/artifact/resolve"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/message/progress"
	"go.opendefense.cloud/krop/pkg/message/quote"
)

const (
	// xpkgFile has the objects of a package of Crossplane. It is in the layer with xpkgAnnotation, or else in any.
	xpkgFile       = "package.yaml"
	xpkgAnnotation = "io.crossplane.xpkg"
	// maxXpkgLayerBytes bounds the search for that file in one layer, unpacked.
	maxXpkgLayerBytes = 256 << 20
	// maxIndexDepth is that of a layout with an image for several platforms.
	maxIndexDepth = 2
)

var errNoXpkg = errors.New("this is no package of Crossplane: it has no " + xpkgFile)

// Xpkg is a package of Crossplane.
type Xpkg struct {
	// Stream has its objects as YAML.
	Stream []byte
	// Image is REPOSITORY@DIGEST; empty if it was read from a file.
	Image string
}

// ReadXpkg reads a file of crossplane xpkg build, or an OCI layout.
func ReadXpkg(name string) (*Xpkg, error) {
	read := xpkgOfArchive
	if IsLayout(name) {
		read = xpkgOfLayout
	}
	stream, err := read(name)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return &Xpkg{Stream: stream}, nil
}

func xpkgOfArchive(file string) ([]byte, error) {
	archive, err := tarball.ImageFromPath(file, nil)
	if err != nil {
		return nil, fmt.Errorf("expected an archive of crossplane xpkg build: %w", err)
	}
	layers, err := archive.Layers()
	if err != nil {
		return nil, err
	}
	for _, layer := range slices.Backward(layers) { // an archive keeps no annotations
		content, err := layer.Uncompressed()
		if err != nil {
			return nil, err
		}
		stream, err := xpkgOfLayer(content)
		if _ = content.Close(); !errors.Is(err, errNoXpkg) {
			return stream, err
		}
	}
	return nil, errNoXpkg
}

func xpkgOfLayout(dir string) ([]byte, error) {
	index, err := readFile(filepath.Join(dir, indexFile), maxListBytes)
	if err != nil {
		return nil, err
	}
	return xpkgOf(index, folder(dir).manifest, folder(dir).blob)
}

// getter returns the content that a descriptor names.
type getter func(v1.Descriptor) ([]byte, error)

func xpkgOf(raw []byte, manifest, blob getter) ([]byte, error) {
	layers, err := layersOf(raw, manifest, 0)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(layers, func(l v1.Descriptor) bool { return l.Annotations[xpkgAnnotation] == "base" }); i >= 0 {
		layers = layers[i : i+1]
	}
	for _, layer := range slices.Backward(layers) {
		if layer.MediaType == layerType {
			return nil, errors.New("this is a package of krop: krop package pull prints it")
		}
		if layer.Size > maxAnswerBytes {
			return nil, fmt.Errorf("it has a layer of more than %d MiB", maxAnswerBytes>>20)
		}
		content, err := blob(layer)
		if err != nil {
			return nil, err
		}
		var unpacked io.Reader = bytes.NewReader(content)
		if zipped, err := gzip.NewReader(bytes.NewReader(content)); err == nil {
			unpacked = zipped
		}
		if stream, err := xpkgOfLayer(unpacked); !errors.Is(err, errNoXpkg) {
			return stream, err
		}
	}
	return nil, errNoXpkg
}

// layersOf follows an index to its first image: all platforms have the same objects.
func layersOf(raw []byte, manifest getter, depth int) ([]v1.Descriptor, error) {
	var parsed struct {
		Manifests []v1.Descriptor `json:"manifests"`
		Layers    []v1.Descriptor `json:"layers"`
	}
	if json.Unmarshal(raw, &parsed) != nil || depth > maxIndexDepth {
		return nil, damaged("its manifest can't be read")
	}
	for _, described := range parsed.Manifests {
		if described.Platform != nil && described.Platform.OS == "unknown" { // an attestation
			continue
		}
		raw, err := manifest(described)
		if err != nil {
			return nil, err
		}
		return layersOf(raw, manifest, depth+1)
	}
	return parsed.Layers, nil
}

func xpkgOfLayer(layer io.Reader) ([]byte, error) {
	for files := tar.NewReader(io.LimitReader(layer, maxXpkgLayerBytes)); ; {
		file, err := files.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil, errNoXpkg
		case err != nil:
			return nil, damaged("one of its layers can't be unpacked")
		case path.Clean("/"+file.Name) != "/"+xpkgFile:
			continue
		case file.Size > int64(budget.PackageGraphBytes.Default):
			return nil, budget.Limits{}.More(budget.PackageGraphBytes)
		}
		stream, err := io.ReadAll(files)
		if err != nil {
			return nil, damaged("one of its layers can't be unpacked")
		}
		return stream, nil
	}
}

// DownloadXpkg takes a version as Pin does.
func (c *Client) DownloadXpkg(ctx context.Context, source, version string) (*Xpkg, error) {
	r, manifest, pinned, err := c.pin(ctx, source, version)
	if err != nil {
		return nil, err
	}
	stream, err := xpkgOf(manifest,
		func(described v1.Descriptor) ([]byte, error) { return r.manifest(ctx, described.Digest.String()) },
		func(described v1.Descriptor) ([]byte, error) { return r.blob(ctx, described) })
	if err != nil {
		return nil, fmt.Errorf("%s: %w", pinned, err)
	}
	return &Xpkg{Stream: stream, Image: pinned}, nil
}

// Pin returns REPOSITORY:TAG@DIGEST of any image. The version is a digest, a tag, or a range of tags, which may begin with v as
// Crossplane's do. The digest of an index is kept, so that the image runs on all its platforms.
func (c *Client) Pin(ctx context.Context, source, version string) (string, error) {
	_, _, pinned, err := c.pin(ctx, source, version)
	return pinned, err
}

func (c *Client) pin(ctx context.Context, source, version string) (r *repository, manifest []byte, pinned string, err error) {
	if r, err = c.repository(ctx, source); err != nil {
		return nil, nil, "", err
	}
	progress.Step(ctx, "Asking for "+source)
	if manifest, version, err = r.manifestWithin(ctx, version); err != nil {
		return nil, nil, "", fmt.Errorf("%s: %w", source, err)
	}
	if !resolve.IsDigest(version) {
		source += ":" + version
	}
	return r, manifest, source + "@" + hashOf(manifest).String(), nil
}

// manifestWithin also returns the tag or digest that it has chosen.
func (r *repository) manifestWithin(ctx context.Context, version string) ([]byte, string, error) {
	missing := fmt.Errorf("no version matches %q", quote.Shorten(cmp.Or(version, "*"), maxQuoted))
	if resolve.IsDigest(version) || tagPattern.MatchString(version) {
		if manifest, err := r.manifest(ctx, version); !errors.Is(err, resolve.ErrNotFound) {
			return manifest, version, err
		}
	}
	tags, err := r.tags(ctx)
	if err != nil {
		return nil, "", err
	}
	byVersion := map[string]string{}
	for _, tag := range tags {
		byVersion[strings.TrimPrefix(tag, "v")] = tag
	}
	highest, found := resolve.Highest(slices.Collect(maps.Keys(byVersion)), version)
	if !found {
		return nil, "", missing
	}
	manifest, err := r.manifest(ctx, byVersion[highest])
	return manifest, byVersion[highest], err
}
