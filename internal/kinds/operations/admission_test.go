package operations

import (
	"fmt"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/authentication/user"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/registry"
)

const (
	forAll       = "for: {blueprint: databases}, "
	ofConfigMaps = "apiVersion: v1, kind: ConfigMap"
)

func TestAdmissionNamesTheField(t *testing.T) {
	s := prepare(t)
	for spec, want := range map[string]string{
		`schedule: "61 * * * *"`:                                                                    "spec.schedule",
		`schedule: "0 0 30 2 *"`:                                                                    "this date does not exist",
		`schedule: "TZ=UTC"`:                                                                        "spec.timeZone",
		`schedule: "@every -1s"`:                                                                    "whole seconds",
		`schedule: "@daily", timeZone: Mars/Olympus`:                                                "spec.timeZone",
		`schedule: "@daily", timeZone: Local`:                                                       "spec.timeZone",
		`watchAlso: [Deleted]`:                                                                      "spec.watchAlso",
		`writes: [{host: eu, ` + ofConfigMaps + `}]`:                                                "it needs the target host",
		`watch: {target: host, host: eu, namespace: a, ` + ofConfigMaps + `}`:                       "no such Host",
		`timeZone: UTC`:                                                                             "spec.timeZone",
		`onChange: "${object.spec}"`:                                                                "spec.onChange",
		forAll + `onChange: "${object.spec}", schedule: "@daily"`:                                   "spec.schedule",
		forAll + `onChange: object.spec`:                                                            "expected one expression",
		forAll + `onChange: "${schema.spec.version}"`:                                               "the only variable is object",
		forAll + `onChange: "${object.spec.verison}"`:                                               "no field spec.verison",
		forAll + `when: "${1 + 1}"`:                                                                 "expected bool",
		forAll + `when: "${!object.spec.ready}"`:                                                    "has(object.spec.ready)",
		forAll + `when: "${object.spec.version != 1}"`:                                              "skips each instance without spec.version",
		`for: {blueprint: caches}`:                                                                  "spec.for.blueprint",
		`for: {blueprint: databases, maxFailures: few}`:                                             "spec.for.maxFailures",
		`for: {blueprint: databases, selector: {matchLabels: {"a b": c}}}`:                          "spec.for.selector",
		`steps: [{name: a, function: g}]`:                                                           "spec.steps[0].function",
		`steps: [{name: a, function: f, credentials: {api: token}}]`:                                "spec.steps[0].credentials[api]",
		`writes: [{apiVersion: v1, kind: Gadget}]`:                                                  "spec.writes[0].kind",
		`writes: [{target: consumer, ` + ofConfigMaps + `}]`:                                        "spec.writes[0].target",
		`writes: [{target: host, ` + ofConfigMaps + `}]`:                                            "spec.writes[0].namespace",
		`writes: [{wait: true, ` + ofConfigMaps + `}]`:                                              "spec.writes[0].wait",
		`watch: {name: a, ` + ofConfigMaps + `}`:                                                    "spec.watch.namespace",
		forAll + `reads: [{id: a, child: nothing, ` + ofConfigMaps + `}]`:                           "spec.reads[0].child",
		forAll + `writes: [{target: consumer, apiVersion: v1, kind: Secret}]`:                       "does not claim",
		forAll + `writes: [{target: host, namespace: krop-a--aaaaaaaaaaaaa, ` + ofConfigMaps + `}]`: "belongs to a consumer",
	} {
		err := s.try(s.ctx, spec)
		if !apierrors.IsInvalid(err) {
			t.Fatalf("%s: %v", spec, err)
		}
		s.contains(err.Error(), want)
	}
	s.create(forAll + `onChange: "${object.metadata.labels.tier + object.status.any}", writes: [{target: consumer, apiVersion: example.org/v1, kind: Database}]`)
	s.equal(len(s.calls()), 0)

	s.config.Catalog.Remove(databases)
	s.set(true, "spec", "suspend")
}

