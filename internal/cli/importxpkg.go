package cli

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"go.opendefense.cloud/krop/internal/kinds/packages/artifact"
	"go.opendefense.cloud/krop/internal/migrate/crossplane"
)

const providersStay = "krop installs no Providers: run it with Crossplane on the host, where the blueprint creates its managed resources"

// xpkgs are the packages of Crossplane that krop import reads.
type xpkgs struct {
	references []string
	offline    bool
	registry   registryOptions

	// headers are those of Configurations.
	headers []*document
	// functions are the function packages that were named themselves.
	functions []functionPackage
}

type functionPackage struct{ name, image string }

func (x *xpkgs) addTo(flags *pflag.FlagSet) {
	flags.StringArrayVar(&x.references, "package", nil, "A Configuration or a function package in a registry, as REPOSITORY[:TAG][@DIGEST].")
	flags.BoolVar(&x.offline, "offline", false, "Ask no registry for the digests of functions. Their Functions are printed as comments.")
	x.registry.addTo(flags)
}

// readInputs has the objects of packages among the documents, and takes their headers out.
func (x *xpkgs) readInputs(ctx context.Context, files, schemas []string, stdin io.Reader) (*inputs, error) {
	isPackage := func(name string) bool { return filepath.Ext(name) == ".xpkg" || artifact.IsLayout(name) }
	in, err := readInputs(slices.DeleteFunc(slices.Clone(files), isPackage), schemas, stdin)
	if err != nil {
		return nil, err
	}
	for i, name := range slices.Concat(x.references, files) {
		var read *artifact.Xpkg
		if i < len(x.references) {
			read, err = x.download(ctx, name)
		} else if isPackage(name) {
			read, err = artifact.ReadXpkg(name)
		}
		if read != nil {
			err = x.add(in, name, read)
		}
		if err != nil {
			return nil, err
		}
	}
	in.documents = slices.DeleteFunc(in.documents, func(d *document) bool {
		isHeader := crossplane.IsHeader(d.Object) && d.Object.GetKind() == crossplane.ConfigurationPackage
		if isHeader {
			x.headers = append(x.headers, d)
		}
		return isHeader
	})
	return in, nil
}

func (x *xpkgs) download(ctx context.Context, reference string) (*artifact.Xpkg, error) {
	client, err := x.registry.client()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	repository, version := artifact.SplitReference(reference)
	read, err := client.DownloadXpkg(ctx, repository, version)
	return read, withRegistryHint(err)
}

func (x *xpkgs) add(in *inputs, name string, read *artifact.Xpkg) error {
	documents, err := readStream(name, read.Stream)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(documents, func(d *document) bool { return crossplane.IsHeader(d.Object) })
	if i < 0 {
		return fmt.Errorf("%s doesn't say which kind of package it is", name)
	}
	switch header := documents[i].Object; header.GetKind() {
	case crossplane.ConfigurationPackage:
		in.documents = append(in.documents, documents...)
	case crossplane.FunctionPackage:
		x.functions = append(x.functions, functionPackage{crossplane.FunctionName(header.GetName()), read.Image})
	default:
		return fmt.Errorf("%s is a %s. %s", name, header.GetKind(), providersStay)
	}
	return nil
}

// readStream reads objects that are in no file of their own.
func readStream(name string, stream []byte) ([]*document, error) {
	documents, _, err := readAll([]string{"-"}, bytes.NewReader(stream))
	if err != nil {
		return nil, fmt.Errorf("%s%s", name, strings.TrimPrefix(err.Error(), "stdin"))
	}
	for _, d := range documents {
		d.File = name
	}
	return documents, nil
}

func (x *xpkgs) printFunctions(out io.Writer) error {
	var texts []string
	for _, f := range x.functions {
		text, complete, err := crossplane.Function(f.name, f.image)
		if err != nil {
			return err
		}
		if !complete {
			return fmt.Errorf("a host pulls the function %q from a registry: push it there, and name it by --package", f.name)
		}
		texts = append(texts, text)
	}
	_, err := io.WriteString(out, strings.Join(texts, "---\n"))
	return err
}

// notes say what to do about the dependencies that are no functions.
func (x *xpkgs) notes() (warnings []problem) {
	for _, header := range x.headers {
		for _, d := range crossplane.Dependencies(header.Object) {
			switch d.Kind {
			case crossplane.FunctionPackage:
			case crossplane.ProviderPackage:
				warnings = append(warnings, header.warning(d.Field, fmt.Sprintf("it needs %s %s. %s", d.Repository, d.Version, providersStay)))
			case crossplane.ConfigurationPackage:
				warnings = append(warnings, header.warning(d.Field, fmt.Sprintf("it needs the Configuration %s %s: import that too, by --package", d.Repository, d.Version)))
			default:
				warnings = append(warnings, header.warning(d.Field, "this dependency is not converted: it is no Function, Provider or Configuration"))
			}
		}
	}
	return warnings
}

// imageOf returns the image of a Function: with its digest if that can be found, and empty if no package names the function.
func (x *xpkgs) imageOf(ctx context.Context, name string) (string, []problem) {
	if i := slices.IndexFunc(x.functions, func(f functionPackage) bool { return f.name == name }); i >= 0 {
		return x.functions[i].image, nil
	}
	for _, header := range x.headers {
		for _, d := range crossplane.Dependencies(header.Object) {
			if !d.Provides(name) {
				continue
			}
			image, err := x.pin(ctx, d)
			if err != nil {
				return d.Repository, []problem{header.warning(d.Field, "the function's digest is not known: "+withRegistryHint(err).Error())}
			}
			return image, nil
		}
	}
	return "", nil
}

func (x *xpkgs) pin(ctx context.Context, d crossplane.Dependency) (string, error) {
	if strings.HasPrefix(d.Version, "sha256:") {
		return d.Repository + "@" + d.Version, nil
	}
	if x.offline {
		return d.Repository, nil
	}
	client, err := x.registry.client()
	if err != nil {
		return "", err
	}
	defer client.Close()
	return client.Pin(ctx, d.Repository, d.Version)
}
