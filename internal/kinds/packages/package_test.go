package packages

import (
	"context"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

func invalidAt(path *field.Path, why string) error {
	return apierrors.NewInvalid(schema.GroupKind{Kind: kindBlueprint}, "", field.ErrorList{field.Invalid(path, "", why)})
}

func (s *setup) contents() map[etcd.BlobKey]int64 {
	versions, err := s.controller.Contents.Versions(s.ctx)
	s.must(err)
	return versions
}

func TestUpgradeAndRollbackNeedTheRegistryOnlyToChooseVersions(t *testing.T) {
	s := start(t)
	s.push("base 1.0.0", blueprint("net", "1"))
	s.push("db 1.0.0 base ^1", blueprint("db", "1", nesting("Net"), calling("render")), function("render", "1"))
	s.install("db", "^1")
	s.says("db", v1alpha1.ReasonInstalled, "db 1.0.0 is installed")
	s.pass()
	if want := []string{"alice net", "alice render", "alice db"}; !slices.Equal(s.writes, want) {
		t.Fatalf("got the writes %v, want %v", s.writes, want)
	}

	s.push("base 1.1.0", blueprint("net", "2"))
	s.push("db 1.1.0 base ^1.1", blueprint("db", "2", calling("render")), function("render", "2"))
	s.install("db", "^1", annotate("note", "the spec stays"))
	s.has("db=1 net=1 render")
	s.must(s.apply("db", "^1.1"))
	s.says("db", v1alpha1.ReasonInstalling)
	s.down.Store(true)
	s.pass()
	renamed := textAt(stepsOf(s.live(kindBlueprint, "db"))[0], "function")
	s.contains(renamed, "render-")
	s.pass()
	s.has("db=2 net=2 " + renamed)

	s.rejects(s.apply("db", "1.0.0"), apierrors.IsServiceUnavailable, "not available")
	s.must(s.edit("db", annotate("note", "passes without a registry")))
	s.rejects(s.edit("db", annotate(v1alpha1.AnnotationRollbackTo, "7")), apierrors.IsInvalid, "the revisions are [1 2]")
	s.must(s.edit("db", annotate(v1alpha1.AnnotationRollbackTo, "1")))
	s.pass()
	s.has("db=1 net=1 render")
	s.says("db", v1alpha1.ReasonInstalled)
	if p := s.stored("db"); p.Spec.Version != "1.0.0" || p.Status.Revision != 3 || p.Annotations[v1alpha1.AnnotationRollbackTo] != "" {
		t.Errorf("after the rollback: %+v", p)
	}
}

func TestWhatCannotBeResolvedIsRejectedAndStoresNothing(t *testing.T) {
	s := start(t)
	s.push("egg 1.0.0 hen ^1")
	s.push("hen 1.0.0 egg ^1")
	s.push("db 1.0.0 base ^3")
	s.push("base 1.0.0", blueprint("net", "1"))
	s.push("twice 1.0.0 base ^1", blueprint("net", "2"))
	s.push("newer 1.0.0", blueprint("new", "1", "notYetKnown: true"))
	s.rejects(s.apply("egg", "^1"), apierrors.IsInvalid, "egg 1.0.0 -> hen 1.0.0 -> egg")
	s.rejects(s.apply("db", "^1"), apierrors.IsInvalid, "db 1.0.0 -> base ^3", "found 1.0.0")
	s.rejects(s.apply("twice", "^1"), apierrors.IsInvalid, "the packages base and twice both have it")
	s.rejects(s.apply("newer", "^1"), apierrors.IsInvalid, "spec.notYetKnown")
	s.rejects(s.apply("base", "one", set("source", "Base"), set("publicKey", "x")), apierrors.IsInvalid, "spec.source", "spec.version", "spec.publicKey")
	s.rejects(s.apply("base", "^1", set("ca", "")), apierrors.IsInvalid, "spec.ca", "not trusted")
	s.controller.Limits = budget.Limits{budget.PackageStoredBytes: 10}
	s.rejects(s.apply("base", "^1"), apierrors.IsInvalid, "--max-stored-package-bytes")
	s.controller.Limits = budget.Limits{budget.Packages: 0}
	s.rejects(s.apply("base", "^1"), apierrors.IsInvalid, "--max-packages")
	s.controller.Limits, s.controller.Allowed = nil, dialer.AllowList{}
	s.rejects(s.apply("base", "^1"), apierrors.IsInvalid, "spec.source", "--allowed-addresses")
	if s.has(""); len(s.contents()) > 0 {
		t.Errorf("stored: %v", s.contents())
	}
}

func TestPackagesShareOneVersionOfADependency(t *testing.T) {
	s := start(t)
	s.push("base 1.0.0", blueprint("net", "1"))
	s.push("db 1.0.0 base ^1", blueprint("db", "1"))
	s.install("db", "^1")
	s.push("base 1.1.0", blueprint("net", "2"))
	s.push("base 2.0.0", blueprint("net", "3"))
	s.push("web 1.0.0 base >=1.1", blueprint("web", "1"))
	s.push("web 2.0.0 base ^2", blueprint("web", "2"))

	s.as("bob")
	s.rejects(s.apply("web", "^2"), apierrors.IsInvalid, "web 2.0.0 -> base ^2", `Package "db" -> db 1.0.0 -> base ^1`)
	s.writes = nil
	s.install("web", "^1")
	s.has("db=1 net=2 web=1")
	if want := []string{"bob net", "bob web"}; !slices.Equal(s.writes, want) {
		t.Errorf("got the writes %v, want %v: bob's choice must not be installed with alice's rights", s.writes, want)
	}
	s.contains(s.stored("db").Status.Current().Cause, `Package "web"`)
	s.rejects(s.edit("db", annotate(v1alpha1.AnnotationRollbackTo, "1")), apierrors.IsInvalid, `Package "web" -> web 1.0.0 -> base >=1.1`)

	s.remove("web", metav1.DeleteOptions{})
	s.contains(s.warnings, `blueprint "net" stays: Package "db" needs it`)
	s.pass()
	s.has("db=1 net=2")
	s.remove("db", metav1.DeleteOptions{})
	if s.has(""); s.stored("db") != nil {
		t.Error("the Package is still there")
	}
}

func TestOfTwoPackagesThatWereAdmittedAtOnceTheLaterOneYields(t *testing.T) {
	at := func(name string, sequence int64, within, version, key string) *v1alpha1.Package {
		p := &v1alpha1.Package{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: v1alpha1.PackageSpec{Version: "1.0.0", PublicKey: key}}
		signed := []string{fingerprint(key)}
		addRevision(&p.Status, v1alpha1.PackageRevision{Sequence: sequence, Packages: []v1alpha1.PinnedPackage{
			{Name: "base", Source: "team/base", Version: version, Digest: version, SignedBy: signed},
			{Name: name, Version: "1.0.0", Digest: name, DependsOn: map[string]string{"base": within}, SignedBy: signed},
		}})
		return p
	}
	for name, c := range map[string]struct {
		first, second  *v1alpha1.Package
		base, conflict string
	}{
		"both accept the later version": {at("a", 1, "^1", "1.0.0", ""), at("b", 1, "^1", "1.1.0", ""), "1.1.0", "map[]"},
		"out of range":                  {at("a", 1, "^1", "1.0.0", ""), at("b", 1, "^2", "2.0.0", ""), "1.0.0", "map[b:the workspace can have only one"},
		"not signed":                    {at("b", 1, "^1", "1.0.0", "key"), at("a", 2, "^1", "1.1.0", ""), "1.0.0", "map[a:krop has verified no signature"},
		"signed, as the other has seen": {at("a", 1, "^1", "1.0.0", "key"), at("b", 2, "^1", "1.0.0", ""), "1.0.0", "map[]"},
	} {
		chosen, conflicts := settle([]*v1alpha1.Package{c.second, c.first})
		if chosen["base"].Version != c.base || !strings.HasPrefix(fmt.Sprint(conflicts), c.conflict) {
			t.Errorf("%s: got base %s and %v", name, chosen["base"].Version, conflicts)
		}
	}
}

func TestAKeyCoversEveryPartAlsoWhenAnotherPackageChangesIt(t *testing.T) {
	s := start(t)
	base, db := s.push("base 1.0.0", blueprint("net", "1")), s.push("db 1.0.0 base ^1")
	key, sign := s.signer()
	sign("db", db)
	s.rejects(s.apply("db", "^1", set("publicKey", key)), apierrors.IsInvalid, "spec.publicKey", "base 1.0.0 is not signed")
	sign("base", base)
	s.install("db", "^1", set("publicKey", key))

	base = s.push("base 1.1.0", blueprint("net", "2"))
	s.rejects(s.apply("base", "^1.1"), apierrors.IsInvalid, `no signature of base 1.1.0 with the public key of Package "db"`)
	sign("base", base)
	s.install("base", "^1.1")
	s.has("net=2")
	s.says("db", v1alpha1.ReasonInstalled)
}

func TestAPackageDoesOnlyWhatItsAuthorMayDo(t *testing.T) {
	s := start(t)
	s.push("db 1.0.0", blueprint("db", "1"))
	config := base64.StdEncoding.EncodeToString(fmt.Appendf(nil, `{"auths": {%q: {"username": "reader", "password": "word"}}}`, s.host))
	s.secret = &unstructured.Unstructured{Object: map[string]any{"data": map[string]any{".dockerconfigjson": config}}}
	withSecret := set("pullSecretRef", map[string]any{"namespace": "default", "name": "pull"})
	s.rejects(s.apply("db", "^1"), apierrors.IsInvalid, "spec.pullSecretRef", "denies access")
	s.denied = []string{"alice get secrets"}
	s.rejects(s.apply("db", "^1", withSecret), apierrors.IsForbidden, "may not get the Secret default/pull")
	s.denied = []string{"alice create resourcegraphdefinitions"}
	s.rejects(s.apply("db", "^1", withSecret), apierrors.IsForbidden, "may not create resourcegraphdefinitions")

	s.denied = nil
	s.must(s.apply("db", "^1", withSecret))
	s.denied = []string{"alice create resourcegraphdefinitions", "alice delete resourcegraphdefinitions"}
	s.as("admin")
	s.install("db", "^1", annotate("note", "makes nobody the author"))
	s.says("db", v1alpha1.ReasonBlocked, "--verb=create --resource=resourcegraphdefinitions.krop.opendefense.cloud", "--user=alice")
	s.has("")
	s.denied = s.denied[1:]
	s.pass()
	s.remove("db", metav1.DeleteOptions{})
	s.contains(s.warnings, `blueprint "db" stays: user "alice" may not delete`)
	s.has("db=1")
}

func TestTheStatusHasTheCommandForARightACRDAndABinding(t *testing.T) {
	s := start(t)
	crd := object(kindCRD, "disks.kro.run", "group: kro.run, names: {kind: Disk}")
	crd.SetAPIVersion("apiextensions.k8s.io/v1")
	digest := s.push("db 1.0.0", crd, blueprint("net", "1"), blueprint("bound", "1", nesting("Net")), blueprint("defined", "1", nesting("Disk")),
		blueprint("granted", "1"), blueprint("last", "1", nesting("Granted")))
	s.reject = func(o *unstructured.Unstructured) error {
		switch o.GetName() {
		case "net":
			return nil
		case "granted":
			rights := []plane.Right{{GroupResource: schema.GroupResource{Group: "apps", Resource: "deployments"}, Verbs: []string{"get", "create"}}}
			return &registry.MissingRightsError{
				StatusError: apierrors.NewForbidden(schema.GroupResource{}, "", nil), Missing: []registry.MissingRights{{Target: v1alpha1.TargetHost, Rights: rights}},
			}
		default:
			return invalidAt(field.NewPath("spec", "resources").Index(0).Child("template", "kind"), "no such kind")
		}
	}
	s.install("db", "^1")
	s.contains(s.warnings, "--crds", "kubectl create clusterrole", `it is checked once blueprint "net" is written`)
	s.says("db", v1alpha1.ReasonBlocked, "krop bind net", "krop package pull "+s.host+"/team/db@"+digest+" --crds",
		"on the administrator's host", "--verb=get,create --resource=deployments.apps", `--user='krop'\''s'`, `Pending  it waits for blueprint "granted"`,
		v1alpha1.ReasonNeedsBinding, v1alpha1.ReasonNeedsCRD, v1alpha1.ReasonNeedsRight)
	s.is("db", kinds.Reconciling)
	s.has("net=1")
	s.reject = func(*unstructured.Unstructured) error { return nil }
	s.pass()
	s.says("db", v1alpha1.ReasonInstalled)
}

func TestOnlyThePackagesOwnerCanConsentToALossOfData(t *testing.T) {
	s := start(t)
	s.push("db 1.0.0", blueprint("db", "1"))
	s.install("db", "^1")
	harmful := blueprint("db", "2")
	harmful.SetAnnotations(map[string]string{v1alpha1.AnnotationAllowDataLoss: "disk", v1alpha1.AnnotationForceDelete: "true"})
	s.push("db 2.0.0", harmful)
	s.reject = func(o *unstructured.Unstructured) error {
		if o.GetAnnotations()[v1alpha1.AnnotationAllowDataLossOnce] == "disk" {
			return nil
		}
		return invalidAt(field.NewPath("metadata", "annotations").Key(v1alpha1.AnnotationAllowDataLoss), "the change deletes data")
	}
	s.rejects(s.apply("db", "^2"), apierrors.IsInvalid, "allow-data-loss]: Forbidden", `blueprint "db" of db 2.0.0`, "the change deletes data")
	s.install("db", "^2", annotate(v1alpha1.AnnotationAllowDataLoss, "disk"))
	if s.has("db=2"); whyNotDeletable(s.live(kindBlueprint, "db")) != "" {
		t.Error("the publisher has set a reserved annotation")
	}
	s.rejects(s.apply("db", "^1", annotate(v1alpha1.AnnotationAllowDataLoss, "disk")), apierrors.IsInvalid, "the change deletes data")
}

func TestADryRunSaysWhatWouldChangeAndStoresNothing(t *testing.T) {
	s := start(t)
	s.push("db 1.0.0", blueprint("db", "1"), blueprint("idle", "1"), blueprint("used", "1"))
	s.install("db", "^1")
	s.push("db 2.0.0", blueprint("db", "2"), blueprint("new", "1"))
	s.instances = map[string]int{"db": 3, "used": 1}
	s.ctx = registry.AskingForChanges(s.ctx)
	s.rejects(s.apply("db", "^2"), apierrors.IsBadRequest, "dryRun")
	answer, err := s.write(s.rest, s.manifest("db"), []string{metav1.DryRunAll}, set("version", "^2"))
	s.must(err)
	found, _, _ := unstructured.NestedMap(answer.Object, "status", v1alpha1.FieldChanges)
	changes, err := v1alpha1.Decode[v1alpha1.PackageChanges](&unstructured.Unstructured{Object: found})
	s.must(err)
	got := fmt.Sprint(changes.Packages, changes.Objects[0].Instances.Instances, len(changes.Objects[0].Fields))
	for _, change := range changes.Objects {
		got += fmt.Sprintf(", %s %s", change.Action, change.Name)
	}
	if want := "[{db 1.0.0 2.0.0 }] 3 1, Update db, Create new, Delete idle, Release used"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	s.pass()
	if s.has("db=1 idle=1 used=1"); len(s.contents()) != 1 {
		t.Errorf("stored: %v", s.contents())
	}
}

func TestAPackageTakesNothing(t *testing.T) {
	s := start(t)
	s.push("db 1.0.0", blueprint("db", "1"))
	s.push("other 1.0.0", blueprint("db", "5"))
	s.push("web 1.0.0", blueprint("web", "1"))
	s.install("db", "^1")
	s.rejects(s.apply("other", "^1"), apierrors.IsInvalid, `blueprint "db"`, "is part of the package db")

	s.must(s.apply("web", "^1"))
	s.editBlueprint("web", func(o *unstructured.Unstructured) { o.SetLabels(map[string]string{v1alpha1.LabelPackage: "web"}) })
	s.pass()
	s.says("web", v1alpha1.ReasonBlocked, "it exists and is not part of a package", v1alpha1.ReasonNeedsConsent)
	s.is("web", kinds.Stalled)
	s.remove("web", metav1.DeleteOptions{})
	s.has("db=1 web=0")
	s.rejects(s.apply("web", "^1"), apierrors.IsInvalid, "it exists and is not part of a package")
}

func TestAnUpgradeMovesAnObjectToADependency(t *testing.T) {
	s := start(t)
	s.push("db 1.0.0", blueprint("net", "1"))
	s.install("db", "^1")
	uid := s.live(kindBlueprint, "net").GetUID()
	s.push("base 1.0.0", blueprint("net", "1"))
	s.push("db 2.0.0 base ^1")
	s.install("db", "^2")
	if live := s.live(kindBlueprint, "net"); live.GetUID() != uid || packageOf(live) != "base" {
		t.Errorf("got %v", live)
	}
}

func TestAProvidersEditsStayUntilAnUpgradeChangesThem(t *testing.T) {
	s := start(t)
	first := blueprint("db", "1", "limits: {instances: 1}")
	first.SetLabels(map[string]string{"tier": "old"})
	s.push("db 1.0.0", first)
	s.push("db 2.0.0", blueprint("db", "2", "limits: {instances: 1}"))
	s.push("db 3.0.0", blueprint("db", "3", "limits: {instances: 3}"))
	limit := func(want string) {
		t.Helper()
		s.contains(fmt.Sprint(specOf(s.live(kindBlueprint, "db"))["limits"]), "instances:"+want)
	}
	s.install("db", "^1")
	s.editBlueprint("db", set("limits", map[string]any{"instances": int64(9)}), annotate("note", "mine"))
	s.pass()
	s.says("db", v1alpha1.ReasonInstalled, "db db Installed")
	s.editBlueprint("db", set("schema", specOf(blueprint("db", "7"))["schema"]))
	s.pass()
	s.says("db", v1alpha1.ReasonInstalled, `modified: blueprint "db"`)
	s.has("db=7")

	s.install("db", "^2")
	s.has("db=2")
	limit("9")
	if live := s.live(kindBlueprint, "db"); live.GetAnnotations()["note"] != "mine" || live.GetLabels()["tier"] != "" {
		t.Errorf("got %v", live.Object["metadata"])
	}
	s.install("db", "^3")
	limit("3")
}

func TestWhatIsInUseOutlastsUpgradeAndDeletion(t *testing.T) {
	s := start(t)
	s.push("db 1.0.0", blueprint("db", "1", nesting("Net"), calling("render")), blueprint("net", "1"), function("render", "1"),
		blueprint("idle", "1"), blueprint("forced", "1"))
	s.push("db 2.0.0")
	s.install("db", "^1")
	s.instances["db"] = 2
	s.editBlueprint("forced", annotate(v1alpha1.AnnotationForceDelete, "true"))
	s.install("db", "^2")
	s.has("db=1 forced=1 net=1 render")
	s.says("db", v1alpha1.ReasonInstalled, "kept: ", "it has 2 instances", `net db Kept  blueprint "db" needs it`)

	s.remove("db", metav1.DeleteOptions{})
	s.contains(s.warnings, `blueprint "db" stays: it has 2 instances`, `Function "render" stays`, "force-delete")
	if s.has("db=1 forced=1 net=1 render"); s.stored("db") != nil {
		t.Fatal("the Package is still there")
	}

	s.install("db", "^1") // takes them back
	s.instances["db"] = 0
	s.remove("db", metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationOrphan)})
	s.has("db=1 forced=1 idle=1 net=1 render")
	s.install("db", "^2") // has never listed them
	s.has("db=1 forced=1 idle=1 net=1 render")
	s.install("db", "^1")
	s.install("db", "^2")
	s.has("forced=1")
}

