package integration

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/internal/check"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

// runsKrop runs a command of krop, which has to end in a certain way and to print something.
func (a actor) runsKrop(succeeds bool, want string, args ...string) {
	a.t.Helper()
	output, err := bed.Kubectl(a.user).Run(a.t.Context(), append([]string{"krop"}, args...)...)
	if (err == nil) != succeeds || !strings.Contains(output.Stdout+output.Stderr, want) {
		a.t.Fatalf("krop %v as %s: %v, want success=%t and %q in\n%s", args, a.user, err, succeeds, want, output.Stdout)
	}
}

// TestCommandsShowAndDeleteAnOrphan follows an instance whose namespace is deleted while krop is down.
func TestCommandsShowAndDeleteAnOrphan(t *testing.T) {
	alone(t)
	provider, admin := newProvider(t, "cli-orphans"), as(t, testbed.Admin)
	consumer := newConsumerOf(t, "cli-orphaned", provider.user)
	consumer.kubectl("create", "namespace", "team")
	wanted := bundle("homeless", nil)
	wanted.SetNamespace("team")
	made, err := consumer.Resource(bundles).Namespace("team").Create(t.Context(), wanted, metav1.CreateOptions{})
	must(t, err)
	provider.runsKrop(true, `"items": []`, "orphans", "-o", "json")

	must(t, bed.Krop.Stop())
	t.Run("without an Orphan it is a difference", func(t *testing.T) {
		as(t, consumer.user).kubectl("delete", "namespace", "team", "--timeout=60s")
		wantDifference(t, check.NoNamespace, "bundles.test.example.org team/homeless")
	})
	must(t, bed.Krop.Start(t.Context()))
	report, err := bed.Settled(t.Context())
	must(t, err)
	var list v1alpha1.OrphanList
	must(t, json.Unmarshal([]byte(provider.kubectl("krop", "orphans", "-o", "json")), &list))
	if len(list.Items) != 1 || list.Items[0].Spec.Instance.UID != made.GetUID() || !strings.Contains(report.String(), list.Items[0].Name) {
		t.Fatalf("krop orphans lists %+v, and krop check\n%s", list.Items, report)
	}
	name := "orphan/" + list.Items[0].Name

	provider.runsKrop(true, "its namespace is missing", "orphans", "--blueprint=bundles")
	provider.runsKrop(true, "No orphans", "orphans", "--blueprint=others")
	admin.runsKrop(true, name, "orphans", "--all-providers", "-o", "name")
	provider.runsKrop(false, "orbidden", "orphans", "--all-providers")
	consumer.runsKrop(false, "krop bootstrap", "orphans")
	eventually(t, "its consumer is told", func() error {
		if said := consumer.kubectl("krop", "why", "bundle/homeless", "-n", "team"); !strings.Contains(said, "is orphaned") {
			return fmt.Errorf("krop why says %s", said)
		}
		return nil
	})

	theOffers(t).runsKrop(false, "not found", "orphans", "delete", name)
	provider.runsKrop(false, "mistyped", "orphans", "delete", name, "mistyped")
	provider.runsKrop(true, "would be deleted: instance team/homeless", "orphans", "delete", name, "--dry-run")
	if kept := provider.kubectl("get", name, "-o", "jsonpath={.metadata.deletionTimestamp}"); kept != "" {
		t.Fatalf("the orphan is being deleted since %s", kept)
	}
	provider.runsKrop(true, name+" deleted", "orphans", "delete", name)
	must(t, nothingOf(made, provider))
}

func TestCheckNamesHostChildrenOfALostStorage(t *testing.T) {
	t.Parallel()
	host := theHost(t)
	host.kubectl("create", "configmap", "of-a-lost-storage")
	defer host.delete(configMaps, "of-a-lost-storage")
	host.kubectl("label", "configmap", "of-a-lost-storage", v1alpha1.LabelInstanceUID+"=lost", v1alpha1.LabelInstallation+"=lost",
		v1alpha1.LabelProviderCluster+"="+theOffers(t).cluster())
	wantDifference(t, check.Orphaned, "configmaps default/of-a-lost-storage")
}

func wantDifference(t *testing.T, problem check.Problem, object string) {
	t.Helper()
	report, err := bed.Check(t.Context(), "--wait=0s")
	must(t, err)
	if !slices.ContainsFunc(report.Differences, func(d check.Difference) bool { return d.Problem == problem && d.Object == object }) {
		t.Errorf("want %s of %s in\n%s", problem, object, report)
	}
}