func TestAnOperationCanDoOnlyWhatItsAuthorMay(t *testing.T) {
	s := prepare(t)
	const head = "{apiVersion: rbac.authorization.k8s.io/v1, metadata: {name: author, namespace: NS}, "
	s.put(rbacv1.SchemeGroupVersion.WithResource("roles"), head+`kind: Role, rules: [{apiGroups: [""], resources: [configmaps], verbs: [get, create, patch]}]}`)
	s.put(rbacv1.SchemeGroupVersion.WithResource("rolebindings"), head+`kind: RoleBinding, roleRef: {kind: Role, name: author}, subjects: [{kind: User, name: ann}]}`)
	asAnn := registry.WithAuthor(s.ctx, &user.DefaultInfo{Name: "ann"})
	const allowed = "writes: [{namespace: NS, " + ofConfigMaps + "}]"
	for spec, want := range map[string]string{
		"reads: [{id: a, apiVersion: v1, kind: Secret, namespace: NS, name: a}]": `spec.reads[0]: user "ann" may not get secrets`,
		"writes: [{" + ofConfigMaps + "}]":                                       "spec.writes[0]",
		"writes: [{target: host, namespace: NS, " + ofConfigMaps + "}]":          "create resourcegraphdefinitions",
		forAll + allowed: "update resourcegraphdefinitions",
	} {
		err := s.try(asAnn, spec)
		if !apierrors.IsForbidden(err) {
			t.Fatalf("%s: %v", spec, err)
		}
		s.contains(err.Error(), want)
	}
	s.await("<nil>", func() string { return fmt.Sprint(s.try(asAnn, allowed)) })
}

func TestARequestCreatesItsRunAtOnce(t *testing.T) {
	s := prepare(t)
	s.instance("alpha/db", "", "")
	s.instance("beta/db", "", "")
	s.create(forAll + "suspend: true")
	for value, want := range map[string]string{
		`{"id": "1", "dryrn": true}`:                  "unknown field",
		`{"id": "1", "instance": {"name": "db"}}`:     "2 instances have this name",
		`{"id": "1", "instance": {"name": "absent"}}`: "no such instance",
	} {
		s.contains(fmt.Sprint(s.ask(value)), want)
	}
	s.contains(fmt.Sprint(s.update(func(op *unstructured.Unstructured) {
		v1alpha1.Annotate(op, v1alpha1.AnnotationRun, "now")
		s.must(unstructured.SetNestedField(op.Object, int64(2), "spec", "parallelism"))
	})), "change the spec first")
	forOne := v1alpha1.RunRequest{ID: "1", Instance: &v1alpha1.RunObject{Cluster: "beta", Name: "db"}}.String()
	for _, value := range []string{forOne, "now", forOne} {
		s.must(s.ask(value))
	}
	s.equal(s.states(), "Pending db:Pending")

	s.replica()
	s.await("Succeeded db:Succeeded db:Succeeded db:Succeeded", s.states)
}

func TestRequestsAreBounded(t *testing.T) {
	s := prepare(t)
	s.create("suspend: true")
	op := s.operation()
	for i := range budget.UnfinishedRuns.Default {
		s.must(s.controller.runs.save(s.ctx, newRun(op, op.RequestedRun(fmt.Sprint(i)), v1alpha1.TriggerRequest, s.clock.Now())))
	}
	s.equal(apierrors.IsTooManyRequests(s.ask("one more")), true)
}

func TestOperationsAreBounded(t *testing.T) {
	s := prepare(t)
	s.config.Limits[budget.Operations] = 1
	s.create("")
	second := s.parse(fmt.Sprintf("{apiVersion: %s, kind: Operation, metadata: {name: second}, spec: {steps: [{name: a, function: f}]}}", v1alpha1.GroupVersion))
	_, err := s.rest.Create(s.ctx, second, nil, &metav1.CreateOptions{})
	s.equal(apierrors.IsInvalid(err), true)
	s.contains(err.Error(), budget.Operations.Name)
}