func TestANewPackageTakesBackEarlierVersionsOfItsFunctions(t *testing.T) {
	s := start(t)
	for _, version := range []string{"1", "2", "3"} {
		s.push("db "+version+".0.0", blueprint("db", "1", calling("render")), function("render", version))
	}
	s.instances["db"] = 1
	for _, version := range []string{"^1", "^2", "^3"} {
		s.install("db", version)
		s.pass()
		s.has("db=1 " + textAt(stepsOf(s.live(kindBlueprint, "db"))[0], "function"))
		s.remove("db", metav1.DeleteOptions{})
	}
}

func TestAnAbsentProviderLosesNothing(t *testing.T) {
	s := start(t)
	s.push("db 1.0.0", blueprint("db", "1"))
	s.install("db", "^1")
	s.left.Store(true)
	s.controller.GracePeriod = -time.Second
	s.pass()
	if s.has("db=1"); s.stored("db").Status.ProviderLostAt == nil {
		t.Fatal("the loss is not recorded")
	}
	s.controller.GracePeriod = time.Hour
	s.must(s.controller.Installable[kindBlueprint].Records.Delete(s.ctx, v1alpha1.InstanceKey{Cluster: provider, Name: "db"}))
	s.pass()
	s.has("")
	s.left.Store(false)
	s.pass()
	if s.has("db=1"); s.stored("db").Status.ProviderLostAt != nil {
		t.Fatal("the return is not recorded")
	}
	s.ending.Store(true)
	s.must(s.controller.Installable[kindBlueprint].Records.Delete(s.ctx, v1alpha1.InstanceKey{Cluster: provider, Name: "db"}))
	s.pass()
	if s.has(""); s.stored("db") != nil {
		t.Error("the Package has outlasted its workspace")
	}
}

