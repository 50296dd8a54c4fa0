package absence

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/internal/migrate"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/test/testbed"
)

func migrateCommand(file string, more ...string) []string {
	return append([]string{"krop", "migrate", "--file", file, "--host-kubeconfig", bed.Kubeconfig(testbed.Host)}, more...)
}

// refused runs kubectl, which has to fail and to say all of the texts.
func (s scene) refused(user testbed.User, input string, args []string, texts ...string) string {
	s.Helper()
	output, err := bed.Kubectl(user).RunWithInput(s.Context(), input, args...)
	for _, text := range texts {
		if err == nil || !strings.Contains(output.Stdout+output.Stderr, text) {
			s.Fatalf("%v: want a failure with %q, got %v\n%s", args, text, err, output.Stdout)
		}
	}
	return output.Stdout + output.Stderr
}

// paste runs a printed command in a shell, in the workspace of a user.
func (s scene) paste(as, in testbed.User, output, beginning string) {
	s.Helper()
	_, rest, found := strings.Cut(output, beginning)
	if !found {
		s.Fatalf("no %q in %s", beginning, output)
	}
	rest, _, _ = strings.Cut(rest, "\n")
	config, err := bed.Config(in)
	must(s.T, err)
	shell := exec.CommandContext(s.Context(), "sh", "-c", beginning+rest+" --server="+config.Host)
	shell.Env = bed.Kubectl(as).Command(s.Context()).Env
	if said, err := shell.CombinedOutput(); err != nil {
		s.Fatalf("%s: %v", said, err)
	}
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// migrateWithCrashes ends a migration after each write that it makes for the first time, and runs it again. As in a crash, the
// answer is lost, and the file stays as it was at that moment.
func (s scene) migrateWithCrashes(file string, seen sets.Set[string]) error {
	for {
		ctx, crash := context.WithCancel(s.Context())
		var left []byte
		interrupt := func(next http.RoundTripper) http.RoundTripper {
			return roundTripper(func(r *http.Request) (*http.Response, error) {
				answer, err := next.RoundTrip(r)
				write := r.Method + " " + r.URL.Path
				if err != nil || r.Method == http.MethodGet || r.URL.Query().Has("dryRun") || answer.StatusCode >= 300 || seen.Has(write) && r.Method != http.MethodPost {
					return answer, err
				}
				if seen.Insert(write); r.Method == http.MethodPost { // the next update is of another object
					maps.DeleteFunc(seen, func(earlier string, _ sets.Empty) bool { return strings.HasPrefix(earlier, "PUT "+r.URL.Path) })
				}
				if left, err = os.ReadFile(file); err != nil {
					s.Errorf("%s before anything was saved: %v", write, err)
				}
				crash()
				return nil, errors.Join(ctx.Err(), answer.Body.Close())
			})
		}
		provider, err := bed.Config(s.provider)
		must(s.T, err)
		host, err := bed.Config(testbed.Host)
		must(s.T, err)
		provider.Wrap(interrupt)
		host.Wrap(interrupt)
		err = migrate.Run(ctx, migrate.Config{
			SetupConfig: kcp.SetupConfig{REST: provider, KropUser: "krop"}, Host: host, File: file, Apply: true, Patience: patience, Out: io.Discard,
		})
		if crash(); left == nil {
			return err
		}
		must(s.T, os.WriteFile(file, left, 0o600))
	}
}

func TestLongAMigrationKeepsEveryChildWhereverItIsInterrupted(t *testing.T) {
	s, file := newUnprepared(t, "moving"), filepath.Join(t.TempDir(), "saved.json")
	s.apply(s.provider, oldCRD)
	s.publishOld(oldBlueprint)
	s.composeOld("a", time.Time{})
	s.composeOld("b", time.Now())
	before := s.labelled("old")
	if len(before) != 6 {
		t.Fatalf("children: %v", before)
	}

	plan := s.refused(s.provider, "", migrateCommand(file, "--apply"), "krop-controller was running", "claim on namespaces", "keep configmaps default/a-near")
	s.refused(s.provider, "", []string{"krop", "prepare"}, "naming conflict", "krop migrate")
	s.composeOld("b", time.Time{})
	s.paste(s.consumer, s.consumer, plan, "kubectl patch")
	s.kubectl(s.provider, migrateCommand(file)...)
	if _, err := os.Stat(file); err == nil {
		t.Fatal("a plan has written the file")
	}

	writes := sets.New[string]()
	locked := s.migrateWithCrashes(file, writes)
	s.refused(s.provider, "", []string{"krop", "prepare"}, kcp.UnlockCommand)
	s.paste(testbed.Admin, s.provider, fmt.Sprint(locked), "kubectl annotate")
	must(t, s.migrateWithCrashes(file, writes))
	if writes.Len() < len(before) {
		t.Errorf("it was only interrupted after %v", sets.List(writes))
	}
	s.awaitLabelled("old", before)
	s.awaitLabelled("lastReconciled", nil)

	// The files that users had before still apply, without conflicts, and can remove a field.
	_, err := bed.Kubectl(s.provider).Apply(t.Context(), strings.Replace(oldBlueprint, "${far.data}", "${near.data}", 1), "--server-side", "--field-manager=test")
	must(t, err)
	_, err = bed.Kubectl(s.consumer).Apply(t.Context(), crate("a", "", "data: {new: x}"), "--server-side", "--field-manager=test")
	must(t, err)
	s.kubectl(s.consumer, "annotate", "crate/b", v1alpha1.AnnotationKeptNames+"-")
	s.apply(s.consumer, crate("b", "", "data: {new: x}"))
	s.awaitLabelled("new", before)

	s.restartAndCollect()
	s.apply(s.consumer, crate("a", "", "data: {last: x}"))
	s.apply(s.consumer, crate("b", "", "data: {last: x}"))
	s.awaitLabelled("last", before)
	s.awaitOrphans()
	s.kubectl(s.consumer, "get", "secret/a", "secret/b")

	s.kubectl(s.consumer, "delete", "crates", "--all")
	s.kubectl(s.provider, migrateCommand(file, "--apply")...)
	s.awaitLabelled("last", nil)
	s.awaitLabelled("old", nil)
}

// restartAndCollect restarts kcp and krop, and waits until each has deleted an object whose owner doesn't exist.
func (s scene) restartAndCollect() {
	s.Helper()
	const absent = "11111111-1111-1111-1111-111111111111"
	list, err := s.client(s.provider, configMaps).List(s.Context(), metav1.ListOptions{LabelSelector: v1alpha1.LabelNode})
	must(s.T, err)
	bait, labels := &list.Items[0], list.Items[0].GetLabels()
	labels[v1alpha1.LabelInstanceUID] = absent
	bait.SetLabels(labels)
	bait.SetName("bait")
	bait.SetResourceVersion("")
	bait.SetManagedFields(nil)
	whileDown(s.T, func() {
		_, err := s.client(s.provider, configMaps).Namespace("default").Create(s.Context(), bait, metav1.CreateOptions{FieldManager: v1alpha1.FieldManagerPrefix + absent})
		must(s.T, err)
		bed.KCP.Kill()
		must(s.T, bed.KCP.Start(context.Background()))
	}, "--orphan-grace-period=1s")
	s.apply(s.consumer, `{apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: bait, ownerReferences: [{apiVersion: v1, kind: Secret, name: none, uid: `+absent+`}]}}`)
	for _, user := range []testbed.User{s.provider, s.consumer} {
		eventually(s.T, "garbage is collected at "+string(user), func() error {
			if _, err := s.client(user, configMaps).Namespace("default").Get(s.Context(), "bait", metav1.GetOptions{}); !apierrors.IsNotFound(err) {
				return errors.Join(errors.New("the bait is not gone"), err)
			}
			return nil
		})
	}
}

func TestLongAMigrationAsksBeforeChangesAndHandsChildrenToTheirInstanceAlone(t *testing.T) {
	t.Parallel()
	s, file := newUnprepared(t, "asked"), filepath.Join(t.TempDir(), "saved.json")
	s.exportStored("ResourceGraphDefinition", v1alpha1.GroupVersion.Group, "Cluster")
	s.bindOld(s.provider, "resourcegraphdefinitions."+v1alpha1.GroupVersion.Group)
	s.publishOld(strings.Replace(oldBlueprint, `"${schema.metadata.name}-near"`, `"${schema.metadata.uid}"`, 1))
	s.composeOld("a", time.Time{})
	kept := s.labelled("old").without("a-near")

	s.refused(s.provider, "", []string{"krop", "migrate", "--file", file, "--workspace=root:nowhere"}, "--host-kubeconfig", "cannot be bound")
	s.paste(s.consumer, s.consumer, s.refused(s.provider, "", migrateCommand(file), "To do first"), "kubectl patch")
	s.refused(s.provider, "", migrateCommand(file, "--apply"), "reads metadata.uid", "gets a new child", "no longer needs configmaps default/a-near")
	stop := s.keepFinalizer()
	s.refused(s.provider, "", migrateCommand(file, "--apply", "--accept-changes"), "a controller is running")
	stop()
	s.kubectl(s.provider, migrateCommand(file, "--apply", "--accept-changes")...)
	s.kubectl(s.consumer, "get", "configmap/a-near")

	// krop-controller's names are the same for all namespaces.
	names := s.kubectl(s.consumer, "get", "crate/a", `-o=go-template={{index .metadata.annotations "`+v1alpha1.AnnotationKeptNames+`"}}`)
	twin := strings.Replace(crate("a", fmt.Sprintf("%s: %q", v1alpha1.AnnotationKeptNames, names), "data: {twin: x}"), "default", "other", 1)
	s.kubectl(s.consumer, "create", "namespace", "other")
	s.refused(s.consumer, twin, []string{"create", "-f", "-"}, "Conflict")
	now := s.labelled("old")
	for name, uid := range kept {
		if now[name] != uid {
			t.Errorf("%s is %q, want %s", name, now[name], uid)
		}
	}
}

// migrateAgainst creates the instance a again before the first attempts to publish, as a GitOps tool might. It leaves the first
// version of the file in a copy that ends in .first.
func (s scene) migrateAgainst(file string, attempts int) error {
	provider, err := bed.Config(s.provider)
	must(s.T, err)
	host, err := bed.Config(testbed.Host)
	must(s.T, err)
	provider.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return roundTripper(func(r *http.Request) (*http.Response, error) {
			_ = os.Link(file, file+".first") // fails before and after the first time
			if r.Method == http.MethodPatch && strings.HasSuffix(r.URL.Path, "/apiexports/"+oldExport) && attempts > 0 {
				attempts--
				s.apply(s.consumer, crate("a", "", "data: {old: again}"))
			}
			return next.RoundTrip(r)
		})
	})
	return migrate.Run(s.Context(), migrate.Config{
		SetupConfig: kcp.SetupConfig{REST: provider, KropUser: "krop"}, Host: host, File: file, Apply: true, AcceptChanges: true, Patience: patience, Out: io.Discard,
	})
}

