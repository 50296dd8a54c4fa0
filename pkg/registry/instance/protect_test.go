package instance_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	genericapirequest "k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/instance"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/pkg/storage/fence"
	"go.opendefense.cloud/krop/test/testbed/etcdtest"
)

// marking is a composer that passes marks on to children.
type marking struct {
	*scripted
	isRestored bool
	marked     []*unstructured.Unstructured
	// deadline is that of the last marking.
	deadline time.Time
	// exactName is that of each instance's only child; empty for no child.
	exactName string
	// takesReleased says that an order finds data which a policy has kept.
	takesReleased bool
}

func exactNode() engine.Node {
	node := engine.Node{ID: "login", Target: v1alpha1.TargetProvider, GVR: corev1.SchemeGroupVersion.WithResource("secrets")}
	node.Naming.Exact = true
	return node
}

func (m *marking) Preflight(ctx context.Context, request compose.Request) (*compose.Result, error) {
	result, err := m.scripted.Preflight(ctx, request)
	if err != nil {
		return nil, err
	}
	result.Plan, result.TakesReleased = &engine.Plan{}, m.takesReleased
	if m.exactName == "" {
		return result, nil
	}
	row := v1alpha1.ComposedResource{ID: "login", Target: v1alpha1.TargetProvider, APIVersion: "v1", Resource: "secrets", Name: m.exactName}
	result.Plan.Nodes = []engine.NodePlan{{Node: new(exactNode()), Children: []engine.Child{{Key: row.Key()}}}}
	return result, engine.SetComposition(result.Instance, v1alpha1.Composition{Resources: []v1alpha1.ComposedResource{row}})
}

func (m *marking) IsCurrent(context.Context, compose.Request) bool { return !m.isRestored }

func (m *marking) Mark(ctx context.Context, request compose.Request) error {
	m.deadline, _ = ctx.Deadline()
	m.marked = append(m.marked, request.Instance)
	return nil
}

// guarded has instances that store their whole status, and accept the annotations which guard data.
type guarded struct {
	setup
	catalog      registry.Catalog
	marks        marking
	namespaceUID types.UID
}

func startGuarded(t *testing.T) *guarded {
	t.Helper()
	return startReplica(t, etcdtest.URL(etcdtest.Run(t)), func(*instance.Builder) {})
}

