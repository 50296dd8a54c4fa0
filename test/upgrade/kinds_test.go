package upgrade

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/storage/storageformat"
	"go.opendefense.cloud/krop/test/internal/fixture"
	"go.opendefense.cloud/krop/test/testbed"
)

// TestDataOfTheLatestReleaseOpensWhole has the release store each of its kinds, and instances that are paused, pinned, nested, used and
// orphaned. After the upgrade each object has all that it had, and each of them still does its job.
func TestDataOfTheLatestReleaseOpensWhole(t *testing.T) {
	t.Parallel()
	s, older := startWithServices(t, latest)
	fillFormat6(s) // first, since its restart resets the metrics
	fillFormat7(s)
	fillFormat8(s)
	fillFormat9(s)
	plurals := []string{"vaults", "signs", "mailboxes", "lobbies", "ledgers", "feeds", "safes"}
	opensWhole(s, older, releasedData{release: latest, plurals: plurals, settle: settleFormat8, expect: expectDisksAndTeams})
	format6Holds(s)
	format7Holds(s)
	format8Holds(s)
	format9Holds(s)
	settled(t, s.bed)
}

func settleFormat8(s shell) {
	awaitTheLastSteps(s)
	awaitTheWaitingRollout(s)
	awaitOnlyTheHold(s)
}

func TestLongDataOfFormat8OpensWhole(t *testing.T) {
	t.Parallel()
	s, older := startWithServices(t, format8)
	fillFormat6(s)
	fillFormat7(s)
	fillFormat8(s)
	plurals := []string{"vaults", "signs", "mailboxes", "lobbies", "ledgers", "feeds"}
	opensWhole(s, older, releasedData{release: format8, plurals: plurals, settle: settleFormat8, expect: expectTeamsAndRunningStep})
	format6Holds(s)
	format7Holds(s)
	format8Holds(s)
	settled(t, s.bed)
}

func TestLongDataOfFormat7OpensWhole(t *testing.T) {
	t.Parallel()
	s, older := startWithServices(t, format7)
	fillFormat6(s)
	fillFormat7(s)
	settle := func(s shell) {
		awaitTheWaitingRollout(s)
		awaitOnlyTheHold(s)
	}
	opensWhole(s, older, releasedData{release: format7, plurals: []string{"vaults", "signs", "mailboxes"}, settle: settle, expect: expectDisksAndTeams})
	format6Holds(s)
	format7Holds(s)
	settled(t, s.bed)
}

func TestLongDataOfFormat6OpensWhole(t *testing.T) {
	t.Parallel()
	s, older := startWithServices(t, format6)
	fillFormat6(s)
	opensWhole(s, older, releasedData{release: format6, plurals: []string{"vaults", "signs"}, settle: awaitOnlyTheHold, expect: expectDisksAndTeams})
	format6Holds(s)
	settled(t, s.bed)
}

func TestDataOfFormat5OpensWhole(t *testing.T) {
	t.Parallel()
	s, older := startWithServices(t, format5)
	opensWhole(s, older, releasedData{release: format5, settle: func(shell) { settled(t, s.bed) }, expect: expectRecompiledTeams})
}

// startWithServices starts a release with a registry, the Function counter and the Host eu.
func startWithServices(t *testing.T, release string) (_ shell, older string) {
	t.Helper()
	older = replaceable(t, release)
	bed := start(t, testbed.Options{Checkout: older, HostInKCP: true})
	s := shell{t: t, bed: bed, env: []string{"HOST=" + bed.Kubeconfig(testbed.Host)}}
	s = s.withServices(`{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "census"}}`)
	s.run(testbed.Provider, `
		sed "s/ADDRESS/$FUNCTION/" testdata/services.yaml | kubectl apply -f -
		testdata/hosts.sh eu="$HOST"
		kubectl wait --for=condition=Ready --timeout=60s function/counter`)
	return s, older
}

// releasedData is what sets the data of one release apart.
type releasedData struct {
	release string
	// plurals are those of the instances that only this release has.
	plurals []string
	// settle waits until krop has nothing left to do.
	settle func(shell)
	// expect checks what the upgrade may change, and updates what was stored to match.
	expect func(s shell, stored objects)
}

