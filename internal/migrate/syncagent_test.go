package migrate

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	apisv1alpha1 "github.com/kcp-dev/sdk/apis/apis/v1alpha1"
	"github.com/kcp-dev/sdk/apis/apis/v1alpha2/permissionclaims"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/rand"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/composite"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/planetest"
	"go.opendefense.cloud/krop/test/poll"
)

const (
	boxCRD = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: boxes.%[1]s}
spec:
  group: %[1]s
  names: {plural: boxes, kind: Box}
  scope: Namespaced
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, properties: {
      spec: {type: object, properties: {size: {type: integer}, login: {type: string}, note: {type: string}}}, status: {type: object}}}}}`
	boxBlueprint = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: boxes}
spec:
  schema: {group: old.example.org, apiVersion: v1, kind: Box, plural: boxes, from: {resource: main, spec: [size, login]}}
  hosts: {namespaces: Isolated}
  resources:
  - id: main
    target: host
    optional: [copy]
    template: {apiVersion: host.example.org/v1, kind: Box, metadata: {name: "${schema.metadata.name}"}, spec: {login: "${copy.?metadata.name}"}}
  - id: own
    includeWhen: ["${has(schema.spec.login)}"]
    externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.spec.login}"}, optional: true}
  - {id: copy, target: host, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${uniqueName}"}, data: "${own.?data}"}}
  - {id: issued, target: host, externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${main.metadata.name}-ca"}, optional: true}}
status: {exportedAPI: boxes.old.example.org}`
)

var (
	orderedBoxes = schema.GroupVersionResource{Group: "old.example.org", Version: "v1", Resource: "boxes"}
	runningBoxes = schema.GroupVersionResource{Group: "host.example.org", Version: "v1", Resource: "boxes"}
	defineBoxes  sync.Once
)

// agentScene has the marks of api-syncagent v0.7.0. The consumer's namespace and the one on the host are new.
type agentScene struct {
	*scene
	team, old string
	run       *agentRun
}

// newAgentScene takes pairs of a text in the blueprint and its replacement.
func newAgentScene(t *testing.T, edits ...string) *agentScene {
	s := &agentScene{scene: newScene(t), team: "team-" + rand.String(8), old: "old-" + rand.String(8)}
	defineBoxes.Do(s.defineBoxes)
	for _, name := range []string{s.team, s.old} {
		s.put(secrets.GroupVersion().WithResource("namespaces"), "", "{apiVersion: v1, kind: Namespace, metadata: {name: %s}}", name)
	}
	s.add(resourceSchemas, "{apiVersion: apis.kcp.io/v1alpha1, kind: APIResourceSchema, metadata: {name: boxes}, "+
		"spec: {group: old.example.org, names: {plural: boxes}, versions: [{name: v1, served: true}]}}")
	s.add(exports, "{apiVersion: apis.kcp.io/v1alpha2, kind: APIExport, metadata: {name: old, annotations: {kcp.io/cluster: provider, %s: agent}}, "+
		"spec: {resources: [{schema: boxes}]}}", agentName)
	s.add(kcp.Bound(), "{apiVersion: apis.kcp.io/v1alpha2, kind: APIBinding, metadata: {name: old, labels: {%s: %q}, annotations: {kcp.io/cluster: consumer}}}",
		apisv1alpha1.InternalAPIBindingExportLabelKey, permissionclaims.ToAPIBindingExportLabelValue("provider", "old"))
	s.add(blueprints, "%s", strings.NewReplacer(edits...).Replace(boxBlueprint))
	var err error
	s.m.Host = server.Admin
	s.m.planes, err = plane.New(plane.Config{Kcp: s.m.REST, Host: server.Admin, Consumers: planetest.Consumers(s.proxy.URL)})
	s.must(err)
	return s
}

