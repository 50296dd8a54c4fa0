package composites

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/internal/migrate"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

func TestMigrateAClaim(t *testing.T) {
	s := newMigrateScene(t, "moved-claim", "Namespaced", v1alpha1.CompositeLegacyCluster)
	marks := s.marks()
	s.migrate(s.named(), `hand over Database moved-claim-database as "database"`, "keep Secret default/moved-claim-app", "Nothing was changed",
		"No running Crossplane was found")
	contains(t, s.marks(), marks)
	s.migrate(s.named()+" --apply", "The migration is complete")
	s.expectTaken("ledger/books", s.before)
	if file := read(t, s.file); strings.Contains(file, "not-for-the-file") || strings.Contains(file, "bm90LWZvci10aGUtZmlsZQ") {
		t.Error("the file has the content of a Secret")
	}
	s.refuses(s.named()+" --to-namespace other", "already handed to the instance default/books of ledgers.moved-claim.example.org in workspace ")
	s.refuses(s.named()+" --to-namespace other --file "+s.file+".2", "already handed")
	s.migrate(s.named()+" --apply --file "+s.file+".lost", "The migration is complete")

	s.host.fails("", "annotate "+s.composite+" crossplane.io/paused-", "have moved to krop")
	s.deleteOld("--cascade=foreground " + s.source + " " + s.composite)
	s.host.run("get secret moved-claim-app")
	// Crossplane creates this for a claim that is applied again.
	again := s.manifest("XLedger", "spec: {claimRef: {namespace: default, name: books}}")
	s.host.fails(again, "create -f -", "have moved to krop")
	s.host.apply(strings.ReplaceAll(again, "default", "other"))
	s.migrate(s.named()+" --apply", "it has arrived")
	s.provider.fails("", s.command("--undo --apply"), "cannot get its resources back")
	s.expectTaken("ledger/books", s.before)
}

func TestMigrateANamespacedCompositeThatItsConsumerApplies(t *testing.T) {
	s := newMigrateScene(t, "moved-namespaced", "Namespaced", v1alpha1.CompositeNamespaced)
	folder := t.TempDir()
	s.migrate(s.named()+" --apply --instances-dir "+folder, "Give the files to the consumers")
	s.deleteOld(s.composite)
	s.host.run("delete --timeout=2m crd ledgers." + s.name + ".example.org")
	s.migrate("--apply", "has not arrived")
	s.consumer.run("apply -R -f "+folder, "created")
	s.expectTaken("ledger/"+s.name, s.before)
	s.migrate("", "it has arrived")
}

func TestMigrateAClusterCompositeOnceCrossplaneHasPausedIt(t *testing.T) {
	s := newMigrateScene(t, "moved-cluster", "Cluster", v1alpha1.CompositeCluster)
	refs := s.host.run("get -o jsonpath={.spec.crossplane.resourceRefs} " + s.composite)
	s.host.run(`patch --type=json -p [{"op":"remove","path":"/spec/crossplane/resourceRefs/2"}] ` + s.composite)
	crossplaneLeader.Lock()
	defer crossplaneLeader.Unlock()
	s.host.apply("apiVersion: coordination.k8s.io/v1\nkind: Lease\nmetadata: {name: crossplane-leader-election-core}\n" +
		"spec: {holderIdentity: core, renewTime: '" + time.Now().Add(time.Hour).UTC().Format(metav1.RFC3339Micro) + "'}")
	defer s.host.run("delete lease crossplane-leader-election-core")
	s.provider.await(s.command(s.named()+" --apply --timeout=2s"), "waiting for Crossplane")
	contains(t, s.get("database", "{.metadata.ownerReferences}"), s.name)

	// Its last pass has composed the Grant.
	s.patch(s.composite, "spec: {crossplane: {resourceRefs: "+refs+"}}\nstatus: {conditions: [{type: Synced, status: 'False', reason: ReconcilePaused}]}")
	s.provider.run(s.command("--apply"), "The migration is complete")
	s.expectTaken("ledger/"+s.name, s.before)
}

