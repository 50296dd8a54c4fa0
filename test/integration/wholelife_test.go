package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const baselineBlueprint = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: baselines}
spec:
  schema: {group: %s, apiVersion: %s, kind: Baseline, scope: Cluster, spec: {level: string | default="low"}}
  defaultInstance: {name: default}
  resources:
  - {id: rules, template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: rules}, data: {level: "${schema.spec.level}"}}}
  - {id: role, template: {apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: baseline}}}
`

// hears waits until a command of kubectl prints this among other things, whether it succeeds or not.
func (a actor) hears(want string, args ...string) {
	a.t.Helper()
	eventually(a.t, strings.Join(args, " "), func() error {
		if output, err := bed.Kubectl(a.user).Run(a.t.Context(), args...); !strings.Contains(output.Stdout+output.Stderr, want) {
			return fmt.Errorf("got %q and %v, want %q", output.Stdout, err, want)
		}
		return nil
	})
}

func TestADefaultInstanceComesAndGoesWithTheBinding(t *testing.T) {
	t.Parallel()
	p := newPlainly(t, "furnished")
	baselines, blueprint := p.layer("Baseline"), fmt.Sprintf(baselineBlueprint, bundles.Group, bundles.Version)
	level := []string{"get", "configmap/rules", "--ignore-not-found", "-o=jsonpath={.data.level}"}
	eventually(t, "the blueprint is accepted", func() error { return p.provider.tryApply(blueprint) })
	p.provider.awaitPublished("baselines")

	must(t, bed.ShowExports(t.Context(), p.provider.user, p.consumer.user))
	p.consumer.runsKrop(true, "Binding creates Baseline/default", "catalog", p.provider.user.Workspace())
	page := openUI(t, p.consumer.user, "--catalog", p.provider.user.Workspace())
	page.Text("Binding creates Baseline/default")
	page.Press("button", "Claims Baseline")
	page.Text("krop creates Baseline/default in your workspace")

	must(t, bindLayer(t.Context(), p.consumer.user, baselines, "configmaps"))
	p.provider.hears("is rejected in 1 workspace", "get", "rgd/baselines", "-o=jsonpath={.status.conditions}")
	p.consumer.hears("configmaps", "get", "events", "--field-selector=reason="+v1alpha1.ReasonDefaultInstanceRejected)
	p.consumer.runsKrop(true, "krop creates Baseline/default", "bind", p.provider.user.Workspace()+":"+baselines.export(), "--accept=configmaps")
	p.consumer.prints("low", level...)
	p.provider.hears("each workspace that binds", "get", "rgd/baselines", "-o=jsonpath={.status.conditions}")

	// Without the claim, a child whose deletion has taken a while stays absent. With it, krop sees that the workspace lives.
	api := p.provider.user.Workspace() + ":" + baselines.export()
	p.consumer.runsKrop(true, "logicalclusters", "bind", api, "--reject=logicalclusters.core.kcp.io")
	p.consumer.kubectl("patch", "clusterrole/baseline", "--type=merge", `-p={"metadata": {"finalizers": ["example.org/slow"]}}`)
	p.consumer.kubectl("delete", "clusterrole/baseline", "--wait=false")
	reasons := []string{"get", "baseline/default", "-o=jsonpath={.status.composition.resources[*].reason}"}
	p.consumer.hears(v1alpha1.ReasonWaitsForFinalizers, reasons...)
	time.Sleep(3 * time.Second) // the wait is four times as long
	p.consumer.kubectl("patch", "clusterrole/baseline", "--type=merge", `-p={"metadata": {"finalizers": null}}`)
	p.consumer.hears(v1alpha1.ReasonRecreationDelayed, reasons...)
	p.consumer.runsKrop(true, "logicalclusters", "bind", api, "--accept=logicalclusters.core.kcp.io")
	p.consumer.prints("baseline", "get", "clusterrole/baseline", "--ignore-not-found", "-o=jsonpath={.metadata.name}")

	p.consumer.kubectl("patch", "baseline/default", "--type=merge", `-p={"metadata": {"annotations": null}, "spec": {"level": "high"}}`)
	p.consumer.prints("high", level...)
	p.consumer.hears("It goes with the APIBinding", "delete", "baseline/default", "--dry-run=server")

	p.provider.applies(strings.Replace(blueprint, "  defaultInstance: {name: default}\n", "", 1))
	p.consumer.hears("deleted (server dry run)", "delete", "baseline/default", "--dry-run=server")
	p.provider.applies(blueprint)
	p.consumer.hears("It goes with the APIBinding", "delete", "baseline/default", "--dry-run=server")
	p.consumer.prints("high", level...)

	p.consumer.kubectl("delete", "apibindings", "--all", "--timeout=2m")
	p.consumer.prints("", level...)
	must(t, bindLayer(t.Context(), p.consumer.user, baselines))
	p.consumer.prints("low", level...)
	p.provider.kubectl("annotate", "rgd/baselines", v1alpha1.AnnotationForceDelete+"=true")
	p.provider.kubectl("delete", "rgd/baselines", "--timeout=2m")
	p.consumer.prints("", level...)
}

func TestALastStepRunsWhenTheNamespaceAParentOrTheBindingIsDeleted(t *testing.T) {
	t.Parallel()
	p := newPlainly(t, "last-steps")
	p.offer("Store", `
    {id: disk, target: provider, holdsData: true, template: {apiVersion: v1, kind: ConfigMap,
      metadata: {namespace: default, name: disk, labels: {disk: "${schema.spec.place}"}}, data: {of: "${schema.spec.place}"}}},
    {id: last, target: provider, beforeDeletion: {timeout: 10m}, readyWhen: ["${'done' in last.data && 1 / int(last.data.done) == 1}"],
      template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: last, labels: {last: "${schema.spec.place}"}}, data: "${disk.data}"}}`)
	p.offer("Shop", fmt.Sprintf("{id: store, template: {apiVersion: %s, kind: Store, metadata: {name: nested}, spec: {place: parent}}}", bundles.GroupVersion()))
	holds := func(want, selector string) {
		t.Helper()
		p.provider.prints(want, "get", "configmaps", "-l="+selector, "-o=jsonpath={.items[*].data.of}")
	}
	finish := func(place, done string) {
		t.Helper()
		holds(place, "last="+place)
		holds(place, "disk="+place)
		p.provider.kubectl("patch", strings.TrimSpace(p.provider.kubectl("get", "configmaps", "-l=last="+place, "-o=name")), `-p={"data": {"done": "`+done+`"}}`)
	}
	p.consumer.kubectl("create", "namespace", "doomed")
	must(t, p.order("Store", "doomed", "namespace", ""))
	must(t, p.order("Shop", "default", "", ""))
	must(t, p.order("Store", "default", "binding", ""))
	holds("", "last")

	p.consumer.kubectl("delete", "namespace/doomed", "shop/a", "--wait=false")
	p.consumer.hears("the other children stay until it is ready", "krop", "why", "store/nested")
	p.consumer.hears("the other children stay until it is ready", "krop", "why", "shop/a")
	p.consumer.hears("configmap", "krop", "tree", "store/nested")
	finish("parent", "1")
	finish("namespace", "0")
	p.consumer.kubectl("wait", "--for=delete", "namespace/doomed", "shop/a", "--timeout=2m")
	p.provider.hears("division by zero", "get", "orphans", "-o=jsonpath={.items[*].spec.message}")

	p.consumer.kubectl("delete", "apibindings", "--all", "--wait=false")
	const unbound = `-o=jsonpath={.items[?(@.spec.cause=="BindingDeleted")].metadata.name}`
	p.provider.hears("stores-", "get", "orphans", unbound)
	p.provider.kubectl("delete", "orphan", p.provider.kubectl("get", "orphans", unbound), "--wait=false") // as the end of the grace period would
	finish("binding", "1")
	holds("namespace", "disk")
	holds("parent", "last=parent")
}