func TestContentGoesWhenNoRevisionHasNamedItForAWhile(t *testing.T) {
	s := start(t)
	var digests []string
	for i := range budget.PackageRevisions.Default + 2 {
		digests = append(digests, s.push(fmt.Sprintf("db 1.0.%d", i)))
		s.must(s.apply("db", digests[i]))
	}
	unused, err := s.controller.deleteUnused(s.ctx, nil)
	if s.must(err); len(unused) != 2 || len(s.contents()) != len(digests) {
		t.Fatalf("unused at first: %v", unused)
	}
	again := etcd.BlobKey{Owner: provider, Name: digests[1]}
	s.must(s.controller.Contents.Put(s.ctx, again, []byte("{}"))) // as a request does before it stores its revision
	_, err = s.controller.deleteUnused(s.ctx, unused)
	if s.must(err); len(s.contents()) != len(digests)-1 || s.contents()[again] == 0 {
		t.Errorf("left: %v", s.contents())
	}

	s.must(s.controller.Contents.Put(s.ctx, etcd.BlobKey{Owner: provider, Name: digests[len(digests)-1]}, []byte("{}")))
	s.pass()
	s.says("db", v1alpha1.ReasonBlocked, "damaged")
	s.install("db", "^1")
	s.says("db", v1alpha1.ReasonInstalled)
}