func TestMigrateUnnamedResourcesOfACompositeWithoutAClaim(t *testing.T) {
	s := newMigrateScene(t, "moved-unnamed", "Cluster", v1alpha1.CompositeLegacyCluster)
	s.host.pipe(s.running, "annotate -f - crossplane.io/composition-resource-name-")
	s.refuses(s.named(), `has the key "resource-0", but the pipeline returns "database"`)
	s.editBlueprint("name: database", "name: resource-0", `\"database\"`, `\"resource-0\"`, "name: user", "name: resource-1", `\"user\"`, `\"resource-1\"`,
		"name: grant", "name: resource-2")
	s.migrate("ledgers."+s.name+".example.org --apply --to "+s.consumer.user.Workspace(), "The migration is complete")
	s.host.run("delete --timeout=3m --cascade=orphan " + s.composite)
	s.expectTaken("ledger/"+s.name, s.before)
}

const onlyForTakeovers = `{{ fail "a call lacks the nested status" }}` // the plan tries a new instance

func TestMigrateNestedCompositesWithAKillAtEachWrite(t *testing.T) {
	s := newMigrateScene(t, "moved-nested", "Cluster", v1alpha1.CompositeLegacyCluster)
	s.provider.run("krop bind --timeout=2m --name " + s.name + " " + s.provider.user.Workspace() + ":ledgers." + s.name + ".example.org")
	s.provider.offer(testdata(t, "handover-parent.yaml", "NAME", s.name, onlyForTakeovers, ""), s.consumer)
	usage := func(name, of string) string {
		return s.add("protection.crossplane.io", "ClusterUsage", "Cluster", fmt.Sprintf(
			"metadata: {name: %[1]s, labels: {crossplane.io/composite: %[2]s}}\nspec: {of: {%[3]s, resourceRef: {name: %[1]s}}}", name, s.name, s.reference(of)))
	}
	ofOld, ofData := usage(s.name, s.composite), usage(s.name+"-database", s.resource("database"))
	outer := s.addComposite("XOffice", "Cluster", "books-k2", fmt.Sprintf("resourceRefs: [{%s}, {%s}, {%s}]", s.reference(s.composite), s.reference(ofOld), s.reference(ofData)))
	for key, object := range map[string]string{"ledger": s.composite, "old": ofOld, "data": ofData} {
		s.compose(outer, object, key)
	}
	s.refuses(s.named(), "It belongs to XOffice books-k2")
	s.addClaim("Office", outer)
	marks := s.marks()

	what := migrate.Crossplane{Names: []string{s.source}, Namespace: "default", To: s.consumer.user.Workspace()}
	s.migrate(s.named() + " --apply --instances-dir " + t.TempDir())
	// Two records, the policy and its binding, three resources, two Usages, and twice the three owners.
	const writes = 15
	if got := s.killAtEachWrite(migrate.Crossplane{Undo: true}); got != writes {
		t.Errorf("going back took %d writes", got)
	}
	contains(t, s.marks(), marks)
	if got := s.killAtEachWrite(what); got <= writes {
		t.Errorf("the migration took %d writes", got)
	}
	s.consumer.ready("office/books")
	if marks := s.host.run("get -o jsonpath={.metadata.labels} " + ofOld); marks != "" {
		t.Errorf("Crossplane would delay the deletion of a Usage with %s", marks)
	}
	s.deleteOld(s.source + " " + outer)
	s.host.await("get "+ofOld, "NotFound")
	s.host.run("get " + ofData)
	s.expectTaken("ledger/"+s.name, s.before)
}