func opensWhole(s shell, older string, data releasedData) {
	t, bed := s.t, s.bed
	fill(t, bed)
	fillEveryKind(s)
	fillEveryState(s)
	awaitCounts(s)
	if data.release == format5 {
		s.await(testbed.Provider, "kubectl get rgd/disks -o jsonpath='<{.status.rollout.instances[*].ready}>'", "<2>")
	}
	data.settle(s)
	stored, composed, served := data.everything(t, bed), children(t, bed), observe(t, bed)
	if *record && slices.Contains(superseded, data.release) {
		recordStored(t, bed, data.release)
	}

	replace(t, older, checkout)
	expectEmptiedVault(s, stored)
	restart(t, bed)
	s.isUpgraded = true
	stillAnswers(t, bed, served)
	setUpAgain(t, bed)
	if storageformat.Current > formats[data.release] {
		replace(t, older, checkoutOf(t, data.release))
		refusesNewerData(t, bed)
		replace(t, older, checkout)
		restart(t, bed)
	}
	data.settle(s)
	data.expect(s, stored)
	expectPathsOnOrphans(stored)
	eventually(t, func() error { return stored.keptBy(data.everything(t, bed)) })
	// The children of the Project with a Usage are protected. Format 5 has not marked them so.
	s.await(testbed.Consumer, "kubectl get configmap/shop-settings -o yaml", v1alpha1.AnnotationInstanceProtected+`: "true"`)
	others := objects{}
	for name, child := range composed {
		if data.release != format5 || !strings.HasPrefix(child.GetName(), "shop-") {
			others[name] = child
		}
	}
	sameChildren(t, others, children(t, bed))

	everyStateHolds(s)
	everyKindWorks(s)
	stillServes(t, bed, served)
	data.settle(s)
	after := children(t, bed)
	for name, was := range composed {
		if is := after[name]; is == nil || is.GetUID() != was.GetUID() {
			t.Errorf("%s was deleted", name)
		}
	}
}

// expectPathsOnOrphans allows for the write that adds the path of a workspace to an Orphan's spec.
func expectPathsOnOrphans(stored objects) {
	for name, object := range stored {
		if strings.HasPrefix(name, "provider/orphans/") {
			unstructured.RemoveNestedField(object.Object, "metadata", "generation")
		}
	}
}

func expectTeamsAndRunningStep(s shell, stored objects) {
	s.t.Helper()
	expectDisksAndTeams(s, stored)
	expectReasonOfRunningStep(stored)
}

// expectReasonOfRunningStep updates what was stored to the reason that the upgrade notes announce.
func expectReasonOfRunningStep(stored objects) {
	for _, condition := range stored["consumer/ledgers/running"].Object["status"].(values)["conditions"].([]any) {
		if condition := condition.(values); condition["type"] == v1alpha1.ConditionProgressing {
			condition["reason"] = v1alpha1.ReasonBeforeDeletionRunning
		}
	}
}

func expectDisksAndTeams(s shell, stored objects) {
	s.t.Helper()
	expectRecountedDisks(s, stored)
	expectRecompiledTeams(s, stored)
}

// expectRecountedDisks leaves out how many Disks are ready. The orphan keeps the readiness of its last pass, which races with the unbinding.
func expectRecountedDisks(_ shell, stored objects) {
	blueprint := stored["provider/resourcegraphdefinitions/disks"].Object
	unstructured.RemoveNestedField(blueprint, "status", "rollout", "instances")
	unstructured.RemoveNestedField(blueprint, "status", "notReady")
}

