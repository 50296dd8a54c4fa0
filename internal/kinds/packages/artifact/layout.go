package artifact

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"go.opendefense.cloud/krop/internal/kinds/packages/artifact/resolve"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
)

const (
	indexFile  = "index.json"
	markerFile = "oci-layout"
	marker     = `{"imageLayoutVersion":"1.0.0"}`
	// annotationName is how other tools name a manifest of a layout.
	annotationName = "org.opencontainers.image.ref.name"
	// annotationSigns has the digest of the package that a signature belongs to.
	annotationSigns = v1alpha1.Prefix + "signs"
)

// IsLayout says whether a path is the folder of an OCI layout.
func IsLayout(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, markerFile))
	return err == nil
}

// WriteLayout writes the packages and their signatures as an OCI layout. The folder is new, empty, or has an earlier layout of the same
// root, whose index is replaced last. The same graph gives the same files.
func (g *Graph) WriteLayout(dir string) error {
	if err := g.checkFolder(dir); err != nil {
		return err
	}
	index := v1.IndexManifest{SchemaVersion: 2, MediaType: types.OCIImageIndex}
	files := map[v1.Hash][]byte{}
	add := func(i image, annotations map[string]string) {
		described := describe(i.mediaType(), i.raw)
		described.Annotations, files[described.Digest] = annotations, i.raw
		index.Manifests = append(index.Manifests, described)
		maps.Copy(files, i.blobs)
	}
	for _, p := range g.Packages {
		content, err := p.image()
		if err != nil {
			return err
		}
		add(content, map[string]string{annotationName: p.Name + ":" + p.Version})
		for _, s := range p.signatures {
			add(s.image, map[string]string{annotationSigns: p.Digest})
		}
	}
	content, err := json.Marshal(index)
	if err != nil {
		return err
	}
	if err := writeFile(filepath.Join(dir, markerFile), []byte(marker)); err != nil {
		return err
	}
	for digest, blob := range files {
		if err := writeFile(blobPath(dir, digest), blob); err != nil {
			return err
		}
	}
	return writeFile(filepath.Join(dir, indexFile), content)
}

func (g *Graph) checkFolder(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(entries) == 0 {
		return nil
	} else if err != nil {
		return err
	}
	index, err := folder(dir).index()
	if IsLayout(dir) && errors.Is(err, fs.ErrNotExist) { // a write that was interrupted
		return nil
	}
	for i := 0; err == nil && i < len(index.Manifests); i++ {
		if name := index.Manifests[len(index.Manifests)-1-i].Annotations[annotationName]; strings.HasPrefix(name, g.Root().Name+":") {
			return nil
		} else if name != "" {
			break
		}
	}
	return fmt.Errorf("%s has other content than a layout of %s: name a new folder", dir, g.Root().Name)
}

func blobPath(dir string, digest v1.Hash) string {
	return filepath.Join(dir, "blobs", digest.Algorithm, digest.Hex)
}

// writeFile leaves no half file under the name.
func writeFile(path string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(path+".part", content, 0o644); err != nil {
		return err
	}
	return os.Rename(path+".part", path)
}

// folder reads an OCI layout. The library's reader checks neither sizes nor digests.
type folder string

func readFile(path string, limit int64) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	content, err := readAtMost(file, limit)
	if errors.Is(err, errTooLarge) {
		return nil, damaged(path + " is too large")
	}
	return content, err
}

func (f folder) index() (*v1.IndexManifest, error) {
	content, err := readFile(filepath.Join(string(f), indexFile), maxListBytes)
	if err != nil {
		return nil, err
	}
	index, err := v1.ParseIndexManifest(bytes.NewReader(content))
	if err != nil {
		return nil, damaged(indexFile + " can't be read")
	}
	return index, nil
}

// blob reads no more than the described size, which the caller has checked.
func (f folder) blob(described v1.Descriptor) ([]byte, error) {
	content, err := readFile(blobPath(string(f), described.Digest), described.Size)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, damaged("the layout lacks " + described.Digest.String())
	} else if err != nil {
		return nil, err
	}
	return content, matches(described, content)
}

func (f folder) manifest(described v1.Descriptor) ([]byte, error) {
	described.Size = min(described.Size, maxManifestBytes)
	return f.blob(described)
}

// ReadLayout reads what WriteLayout has written, and checks all digests.
func ReadLayout(dir string) (*Graph, error) {
	if !IsLayout(dir) {
		return nil, fmt.Errorf("%s is no OCI layout: it has no file %s", dir, markerFile)
	}
	graph, err := folder(dir).graph()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	return graph, nil
}

func (f folder) graph() (*Graph, error) {
	index, err := f.index()
	if err != nil {
		return nil, err
	}
	graph := &Graph{}
	for _, described := range index.Manifests {
		manifest, err := f.manifest(described)
		if err != nil {
			return nil, err
		}
		if signed := described.Annotations[annotationSigns]; signed != "" {
			err = f.addSignature(graph, manifest, signed)
		} else {
			err = f.addPackage(graph, manifest)
		}
		if err != nil {
			return nil, err
		}
	}
	if len(graph.Packages) == 0 {
		return nil, errors.New("the layout has no package")
	}
	for _, p := range graph.Packages {
		for _, r := range p.DependsOn {
			if !slices.ContainsFunc(graph.Packages, func(has *Package) bool { return has.Name == r.Name && resolve.Allows(r.Version, has.Release()) }) {
				graph.Warnings = append(graph.Warnings, fmt.Sprintf("the layout lacks %s %s, which %s needs", r.Name, r.Version, p))
			}
		}
	}
	return graph, graph.unpack()
}

func (f folder) addPackage(graph *Graph, manifest []byte) error {
	described, err := layerOf(manifest)
	if err != nil {
		return err
	}
	layer, err := f.blob(described)
	if err != nil {
		return err
	}
	p, err := open(manifest, layer)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(graph.Packages, func(other *Package) bool { return other.Name == p.Name }) {
		return fmt.Errorf("the layout has %s twice", p.Name)
	}
	graph.Packages = append(graph.Packages, p)
	return budget.Limits{}.Check(budget.PackageGraph, len(graph.Packages))
}

func (f folder) addSignature(graph *Graph, manifest []byte, signed string) error {
	i := slices.IndexFunc(graph.Packages, func(p *Package) bool { return p.Digest == signed })
	if i < 0 {
		return damaged("a signature belongs to no package of the layout")
	}
	s, err := readSignature(manifest, f.blob)
	if err != nil {
		return err
	}
	p := graph.Packages[i]
	p.signatures = append(p.signatures, s)
	return budget.Limits{}.Check(budget.PackageSignatures, len(p.signatures)-1) // the classic ones count by themselves
}
