package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/kcp-dev/logicalcluster/v3"
	"github.com/spf13/pflag"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
)

// sampleFleet has a bound workspace, one that has left, and one whose path is unknown and whose consumer has written one.
func sampleFleet(t *testing.T) fleet {
	t.Helper()
	since := time.Now().Add(-72 * time.Hour).UTC().Format(time.RFC3339)
	parse := func(text string) (object unstructured.Unstructured) {
		if err := yaml.Unmarshal([]byte(strings.ReplaceAll(text, "SINCE", since)), &object); err != nil {
			t.Fatal(err)
		}
		return object
	}
	const instance = `{apiVersion: example.org/v1, kind: App, spec: {image: %q}, status: {state: ACTIVE, composition: {graphRevision: 2}, conditions: [%s]},
		metadata: {namespace: %s, name: shop, uid: %s, creationTimestamp: "SINCE", labels: {%s}, annotations: {kcp.io/cluster: %[4]s, kcp.io/path: "root:forged"}}}`
	const record = `{apiVersion: krop.opendefense.cloud/v1alpha1, kind: %s, metadata: {name: %s},
		spec: {blueprint: %s, since: "SINCE", instance: {cluster: left, workspace: "root:left", namespace: default, name: %s, uid: %s}, %s}}`
	found := fleet{instances: []unstructured.Unstructured{
		parse(fmt.Sprintf(instance, "web:1", "", "prod", "unknown", "")),
		parse(fmt.Sprintf(instance, "web:3", "", "default", "bound", "example.org/team: sales")),
		parse(fmt.Sprintf(instance, "web:2", "{type: Synced, reason: Orphaned}", "default", "left", "")),
	}}
	for _, text := range []string{
		fmt.Sprintf(record, "Orphan", "apps-1", "apps", "shop", "left", ""),
		fmt.Sprintf(record, "ReleasedChild", "stores-2", "stores", "books", "gone", "child: {target: host, kind: Cluster, namespace: ns, name: db}"),
		fmt.Sprintf(record, "Orphan", "stores-3", "stores", "archive", "unlisted", ""),
	} {
		object := parse(text)
		decoded, err := asOrphan(&object)
		if err != nil {
			t.Fatal(err)
		}
		found.kept = append(found.kept, keptRecord{object: object, spec: decoded.Spec})
	}
	found.name(kcp.ConsumerPaths{"bound": logicalcluster.NewPath("root:bound")})
	return found
}

func fleetOutputWith(flags ...string) (*fleetOutput, error) {
	output, set := newFleetOutput(), pflag.NewFlagSet("instances", pflag.ContinueOnError)
	output.addFlags(set)
	if err := set.Parse(flags); err != nil {
		return nil, err
	}
	return output, output.complete()
}

