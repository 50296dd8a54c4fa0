package integration

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// offering is a blueprint with one ConfigMap, whose text tests change, and its consumer.
type offering struct {
	provider, consumer actor
	kind               string
	resource           resourceName
}

// edition is what a revision of an offering consists of.
type edition struct {
	// text is in each ConfigMap; a key that is none makes API servers reject it.
	text, key string
	// readyWhen is an expression over the ConfigMap, config.
	readyWhen string
	rollout   string // spec.rollout, in YAML
}

// newOffering publishes an offering, and binds it. Its plural is the name of the blueprint.
func newOffering(t *testing.T, kind, plural string, consumer actor) *offering {
	t.Helper()
	o := &offering{provider: theOffers(t), consumer: consumer, kind: kind, resource: authored(plural)}
	o.publish(t, edition{text: "one"})
	must(t, bindOfferings(t.Context(), consumer.user, plural))
	return o
}

func (o *offering) publish(t *testing.T, e edition) {
	t.Helper()
	if e.key == "" {
		e.key = "text"
	}
	if e.readyWhen == "" {
		e.readyWhen = "${has(config.data)}"
	}
	if e.rollout == "" {
		e.rollout = "{stepTimeout: 10s}"
	}
	_, err := bed.Kubectl(o.provider.user).Apply(t.Context(), fmt.Sprintf(`
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: %s}
spec:
  schema: {group: %s, apiVersion: v1alpha1, kind: %s, spec: {size: "integer | default=1"}}
  rollout: %s
  resources:
  - id: config
    readyWhen: ['%s']
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.metadata.name}-config"}, data: {"%s": "%s", size: "${string(schema.spec.size)}"}}
`, o.resource.Resource, authoringGroup, o.kind, e.rollout, e.readyWhen, e.key, e.text))
	must(t, err)
}

func (o *offering) create(t *testing.T, name string, annotations map[string]string) {
	t.Helper()
	object := instance(o.kind, name, map[string]any{"size": int64(1)})
	object.SetAnnotations(annotations)
	_, err := o.consumer.in(o.resource).Create(t.Context(), object, metav1.CreateOptions{})
	must(t, err)
}

// fill creates this many instances, and waits until they are ready.
func (o *offering) fill(t *testing.T, count int) {
	t.Helper()
	for i := range count {
		o.create(t, fmt.Sprintf("%s-%02d", o.resource.Resource, i), nil)
	}
	eventually(t, "all instances are ready", func() error {
		list, err := o.consumer.in(o.resource).List(t.Context(), metav1.ListOptions{})
		if err != nil {
			return err
		}
		for _, each := range list.Items {
			if err := conditionIs(&each, "Ready", "True"); err != nil {
				return err
			}
		}
		return nil
	})
}

func (o *offering) state(t *testing.T) v1alpha1.RolloutStatus {
	t.Helper()
	blueprint := &v1alpha1.ResourceGraphDefinition{}
	must(t, runtime.DefaultUnstructuredConverter.FromUnstructured(o.provider.blueprint(o.resource.Resource).Object, blueprint))
	if blueprint.Status.Rollout == nil {
		return v1alpha1.RolloutStatus{}
	}
	return *blueprint.Status.Rollout
}

// reaches waits until the rollout of a revision is in a state.
func (o *offering) reaches(t *testing.T, revision int64, state v1alpha1.RolloutState) v1alpha1.RolloutStatus {
	t.Helper()
	var now v1alpha1.RolloutStatus
	eventually(t, fmt.Sprintf("the rollout of revision %d is %s", revision, state), func() error {
		if now = o.state(t); now.Revision != revision || now.State != state {
			return fmt.Errorf("the rollout of revision %d is %s: %s", now.Revision, now.State, now.Message)
		}
		return nil
	})
	return now
}

// revisions maps the instances to the revisions that they have.
func (o *offering) revisions(t *testing.T) map[string]int64 {
	t.Helper()
	list, err := o.consumer.in(o.resource).List(t.Context(), metav1.ListOptions{})
	must(t, err)
	out := map[string]int64{}
	for _, each := range list.Items {
		out[each.GetName()], _, _ = unstructured.NestedInt64(each.Object, "status", "composition", "graphRevision")
	}
	return out
}

// with are the instances that have a revision.
func (o *offering) with(t *testing.T, revision int64) (names []string) {
	t.Helper()
	for name, has := range o.revisions(t) {
		if has == revision {
			names = append(names, name)
		}
	}
	return names
}

