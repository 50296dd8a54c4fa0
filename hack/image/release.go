package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"go.opendefense.cloud/krop/pkg/message/progress"
	"go.opendefense.cloud/krop/pkg/version"
)

// archiveFolder is the only thing at the top of an archive, so that unpacking it overwrites nobody's README.
const archiveFolder = "krop"

// manual is what an archive has of the checkout: the docs of its version, and what they link to.
var manual = []string{"CHANGELOG.md", "CONTRIBUTING.md", "LICENSE", "README.md", "SECURITY.md", "charts", "docs", "examples", "schemas", "hack/README.md", "test/README.md"}

// release writes the files that are published.
type release struct {
	options
	version.Info
	scratch string
	// checksums has a line for each file, as sha256sum reads it.
	checksums []byte
}

// artifact is a file of the release.
type artifact struct{ name, sha256 string }

func (r *release) write(ctx context.Context, binaries []binary) error {
	if r.Commit == "" {
		return errors.New("a release takes its version from git: build it in a clone")
	}
	if err := os.MkdirAll(r.output, 0o755); err != nil {
		return err
	}
	plugin := newKrewPlugin(tagOf(r.Info))
	for _, built := range binaries {
		progress.Step(ctx, "Packing the archive for "+built.platform.String())
		archive, err := r.addArchive(built)
		if err := errors.Join(err, ctx.Err()); err != nil {
			return fmt.Errorf("%s: %w", built.platform, err)
		}
		plugin.add(built, archive, r.url)
	}
	progress.Step(ctx, "Packing the image and the charts")
	if err := errors.Join(r.addImage(binaries), r.addChart("charts/krop"), r.addChart("charts/krop-agent"), r.addKrewManifest(plugin)); err != nil {
		return err
	}
	if err := errors.Join(r.addPlayground(ctx, binaries), ctx.Err()); err != nil {
		return fmt.Errorf("the playground: %w", err)
	}
	_, err := r.add("checksums.txt", r.checksums)
	return err
}

func (r *release) add(name string, content []byte) (artifact, error) {
	file := filepath.Join(r.output, name)
	if err := os.WriteFile(file, content, 0o644); err != nil {
		return artifact{}, err
	}
	fmt.Println(file)
	sum := fmt.Sprintf("%x", sha256.Sum256(content))
	r.checksums = fmt.Appendf(r.checksums, "%s  %s\n", sum, name)
	return artifact{name, sum}, nil
}

func (r *release) pack(product, suffix string, as format, entries []entry) (artifact, error) {
	var content bytes.Buffer
	if err := as.write(&content, entries, created(r.Info).Time); err != nil {
		return artifact{}, err
	}
	return r.add(product+"_"+tagOf(r.Info)+"_"+suffix+as.extension, content.Bytes())
}

// packaging is the name of the program, and the kind of archive, that are usual on the platform.
func (b binary) packaging() (program string, as format) {
	if b.platform.OS == "windows" {
		return "krop.exe", zipped
	}
	return "krop", gzippedTar
}

func (r *release) addArchive(b binary) (artifact, error) {
	entries, err := readStamped(tagOf(r.Info), manual...)
	if err != nil {
		return artifact{}, err
	}
	program, err := os.ReadFile(b.file)
	if err != nil {
		return artifact{}, err
	}
	materials, err := b.materials()
	if err != nil {
		return artifact{}, err
	}
	name, as := b.packaging()
	entries = append(entries, entry{name: name, mode: 0o755, content: program},
		entry{name: noticesName, mode: 0o644, content: b.notices}, entry{name: "krop.cdx.json", mode: 0o644, content: materials})
	return r.pack("krop", b.platform.OS+"_"+b.platform.Architecture, as, inFolder(archiveFolder, entries))
}

// addImage packs the OCI layout into one file. A release without Linux has no image.
func (r *release) addImage(binaries []binary) error {
	binaries = slices.DeleteFunc(slices.Clone(binaries), func(b binary) bool { return b.platform.OS != "linux" })
	if len(binaries) == 0 {
		return nil
	}
	folder := filepath.Join(r.scratch, "image")
	if _, err := writeLayout(folder, binaries); err != nil {
		return err
	}
	entries, err := readEntries(folder, ".")
	if err != nil {
		return err
	}
	_, err = r.pack("krop", "image", plainTar, entries)
	return err
}