func TestInstancesAndKeptDataAreListedByPath(t *testing.T) {
	for name, c := range map[string]struct {
		query     fleetQuery
		blueprint string
		flags     []string
		want      string
	}{
		"tables": {query: fleetQuery{withKept: true}, want: `
WORKSPACE    NAMESPACE   NAME       STATE      REVISION   AGE
root:bound   default     app/shop   ACTIVE     2          3d
root:left    default     app/shop   ORPHANED   2          3d
unknown      prod        app/shop   ACTIVE     2          3d

WORKSPACE   BLUEPRINT   INSTANCE          PLANE    KEPT            RECORD                   AGE
root:left   stores      default/archive   <none>   the instance    orphan/stores-3          3d
root:left   stores      default/books     host     Cluster ns/db   releasedchild/stores-2   3d
`},
		"more columns": {query: fleetQuery{namespace: "default"}, flags: []string{"-owide", "-Lexample.org/team", "--show-labels"}, want: `
WORKSPACE    NAMESPACE   NAME       STATE      REVISION   AGE   VERSION   HOST     ID      TEAM     LABELS
root:bound   default     app/shop   ACTIVE     2          3d    v1        <none>   bound   sales    example.org/team=sales
root:left    default     app/shop   ORPHANED   2          3d    v1        <none>   left    <none>   <none>
`},
		"who runs which image": {
			query: fleetQuery{withKept: true}, blueprint: "apps",
			flags: []string{"--no-headers", "--sort-by=.spec.image", `-ocustom-columns=W:.metadata.annotations.kcp\.io/path,I:.spec.image`}, want: `
unknown      web:1
root:left    web:2
root:bound   web:3
`},
		"records as items": {query: fleetQuery{withKept: true, namespace: "default"}, flags: []string{"-oname"}, want: `
app.example.org/shop
app.example.org/shop
orphan.krop.opendefense.cloud/stores-3
releasedchild.krop.opendefense.cloud/stores-2
`},
		"a selector": {
			query: fleetQuery{withKept: true, selectors: metav1.ListOptions{LabelSelector: "!tier"}},
			flags: []string{"-ojsonpath={.kind}: {.items[*].kind}"}, want: "\nList: App App App",
		},
		"-A beside -n": {
			query: fleetQuery{namespace: "other", allNamespaces: true},
			flags: []string{"-ojsonpath={.items[*].metadata.namespace}"}, want: "\ndefault default prod",
		},
		"nothing": {query: fleetQuery{withKept: true, namespace: "other"}, want: "\nNo instances found.\n"},
	} {
		output, err := fleetOutputWith(c.flags...)
		if err != nil {
			t.Fatal(err)
		}
		found, out := sampleFleet(t), &strings.Builder{}
		c.query.narrow(&found, c.blueprint)
		err = output.print(streams{out: out, stderr: out}, found)
		if diff := cmp.Diff(c.want, "\n"+out.String()); diff != "" || err != nil {
			t.Errorf("%s: %v\n%s", name, err, diff)
		}
	}
}

func TestMistypedFlagsOfInstancesAreRejectedBeforeAnythingIsRead(t *testing.T) {
	for _, flag := range []string{"-otable", "-owide=x", "-ocustom-columns", "-ocustom-columns=NAME", "-ojsonpath={.items[", "--sort-by=.spec["} {
		if _, err := fleetOutputWith(flag); err == nil {
			t.Errorf("%s is accepted", flag)
		}
	}
	for _, selectors := range []metav1.ListOptions{{LabelSelector: "a in"}, {FieldSelector: "metadata.name"}} {
		if err := listFleet(t.Context(), &fleetQuery{selectors: selectors}, newFleetOutput(), nil, streams{}); err == nil {
			t.Errorf("%+v is accepted", selectors)
		}
	}
}

func TestInstancesOfAnUnboundAPIAreNeverLeftOutInSilence(t *testing.T) {
	unbound := apierrors.NewNotFound(schema.GroupResource{Resource: "apps"}, "")
	for name, c := range map[string]struct {
		query          fleetQuery
		instances      int64
		err            error
		hasNote, fails bool
	}{
		"their Orphans are listed": {query: fleetQuery{withKept: true}, instances: 2, err: unbound},
		"without records":          {instances: 2, err: unbound, hasNote: true},
		"with a selector":          {query: fleetQuery{withKept: true, selectors: metav1.ListOptions{LabelSelector: "a"}}, instances: 2, err: unbound, hasNote: true},
		"there are none":           {err: unbound},
		"they were read":           {instances: 2},
		"krop is down":             {err: apierrors.NewServiceUnavailable("down"), fails: true},
	} {
		found, blueprint := &fleet{}, &v1alpha1.ResourceGraphDefinition{}
		blueprint.Status.Instances = c.instances
		err := c.query.explainInstances(found, blueprint, c.err)
		if (err != nil) != c.fails || (len(found.notes) > 0) != c.hasNote {
			t.Errorf("%s: got %q, %v", name, found.notes, err)
		}
	}
}