func TestAReplicaThatStoodStillWritesNoOutdatedRevision(t *testing.T) {
	s := start(t)
	s.push("db 1.0.0", blueprint("db", "1"))
	s.push("db 2.0.0", blueprint("db", "2"))
	s.install("db", "^1")
	late := s.newPass()
	s.install("db", "^2")
	if late.run(s.Context()) == nil {
		t.Error("it has not noticed the change")
	}
	s.has("db=2")
	s.says("db", v1alpha1.ReasonInstalled, "2.0.0")
}

func TestTheControllerInstallsAndCreatesAgainWhatIsDeleted(t *testing.T) {
	s := start(t)
	s.push("db 1.0.0", blueprint("db", "1"))
	s.must(s.apply("db", "^1"))
	s.run()
	s.await("installed", func() bool { return readyOf(s.stored("db")).Reason == v1alpha1.ReasonInstalled })
	s.must(s.controller.Installable[kindBlueprint].Records.Delete(s.ctx, v1alpha1.InstanceKey{Cluster: provider, Name: "db"}))
	s.await("created again", func() bool { return s.objects() == "db=1" })
}

func TestAnOperationFollowsItsFunctionAndStaysWithItsBlueprint(t *testing.T) {
	s := start(t)
	operation := func(name string) *unstructured.Unstructured {
		return object(kindOperation, name, "for: {blueprint: db}, steps: [{name: a, function: copy}]")
	}
	s.push("db 1.0.0", blueprint("db", "1"), function("copy", "1"), operation("backup"), operation("dropped"))
	s.push("db 2.0.0", blueprint("db", "1"), function("copy", "2"), operation("backup"))
	s.install("db", "^1")
	s.instances["db"] = 1
	s.install("db", "^2")
	renamed := textAt(stepsOf(s.live(kindOperation, "backup"))[0], "function")
	s.contains(renamed, "copy-")
	s.has("backup " + renamed + " db=1")
	s.remove("db", metav1.DeleteOptions{})
	s.contains(s.warnings, `Operation "backup" stays: it runs for blueprint "db"`)
	s.has("backup " + renamed + " db=1")
}

