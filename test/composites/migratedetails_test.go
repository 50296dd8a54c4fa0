package composites

import (
	"encoding/base64"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func detailsResource(key string) string {
	return `{"id":"details","target":"host","produced":{"apiVersion":"v1","kind":"Secret","namespace":"default","keys":["` + key + `"]}}`
}

// expectSecretMoves wants the old Secret to outlive its owner, with a value that only it has and with the current password.
func (s *migrateScene) expectSecretMoves(instance, old string) {
	s.t.Helper()
	secret := "secret/" + s.name + "-details"
	s.patch(secret, "stringData: {drawn: one}")
	uid := s.host.run("get -o jsonpath={.metadata.uid} " + secret)
	s.migrate(s.named()+" --apply", "hand over Secret default/"+s.name+"-details", "The migration is complete")
	s.migrate(s.named()+" --apply --file "+s.file+".lost", "The migration is complete")
	s.consumer.ready(instance)
	s.deleteOld(old)
	s.host.await("get -o jsonpath={.data.password} "+secret, base64.StdEncoding.EncodeToString([]byte(external(s.t, "User", s.name+"-user").Password)))
	s.host.run("get -o jsonpath={.metadata.uid}({.metadata.ownerReferences}){.data.drawn} "+secret, uid+"()b25l")
}

func TestMigrateTheSecretOfAComposite(t *testing.T) {
	s := newMigrateScene(t, "moved-secret", "Namespaced", v1alpha1.CompositeLegacyCluster)
	s.editBlueprint(`"resources":[`, `"resources":[`+detailsResource("krop-details")+",")
	s.expectSecretMoves("ledger/books", s.source+" "+s.composite)
}

func TestMigrateTheSecretOfANestedComposite(t *testing.T) {
	s := newMigrateScene(t, "details-nested", "Cluster", v1alpha1.CompositeLegacyCluster)
	s.editBlueprint(`"resources":[`, `"resources":[`+detailsResource("krop-details")+",", `"name":"string"`, `"name":"string","namespace":"string"`)
	s.provider.run("krop bind --timeout=2m --name " + s.name + " " + s.provider.user.Workspace() + ":ledgers." + s.name + ".example.org")
	ref := "writeConnectionSecretToRef: {namespace: default, name: " + s.name + "-details}"
	parent := testdata(t, "handover-parent.yaml", "NAME", s.name, onlyForTakeovers, "", "spec: {comment:", "spec: {"+ref+", comment:")
	s.provider.offer(parent+"  - "+detailsResource("krop-details-ledger"), s.consumer)
	s.patch(s.composite, "spec: {"+ref+"}")
	s.host.apply("apiVersion: v1\nkind: Secret\nmetadata: {name: " + s.name + "-details, " + s.ownedBy(s.composite) + "}")
	outer := s.addComposite("XOffice", "Cluster", "books-k3", "resourceRefs: [{"+s.reference(s.composite)+"}]")
	s.compose(outer, s.composite, "ledger")
	s.addClaim("Office", outer)
	s.expectSecretMoves("office/books", s.source+" "+outer)
}