// expectRecompiledTeams checks the one revision that the upgrade makes, and updates what was stored to match. Teams nest Projects, whose
// status has new fields, and a kind that changes gives a new revision of the same spec.
func expectRecompiledTeams(s shell, stored objects) {
	s.t.Helper()
	s.run(testbed.Provider, "kubectl wait rgd/teams --for=jsonpath={.status.rollout.completedRevision}=3 --timeout=120s")
	s.await(testbed.Consumer, "kubectl get team current pinned paused -o jsonpath='{.items[*].status.composition.graphRevision}'", "3 1 2")
	const revision = "provider/graphrevisions/teams-r"
	stored[revision+"3"] = &unstructured.Unstructured{Object: values{"spec": values{"graph": stored[revision+"2"].Object["spec"].(values)["graph"]}}}
	moved := stored["consumer/teams/current"].Object["status"].(values)["composition"].(values)
	if counter, isCounted := moved["counter"].(int64); isCounted {
		moved["counter"] = counter + 1
	}
	for name, paths := range map[string][]string{
		"provider/resourcegraphdefinitions/teams": {"status.revision", "status.rollout"},
		"consumer/teams/current":                  {"status.composition.graphRevision", "status.composition.previous"},
	} {
		for _, path := range paths {
			unstructured.RemoveNestedField(stored[name].Object, strings.Split(path, ".")...)
		}
	}
}

// fillEveryKind installs a package whose Teams nest a Project and have a child on a Host, and runs its Operation.
func fillEveryKind(s shell) {
	s.t.Helper()
	s.run(testbed.Provider, `
		krop bind root:provider:projects.example.org --timeout=60s
		for version in 1.0.0 1.1.0; do
			sed "s/VERSION/$version/" testdata/teams.yaml | krop package push "$REGISTRY/teams" -f - --schemas testdata/projects.yaml
		done
		kubectl create secret docker-registry registry --from-file="$DOCKER_CONFIG/config.json"`)
	s.await(testbed.Provider, "testdata/package.sh teams 1.0.0 | kubectl apply -f -", "")
	s.run(testbed.Provider, "kubectl wait --for=condition=Ready --timeout=60s package/teams")
	s.run(testbed.Consumer, `
		krop bind root:provider:teams.example.org --timeout=60s
		krop bind root:krop:usages.krop.opendefense.cloud --timeout=60s`)
	kubectl(s.t, s.bed, testbed.Consumer, "apply", "-f", "testdata/team-instances.yaml")
	s.run(testbed.Consumer, "kubectl wait --for=condition=Ready --timeout=60s teams --all")
	s.run(testbed.Provider, "krop run operation/census")
}

const teamVersions = "kubectl get configmap current pinned paused -o jsonpath='{.items[*].data.version}'"

func fillEveryState(s shell) {
	s.t.Helper()
	s.run(testbed.Consumer2, `
		kubectl annotate disk/archive krop.opendefense.cloud/deletion-protection=true
		kubectl delete apibinding/disks`)
	s.run(testbed.Consumer, "kubectl annotate team/pinned kro.run/graph-revision=1")
	s.run(testbed.Provider, "testdata/package.sh teams 1.1.0 | kubectl apply -f -; krop rollout status package/teams")
	s.await(testbed.Consumer, teamVersions, "1.1.0 1.0.0 1.1.0")
	s.run(testbed.Consumer, `
		kubectl annotate team/paused krop.opendefense.cloud/paused=true
		kubectl patch configmap/paused --patch='{"data":{"version":"edited"}}'`)
	s.await(testbed.Provider, "kubectl get orphans -o yaml", "BindingDeleted")
}

// awaitCounts waits until the blueprints have counted their instances, which takes up to half a minute. A start counts them at once, so
// that the upgrade would seem to have changed an earlier count.
func awaitCounts(s shell) {
	s.t.Helper()
	s.await(testbed.Provider, "kubectl get rgd disks projects teams -o jsonpath='{.items[*].status.instances}'", "2 4 3")
	s.await(testbed.Provider, "kubectl get rgd/projects -o jsonpath='<{.status.rollout.instances[*].ready}>'", "<4>")
}