// versions are the resourceVersions of the instances' ConfigMaps.
func (o *offering) versions(t *testing.T) map[string]string {
	t.Helper()
	list, err := o.consumer.in(configMaps).List(t.Context(), metav1.ListOptions{})
	must(t, err)
	out := map[string]string{}
	for _, each := range list.Items {
		out[strings.TrimSuffix(each.GetName(), "-config")] = each.GetResourceVersion()
	}
	return out
}

// TestABrokenEditStopsAtOneInstance has 20 instances. The edit makes them unready, or is rejected by the children's API server.
func TestABrokenEditStopsAtOneInstance(t *testing.T) {
	t.Parallel()
	o := newOffering(t, "Sled", "sleds", newUser(t, "sledders"))
	o.fill(t, 20)
	before := o.versions(t)

	o.publish(t, edition{text: "two", readyWhen: `${config.data.text == "three"}`})
	stopped := o.reaches(t, 2, v1alpha1.RolloutStopped)
	moved := o.with(t, 2)
	if len(moved) != 1 || !strings.Contains(stopped.Message, moved[0]) {
		t.Fatalf("%v have the broken revision, and the message is %q", moved, stopped.Message)
	}
	for name, version := range o.versions(t) {
		if name != moved[0] && version != before[name] {
			t.Errorf("the child of %s was touched", name)
		}
	}
	must(t, conditionIs(o.provider.blueprint("sleds"), "RolledOut", "False"))
	eventually(t, "an event says it", func() error {
		if described := o.provider.kubectl("describe", "rgd/sleds"); !strings.Contains(described, "Warning  RolloutStopped") {
			return errors.New(described)
		}
		return nil
	})
	if output, err := bed.Kubectl(o.provider.user).Run(t.Context(), "krop", "rollout", "status", "rgd/sleds"); err == nil {
		t.Errorf("krop rollout status succeeds: %s", output.Stdout)
	}

	o.staysBehind(t, moved[0])
	o.consumer.kubectl("delete", "sleds", "late", "--timeout=60s") // its UID may give it the first position

	// No better: the same instance shows it.
	o.publish(t, edition{text: "three", key: "no key!"})
	rejected := o.reaches(t, 3, v1alpha1.RolloutStopped)
	if !strings.Contains(rejected.Message, "can't get revision 3") || !strings.Contains(rejected.Message, moved[0]) || len(o.with(t, 3)) != 0 {
		t.Errorf("%v have the rejected revision, and the message is %q", o.with(t, 3), rejected.Message)
	}

	o.publish(t, edition{text: "four"})
	t.Log(o.provider.kubectl("krop", "rollout", "status", "rgd/sleds", "--timeout=60s"))
	t.Log(o.provider.kubectl("krop", "rollout", "history", "rgd/sleds"))
	if left := len(o.revisions(t)) - len(o.with(t, 4)); left != 0 {
		t.Errorf("%d instances have not followed", left)
	}
	must(t, o.consumer.has(configMaps, moved[0]+"-config", "four", "data", "text"))

	o.provider.kubectl("krop", "rollback", "rgd/sleds") // not to a broken revision
	o.reaches(t, 5, v1alpha1.RolloutComplete)
	must(t, o.consumer.has(configMaps, moved[0]+"-config", "one", "data", "text"))
}

// staysBehind checks that nobody jumps the queue while the rollout of revision 2 has stopped.
func (o *offering) staysBehind(t *testing.T, moved string) {
	t.Helper()
	name := ""
	for each := range o.revisions(t) {
		if each != moved {
			name = each
		}
	}
	o.consumer.patch(o.resource, name, `{"metadata":{"labels":{"team":"a"}}}`)
	o.consumer.patch(o.resource, name, `{"spec":{"size":7}}`)
	o.create(t, "late", nil)
	must(t, o.consumer.has(configMaps, name+"-config", "7", "data", "size"))
	for _, each := range []string{name, "late"} {
		must(t, o.consumer.has(configMaps, each+"-config", "one", "data", "text"))
		if revision := o.revisions(t)[each]; revision != 1 {
			t.Errorf("%s has revision %d", each, revision)
		}
	}
}