func startReplica(t *testing.T, etcdURL string, configure func(*instance.Builder)) *guarded {
	t.Helper()
	backend, err := etcd.Connect(t.Context(), etcd.BackendConfig{Client: etcd.ClientConfig{Endpoints: []string{etcdURL}}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(backend.Close)
	g := &guarded{marks: marking{scripted: &scripted{}}, namespaceUID: "first"}
	builder := &instance.Builder{
		NewStore: func(k *kind.Kind, export v1alpha1.ExportKey) (*kind.Store, error) {
			allowed := []string{v1alpha1.AnnotationProtected, v1alpha1.AnnotationDataPolicy, v1alpha1.AnnotationTakeBack, v1alpha1.AnnotationInstance, v1alpha1.LabelInstanceUID, v1alpha1.AnnotationInstanceKept}
			return kind.NewStore(k, kind.StoreOptions{Backend: backend, ExportCluster: export.Cluster, Allowed: allowed})
		},
		NamespaceUID: func(context.Context, v1alpha1.InstanceKey) (types.UID, error) { return g.namespaceUID, nil },
		Composer:     &g.marks, Namespaces: anyNamespace{}, Locks: &registry.Locks{}, Timeout: time.Minute,
		Catalog: &g.catalog, Fences: fence.Install(backend.Client(), backend.Prefix()),
	}
	configure(builder)
	program := &engine.Program{Blueprint: "widgets", Export: export, CRD: definition(), DataPolicy: &v1alpha1.DataPolicy{Default: v1alpha1.DeletionRetain}}
	program.Nodes = []engine.Node{exactNode()}
	program.CRD.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["status"] = apiextensionsv1.JSONSchemaProps{Type: "object", XPreserveUnknownFields: new(true)}
	served, err := builder.Build(t.Context(), registry.NewPrograms(program, nil, nil), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(served.Records.Destroy)
	g.catalog.Set(served)
	g.marks.records, g.main = served.Records, served.Storage["widgets"].(*instance.REST)
	g.ctx = genericapirequest.WithNamespace(etcd.WithCluster(t.Context(), consumer), namespace)
	return g
}

func TestAWriteInALaterNamespaceOfTheSameNameNeedsTakeBack(t *testing.T) {
	g := startGuarded(t)
	earlier := g.create(t, "one")
	g.namespaceUID = "second"
	if _, err := g.update(earlier, "spec", "large"); !apierrors.IsAlreadyExists(err) || !strings.Contains(err.Error(), v1alpha1.AnnotationTakeBack+"=second") {
		t.Fatalf("got %v, want AlreadyExists with the annotation to set", err)
	}
	v1alpha1.Annotate(earlier, v1alpha1.AnnotationTakeBack, "second")
	if taken, err := g.update(earlier, "spec", "large"); err != nil || deletion.NamespaceOf(taken) != "second" {
		t.Errorf("got %v, %v, want it in the second namespace", taken, err)
	}
}

func TestANewProtectionReachesTheChildrenBeforeTheAnswerAndHidesNoRestore(t *testing.T) {
	g := startGuarded(t)
	for name, wantCounter := range map[string]int64{"current": 1, "restored": 0} {
		g.marks.isRestored, g.marks.marked = name == "restored", nil
		protected := g.create(t, name)
		v1alpha1.Annotate(protected, v1alpha1.AnnotationProtected, "true")
		stored, err := g.put(protected)
		if err != nil {
			t.Fatal(err)
		}
		if len(g.marks.marked) != 1 || !v1alpha1.IsProtected(g.marks.marked[0]) {
			t.Errorf("%s: children were marked for %v", name, g.marks.marked)
		}
		if got := deletion.CounterOf(stored); got != wantCounter {
			t.Errorf("%s: the counter is %d, want %d", name, got, wantCounter)
		}
	}
}

func TestMarkingChildrenHasAllTheTimeOfAWrite(t *testing.T) {
	g := startGuarded(t)
	protected := g.create(t, "one")
	v1alpha1.Annotate(protected, v1alpha1.AnnotationProtected, "true")
	earliest := time.Now().Add(time.Minute)
	if _, err := g.put(protected); err != nil {
		t.Fatal(err)
	}
	if g.marks.deadline.Before(earliest) {
		t.Errorf("marking ends at %s, want %s or later", g.marks.deadline, earliest)
	}
}

func TestOnlyTheBeginningOfAPauseIsCountedAndNoted(t *testing.T) {
	g := startGuarded(t)
	stored := g.create(t, "one")
	for _, value := range []string{"true", "true", "false"} {
		v1alpha1.Annotate(stored, "crossplane.io/paused", value)
		var err error
		if stored, err = g.put(stored); err != nil {
			t.Fatal(err)
		}
		if got := deletion.CounterOf(stored); got != 1 || len(g.marks.marked) != 1 {
			t.Errorf("after %s, the counter is %d, and children were marked %d times", value, got, len(g.marks.marked))
		}
	}
}

func TestAConsumerCannotChooseToDeleteDataThatTheProviderRetains(t *testing.T) {
	g := startGuarded(t)
	chosen := g.create(t, "one")
	v1alpha1.Annotate(chosen, v1alpha1.AnnotationDataPolicy, string(v1alpha1.DeletionDelete))
	if _, err := g.put(chosen); !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), "the provider allows [Retain]") {
		t.Errorf("got %v, want 422 with the allowed policies", err)
	}
}

func TestTheOrphanDependentsOfOldClientsKeepsChildrenToo(t *testing.T) {
	s, options := start(t), &metav1.DeleteOptions{}
	s.create(t, "one")
	if err := json.Unmarshal([]byte(`{"orphanDependents": true}`), options); err != nil {
		t.Fatal(err)
	}
	if _, _, err := s.main.Delete(s.ctx, "one", rest.ValidateAllObjectFunc, options); err != nil || !isOrphaning(s.get(t, "one")) {
		t.Errorf("got %v, and the annotations %v", err, s.get(t, "one").GetAnnotations())
	}
}

func TestADataPolicyIsCheckedAndPassedOnWhileTheDeletionWaits(t *testing.T) {
	g := startGuarded(t)
	g.create(t, "one")
	g.delete(t, "one", metav1.DeletePropagationBackground)
	deleting := g.get(t, "one")
	v1alpha1.Annotate(deleting, v1alpha1.AnnotationDataPolicy, string(v1alpha1.DeletionDelete))
	if _, err := g.put(deleting.DeepCopy()); !apierrors.IsInvalid(err) {
		t.Errorf("got %v, want 422 for a policy that the provider doesn't allow", err)
	}
	v1alpha1.Annotate(deleting, v1alpha1.AnnotationDataPolicy, string(v1alpha1.DeletionRetain))
	if _, err := g.put(deleting); err != nil || len(g.marks.marked) != 1 {
		t.Errorf("got %v, and the children were marked %d times", err, len(g.marks.marked))
	}
}

func TestADataPolicyCannotBeTakenBackWhileTheDeletionWaits(t *testing.T) {
	g := startGuarded(t)
	retained := g.create(t, "one")
	v1alpha1.Annotate(retained, v1alpha1.AnnotationDataPolicy, string(v1alpha1.DeletionRetain))
	if _, err := g.put(retained); err != nil {
		t.Fatal(err)
	}
	g.delete(t, "one", metav1.DeletePropagationBackground)
	deleting := g.get(t, "one")
	unstructured.RemoveNestedField(deleting.Object, "metadata", "annotations", v1alpha1.AnnotationDataPolicy)
	if _, err := g.put(deleting); err != nil {
		t.Fatal(err)
	}
	if got := g.get(t, "one").GetAnnotations()[v1alpha1.AnnotationDataPolicy]; got != string(v1alpha1.DeletionRetain) {
		t.Errorf("the policy is %q, want Retain", got)
	}
}

func TestAProtectionCannotBeTakenBackWhileTheDeletionWaits(t *testing.T) {
	g := startGuarded(t)
	g.create(t, "one")
	g.delete(t, "one", metav1.DeletePropagationBackground)
	for _, value := range []string{"true", "false"} {
		deleting := g.get(t, "one")
		v1alpha1.Annotate(deleting, v1alpha1.AnnotationProtected, value)
		if stored, err := g.put(deleting); err != nil || !v1alpha1.IsProtected(stored) {
			t.Errorf("after %s: got %v, %v", value, stored, err)
		}
	}
}

func TestOnlyADeletionByNameEndsTheMarksOfAParent(t *testing.T) {
	g := startGuarded(t)
	for _, isNamed := range []bool{true, false} {
		nested := g.create(t, fmt.Sprint("named-", isNamed))
		nested.SetFinalizers([]string{"example.org/held"})
		v1alpha1.Annotate(nested, v1alpha1.AnnotationInstanceKept, "true")
		_, err := g.put(nested)
		if err == nil && isNamed {
			_, _, err = g.main.Delete(g.ctx, nested.GetName(), rest.ValidateAllObjectFunc, &metav1.DeleteOptions{})
		} else if err == nil {
			_, err = g.main.DeleteCollection(g.ctx, rest.ValidateAllObjectFunc, &metav1.DeleteOptions{}, nil)
		}
		if err != nil {
			t.Fatal(err)
		}
		stored, err := g.main.Get(g.ctx, nested.GetName(), &metav1.GetOptions{})
		if err != nil || fate.KeepsData(registry.AsObject(stored)) == isNamed {
			t.Errorf("by name %t: got %v, %v", isNamed, stored, err)
		}
	}
}

func TestARestoredCopyInheritsThePolicyOfItsData(t *testing.T) {
	g := startGuarded(t)
	for name, c := range map[string]struct {
		isRestored, findsData bool
		want                  string
	}{"restored": {true, true, "Retain"}, "ordered": {false, true, ""}, "empty": {true, false, ""}} {
		order := widget(name)
		v1alpha1.Annotate(order, wire.AnnotationSent, fmt.Sprintf(`{"recreated": %t}`, c.isRestored))
		g.marks.takesReleased = c.findsData
		if _, err := g.main.Create(g.ctx, order, nil, &metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
		if got := g.get(t, name).GetAnnotations()[v1alpha1.AnnotationDataPolicy]; got != c.want {
			t.Errorf("%s: got the policy %q, want %q", name, got, c.want)
		}
	}
}
