package main

import (
	"context"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/test/testbed"
)

// The workspace of installer has as many Packages as it may, and that of keeper as many bytes of them.
const installer, keeper testbed.User = "installer", "keeper"

// excessivePackages are Packages past a limit of their own or of their workspace.
func (b *bench) excessivePackages(ctx context.Context) ([]excess, error) {
	s, err := b.startRegistry(ctx)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(s.pushExcess(ctx), b.bed.AddProvider(ctx, installer), b.bed.AddProvider(ctx, keeper)); err != nil {
		return nil, err
	}
	for _, provider := range []testbed.User{testbed.Provider, installer, keeper} {
		if err := b.givePullSecret(ctx, s, provider); err != nil {
			return nil, err
		}
	}
	of := func(bound *budget.Bound, name string) excess {
		return excess{bound: bound, user: testbed.Provider, resource: packageResource, object: packageObject(name, s.source(name), s.ca)}
	}
	numbered := func(prefix string) series {
		return series{resource: packageResource, condition: "Ready", object: func(i int) *unstructured.Unstructured {
			name := fmt.Sprint(prefix, i)
			return packageObject(name, s.source(name), s.ca)
		}}
	}
	signed := of(budget.PackageSignatures, "signed")
	all := []excess{
		of(budget.PackageBytes, "large"),
		of(budget.PackageUnpackedBytes, "inflated"),
		of(budget.PackageGraphBytes, "bulk"),
		of(budget.PackageObjects, "crowded"),
		of(budget.PackageGraph, "wide"),
		of(budget.PackageDepth, "link0"),
		of(budget.PackageTries, "broken"),
		signed,
		excessiveTags(ctx),
		numbered("leaf").next(budget.Packages, installer, budget.Packages.Default),
		numbered("heavy").next(budget.PackageStoredBytes, keeper, heavyPackages()),
	}
	return all, errors.Join(
		requireSignature(signed.object),
		b.fill(ctx, installer, numbered("leaf"), budget.Packages.Default),
		b.fill(ctx, keeper, numbered("heavy"), heavyPackages()))
}

// requireSignature gives a Package a new public key, so that krop reads the signatures.
func requireSignature(object *unstructured.Unstructured) error {
	public, _, err := ed25519.GenerateKey(nil)
	if err != nil {
		return err
	}
	encoded, err := x509.MarshalPKIXPublicKey(public)
	if err != nil {
		return err
	}
	return unstructured.SetNestedField(object.Object, string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: encoded})), "spec", "publicKey")
}

// excessiveTags has a server that only lists tags, until ctx ends. The pages of the test bed's registry are too short: krop
// stops reading them before it has that many tags.
func excessiveTags(ctx context.Context) excess {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(map[string][]any{"tags": texts(budget.PackageTags.Default + 1)})
	}))
	context.AfterFunc(ctx, server.Close)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	tagged := packageObject("tagged", server.Listener.Addr().String()+"/bench/tagged", ca)
	unstructured.RemoveNestedField(tagged.Object, "spec", "pullSecretRef")
	return excess{bound: budget.PackageTags, user: testbed.Provider, resource: packageResource, object: tagged}
}