// TestAFewHealthyInstancesFollowAtOnce also goes back, pauses, and goes on.
func TestAFewHealthyInstancesFollowAtOnce(t *testing.T) {
	t.Parallel()
	o := newOffering(t, "Raft", "rafts", newUser(t, "rafters"))
	o.fill(t, 3)
	began := time.Now()
	o.publish(t, edition{text: "two"})
	o.reaches(t, 2, v1alpha1.RolloutComplete)
	t.Logf("three instances were moved within %s", time.Since(began))

	o.provider.kubectl("krop", "rollback", "rgd/rafts")
	o.reaches(t, 3, v1alpha1.RolloutComplete)
	must(t, o.consumer.has(configMaps, "rafts-00-config", "one", "data", "text"))
	if timeout := field(o.provider.blueprint("rafts"), "spec", "rollout", "stepTimeout"); timeout != "10s" {
		t.Errorf("the settings are lost: %v", timeout)
	}

	o.provider.kubectl("krop", "rollout", "pause", "rgd/rafts")
	o.provider.kubectl("krop", "rollback", "rgd/rafts", "--to=2")
	o.reaches(t, 4, v1alpha1.RolloutPaused)
	if moved := o.with(t, 4); len(moved) != 0 {
		t.Errorf("%v were moved", moved)
	}
	o.provider.kubectl("krop", "rollout", "resume", "rgd/rafts")
	o.reaches(t, 4, v1alpha1.RolloutComplete)
	o.provider.kubectl("krop", "rollout", "restart", "rgd/rafts")
	o.reaches(t, 5, v1alpha1.RolloutComplete)
	must(t, o.consumer.has(configMaps, "rafts-00-config", "two", "data", "text"))
}

func field(object *unstructured.Unstructured, path ...string) any {
	value, _, _ := unstructured.NestedFieldNoCopy(object.Object, path...)
	return value
}

// TestUsersChooseTheRevisionOfTheirInstances has them go forwards and backwards, with both strategies.
func TestUsersChooseTheRevisionOfTheirInstances(t *testing.T) {
	t.Parallel()
	o := newOffering(t, "Boat", "boats", newUser(t, "boaters"))
	o.fill(t, 2)
	const manual = "{strategy: Manual}"
	o.publish(t, edition{text: "two", rollout: manual})
	o.reaches(t, 2, v1alpha1.RolloutComplete)
	if moved := o.with(t, 2); len(moved) != 0 {
		t.Errorf("%v were moved", moved)
	}
	for _, step := range []struct{ choice, text string }{{"2", "two"}, {"1", "one"}, {"latest", "two"}} {
		o.consumer.patch(o.resource, "boats-00", fmt.Sprintf(`{"metadata":{"annotations":{"kro.run/graph-revision":%q}}}`, step.choice))
		must(t, o.consumer.has(configMaps, "boats-00-config", step.text, "data", "text")) // in the answer already
	}
	o.create(t, "new", nil)
	o.create(t, "old", map[string]string{"kro.run/graph-revision": "1"})
	must(t, o.consumer.has(configMaps, "new-config", "two", "data", "text"))
	must(t, o.consumer.has(configMaps, "old-config", "one", "data", "text"))

	_, err := o.consumer.in(o.resource).Patch(t.Context(), "boats-00", mergePatch, []byte(`{"metadata":{"annotations":{"kro.run/graph-revision":"9"}}}`), metav1.PatchOptions{})
	must(t, refusedFor(err, "metadata.annotations[kro.run/graph-revision]"))
	if !strings.Contains(err.Error(), "[1 2]") {
		t.Errorf("the revisions aren't named: %v", err)
	}

	o.publish(t, edition{text: "three", rollout: manual})
	o.reaches(t, 3, v1alpha1.RolloutComplete)
	o.follows(t, map[string]int64{"boats-00": 3, "boats-01": 1, "new": 2, "old": 1})
	o.publish(t, edition{text: "three"}) // with the strategy Latest
	o.follows(t, map[string]int64{"boats-00": 3, "boats-01": 3, "new": 3, "old": 1})
}

// follows waits until the instances have these revisions.
func (o *offering) follows(t *testing.T, want map[string]int64) {
	t.Helper()
	eventually(t, "instances have their revisions", func() error {
		if got := o.revisions(t); fmt.Sprint(got) != fmt.Sprint(want) {
			return fmt.Errorf("revisions %v, want %v", got, want)
		}
		return nil
	})
}

// approved is a readyWhen that tests fulfil by hand.
const approved = `${config.data.?approved.orValue("") == "yes"}`

func (o *offering) approve(t *testing.T, names ...string) {
	t.Helper()
	for _, name := range names {
		o.consumer.patch(configMaps, name+"-config", `{"data":{"approved":"yes"}}`)
	}
}

