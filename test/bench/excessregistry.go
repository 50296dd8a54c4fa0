package main

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"go.opendefense.cloud/krop/internal/kinds/packages/artifact"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/test/testbed"
)

// headroom is left in a package of the largest size, for its header and its manifest.
const headroom = 4 * kibi

// draft is a package that artifact.Build might reject.
type draft struct {
	name    string
	version string // 1.0.0 if empty
	needs   []string
	// content follows the header. Spaces make a valid package without objects.
	content      string
	isCompressed bool
}

// heavyPackages is how many of the largest packages a workspace can keep.
func heavyPackages() int { return budget.PackageStoredBytes.Default / budget.PackageBytes.Default }

func spaces(count int) string { return strings.Repeat(" ", count) }

// excessiveDrafts are the packages of excessivePackages, with their dependencies.
func excessiveDrafts() (all []draft) {
	copies := func(count int, d draft) (names []string) {
		for i := range count {
			one := d
			one.name = fmt.Sprint(d.name, i)
			all, names = append(all, one), append(names, one.name)
		}
		return names
	}
	leaves := copies(max(budget.PackageGraph.Default, budget.Packages.Default)+1, draft{name: "leaf"})
	bulky := copies(budget.PackageGraphBytes.Default/budget.PackageUnpackedBytes.Default+1,
		draft{name: "bulky", content: spaces(budget.PackageUnpackedBytes.Default - headroom), isCompressed: true})
	copies(heavyPackages()+1, draft{name: "heavy", content: spaces(budget.PackageBytes.Default - headroom)})
	for i, next := budget.PackageDepth.Default, leaves[0]; i >= 0; i-- {
		link := draft{name: fmt.Sprint("link", i), needs: []string{next}}
		all, next = append(all, link), link.name
	}
	for i := range budget.PackageTries.Default + 1 {
		all = append(all, draft{name: "broken", version: fmt.Sprintf("1.%d.0", i), needs: []string{"absent"}})
	}
	half := len(leaves) / 2 // a header can't name all of them
	return append(all,
		draft{name: "large", content: spaces(budget.PackageBytes.Default)},
		draft{name: "inflated", content: spaces(budget.PackageUnpackedBytes.Default), isCompressed: true},
		draft{name: "crowded", content: strings.Repeat(separator+"{}", budget.PackageObjects.Default+1)},
		draft{name: "bulk", needs: bulky},
		draft{name: "half", needs: leaves[:half]},
		draft{name: "wide", needs: slices.Concat(leaves[half:], []string{"half"})},
		draft{name: "signed"})
}

// build replaces the layer of an empty package.
func (d draft) build() (*artifact.Package, error) {
	header := artifact.Header{Name: d.name, Version: cmp.Or(d.version, "1.0.0")}
	for _, needed := range d.needs {
		header.DependsOn = append(header.DependsOn, artifact.Requirement{Name: needed, Version: "^1.0"})
	}
	p, err := artifact.Build(header, nil)
	if err != nil || d.content == "" {
		return p, err
	}
	manifest, err := v1.ParseManifest(bytes.NewReader(p.Manifest))
	if err != nil {
		return nil, err
	}
	// gzip reads concatenated streams as one.
	layer, level := bytes.NewBuffer(p.Layer), gzip.NoCompression
	if d.isCompressed {
		level = gzip.BestSpeed
	}
	writer, err := gzip.NewWriterLevel(layer, level)
	if err != nil {
		return nil, err
	}
	_, err = writer.Write([]byte(d.content))
	if err := errors.Join(err, writer.Close()); err != nil {
		return nil, err
	}
	p.Layer = layer.Bytes()
	if manifest.Layers[0].Digest, manifest.Layers[0].Size, err = v1.SHA256(layer); err != nil {
		return nil, err
	}
	if p.Manifest, err = json.Marshal(manifest); err != nil {
		return nil, err
	}
	digest, _, err := v1.SHA256(bytes.NewReader(p.Manifest))
	p.Digest = digest.String()
	return p, err
}

// pushExcess pushes all drafts.
func (s *packageSet) pushExcess(ctx context.Context) error {
	client, err := s.client()
	if err != nil {
		return err
	}
	defer client.Close()
	drafts := excessiveDrafts()
	_, err = together(0, len(drafts), stockClients, func(i int) error {
		p, err := drafts[i].build()
		if err == nil {
			err = client.Push(ctx, s.source(p.Name), &artifact.Graph{Packages: []*artifact.Package{p}}, artifact.PushOptions{})
		}
		if err == nil && p.Name == "signed" {
			err = s.pushSignatures(ctx, p, budget.PackageSignatures.Default+1)
		}
		return err
	})
	return err
}

// pushSignatures pushes random layers to where cosign 2 keeps signatures. krop counts them before it reads one.
func (s *packageSet) pushSignatures(ctx context.Context, p *artifact.Package, count int) error {
	tag, err := name.NewTag(s.source(p.Name) + ":" + strings.Replace(p.Digest, ":", "-", 1) + ".sig")
	if err != nil {
		return err
	}
	image, err := random.Image(kibi, int64(count))
	if err != nil {
		return err
	}
	transport, err := s.Transport()
	if err != nil {
		return err
	}
	defer transport.CloseIdleConnections()
	return remote.Write(tag, image, remote.WithContext(ctx), remote.WithTransport(transport),
		remote.WithAuth(&authn.Basic{Username: testbed.RegistryUser, Password: s.Password}))
}
