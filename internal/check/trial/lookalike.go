package trial

import (
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// The impostor's objects: an export with its binding, and a slice of a custom kind.
const (
	lookalikeName = "lookalike"
	routesGroup   = "routes.krop-trial.example.org"
	routesPath    = "/apis/" + routesGroup + "/v1/routes"

	routeDefinition = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: routes.` + routesGroup + `}
spec:
  group: ` + routesGroup + `
  scope: Cluster
  names: {plural: routes, kind: Route}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
`
	routeManifest = `{apiVersion: ` + routesGroup + `/v1, kind: Route, metadata: {name: ` + lookalikeName + `}}`
	// cachedRoutes is for kcp v0.32. Later versions make their own.
	cachedRoutes = `
apiVersion: cache.kcp.io/v1alpha1
kind: CachedResource
metadata: {name: ` + lookalikeName + `}
spec: {group: ` + routesGroup + `, version: v1, resource: routes}
`
	// lookalikeSchema takes the group, the version, the plural, the kind and the scope.
	lookalikeSchema = `
apiVersion: apis.kcp.io/v1alpha1
kind: APIResourceSchema
metadata: {name: v1.%[3]s.%[1]s}
spec:
  group: %[1]s
  scope: %[5]s
  names: {plural: %[3]s, singular: %[3]s-one, kind: %[4]s, listKind: %[4]sList}
  versions: [{name: %[2]s, served: true, storage: true, schema: {type: object}}]
`
	// lookalikeResource takes the group and the plural. Versions after v0.32 drop the identity.
	lookalikeResource = `
  - group: %[1]s
    name: %[2]s
    schema: v1.%[2]s.%[1]s
    storage: {virtual: {identityHash: lookalike, reference: {apiGroup: ` + routesGroup + `, kind: Route, name: ` + lookalikeName + `}}}`
	lookalikeExport  = "apiVersion: apis.kcp.io/v1alpha2\nkind: APIExport\nmetadata: {name: " + lookalikeName + "}\nspec:\n  resources:"
	lookalikeBinding = "apiVersion: apis.kcp.io/v1alpha2\nkind: APIBinding\nmetadata: {name: " + lookalikeName + "}\nspec: {reference: {export: {name: " + lookalikeName + "}}}"
)

type lookalikeKind struct{ group, version, plural string }

var ofBlueprints = lookalikeKind{v1alpha1.GroupVersion.Group, v1alpha1.GroupVersion.Version, "resourcegraphdefinitions"}

func (s *site) ofOutsider(path string) resource { return s.server.resource(s.outsider.path, path) }

func (s *site) createLookalike(ctx context.Context) error {
	s.hasLookalike = true
	create := func(path, manifest string) func() error {
		return func() error { return s.ofOutsider(path).Create(ctx, manifest) }
	}
	export := lookalikeExport + fmt.Sprintf(lookalikeResource, s.group, trials.plural) + fmt.Sprintf(lookalikeResource, ofBlueprints.group, ofBlueprints.plural)
	return s.await(ctx,
		create(definitionsPath, routeDefinition),
		create(routesPath, routeManifest),
		func() error {
			if err := discard(s.ofOutsider(cachedResourcesPath).open(ctx)); !apierrors.IsNotFound(err) {
				return err
			}
			return create(cachedResourcesOfV032Path, cachedRoutes)()
		},
		create(schemasPath, fmt.Sprintf(lookalikeSchema, s.group, "v1", trials.plural, trials.kind, "Namespaced")),
		create(schemasPath, fmt.Sprintf(lookalikeSchema, ofBlueprints.group, ofBlueprints.version, ofBlueprints.plural, "ResourceGraphDefinition", "Cluster")),
		create(exportsPath, export),
		create(bindingsPath, lookalikeBinding),
	)
}

// deleteLookalike has to precede the deletion of the workspace: kcp can't finalize a cached resource once its CRD is gone.
func (s *site) deleteLookalike(ctx context.Context) error {
	if !s.hasLookalike {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, cleanupTimeout)
	defer cancel()
	var tries []func() error
	for _, path := range []string{bindingsPath, exportsPath, cachedResourcesOfV032Path} {
		object := s.ofOutsider(path).named(lookalikeName)
		tries = append(tries, func() error { return object.Delete(ctx, nil) }, func() error { return object.checkGone(ctx, "the impostor's "+lookalikeName) })
	}
	return s.await(ctx, append(tries, func() error {
		cached, err := get[metav1.PartialObjectMetadataList](ctx, s.ofOutsider(cachedResourcesPath))
		if len(cached.Items) > 0 {
			return pending(errors.New("kcp still has the impostor's ClusterCachedResource"))
		}
		return wantError(err, apierrors.IsNotFound, nil)
	})...)
}
