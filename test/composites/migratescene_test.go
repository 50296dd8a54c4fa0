package composites

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/internal/migrate"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/test/testbed"
)

// crossplaneLeader is locked by the test in which Crossplane seems to run. All migrations on the host would wait for it.
var crossplaneLeader sync.RWMutex

// migrateScene has running resources below a composite, as Crossplane leaves them.
type migrateScene struct {
	*handoverScene
	file string
	// composite controls the resources, and source is what the provider names. Both are TYPE/NAME.
	composite, source string
	before            string
}

const migrateCRD = `{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: %[3]ss.%[1]s}, spec: {
  group: %[1]s, scope: %[4]s, names: {kind: %[2]s, plural: %[3]ss},
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}`

func newMigrateScene(t *testing.T, name, instanceScope string, scope v1alpha1.CompositeScope) *migrateScene {
	s := &migrateScene{handoverScene: newHandoverScene(t, name, instanceScope, scope), file: filepath.Join(t.TempDir(), "migration.json")}
	refs := fmt.Sprintf(`resourceRefs: [{apiVersion: %[1]s/v1, kind: Database, name: %[2]s-database}, {apiVersion: %[1]s/v1, kind: User, name: %[2]s-user},
  {apiVersion: %[1]s/v1, kind: Grant, name: %[2]s-grant}], compositionRef: {name: ledgers}, compositionRevisionRef: {name: ledgers-1}, compositionUpdatePolicy: Automatic`, s.group, name)
	switch {
	case scope != v1alpha1.CompositeLegacyCluster:
		s.composite = s.addComposite("Ledger", instanceScope, name, "crossplane: {"+refs+"}")
	case instanceScope == "Cluster":
		s.composite = s.addComposite("Ledger", "Cluster", name, refs)
	default:
		s.composite = s.addComposite("XLedger", "Cluster", name, refs+", writeConnectionSecretToRef: {namespace: default, name: "+name+"-details}")
		s.addClaim("Ledger", s.composite)
		s.patch(s.source, "spec: {writeConnectionSecretToRef: {name: "+name+"-app}}")
		for secret, owner := range map[string]string{name + "-details": s.composite, name + "-app": s.source} {
			s.host.apply("apiVersion: v1\nkind: Secret\nstringData: {password: not-for-the-file}\nmetadata: {name: " + secret + ", " + s.ownedBy(owner) + "}")
		}
	}
	s.source = cmp.Or(s.source, s.composite)
	for key := range s.record.Objects {
		s.compose(s.composite, s.resource(key), key)
	}
	uid := s.host.run("get -o jsonpath={.metadata.uid} " + s.composite)
	s.patch(s.resource("user"), "spec: {writeConnectionSecretToRef: {name: "+uid+"}}")
	s.before = s.state()
	return s
}

func (s *migrateScene) resource(key string) string {
	return key + "s." + s.group + "/" + s.name + "-" + key
}

func (s *migrateScene) patch(object, patch string) {
	s.t.Helper()
	_, err := bed.Kubectl(testbed.Host).Run(s.t.Context(), "patch", object, "--type=merge", "-p", patch)
	must(s.t, err)
}

// add defines a kind, and creates an object of it.
func (s *migrateScene) add(group, kind, scope, rest string) string {
	s.host.apply("---\n" + fmt.Sprintf(migrateCRD, group, kind, strings.ToLower(kind), scope))
	s.host.await("api-resources --api-group="+group, " "+kind+"\n")
	return strings.Fields(s.host.pipe("apiVersion: "+group+"/v1\nkind: "+kind+"\n"+rest, "create -o name -f -"))[0] // a warning follows
}

func (s *migrateScene) addComposite(kind, scope, name, spec string) string {
	return s.add(s.name+".example.org", kind, scope, fmt.Sprintf(`
metadata: {name: %s, labels: {crossplane.io/composite: %s}, finalizers: [composite.apiextensions.crossplane.io]}
spec: {comment: old, %s}
status: {id: %s, conditions: [{type: Synced, status: "True", reason: ReconcileSuccess}]}`, name, s.name, spec, s.record.Status["id"]))
}

func (s *migrateScene) addClaim(kind, composite string) {
	s.source = s.add(s.name+".example.org", kind, "Namespaced", `
metadata: {name: books, finalizers: [finalizer.apiextensions.crossplane.io]}
spec: {comment: old, compositeDeletePolicy: Background, resourceRef: {`+s.reference(composite)+`}}`)
	s.patch(composite, "spec: {claimRef: {namespace: default, "+s.reference(s.source)+"}}")
}

func (s *migrateScene) reference(object string) string {
	f := strings.Split(s.host.run("get -o jsonpath={.apiVersion},{.kind},{.metadata.name},{.metadata.uid} "+object), ",")
	return fmt.Sprintf("apiVersion: %s, kind: %s, name: %s, uid: %s", f[0], f[1], f[2], f[3])
}