func (s *agentScene) defineBoxes() {
	definitions := s.of(apiextensionsv1.SchemeGroupVersion.WithResource("customresourcedefinitions"))
	for resource, definition := range map[schema.GroupVersionResource]*unstructured.Unstructured{
		orderedBoxes: s.parse(boxCRD, orderedBoxes.Group), runningBoxes: s.parse(boxCRD, runningBoxes.Group),
		resourceSchemas: s.parse(openCRD, resourceSchemas.Resource, resourceSchemas.Group, resourceSchemas.Version, "APIResourceSchema"),
	} {
		_, err := definitions.Create(s.ctx, definition, metav1.CreateOptions{})
		s.must(err)
		poll.Within(time.Minute).Succeeds(s.T, func() error {
			_, err := s.of(resource).List(s.ctx, metav1.ListOptions{})
			return err
		})
	}
	planes, err := plane.New(plane.Config{Kcp: s.m.REST, Host: server.Admin, Consumers: planetest.Consumers(s.proxy.URL)})
	s.must(err)
	poll.Within(time.Minute).Succeeds(s.T, func() error {
		known, err := planes.Schemas(s.ctx, v1alpha1.TargetHost, v1alpha1.ExportKey{Cluster: "provider"})
		if err == nil {
			_, err = known.Resolve(s.ctx, runningBoxes.GroupVersion().WithKind("Box"))
		}
		return err
	})
}

