package kro

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
)

// unmetered compiles a blueprint to a program that counts nothing, as kro would. What its expressions may cost is
// next to nothing, so that its plans would fail if they were counted.
func unmetered(t testing.TB, blueprint *v1alpha1.ResourceGraphDefinition) *engine.Program {
	t.Helper()
	counted := metering
	metering = nil
	defer func() { metering = counted }()
	program, errs := Compile(blueprint, testExport, kindsForTest(t), Limits{budget.ExpressionCost: 1})
	if len(errs) > 0 {
		t.Fatal(errs.ToAggregate())
	}
	return program
}

// TestMetersCanBeTakenOff is about what budgets are compared to.
func TestMetersCanBeTakenOff(t *testing.T) {
	instance := oneInstance(map[string]any{"n": int64(1000), "text": "x", "value": "y"})
	plan := unmetered(t, many("schema.spec.text + string(i * 2)", 1)).Plan(instance, "c", nil, nil)
	if node := plan.Nodes[0]; node.Outcome != engine.Desired || len(node.Children) != 1000 {
		t.Errorf("the plan says %s and has %d children: %v", node.Outcome, len(node.Children), node.Err)
	}
}

func compiled(t testing.TB, blueprint *v1alpha1.ResourceGraphDefinition) *engine.Program {
	t.Helper()
	program, errs := Compile(blueprint, testExport, kindsForTest(t), Limits{})
	if len(errs) > 0 {
		t.Fatal(errs.ToAggregate())
	}
	return program
}

// BenchmarkBudgets makes plans of 5 and 50 nodes, and of a forEach over a thousand objects, with and without budgets, by turns, and
// reports how they compare. The aim is a ratio below 1.3.
func BenchmarkBudgets(b *testing.B) {
	thousand := oneInstance(map[string]any{"n": int64(1000), "text": "x", "value": "y"})
	for name, c := range map[string]struct {
		blueprint *v1alpha1.ResourceGraphDefinition
		children  int
	}{
		"5":       {chain(5), 5},
		"50":      {chain(50), 50},
		"forEach": {many("schema.spec.text + string(i * 2)", 1), 1000},
	} {
		b.Run(name, func(b *testing.B) {
			with, without := compiled(b, c.blueprint), unmetered(b, c.blueprint)
			observed := settled(b, with, thousand, c.children)
			compare(b, func() { with.Plan(thousand, "c", observed, nil) }, func() { without.Plan(thousand, "c", observed, nil) })
		})
	}
}

// settled observes what is wanted, as often as it takes until the plan has all children.
func settled(b *testing.B, program *engine.Program, instance *unstructured.Unstructured, children int) engine.Observed {
	b.Helper()
	observed := engine.Observed{}
	for range children + 1 {
		plan := program.Plan(instance, "c", observed, nil)
		for _, node := range plan.Nodes {
			for _, child := range node.Children {
				observed[child.Key] = child.Object
			}
		}
		if len(observed) == children {
			return observed
		}
	}
	b.Fatalf("the plan has %d children, expected %d", len(observed), children)
	return nil
}

// BenchmarkBuilder compiles blueprints of 1, 10 and 50 resources with krop and with kro's builder alone, by turns. Both
// get a decoded blueprint, and neither has types from an earlier call. The aim is a ratio below 1.1.
func BenchmarkBuilder(b *testing.B) {
	for _, n := range []int{1, 10, 50} {
		b.Run(strconv.Itoa(n), func(b *testing.B) {
			blueprint := chain(n)
			kinds := kindsForTest(b)
			build, err := prepareKro(b, blueprint, kinds)
			if err != nil {
				b.Fatal(err)
			}
			calls := 0
			compare(b, func() {
				calls++
				if _, errs := Compile(blueprint, testExport, unseenKinds{kinds, strconv.Itoa(calls)}, Limits{}); len(errs) > 0 {
					b.Fatal(errs)
				}
			}, func() {
				if _, err := build(); err != nil {
					b.Fatal(err)
				}
			})
		})
	}
}

// unseenKinds have hashes for which krop has no types yet.
type unseenKinds struct {
	testKinds
	salt string
}

func (k unseenKinds) Resolve(target v1alpha1.Target, gvk schema.GroupVersionKind) (Kind, error) {
	kind, err := k.testKinds.Resolve(target, gvk)
	kind.Hash += k.salt
	return kind, err
}

// compare calls two functions by turns and reports the median of each, and the ratio. By turns, since the machine may
// be busy with other things now and not a moment later.
func compare(b *testing.B, krop, bare func()) {
	krop()
	bare()
	var ours, theirs []time.Duration
	for range b.N {
		began := time.Now()
		krop()
		between := time.Now()
		bare()
		ours, theirs = append(ours, between.Sub(began)), append(theirs, time.Since(between))
	}
	slices.Sort(ours)
	slices.Sort(theirs)
	a, z := ours[len(ours)/2], theirs[len(theirs)/2]
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(a.Microseconds()), "krop-µs")
	b.ReportMetric(float64(z.Microseconds()), "bare-µs")
	b.ReportMetric(float64(a)/float64(z), "ratio")
}
