package agent

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/manual"
	"go.opendefense.cloud/krop/test/testbed"
)

// ruleRow is a row of the table in docs/deletion.md. A result ends before its first comma.
type ruleRow struct{ event, plain, data, protected string }

const (
	resultDeleted  = "deleted"
	resultOrphan   = "orphan"
	resultNothing  = "nothing is deleted"
	resultReleased = "the data is released"
	resultSame     = "same result"
)

func ruleRows(t *testing.T) (rows []ruleRow) {
	page, err := manual.Read("docs/deletion.md")
	must(t, err)
	_, table, _ := strings.Cut(page.Text, "| if the instance is protected |\n|---|---|---|---|\n")
	table, _, _ = strings.Cut(table, "\n\n")
	for line := range strings.Lines(table) {
		cells := strings.Split(strings.Trim(line, "| \n"), " | ")
		result := func(column int) string { first, _, _ := strings.Cut(cells[column], ","); return first }
		rows = append(rows, ruleRow{cells[0], result(1), result(2), result(3)})
	}
	return rows
}

// failingRow needs planes that fail, which test/histories has.
const failingRow = "A read fails"

func TestEachRowOfTheDeletionRuleHasACase(t *testing.T) {
	rows := ruleRows(t)
	for _, c := range ruleCases {
		if !slices.ContainsFunc(rows, c.isFor) {
			t.Errorf("no row begins with %q", c.row)
		}
	}
	for _, row := range rows {
		if !strings.HasPrefix(row.event, failingRow) && !slices.ContainsFunc(ruleCases, func(c ruleCase) bool { return c.isFor(row) }) {
			t.Errorf("no case runs %q through the agent", row.event)
		}
	}
}

// It runs alone, since a case restores krop.
func TestLongTheDeletionRuleHoldsThroughTheAgent(t *testing.T) {
	rows, connected := ruleRows(t), map[string]bool{}
	for _, c := range ruleCases {
		t.Run(c.name, func(t *testing.T) {
			name := "table"
			if c.changesAPI {
				name += "-" + c.name
			}
			s := ruleScene{newScene(t, name, "table-"+c.name), side{t: t, user: testbed.Provider, client: clientOf(t, testbed.Provider), namespace: "default"}}
			if !connected[name] {
				must(t, offer(t.Context(), name, "rule"))
				s.connect()
				connected[name] = true
			}
			s.run(c, rows[slices.IndexFunc(rows, c.isFor)])
			if c.changesAPI {
				s.disconnect()
			}
		})
	}
}

// ruleScene has two instances in the cluster. Each has a child with data and one without at the provider.
type ruleScene struct {
	*scene
	provider side
}

var ruleInstances = []string{"protected", "ordinary"}

func (s ruleScene) run(c ruleCase, row ruleRow) {
	s.remote.addNamespace()
	for _, name := range ruleInstances {
		must(s.t, s.remote.add(api.ConfigMaps, "{apiVersion: v1, kind: ConfigMap, metadata: {name: "+name+"-input}, data: {names: a}}"))
		must(s.t, s.local.createAnnotated(name, "", krop.AnnotationProtected, strconv.FormatBool(name == "protected")))
		s.local.awaitStore(name, isReady)
	}
	if c.prepare != nil {
		c.prepare(s)
	}
	plain, data := cmp.Or(c.plain, row.plain), cmp.Or(c.data, row.data)
	want := map[*unstructured.Unstructured]string{s.child("ordinary", "plain"): plain, s.child("ordinary", "disk"): data}
	switch protected := cmp.Or(c.protected, row.protected); protected {
	case resultSame:
	case resultReleased:
		data = resultNothing
	default:
		plain, data = protected, protected
	}
	want[s.child("protected", "plain")], want[s.child("protected", "disk")] = plain, data
	c.happen(s)
	eventually(s.t, func() error {
		for child, result := range want {
			if got, err := s.resultFor(child); err != nil {
				return err
			} else if got != result {
				return fmt.Errorf("got %q, want %q for %v", got, result, child)
			}
		}
		return nil
	})
}

// disconnect spares later tests the agent's checks of the API, and kcp's labels for its claims.
func (s *scene) disconnect() {
	must(s.t, s.local.delete(api.ClusterBindings, s.name))
	must(s.t, s.local.delete(api.Connections, s.name))
	s.remote.prints("delete", "apibinding", s.name, "--ignore-not-found")
}

func (s ruleScene) child(instance, role string) *unstructured.Unstructured {
	selector := fmt.Sprintf("role=%s,%s=%s", role, krop.LabelInstanceUID, s.remote.hasStore(instance).GetUID())
	found, err := s.provider.of(api.ConfigMaps).List(s.t.Context(), metav1.ListOptions{LabelSelector: selector})
	if err != nil || len(found.Items) != 1 {
		s.t.Fatalf("want one child with %s: %v, %v", selector, found, err)
	}
	return &found.Items[0]
}

func (s ruleScene) resultFor(child *unstructured.Unstructured) (string, error) {
	if s.provider.absence(api.ConfigMaps, child.GetName()) == nil {
		return resultDeleted, nil
	}
	if _, err := s.provider.read(api.ConfigMaps, child.GetName(), []check{alive(child)}); err != nil {
		return "", err
	}
	list, err := s.provider.client.Resource(krop.GroupVersion.WithResource("orphans")).List(s.t.Context(), metav1.ListOptions{})
	if err != nil {
		return "", err
	}
	var orphans krop.OrphanList
	must(s.t, runtime.DefaultUnstructuredConverter.FromUnstructured(list.UnstructuredContent(), &orphans))
	if slices.ContainsFunc(orphans.Items, func(orphan krop.Orphan) bool {
		if orphan.Spec.Child != nil {
			return orphan.Spec.Child.Name == child.GetName()
		}
		return orphan.Spec.Instance != nil && string(orphan.Spec.Instance.UID) == child.GetLabels()[krop.LabelInstanceUID]
	}) {
		return resultOrphan, nil
	}
	return resultNothing, nil
}