// TestLongARolloutGoesOnAfterARestart restarts krop while a step waits, and then kills one of two replicas.
func TestLongARolloutGoesOnAfterARestart(t *testing.T) {
	alone(t)
	o := newOffering(t, "Cart", "carts", newUser(t, "carters"))
	o.fill(t, 6)
	const steps = `{stepTimeout: 5m, steps: [1, 3]}`
	o.publish(t, edition{text: "two", readyWhen: approved, rollout: steps})
	o.waitsWith(t, 2, 1)
	first := o.with(t, 2)

	must(t, bed.Krop.Stop())
	must(t, bed.Krop.Start(t.Context()))
	eventually(t, "krop answers", func() error {
		_, err := o.consumer.in(o.resource).List(t.Context(), metav1.ListOptions{})
		return err
	})
	o.consumer.patch(o.resource, "carts-00", `{"metadata":{"labels":{"team":"a"}}}`)
	if now := o.with(t, 2); fmt.Sprint(now) != fmt.Sprint(first) {
		t.Errorf("%v have the revision after the restart, before it was %v", now, first)
	}
	o.approve(t, first...)
	o.waitsWith(t, 2, 3)

	both := startReplicas(t)
	eventually(t, "they divide the loop", func() error { return both.divided(t.Context(), 2) })
	o.consumer.servedBy(both, both.second, o.resource)
	if now := o.with(t, 2); len(now) != 3 {
		t.Errorf("%v have the revision with two replicas", now)
	}
	both.first.Kill()
	o.approve(t, o.with(t, 2)...)
	o.waitsWith(t, 2, 6)
	o.approve(t, o.with(t, 2)...)
	o.reaches(t, 2, v1alpha1.RolloutComplete)
	must(t, both.first.Start(t.Context()))
	eventually(t, "they divide the loop again", func() error { return both.divided(t.Context(), 2) })
}

// servedBy has kcp talk to one of the replicas.
func (a actor) servedBy(both *replicas, to replica, resource resourceName) {
	a.t.Helper()
	both.Lead(to.address)
	eventually(a.t, "requests get there", func() error {
		_, err := a.in(resource).List(a.t.Context(), metav1.ListOptions{})
		return err
	})
}

// waitsWith waits until this many instances have a revision, and the rollout waits for them.
func (o *offering) waitsWith(t *testing.T, revision int64, count int) {
	t.Helper()
	eventually(t, fmt.Sprintf("%d instances have revision %d", count, revision), func() error {
		state := o.state(t)
		if moved := o.with(t, revision); len(moved) != count || state.State != v1alpha1.RolloutProgressing {
			return fmt.Errorf("%v have it, and the rollout is %s: %s", moved, state.State, state.Message)
		}
		return nil
	})
}

// TestARolloutGoesOnWithoutAConsumerWhoseInstancesFail has one whose instances are never ready with the new revision.
func TestARolloutGoesOnWithoutAConsumerWhoseInstancesFail(t *testing.T) {
	t.Parallel()
	o := newOffering(t, "Kayak", "kayaks", newUser(t, "kayakers"))
	failing := *o
	failing.consumer = newUser(t, "sinkers")
	must(t, bindOfferings(t.Context(), failing.consumer.user, "kayaks"))
	o.fill(t, 3)
	for i := range 3 {
		_, err := failing.consumer.in(o.resource).Create(t.Context(), instance(o.kind, fmt.Sprintf("kayaks-%02d", i), map[string]any{"size": int64(13)}), metav1.CreateOptions{})
		must(t, err)
	}
	o.publish(t, edition{text: "two", readyWhen: `${config.data.size != "13"}`, rollout: "{steps: [1, 2, 3, 4, 5, 6], stepTimeout: 10s, maxFailedConsumers: 1}"})
	state := o.reaches(t, 2, v1alpha1.RolloutComplete)
	if failed := state.FailedConsumers; len(failed) != 1 || failed[0].Workspace != failing.consumer.cluster() {
		t.Errorf("the rollout went on without %v, want %s", failed, failing.consumer.user)
	}
	if moved := o.with(t, 2); len(moved) != 3 {
		t.Errorf("only %v of the other consumer have the revision", moved)
	}
	if moved := failing.with(t, 2); len(moved) != 1 {
		t.Errorf("%v of the consumer have the revision, want only the first that failed", moved)
	}
	o.publish(t, edition{text: "three"})
	o.reaches(t, 3, v1alpha1.RolloutComplete)
	if moved := failing.with(t, 3); len(moved) != 3 {
		t.Errorf("%v of the consumer have the next revision, want all", moved)
	}
}