func everyStateHolds(s shell) {
	s.t.Helper()
	for _, used := range []string{"project/shop", "project/current"} { // by a Usage, and by its parent
		if output, code := s.try(testbed.Consumer, "kubectl delete "+used); code == 0 || !strings.Contains(output, "(Conflict)") {
			s.t.Errorf("deleting %s: %s, want a conflict", used, output)
		}
	}
	s.run(testbed.Consumer, `kubectl patch team current pinned paused --type=merge --patch='{"spec":{"lead":"ben"}}'`)
	const owners = "kubectl get project current pinned paused -o jsonpath='{.items[*].spec.owner}'"
	s.await(testbed.Consumer, owners, "ben ben anna")
	s.await(testbed.Consumer, teamVersions, "1.1.0 1.0.0 edited")
	s.run(testbed.Consumer, "kubectl annotate team pinned paused krop.opendefense.cloud/paused- kro.run/graph-revision-")
	s.await(testbed.Consumer, owners, "ben ben ben")
	s.await(testbed.Consumer, teamVersions, "1.1.0 1.1.0 1.1.0")
	bind(s.t, s.bed, testbed.Consumer2, "disks")
	kubectl(s.t, s.bed, testbed.Consumer2, "wait", "--for=condition=Ready", "disk/archive")
}

func everyKindWorks(s shell) {
	s.t.Helper()
	s.run(testbed.Provider, "krop run operation/census; krop rollback package/teams; krop rollout status package/teams")
	const onHost = "kubectl get configmaps -l krop.opendefense.cloud/blueprint=teams -o jsonpath='{.items[*].data.version}'"
	s.await(testbed.Host, onHost, "1.0.0 1.0.0 1.0.0")
	s.run(testbed.Provider, "testdata/package.sh teams '^1' | kubectl apply -f -")
	s.await(testbed.Host, onHost, "1.1.0 1.1.0 1.1.0")
}

// everything is all instances, and all objects of the release's own kinds. It fails if a kind has none.
func (d releasedData) everything(t *testing.T, bed *fixture.Bed) objects {
	t.Helper()
	found := list(t, bed, testbed.Consumer, "", projects, disks, projects.GroupVersion().WithResource("teams"))
	for _, plural := range d.plurals {
		maps.Copy(found, list(t, bed, testbed.Consumer, "", projects.GroupVersion().WithResource(plural)))
	}
	files, err := filepath.Glob(filepath.Join(checkoutOf(t, d.release), "manifests", "crd", "*.yaml"))
	must(t, err)
	for _, file := range files {
		user, plural := testbed.Provider, decoded[apiextensionsv1.CustomResourceDefinition](t, file).Spec.Names.Plural
		if plural == "usages" {
			user = testbed.Consumer
		}
		ofKind := list(t, bed, user, "", v1alpha1.GroupVersion.WithResource(plural))
		if len(ofKind) == 0 {
			t.Fatalf("there are no %s", plural)
		}
		maps.Copy(found, ofKind)
	}
	return found
}

// keptBy fails if a field has changed or gone, or if there is a new object, such as a revision, a run or an orphan.
func (o objects) keptBy(after objects) error {
	was, is := sets.New[string](), sets.New[string]()
	for name, object := range o {
		addFields(was, name, object.Object)
	}
	for name, object := range after {
		if o[name] == nil {
			return fmt.Errorf("the upgrade has created %s", name)
		}
		addFields(is, name, object.Object)
	}
	if broken := lost(was, is); len(broken) > 0 {
		return errors.New(strings.Join(broken, "\n"))
	}
	return nil
}

// incidental fields record a write, or are for people.
var incidental = regexp.MustCompile(`\.(resourceVersion|managedFields|lastTransitionTime|message)$`)

// addFields adds "PATH is VALUE" for each leaf of decoded JSON. Conditions are told apart by their type.
func addFields(fields sets.Set[string], path string, value any) {
	if incidental.MatchString(path) {
		return
	}
	switch value := value.(type) {
	case values:
		for name, field := range value {
			addFields(fields, path+"."+name, field)
		}
	case []any:
		for i, element := range value {
			key := fmt.Sprint(i)
			if condition, is := element.(values); is && strings.HasSuffix(path, ".conditions") {
				key = fmt.Sprint(condition["type"])
			}
			addFields(fields, path+"["+key+"]", element)
		}
	default:
		if duration, err := time.ParseDuration(fmt.Sprint(value)); err == nil && strings.HasSuffix(path, ".timeout") {
			value = duration // 2h is written back as 2h0m0s
		}
		fields.Insert(fmt.Sprintf("%s is %v", path, value))
	}
}
