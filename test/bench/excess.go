package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/test/testbed"
)

//go:embed excess.yaml
var excessBlueprint string

var surfeits = bares.GroupVersion().WithResource("surfeits")

// excess is input past a limit.
type excess struct {
	bound    *budget.Bound
	user     testbed.User
	resource schema.GroupVersionResource
	// object is created; if it is nil, the resource is watched.
	object *unstructured.Unstructured
	// atOnce is how many such requests it takes, if more than one. They are dry runs then.
	atOnce int
	// others have atOnce watches each, in their own workspaces, before user begins.
	others []testbed.User
}

func letters(count int) string { return strings.Repeat("a", count) }

func greedy(bound *budget.Bound, what string, spec map[string]any) excess {
	spec["what"] = what
	return excess{bound: bound, user: testbed.Consumer2, resource: greedies, object: object(greedies.GroupVersion().String(), "Greedy", what, "spec", spec)}
}

func surfeit(bound *budget.Bound, what string, spec map[string]any) excess {
	e := greedy(bound, what, spec)
	e.resource = surfeits
	e.object.SetKind("Surfeit")
	return e
}

func (e excess) times(count int) excess {
	e.atOnce = count
	return e
}

func excessiveInstances() []excess {
	deep := greedy(budget.Nesting, "deep", map[string]any{})
	deep.object.SetLabels(map[string]string{v1alpha1.LabelInstanceUID: "parent"})
	deep.object.SetAnnotations(map[string]string{v1alpha1.AnnotationDepth: fmt.Sprint(budget.Nesting.Default + 1)})
	// managedFields repeat each key, so keys that almost fill an instance are stored twice.
	const keys = 100
	long := map[string]any{}
	for i := range keys {
		long[fmt.Sprint(letters(budget.InstanceBytes.Default*99/100/keys), i)] = "x"
	}
	return []excess{
		greedy(budget.RequestBytes, "body", map[string]any{"text": letters(budget.RequestBytes.Default)}),
		greedy(budget.InstanceBytes, "text", map[string]any{"text": letters(budget.InstanceBytes.Default)}),
		greedy(budget.StoredBytes, "keys", map[string]any{"any": long}),
		greedy(budget.Values, "list", map[string]any{"list": texts(budget.Values.Default + 1)}),
		greedy(budget.Depth, "nested", map[string]any{"any": nested(budget.Depth.Default + 1)}),
		deep,
		greedy(budget.ForEachItems, "parts", map[string]any{"list": texts(budget.ForEachItems.Default + 1)}),
		greedy(budget.ExpressionCost, "loops", map[string]any{"list": texts(2000)}),
		greedy(budget.ValueBytes, "range", map[string]any{"count": int64(1_000_000_000)}),
		greedy(budget.ChildBytes, "large", map[string]any{"text": letters(400 * kibi)}),
		surfeit(budget.Children, "children", map[string]any{}),
		surfeit(budget.RenderedBytes, "copies", map[string]any{"text": letters(100 * kibi)}),
		surfeit(budget.InventoryBytes, "names", map[string]any{"text": letters(246)}),
		surfeit(budget.PlanCost, "work", map[string]any{}),
		surfeit(budget.PatternSteps, "matched", map[string]any{"matched": letters(100 * kibi)}),
		surfeit(budget.SelectedObjects, "many", map[string]any{}),
		surfeit(budget.SelectedBytes, "large", map[string]any{}),
	}
}

func fieldsOf[T string | map[string]any](count int, declaration T) map[string]any {
	fields := map[string]any{}
	for i := range count {
		fields[fmt.Sprint("f", i)] = declaration
	}
	return fields
}

func excessiveBlueprint(bound *budget.Bound, fields map[string]any, resources []any) excess {
	return excess{bound: bound, user: testbed.Provider, resource: blueprint, object: rivalBlueprint("excess", fields, resources)}
}

func withData(bound *budget.Bound, resources int, data string) excess {
	return excessiveBlueprint(bound, fieldsOf(1, "string"), mapResources(resources, func(int) string { return data }))
}