func TestMigrateBackFromAnInstance(t *testing.T) {
	s := newMigrateScene(t, "moved-back", "Namespaced", v1alpha1.CompositeLegacyCluster)
	s.migrate(s.named() + " --apply")
	s.consumer.ready("ledger/books")
	s.provider.fails("", s.command("--undo --apply"), "Do not delete the instance")
	s.editBlueprint(`"target":"host"`, `"target":"host","deletionPolicy":"Orphan"`)
	s.provider.await(s.command("--undo"), "Its resources will stay")
	s.consumer.run("delete --timeout=2m ledger/books")
	s.migrate("--undo --apply", "Crossplane has the resources again")
	if marks := s.marks() + s.get("grant", "{.metadata.managedFields[*].manager}"); strings.Contains(marks, "krop.") || strings.Contains(marks, "paused") {
		t.Errorf("left: %s", marks)
	}
	contains(t, s.state(), s.before)
	contains(t, s.get("database", "{.metadata.ownerReferences}{.metadata.managedFields[*].manager}"), "XLedger", "crossplane.io/composed")
	s.host.run("get -o jsonpath={.metadata.ownerReferences} secret/moved-back-app", "books")
}

func TestMigrateRefusesWhatWouldLoseOrDuplicateData(t *testing.T) {
	s := newMigrateScene(t, "moved-never", "Namespaced", v1alpha1.CompositeLegacyCluster)
	s.provider.fails("", "krop migrate --undo", "--undo needs --from crossplane")
	s.provider.fails("", s.command(s.source), "--to")
	s.provider.fails("", s.command(s.source+"x --to root:nobody"), `not found on the host in namespace "default"`)
	s.provider.fails("", s.command("legders/books --to root:nobody"), `the host has no resource type "legders"`)
	s.refuses(s.source+" --to root:nobody", "does not exist, or has not bound")
	s.refuses(s.named()+" --to-namespace absent", "krop rejects the instance")
	const annotation = "metadata: {annotations: {%s: %%s}}"
	for _, test := range []struct{ object, patch, wrong, right, want string }{
		{s.source, "spec: {comment: %s}", "5", "old", "spec.comment"},
		{s.source, "spec: {size: %s}", "5", "null", "lacks fields"},
		{s.composite, "spec: {claimRef: {name: %s}}", "other", "books", "not bound to this claim"},
		{s.composite, fmt.Sprintf(annotation, "crossplane.io/paused"), "'true'", "null", "--accept-changes"},
		{s.resource("user"), fmt.Sprintf(annotation, v1alpha1.AnnotationReleasedBy), "other", "null", "already handed"},
		{s.resource("user"), "metadata: {%s}", "ownerReferences: null", s.ownedBy(s.composite), "does not control it"},
	} {
		s.patch(test.object, fmt.Sprintf(test.patch, test.wrong))
		s.refuses(s.named(), test.want)
		s.patch(test.object, fmt.Sprintf(test.patch, test.right))
	}
	s.consumer.apply(s.manifest("Ledger", "spec: {}"))
	s.refuses(s.named(), "with its own children")
	s.consumer.ready("ledger/books")
	s.consumer.run("delete --timeout=2m ledger/books")
	s.editBlueprint(`"kind":"Grant"`, `"kind":"Grant","keys":["other"]`)
	s.refuses(s.named(), `takes Grant moved-never-grant with the key "grant"`)
	s.host.run("delete --wait=false " + s.composite)
	s.refuses(s.named(), "is being deleted")

	s.source = s.addComposite("Plain", "Cluster", "plain", "resourceRefs: []")
	s.refuses(s.named(), "No published blueprint")
	s.provider.offer(`apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: moved-plain}
spec:
  schema: {apiVersion: v1, group: moved-never.example.org, kind: Plain, spec: {comment: string}}
  resources: [{id: note, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.metadata.name}"}}}]`)
	s.refuses(s.named(), "lacks spec.pipeline.composite")
	if _, err := os.Stat(s.file); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a refused migration has left its file: %v", err)
	}
}