func (s *agentScene) put(resource schema.GroupVersionResource, namespace, format string, args ...any) {
	s.Helper()
	object, objects := s.parse(format, args...), s.admin.Resource(resource).Namespace(namespace)
	_, err := objects.Apply(s.ctx, object.GetName(), object, metav1.ApplyOptions{FieldManager: "api-syncagent", Force: true})
	s.must(err)
	s.Cleanup(func() {
		if resource.Resource == "boxes" {
			_, _ = objects.Patch(s.ctx, object.GetName(), types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`), metav1.PatchOptions{}) // it may be gone
			s.must(remove(s.ctx, objects, object.GetName(), metav1.DeleteOptions{}))
		}
	})
}

func (s *agentScene) order(name, spec string) {
	s.put(orderedBoxes, s.team, "{apiVersion: old.example.org/v1, kind: Box, metadata: {name: %s, finalizers: [%s], annotations: {kcp.io/cluster: consumer}}, spec: {%s}, status: {}}",
		name, agentFinalizer, spec)
}

func (s *agentScene) place(consumer, name, spec string) {
	s.put(runningBoxes, s.old, "{apiVersion: host.example.org/v1, kind: Box, metadata: {name: hash-%s, labels: {%s: %s}, annotations: {%s: %s, %s: %[1]s}}, spec: {%[7]s}}",
		name, agentCluster, consumer, agentNamespace, s.team, agentObjectName, spec)
}

// sync has an order with its object on the host, and the ConfigMap "mine" on both sides.
func (s *agentScene) sync(name, spec string) {
	s.order(name, spec)
	s.place("consumer", name, spec)
	for _, namespace := range []string{s.team, s.old} {
		s.put(configMaps, namespace, "{apiVersion: v1, kind: ConfigMap, metadata: {name: mine}, data: {a: b}}")
	}
}

// begin is a new run, up to its survey.
func (s *agentScene) begin() *agentRun {
	s.Helper()
	host, err := connectHost(s.ctx, server.Admin)
	s.must(err)
	s.run = &agentRun{handoverRun: handoverRun{runner: s.m.runner, host: host, offers: map[string]*offer{}}, SyncAgent: SyncAgent{Export: "old"}}
	s.run.saved, err = loadOrders(s.run.File, "provider", host.identity)
	s.must(err)
	s.must(s.run.readExport(s.ctx))
	guard := s.run.saved.guardName()
	s.Cleanup(func() { s.must(host.removePolicy(s.ctx, guard)) })
	return s.run
}

func (s *agentScene) surveyed() *agentRun {
	s.Helper()
	s.must(s.begin().survey(s.ctx))
	return s.run
}

func (s *agentScene) running(name string) *unstructured.Unstructured {
	s.Helper()
	live, err := s.admin.Resource(runningBoxes).Namespace(s.old).Get(s.ctx, "hash-"+name, metav1.GetOptions{})
	s.must(err)
	return live
}

func TestThePlanSaysWhatWouldNotStayAsItIs(t *testing.T) {
	const chosenRead = "${main.spec.login}-ca"
	for name, c := range map[string]struct {
		edits           []string
		arrange         func(*agentScene)
		blocker, change string
	}{
		"nothing":        {arrange: func(s *agentScene) { s.sync("a", "size: 1, login: mine") }},
		"no source":      {arrange: func(s *agentScene) { s.sync("a", "login: absent") }},
		"a shared copy":  {arrange: func(s *agentScene) { s.sync("a", "login: mine"); s.sync("b", "login: mine") }, change: "change spec.login of Box"},
		"another value":  {arrange: func(s *agentScene) { s.order("a", "size: 2"); s.place("consumer", "a", "size: 1") }, change: "change spec.size of Box"},
		"a lost field":   {arrange: func(s *agentScene) { s.sync("a", "note: b") }, change: "keep their values on the host: spec.note"},
		"another host":   {arrange: func(s *agentScene) { s.order("a", "") }, blocker: "Check --host-kubeconfig"},
		"no blueprint":   {edits: []string{"exportedAPI: boxes", "exportedAPI: others"}, arrange: func(s *agentScene) { s.sync("a", "") }, blocker: "No published blueprint"},
		"a neighbour":    {arrange: func(s *agentScene) { s.sync("a", "size: 1"); s.place("neighbour", "next", "") }},
		"and a copy":     {arrange: func(s *agentScene) { s.sync("a", "login: mine"); s.place("neighbour", "next", "") }, blocker: `ConfigMap of resource "copy"`},
		"a chosen read":  {edits: []string{"${main.metadata.name}-ca", chosenRead}, arrange: func(s *agentScene) { s.sync("a", "size: 1") }},
		"beside another": {edits: []string{"${main.metadata.name}-ca", chosenRead}, arrange: func(s *agentScene) { s.sync("a", ""); s.place("neighbour", "next", "") }, blocker: `resource "issued"`},
		"a leading agent": {blocker: "api-syncagent was running", arrange: func(s *agentScene) {
			s.sync("a", "")
			s.add(leases, "{apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: syncagent.agent}, spec: {renewTime: %q}}",
				time.Now().Add(time.Hour).Format(metav1.RFC3339Micro))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newAgentScene(t, c.edits...)
			c.arrange(s)
			found := s.surveyed().findings
			s.says(found.blockers, c.blocker)
			s.says(found.changes, c.change)
			if (len(found.blockers) > 0) != (c.blocker != "") || (len(found.changes) > 0) != (c.change != "") {
				t.Errorf("blockers: %v, changes: %v", found.blockers, found.changes)
			}
		})
	}
}

func TestNothingIsReleasedWhileTheAgentPutsItsFinalizerBack(t *testing.T) {
	s := newAgentScene(t)
	s.sync("a", "")
	ctx, stop := context.WithCancel(s.ctx)
	var agent sync.WaitGroup
	defer agent.Wait()
	defer stop()
	agent.Go(func() {
		for patch := fmt.Appendf(nil, `{"metadata":{"finalizers":[%q]}}`, agentFinalizer); ctx.Err() == nil; time.Sleep(retryPause / 2) {
			_, _ = s.admin.Resource(orderedBoxes).Namespace(s.team).Patch(ctx, "a", types.MergePatchType, patch, metav1.PatchOptions{}) // the next one may succeed
		}
	})
	s.says(s.surveyed().move(s.ctx), "api-syncagent is running")
	if marks := s.running("a").GetAnnotations(); marks[v1alpha1.AnnotationReleasedBy] != "" {
		t.Errorf("it was released: %v", marks)
	}
}

func TestAReleasedObjectIsOutOfTheAgentsReachUntilItIsGivenBack(t *testing.T) {
	s := newAgentScene(t)
	s.sync("a", "login: mine")
	s.must(s.surveyed().move(s.ctx))
	s.says(s.run.notes, "cannot refer to them")
	key, running := s.run.saved.Orders[0].Key, s.admin.Resource(runningBoxes).Namespace(s.old)
	record, err := s.run.records().Get(s.ctx, composite.HandoverName(key.String()), metav1.GetOptions{})
	s.must(err)
	handover, err := composite.HandoverIn(record)
	s.must(err)
	s.says(*handover.Composite.Children, "map[copy:mine main:hash-a]")
	patch := func(format string, args ...any) error {
		_, err := running.Patch(s.ctx, "hash-a", types.MergePatchType, fmt.Appendf(nil, format, args...), metav1.PatchOptions{})
		return err
	}
	if err := patch(`{"metadata":{"labels":{%q:"consumer"}}}`, agentCluster); !apierrors.IsForbidden(err) || s.running("a").GetLabels()[agentCluster] != "" {
		t.Errorf("the agent can take it back: %v", err)
	}

	t.Log("Without the file, the same objects are found.")
	asJSON := func(value any) string {
		text, err := json.Marshal(value)
		s.must(err)
		return string(text)
	}
	file := s.m.File
	s.m.File += ".lost"
	if again := s.surveyed(); len(again.blockers)+len(again.changes) > 0 || asJSON(again.saved.Orders[0].Handover) != asJSON(handover) {
		t.Errorf("%+v: %+v", again.findings, again.saved.Orders)
	}
	s.m.File += ".too"
	s.must(s.admin.Resource(orderedBoxes).Namespace(s.team).Delete(s.ctx, "a", metav1.DeleteOptions{}))
	s.says(s.surveyed().unsaved, s.team+"/a")
	s.m.File = file

	t.Log("A deletion of the instance is only asked for if the object would stay.")
	for policy, want := range map[string]string{"Delete": "Do not delete", "Retain": "Do not delete", "Orphan": "will stay"} {
		s.must(patch(`{"metadata":{"labels":{%q:"new"},"annotations":{%q:%q}}}`, v1alpha1.LabelInstanceUID, v1alpha1.AnnotationDeletionPolicy, policy))
		s.must(s.begin().surveyUndo(s.ctx))
		s.says(s.run.blockers, want)
	}
	s.must(patch(`{"metadata":{"labels":{%q:null}}}`, v1alpha1.LabelInstanceUID))
	s.must(s.begin().surveyUndo(s.ctx))
	s.must(s.run.undo(s.ctx))
	if live := s.running("a"); live.GetLabels()[agentCluster] != "consumer" || live.GetAnnotations()[v1alpha1.AnnotationReleasedBy] != "" {
		t.Errorf("it is not the agent's again: %v", live)
	}
}

func TestAnOrderOutlivesItsConsumersObjectButNotItsData(t *testing.T) {
	s := newAgentScene(t)
	s.sync("a", "")
	s.must(s.surveyed().save())
	s.must(s.run.free(s.ctx, s.run.saved.Orders[0]))
	s.must(s.admin.Resource(orderedBoxes).Namespace(s.team).Delete(s.ctx, "a", metav1.DeleteOptions{}))
	if len(s.surveyed().saved.Orders) != 1 {
		t.Fatalf("it is forgotten: %+v", s.run.findings)
	}
	s.must(s.admin.Resource(runningBoxes).Namespace(s.old).Delete(s.ctx, "hash-a", metav1.DeleteOptions{}))
	s.says(s.surveyed().changes, "is given up")
	if len(s.run.saved.Orders) > 0 {
		t.Error("it would be created empty")
	}
}