func (s *migrateScene) ownedBy(owner string) string {
	return "ownerReferences: [{controller: true, blockOwnerDeletion: true, " + s.reference(owner) + "}]"
}

func (s *migrateScene) compose(owner, object, key string) {
	s.patch(object, "metadata: {annotations: {crossplane.io/composition-resource-name: "+key+"}, "+s.ownedBy(owner)+"}")
}

// editBlueprint replaces texts in its spec, as JSON.
func (s *migrateScene) editBlueprint(replacements ...string) {
	spec := strings.NewReplacer(replacements...).Replace(s.provider.run("get -o jsonpath={.spec} rgd/" + s.name))
	s.provider.apply(`{"apiVersion":"krop.opendefense.cloud/v1alpha1","kind":"ResourceGraphDefinition","metadata":{"name":"` + s.name + `"},"spec":` + spec + `}`)
	s.provider.run("krop rollout status --timeout=2m rgd/" + s.name)
}

func (s *migrateScene) command(flags string) string {
	return "krop migrate --from crossplane --timeout=2m --host-kubeconfig " + bed.Kubeconfig(testbed.Host) + " --file " + s.file + " " + flags
}

func (s *migrateScene) named() string { return s.source + " --to " + s.consumer.user.Workspace() }

func (s *migrateScene) migrate(flags string, want ...string) {
	s.t.Helper()
	crossplaneLeader.RLock()
	defer crossplaneLeader.RUnlock()
	s.provider.run(s.command(flags), want...)
}

// marks is all that a migration changes of the objects on the host.
func (s *migrateScene) marks() string {
	return s.host.run("get -o jsonpath={.items[*].metadata['uid','labels','annotations','finalizers','ownerReferences']} " +
		strings.Join([]string{s.source, s.composite, s.resource("database"), s.resource("user"), s.resource("grant")}, " "))
}

func (s *migrateScene) refuses(flags, want string) {
	s.t.Helper()
	before := s.marks()
	s.provider.fails("", s.command(flags+" --apply"), want, "changed nothing")
	contains(s.t, s.marks(), before)
}

// awaitCollector returns once the garbage collector watches the composite's kind. Until then it sees no deletion, and only looks for
// an owner again after a backoff of up to minutes.
func (s *migrateScene) awaitCollector() {
	s.t.Helper()
	version, kind, _ := strings.Cut(s.host.run("get -o jsonpath={.apiVersion},{.kind} "+s.composite), ",")
	probe := "apiVersion: " + version + "\nkind: " + kind + "\nmetadata: {name: probe}"
	s.host.apply(probe)
	s.host.pipe(probe, "delete --cascade=foreground --timeout=2m -f -")
}

// deleteOld waits until the garbage collector has deleted another dependent of the composite.
func (s *migrateScene) deleteOld(what string) {
	s.t.Helper()
	s.awaitCollector()
	s.host.apply("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: " + s.name + ", " + s.ownedBy(s.composite) + "}")
	s.host.run("delete --timeout=3m " + what)
	s.host.await("get configmap "+s.name, "NotFound")
	for key := range s.record.Objects {
		if got := s.get(key, "{.metadata.deletionTimestamp}{.metadata.ownerReferences}"); got != "" {
			s.t.Errorf("the %s has %s", key, got)
		}
	}
}

// afterWrite calls a function after each request that has changed something, and loses the answer.
type afterWrite struct {
	http.RoundTripper
	call func()
}

func (a afterWrite) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := a.RoundTripper.RoundTrip(request)
	if err != nil || request.Method == http.MethodGet || response.StatusCode >= http.StatusBadRequest || request.URL.Query().Has("dryRun") ||
		strings.HasSuffix(request.URL.Path, "reviews") {
		return response, err
	}
	a.call()
	return nil, errors.Join(context.Canceled, response.Body.Close())
}

// killAtEachWrite repeats a migration until it ends. Each run makes one write, and leaves the file as it was at that moment.
func (s *migrateScene) killAtEachWrite(what migrate.Crossplane) (writes int) {
	s.t.Helper()
	crossplaneLeader.RLock()
	defer crossplaneLeader.RUnlock()
	for ; writes < 100; writes++ {
		ctx, kill := context.WithCancel(s.t.Context())
		var file string
		connect := func(user testbed.User) *rest.Config {
			config, err := bed.Config(user)
			must(s.t, err)
			config.Wrap(func(next http.RoundTripper) http.RoundTripper {
				return afterWrite{next, func() { file = read(s.t, s.file); kill() }}
			})
			return config
		}
		config := migrate.Config{Host: connect(testbed.Host), File: s.file, Apply: true, Patience: patience, Out: s.t.Output()}
		config.REST, config.Home = connect(s.provider.user), kcp.DefaultHome.String()
		err := what.Run(ctx, config)
		if kill(); file == "" {
			must(s.t, err)
			return writes
		}
		must(s.t, os.WriteFile(s.file, []byte(file), 0o600))
	}
	s.t.Fatal("the migration repeats a write")
	return writes
}