// withoutLastInstance writes a copy of a migration's file.
func (s scene) withoutLastInstance(file string) string {
	text, err := os.ReadFile(file)
	must(s.T, err)
	var content map[string]any
	must(s.T, json.Unmarshal(text, &content))
	api := content["apis"].([]any)[0].(map[string]any)
	instances := api["instances"].([]any)
	api["instances"] = instances[:len(instances)-1]
	text, err = json.Marshal(content)
	must(s.T, errors.Join(err, os.WriteFile(file+".short", text, 0o600)))
	return file + ".short"
}

func TestLongAMigrationLosesNoInstanceToRulesConsumersOrAnOlderFile(t *testing.T) {
	t.Parallel()
	s, file := newUnprepared(t, "returning"), filepath.Join(t.TempDir(), "saved.json")
	s.exportStored("ResourceGraphDefinition", v1alpha1.GroupVersion.Group, "Cluster")
	s.bindOld(s.provider, "resourcegraphdefinitions."+v1alpha1.GroupVersion.Group)
	s.publishOld(oldBlueprint)
	s.composeOld("a", time.Time{})
	s.composeOld("b", time.Time{})
	s.composeOld("c", time.Time{})
	before := s.labelled("old")
	s.paste(s.consumer, s.consumer, s.refused(s.provider, "", migrateCommand(file), "To do first"), "kubectl patch")

	hook := httptest.NewTLSServer(http.NotFoundHandler())
	defer hook.Close()
	for _, resource := range []string{"crates", "others"} {
		rule := `{apiGroups: [test.example.org], apiVersions: ["*"], operations: [CREATE, DELETE], resources: [` + resource + `]}`
		for kind, content := range map[string]string{
			"ValidatingAdmissionPolicy":        `spec: {matchConstraints: {resourceRules: [` + rule + `]}, validations: [{expression: "false"}]}`,
			"ValidatingAdmissionPolicyBinding": `spec: {policyName: ` + resource + `, validationActions: [Deny]}`,
			"MutatingWebhookConfiguration": `webhooks: [{name: hook.example.org, sideEffects: None, admissionReviewVersions: [v1],
  clientConfig: {url: "` + hook.URL + `"}, rules: [` + rule + `]}]`,
		} {
			s.apply(s.provider, fmt.Sprintf(`{apiVersion: admissionregistration.k8s.io/v1, kind: %s, metadata: {name: %s}, %s}`, kind, resource, content))
		}
	}
	rules := []string{"validatingadmissionpolicybinding/crates", "mutatingwebhookconfiguration/crates"}
	s.refused(s.provider, "", migrateCommand(file, "--apply", "--accept-changes"), append(rules, migrate.ErrBlocked.Error())...)
	s.kubectl(s.provider, append([]string{"delete"}, rules...)...)

	if err := s.migrateAgainst(file, 10); err == nil || !strings.Contains(err.Error(), fmt.Sprintf("default/a in workspace %s (%s) was created", s.consumer.Workspace(), s.cluster)) {
		t.Errorf("against a consumer that never stops: got %v", err)
	}
	older := s.withoutLastInstance(file + ".first")
	s.refused(s.provider, "", migrateCommand(older, "--apply"), "is behind", "no longer stores Crate default/b", "c-near (consumer) was handed over", "(host) was handed over")
	must(t, s.migrateAgainst(older, 1))

	// An instance that no file has takes its children by the ends of their names.
	var hashes []string
	for name := range before {
		if strings.HasPrefix(name, s.cluster+"-c-") {
			hashes = append(hashes, name[strings.LastIndex(name, "-")+1:])
		}
	}
	s.apply(s.consumer, crate("c", fmt.Sprintf("%s: %q", v1alpha1.AnnotationKeptNames, strings.Join(hashes, ",")), "data: {old: x}"))
	s.awaitLabelled("old", before)
	if got := s.kubectl(s.consumer, "get", "crate/a", "crate/b", "-o=jsonpath={.items[*].spec.data.old}"); got != "again x" {
		t.Errorf("the instances have %q", got)
	}

	s.kubectl(s.consumer, "delete", "crate/b")
	s.refused(s.provider, "", migrateCommand(file+".first", "--apply"), "is behind")
	s.refused(s.provider, "", migrateCommand(file, "--apply"), "All children of Crate default/b")
}

func TestLongAnExportIsNotTakenOverWhileKcpStoresInstances(t *testing.T) {
	t.Parallel()
	s := newUnprepared(t, "stored")
	s.exportStored("Crate", crates.Group, "Namespaced")
	s.bindOld(s.consumer, oldExport)
	must(t, bed.PrepareProvider(t.Context(), s.provider))
	s.apply(s.consumer, crate("a", "", ""))
	s.kubectl(s.provider, "label", "apiexport", oldExport, v1alpha1.LabelBlueprint+"=crates")

	s.refused(s.provider, oldBlueprint, []string{"apply", "-f", "-"}, "Conflict", "krop migrate")
	s.kubectl(s.consumer, "delete", "crate/a")
	s.apply(s.provider, oldBlueprint)
}