func TestMigrateRefusesAnotherClusterThanTheHost(t *testing.T) {
	s := newMigrateScene(t, "moved-elsewhere", "Cluster", v1alpha1.CompositeCluster)
	s.host = newConsumer(t) // a workspace is a cluster too
	s.host.run("apply --server-side -f " + managedCRDs)
	s.host.await("get databases."+s.group+",users."+s.group+",grants."+s.group, "No resources found")
	s.source = s.addComposite("Ledger", "Cluster", "far", "crossplane: {resourceRefs: [{apiVersion: "+s.group+"/v1, kind: Database, name: far}]}")
	s.host.apply("apiVersion: " + s.group + "/v1\nkind: Database\nspec: {forProvider: {region: north}}\n" +
		"metadata: {name: far, annotations: {crossplane.io/composition-resource-name: database}, " + s.ownedBy(s.source) + "}")
	before := s.host.run("get -o yaml " + s.source)
	s.provider.await(s.command(s.named()+" --apply --host-kubeconfig "+bed.Kubeconfig(s.host.user)), "leads to the blueprint's host")
	s.host.run("get -o yaml "+s.source, before)
	s.provider.fails("", "get secret "+composite.HandoverName(s.key(s.name, "", "far").String()), "NotFound")
}

func TestMigrateWritesFilesWithoutTheRightToCreate(t *testing.T) {
	s := newMigrateScene(t, "moved-by-file", "Cluster", v1alpha1.CompositeCluster)
	helper := newConsumer(t)
	s.provider.apply(`apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: mover}
rules:
- {nonResourceURLs: [/], verbs: [access]}
- {apiGroups: ["*"], resources: ["*"], verbs: [get, list]}
- {apiGroups: [""], resources: [secrets], verbs: [create, update]}`)
	s.provider.run("create clusterrolebinding mover --clusterrole=mover --user=" + helper.run("auth whoami -o jsonpath={.status.userInfo.username}"))
	server, folder := " config view --minify -o jsonpath={.clusters[0].cluster.server}", t.TempDir()
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	must(t, os.WriteFile(kubeconfig, []byte(strings.ReplaceAll(read(t, bed.Kubeconfig(helper.user)), helper.run(server), s.provider.run(server))), 0o600))
	flags := s.named() + " --kubeconfig " + kubeconfig
	contains(t, s.provider.await(s.command(flags), "You may not create instances"), "write krop-instances/")
	s.migrate(flags + " --apply --accept-changes --instances-dir " + folder)
	s.consumer.run("apply -R -f " + folder)
	s.expectTaken("ledger/"+s.name, s.before)
}

func TestMigrateAClaimThatWasAppliedTooEarly(t *testing.T) {
	s := newMigrateScene(t, "moved-early", "Namespaced", v1alpha1.CompositeLegacyCluster)
	s.editBlueprint("external-name: {{ $xr.metadata.name }}", "external-name: "+s.name)
	s.consumer.fails(s.manifest("Ledger", "spec: {}"), "create -f -", "Conflict", "in use by a running resource")
	folder := t.TempDir()
	s.migrate(s.named()+" --apply --instances-dir "+folder, "only checked after the release")
	s.migrate("--undo --apply", "Delete "+folder, "Withdraw the instances' files")
	s.migrate(s.named()+" --apply", "The migration is complete")
	s.expectTaken("ledger/books", s.before)
}

func TestMigrateReservesAllInstancesFirst(t *testing.T) {
	s := newMigrateScene(t, "moved-batch", "Cluster", v1alpha1.CompositeCluster)
	second := s.addComposite("Ledger", "Cluster", "second", "crossplane: {resourceRefs: [{apiVersion: "+s.group+"/v1, kind: Database, name: moved-second}]}")
	s.host.apply("apiVersion: " + s.group + "/v1\nkind: Database\nspec: {forProvider: {region: north}}\nmetadata: {name: moved-second, " +
		"annotations: {crossplane.io/composition-resource-name: database, crossplane.io/external-name: second}, " + s.ownedBy(second) + "}")
	s.host.run("wait --for=condition=Ready --timeout=2m databases." + s.group + "/moved-second")
	s.migrate(s.source+" "+second+" --to "+s.consumer.user.Workspace()+" --apply --instances-dir "+t.TempDir(),
		"done: reserve the instance for Ledger second\ndone: pause Ledger moved-batch\n")
}
