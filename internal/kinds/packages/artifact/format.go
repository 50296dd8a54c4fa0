package artifact

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"go.opendefense.cloud/krop/pkg/budget"
)

const (
	configType types.MediaType = "application/vnd.krop.package.config.v1+json"
	layerType  types.MediaType = "application/vnd.krop.package.content.v1.yaml+gzip"
	// config is empty. Its media type tells registries what the artifact is.
	config    = "{}"
	separator = "\n---\n"
	// maxHeaderBytes holds the longest valid header.
	maxHeaderBytes = 64 << 10
)

// Package is one version of a package.
type Package struct {
	Header
	// Digest is that of the manifest.
	Digest string
	// Manifest and Layer are all that Read needs.
	Manifest, Layer []byte
	// Objects are CRDs, Functions, blueprints and Operations, each after those that it needs.
	Objects []*unstructured.Unstructured

	signatures []signature
}

// Release is the package as the resolver sees it.
func (p *Package) Release() Release {
	return Release{Name: p.Name, Version: p.Version, Digest: p.Digest, DependsOn: p.DependsOn}
}

// String is the name and the version.
func (p *Package) String() string { return p.Name + " " + p.Version }

// Build makes a package. Its bytes depend on the content and on Go's gzip: not on the order of the objects, nor on the time.
// It doesn't check specs.
func Build(header Header, objects []*unstructured.Unstructured) (*Package, error) {
	if errs := header.validate(); len(errs) > 0 {
		return nil, errs.ToAggregate()
	}
	objects, err := arranged(objects)
	if err != nil {
		return nil, err
	}
	var documents [][]byte
	for _, object := range append([]*unstructured.Unstructured{header.Object()}, objects...) {
		document, err := json.Marshal(object.Object)
		if err != nil {
			return nil, err
		}
		documents = append(documents, document)
	}
	manifest, layer, err := pack(append(bytes.Join(documents, []byte(separator)), '\n'))
	if err != nil {
		return nil, err
	}
	return Read(manifest, layer)
}

func pack(stream []byte) (manifest, layer []byte, err error) {
	var packed bytes.Buffer
	writer := gzip.NewWriter(&packed)
	_, err = writer.Write(stream)
	if err := errors.Join(err, writer.Close()); err != nil {
		return nil, nil, err
	}
	manifest, err = json.Marshal(v1.Manifest{
		SchemaVersion: 2, MediaType: types.OCIManifestSchema1,
		Config: describe(configType, []byte(config)), Layers: []v1.Descriptor{describe(layerType, packed.Bytes())},
	})
	return manifest, packed.Bytes(), err
}

func hashOf(content []byte) v1.Hash {
	sum := sha256.Sum256(content)
	return v1.Hash{Algorithm: "sha256", Hex: hex.EncodeToString(sum[:])}
}

func describe(mediaType types.MediaType, content []byte) v1.Descriptor {
	return v1.Descriptor{MediaType: mediaType, Size: int64(len(content)), Digest: hashOf(content)}
}

// Read checks and unpacks a package. The caller compares its digest with the one that it expects.
func Read(manifest, layer []byte) (*Package, error) {
	p, err := open(manifest, layer)
	if err != nil {
		return nil, err
	}
	if _, err := p.unpack(); err != nil {
		return nil, err
	}
	return p, nil
}

// layerOf fails for a manifest of anything but a package, and if the layer is too large to download.
func layerOf(manifest []byte) (v1.Descriptor, error) {
	parsed, err := v1.ParseManifest(bytes.NewReader(manifest))
	switch {
	case err != nil:
		return v1.Descriptor{}, damaged("its manifest can't be read")
	case parsed.Config.MediaType != configType:
		return v1.Descriptor{}, errors.New("this is no package of krop. For a Configuration of Crossplane, use krop import")
	case len(parsed.Layers) != 1 || parsed.Layers[0].MediaType != layerType || parsed.Config.Digest != hashOf([]byte(config)):
		return v1.Descriptor{}, errors.New("this version of krop doesn't know the package's format")
	case parsed.Layers[0].Size > int64(budget.PackageBytes.Default):
		return v1.Descriptor{}, budget.Limits{}.Exceeded(budget.PackageBytes, fmt.Sprint(parsed.Layers[0].Size))
	}
	return parsed.Layers[0], nil
}

// open reads only the header, which is all that is needed of versions that are not chosen.
func open(manifest, layer []byte) (*Package, error) {
	described, err := layerOf(manifest)
	if err != nil {
		return nil, err
	}
	if err := matches(described, layer); err != nil {
		return nil, err
	}
	stream, err := gzip.NewReader(bytes.NewReader(layer))
	if err != nil {
		return nil, damaged("its layer is not gzip")
	}
	line, _ := bufio.NewReader(io.LimitReader(stream, maxHeaderBytes)).ReadBytes('\n') // what is cut off doesn't decode
	first := &unstructured.Unstructured{}
	if utiljson.Unmarshal(line, &first.Object) != nil || first.GetKind() != HeaderKind {
		return nil, damaged("it doesn't begin with a header")
	}
	header, errs := HeaderOf(first)
	if len(errs) > 0 {
		return nil, fmt.Errorf("the package's header is not valid: %s", quoted(errs[0].Error()))
	}
	return &Package{Header: header, Digest: hashOf(manifest).String(), Manifest: manifest, Layer: layer}, nil
}

// unpack sets the objects, and returns the unpacked size.
func (p *Package) unpack() (int, error) {
	reader, err := gzip.NewReader(bytes.NewReader(p.Layer))
	if err != nil {
		return 0, damaged("its layer is not gzip")
	}
	stream, err := readAtMost(reader, int64(budget.PackageUnpackedBytes.Default))
	if errors.Is(err, errTooLarge) {
		return 0, budget.Limits{}.More(budget.PackageUnpackedBytes)
	} else if err != nil {
		return 0, damaged("its layer can't be unpacked")
	}
	if err := (budget.Limits{}).Check(budget.PackageObjects, bytes.Count(stream, []byte(separator))); err != nil {
		return 0, err
	}
	var objects []*unstructured.Unstructured
	for i, document := range bytes.Split(stream, []byte(separator)) {
		object := &unstructured.Unstructured{}
		if utiljson.Unmarshal(document, &object.Object) != nil {
			return 0, damaged(fmt.Sprintf("its document %d can't be read", i+1))
		}
		objects = append(objects, object)
	}
	p.Objects, err = arranged(objects[1:])
	return len(stream), err
}

func matches(described v1.Descriptor, content []byte) error {
	if int64(len(content)) != described.Size || hashOf(content) != described.Digest {
		return damaged("its content doesn't match its digest")
	}
	return nil
}

func readAtMost(reader io.Reader, limit int64) ([]byte, error) {
	content, err := io.ReadAll(io.LimitReader(reader, limit+1))
	if int64(len(content)) > limit {
		return nil, errTooLarge
	}
	return content, err
}