func TestManyInstancesKeepNoUpgradeFromBeingAdmitted(t *testing.T) {
	s := start(t)
	s.push("db 1.0.0", blueprint("db", "1"))
	s.push("db 2.0.0", blueprint("db", "2"))
	s.install("db", "^1")
	if s.fullPreviews.Load() > 0 {
		t.Error("a write that is no dry run looks at all instances")
	}
	late, cancel := context.WithTimeout(s.ctx, checkTime-time.Second)
	defer cancel()
	s.ctx = late
	s.must(s.apply("db", "^2"))
	s.contains(s.warnings, "no time to check it")
}

func TestAStoppedRolloutStallsThePackageUntilItIsRolledBack(t *testing.T) {
	s := start(t)
	broken := blueprint("db", "2")
	annotate(notReady, v1alpha1.ReasonRolloutStopped)(broken)
	s.push("db 1.0.0", blueprint("db", "1"))
	s.push("db 2.0.0", broken)
	s.install("db", "^1")
	s.install("db", "^2")
	s.says("db", v1alpha1.ReasonRolloutStopped, `blueprint "db"`)
	s.contains(fmt.Sprint(s.stored("db").Status.Conditions), v1alpha1.ConditionStalled)
	s.must(s.edit("db", annotate(v1alpha1.AnnotationRollbackTo, "1")))
	s.says("db", v1alpha1.ReasonInstalling, "db db Pending")
	s.pass()
	s.says("db", v1alpha1.ReasonInstalled)
}

func TestTheServerUsesNoCredentialsButTheSecret(t *testing.T) {
	s := startAlone(t)
	s.push("db 1.0.0")
	folder := t.TempDir()
	config := fmt.Appendf(nil, `{"auths": {%q: {"username": "reader", "password": "word"}}}`, s.host)
	s.must(os.WriteFile(filepath.Join(folder, "config.json"), config, 0o600))
	t.Setenv("DOCKER_CONFIG", folder)
	s.secret = &unstructured.Unstructured{}
	s.rejects(s.apply("db", "^1"), apierrors.IsInvalid, "denies access")
}