func excessiveBlueprints() ([]excess, error) {
	var axes, steps []any
	for i := range budget.Dimensions.Default + 1 {
		axes = append(axes, map[string]any{fmt.Sprint("axis", i): "${[1]}"})
	}
	for i := range budget.PipelineSteps.Default + 1 {
		steps = append(steps, map[string]any{"name": fmt.Sprint("step", i), "function": "any"})
	}
	product := excessiveBlueprint(budget.Dimensions, fieldsOf(1, "string"), []any{map[string]any{"id": "product", "forEach": axes, "template": configMap("product").Object}})
	pipeline, described := withData(budget.PipelineSteps, 0, ""), excessiveBlueprint(budget.SchemaBytes, fieldsOf(20, "Long"), nil)
	all := []excess{
		withData(budget.BlueprintBytes, 1, letters(budget.BlueprintBytes.Default)),
		withData(budget.Resources, budget.Resources.Default+1, "x"),
		withData(budget.Expressions, 100, strings.Repeat("${'a'}", budget.Expressions.Default/100+1)),
		withData(budget.ExpressionBytes, 1, "${'"+letters(budget.ExpressionBytes.Default)+"'}"),
		excessiveBlueprint(budget.SchemaFields, fieldsOf(budget.SchemaFields.Default+1, "string"), nil),
		excessiveBlueprint(budget.SchemaRules, fieldsOf(budget.SchemaRules.Default+1, `string | validation="self != 'a'"`), nil),
		excessiveBlueprint(budget.PatternStates, fieldsOf(20, `string | pattern="a{1000}"`), nil),
		product, pipeline, described,
	}
	return all, errors.Join(
		unstructured.SetNestedSlice(pipeline.object.Object, steps, "spec", "pipeline", "steps"),
		unstructured.SetNestedField(described.object.Object, `string | description="`+letters(100*kibi)+`"`, "spec", "schema", "types", "Long", "text"))
}

// excessiveRates are more requests at one time than may run and wait.
func excessiveRates() []excess {
	return []excess{
		{bound: budget.WatchesPerConsumer, user: testbed.Consumer2, resource: greedies, atOnce: budget.WatchesPerConsumer.Default + 1},
		withData(budget.CompilesWaiting, 100, "${schema.spec.f0}").times(budget.CompilesWaiting.Default + 5),
		greedy(budget.RequestsPerShard, "work", map[string]any{}).times(300),
		greedy(budget.BodyBytes, "work", map[string]any{"text": letters(700 * kibi)}).times(150),
	}
}

// prepareExcess publishes what the excesses need, and creates what they read.
func (b *bench) prepareExcess(ctx context.Context) ([]excess, error) {
	err := errors.Join(
		b.offer(ctx, testbed.Provider, hostileBlueprint, greedies, testbed.Consumer2),
		b.offer(ctx, testbed.Provider, excessBlueprint, surfeits, testbed.Consumer2),
		b.selectable(ctx, "many", budget.SelectedObjects.Default+1, 1),
		b.selectable(ctx, "large", budget.SelectedBytes.Default/(mebi/2)+1, mebi/2))
	if err != nil {
		return nil, err
	}
	all, err := excessiveBlueprints()
	if err != nil {
		return nil, err
	}
	for _, prepare := range []func(context.Context) ([]excess, error){b.excessiveAnswers, b.excessivePackages, b.excessiveKinds, b.excessiveCounts, b.excessiveWatches} {
		more, err := prepare(ctx)
		if err != nil {
			return nil, err
		}
		all = append(all, more...)
	}
	return slices.Concat(excessiveInstances(), all, excessiveRates()), nil
}

// excessiveWatches takes enough workspaces to fill a shard, since none may have more than its own limit.
func (b *bench) excessiveWatches(ctx context.Context) ([]excess, error) {
	var users []testbed.User
	for i := range budget.WatchesPerShard.Default / budget.WatchesPerConsumer.Default {
		user := testbed.User(fmt.Sprint("watcher-", i))
		if err := b.bed.AddUser(ctx, user); err != nil {
			return nil, err
		}
		if err := b.bind(ctx, testbed.Provider, user, greedies); err != nil {
			return nil, err
		}
		users = append(users, user)
	}
	return []excess{{bound: budget.WatchesPerShard, user: users[0], others: users[1:], resource: greedies, atOnce: budget.WatchesPerConsumer.Default}}, nil
}

// selectable creates ConfigMaps that a Surfeit of this name reads.
func (b *bench) selectable(ctx context.Context, name string, count, bytes int) error {
	_, err := together(0, count, stockClients, func(i int) error {
		one := object("v1", "ConfigMap", fmt.Sprintf("%s-%d", name, i), "data", map[string]any{"text": letters(bytes)})
		one.SetLabels(map[string]string{"selected": name})
		return create(ctx, b.other, configMaps, one)
	})
	return err
}
