package main

import (
	"archive/tar"
	"bytes"
	"io"
	"os"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"go.opendefense.cloud/krop/pkg/version"
)

const (
	// user has no name in the image. The chart names the same one.
	user = 65532
	// dataDir is the default of krop serve --data-dir.
	dataDir = "var/lib/krop"
	port    = "7443/tcp"
)

// image has the binary and nothing below it.
func (b binary) image(platform *v1.Platform) (v1.Image, error) {
	content, err := b.files()
	if err != nil {
		return nil, err
	}
	opener := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(content)), nil }
	layer, err := tarball.LayerFromOpener(opener, tarball.WithMediaType(types.OCILayer))
	if err != nil {
		return nil, err
	}
	base := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	at := created(b.release)
	image, err := mutate.Append(base, mutate.Addendum{Layer: layer, History: v1.History{CreatedBy: "make image", Created: at}})
	if err != nil {
		return nil, err
	}
	config, err := image.ConfigFile()
	if err != nil {
		return nil, err
	}
	config = config.DeepCopy()
	config.OS, config.Architecture, config.Created = platform.OS, platform.Architecture, at
	config.Config = v1.Config{
		User: "65532:65532", Entrypoint: []string{"/usr/bin/krop"}, Env: []string{"PATH=/usr/bin"}, WorkingDir: "/" + dataDir,
		ExposedPorts: map[string]struct{}{port: {}}, Labels: labels(b.release),
	}
	if image, err = mutate.ConfigFile(image, config); err != nil {
		return nil, err
	}
	return mutate.Annotations(image, labels(b.release)).(v1.Image), nil
}

// labels are those that registries and scanners know.
func labels(release version.Info) map[string]string {
	return map[string]string{
		"org.opencontainers.image.title":       "krop",
		"org.opencontainers.image.description": "Serves composed APIs inside kcp",
		"org.opencontainers.image.version":     release.Version,
		"org.opencontainers.image.revision":    release.Commit,
		"org.opencontainers.image.created":     created(release).Format(time.RFC3339),
		"org.opencontainers.image.source":      "https://go.opendefense.cloud/krop",
		"org.opencontainers.image.licenses":    "Apache-2.0",
	}
}

// created is the time of the commit: that of the build would make every image another one.
func created(release version.Info) v1.Time {
	at, err := time.Parse(time.RFC3339, release.Date)
	if err != nil {
		at = time.Unix(0, 0)
	}
	return v1.Time{Time: at.UTC()}
}

// files is the archive of all files. Scanners find the bill of materials by the end of its name.
func (b binary) files() ([]byte, error) {
	program, err := os.ReadFile(b.file)
	if err != nil {
		return nil, err
	}
	licence, err := os.ReadFile("LICENSE")
	if err != nil {
		return nil, err
	}
	materials, err := b.materials()
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	archive := tar.NewWriter(&out)
	for _, file := range []struct {
		tar.Header
		content []byte
	}{
		{tar.Header{Name: "usr/bin/krop", Mode: 0o755}, program},
		{tar.Header{Name: "usr/share/krop/LICENSE", Mode: 0o644}, licence},
		{tar.Header{Name: "usr/share/krop/" + noticesName, Mode: 0o644}, b.notices},
		{tar.Header{Name: "usr/share/krop/krop.cdx.json", Mode: 0o644}, materials},
		{tar.Header{Name: dataDir + "/", Typeflag: tar.TypeDir, Mode: 0o700, Uid: user, Gid: user}, nil},
		// krop backup and krop check copy stopped data there.
		{tar.Header{Name: "tmp/", Typeflag: tar.TypeDir, Mode: 0o1777, Uid: user, Gid: user}, nil},
	} {
		file.Size, file.ModTime = int64(len(file.content)), created(b.release).Time
		if err := archive.WriteHeader(&file.Header); err != nil {
			return nil, err
		}
		if _, err := archive.Write(file.content); err != nil {
			return nil, err
		}
	}
	return out.Bytes(), archive.Close()
}
