package histories

import (
	"fmt"
	"maps"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/endpoints/request"

	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/blueprint"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/test/histories/judge"
)

// offer is the provider's part of the storage, with its compiled programs. All histories with the same edits share it.
type offer struct {
	// id names the storage and the accepted edits.
	id           string
	edition      judge.Edition
	storageSince time.Time
	stored       objects
	served       []*registry.Served
	// previous is the offer before the last edit; nil if there was none.
	previous *offer
	// finished is only set during a rollout. It is the same offer after that.
	finished *offer
}

var blueprintKey = key{place: inStore, resource: "resourcegraphdefinitions", name: stores}

func (o *offer) hasNested() bool { return len(o.served) > 1 }

func (o *offer) installation() string { return fmt.Sprint("since-", o.storageSince.Unix()) }

// openBlueprints makes the REST storage of blueprints.
func (w *world) openBlueprints(backend *etcd.Backend) {
	home := v1alpha1.ExportKey{Cluster: "home", Name: v1alpha1.GroupVersion.Group}
	open := func(manifest string) *kind.Store {
		definition, err := manifests.Definition(manifest)
		must(err)
		of, err := kind.New(definition)
		must(err)
		options := kind.StoreOptions{Backend: backend, ExportCluster: home.Cluster, Allowed: []string{v1alpha1.AnnotationAllowDataLoss}}
		opened, err := openStore(of, options, &w.published)
		must(err)
		return opened
	}
	revisions, kcp := registry.NewRecords(home, open(manifests.RevisionCRD), w.builder.Locks), willingKcp{}
	storage, _ := blueprint.New(blueprint.Config{
		Export: home, Blueprints: open(manifests.BlueprintCRD), Revisions: blueprint.NewRevisions(revisions, backend.Values("schemas")),
		Locks: w.builder.Locks, Catalog: &w.catalog, Compiler: w.compiler, Instances: w.builder, Previews: &w.previews,
		Publisher: kcp, Rights: kcp, Consumers: kcp, Changes: kcp, Controller: laterController{},
	})
	w.blueprints = client{request.WithNamespace(etcd.WithCluster(w.ctx, provider), ""), storage}
}

// serve lets the instances have the offer's newest revision at once, unless its rollout is slow.
func (w *world) serve(offered *offer) {
	w.offer = offered
	w.compiler.Installation = offered.installation()
	w.published.load(offered.stored)
	w.catalog.Remove(exportOf(stores))
	w.catalog.Remove(exportOf(vaults))
	for _, served := range offered.served {
		served.Programs.SetRollout(offered.rolloutOf(served.Program.Revision))
		w.catalog.Set(served)
	}
}

// firstOffer applies the blueprints to an empty storage.
func (w *world) firstOffer(edition judge.Edition, storageSince time.Time) *offer {
	id := fmt.Sprint(storageSince.Unix(), edition)
	if known := w.offers[id]; known != nil {
		return known
	}
	w.serve(&offer{storageSince: storageSince})
	if w.shape.nested != "" {
		nested := blueprintOf(vaults, "Vault", w.shape.nested, judge.Edition{})
		if w.shape.forbidsPolicies {
			unstructured.RemoveNestedField(nested.Object, "spec", "dataPolicy")
		}
		_, err := w.blueprints.create(nested, false)
		must(err)
	}
	_, err := w.blueprints.create(w.shape.blueprint(edition), false)
	must(err)
	return w.keepOffer(id, edition)
}

// edit applies an edition. Compiling takes most of the time, so an edit that needs no consent, or has it, is only sent the first time.
// The shapes whose data is outside send every edit, since their judge asks whether harmless ones are accepted.
func (w *world) edit(edition judge.Edition, consents bool) error {
	id, present := fmt.Sprint(w.offer.id, edition, consents), w.offer.edition
	takesData := edition.Renamed != present.Renamed || edition.Removed != present.Removed
	lacksConsent := takesData && !consents
	edited := w.published.get(blueprintKey)
	// A bare id that stays in the file counts no more. Whether krop asks for another consent depends on the instance's data.
	mayBeAsked := consents && edited.GetAnnotations()[v1alpha1.AnnotationAllowDataLoss] != ""
	if w.offers[id] == nil || lacksConsent || mayBeAsked || w.shape.isOutside {
		kept, hasKept, _ := unstructured.NestedMap(edited.Object, "spec", "schema", "kept")
		edited.Object["spec"] = w.shape.blueprint(edition).Object["spec"]
		if hasKept && !edition.Extended { // dropping the field that a rollback has kept would break the API
			set(edited.Object, kept, "spec", "schema", "kept")
		}
		if err := w.publish(edited, consents); err != nil {
			return err
		}
	}
	if mayBeAsked {
		id += w.published.get(blueprintKey).GetAnnotations()[v1alpha1.AnnotationAllowDataLoss]
	}
	w.start(w.memory.objects, w.keepOffer(id, edition))
	return nil
}

// publish leaves a consent in the blueprint, so that later edits have it too.
func (w *world) publish(edited *unstructured.Unstructured, consents bool) error {
	if !consents {
		_, err := w.blueprints.update(edited, false)
		return err
	}
	v1alpha1.Annotate(edited, v1alpha1.AnnotationAllowDataLoss, "data")
	return sendConsenting(edited, w.blueprints.update)
}

// keepOffer remembers what is published now, unless the id is known.
func (w *world) keepOffer(id string, edition judge.Edition) *offer {
	if known := w.offers[id]; known != nil {
		return known
	}
	kept := &offer{id: id, edition: edition, storageSince: w.offer.storageSince, stored: maps.Clone(w.published.objects)}
	if len(w.offer.served) > 0 {
		kept.previous = w.offer
	}
	for _, resource := range []string{stores, vaults} {
		if served, ok := w.catalog.Lookup(exportOf(resource)); ok {
			kept.served = append(kept.served, served)
		}
	}
	w.offers[id] = kept
	return kept
}
