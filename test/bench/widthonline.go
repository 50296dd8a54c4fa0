package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

// The usual sizes on a server.
const usualChildren, usualChain, usualInstances, usualResources = 20, 10, 10, 30

// stages are for the plan of an edit of the teams' blueprint.
const stages = `rollout: {stages: [{name: staging, namespaces: [staging]}, {name: production, namespaces: ["*"]}]}`

func resourceOf(kind string) schema.GroupVersionResource {
	return bares.GroupVersion().WithResource(strings.ToLower(kind) + "s")
}

// online returns the results that compare with something else than another size.
func (w *widths) online(ctx context.Context) ([]result, error) {
	const longest = usualChain * widthFactor
	for kind, manifest := range map[string]string{
		"Part": blueprintWith("Part", collection), "Team": blueprintWith("Team", team("1")), "Flat": blueprintWith("Flat", w.independent(longest)),
		"Short": blueprintWith("Short", w.chain(usualChain)), "Chain": blueprintWith("Chain", w.chain(longest)),
	} {
		if err := w.offer(ctx, testbed.Provider, manifest, resourceOf(kind), testbed.Consumer); err != nil {
			return nil, err
		}
		if err := onceServed(func() error { return w.order(ctx, kind, 0, metav1.DryRunAll) }); err != nil {
			return nil, err
		}
	}
	flat, get := &sample{what: "independent children"}, &sample{what: "kubectl get"}
	failure := errors.Join(
		w.writes(ctx, usualChildren), w.writes(ctx, usualChildren*widthFactor),
		w.orders(ctx, w.sampleOf("create-chain", usualChain), "Short"), w.orders(ctx, w.sampleOf("create-chain", longest), "Chain"), w.orders(ctx, flat, "Flat"),
		w.commands(ctx, 1), w.commands(ctx, widthFactor),
		w.timeCommand(ctx, get, command{program: "kubectl", args: []string{"get", "teams,configmaps,serviceaccounts"}, as: testbed.Consumer, says: stockName(0)}),
	)
	if failure != nil {
		return nil, failure
	}
	return []result{
		w.sampleOf("tree", usualInstances*widthFactor).eachAgainst(get, "tree", 3, elapsed),
		w.sampleOf("create-chain", longest).eachAgainst(flat, "chain", 2, func(t turn) time.Duration { return max(t.krop, cpuTick) }),
	}, nil
}

// theOne is the name of the instance whose writes are timed.
const theOne = "one"

func (w *widths) order(ctx context.Context, kind string, count int, dryRun ...string) error {
	instance := object(bares.GroupVersion().String(), kind, theOne, "spec", map[string]any{"count": int64(count), "text": w.word()})
	_, err := w.consumer.Resource(resourceOf(kind)).Namespace(namespace).Create(ctx, instance, metav1.CreateOptions{DryRun: dryRun})
	return err
}

// remove returns when the instance is gone.
func (w *widths) remove(ctx context.Context, kind string) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	instances := w.consumer.Resource(resourceOf(kind)).Namespace(namespace)
	seen, err := observe(ctx, instances)
	if err != nil {
		return err
	}
	if err := instances.Delete(ctx, theOne, metav1.DeleteOptions{}); err != nil {
		return err
	}
	return seen.await(isGone, theOne)
}

// orders times creates of a kind.
func (w *widths) orders(ctx context.Context, s *sample, kind string) error {
	for range w.much.rounds {
		if err := errors.Join(w.calm(ctx), w.timeOnce(s, func() error { return w.order(ctx, kind, 0) }), w.remove(ctx, kind)); err != nil {
			return err
		}
	}
	return nil
}

// writes takes an instance with so many children through its life.
func (w *widths) writes(ctx context.Context, children int) error {
	patch := func(format, value string) func() error {
		return func() error {
			_, err := w.consumer.Resource(resourceOf("Part")).Namespace(namespace).
				Patch(ctx, theOne, types.MergePatchType, fmt.Appendf(nil, format, value), metav1.PatchOptions{})
			return err
		}
	}
	const protected = `{"metadata": {"annotations": {"` + v1alpha1.AnnotationProtected + `": %s}}}`
	for range w.much.rounds {
		for _, step := range []struct {
			name string
			do   func() error
		}{
			{"dry-run", func() error { return w.order(ctx, "Part", children-1, metav1.DryRunAll) }},
			{"create", func() error { return w.order(ctx, "Part", children-1) }},
			{"label", patch(`{"metadata": {"labels": {"team": %q}}}`, w.word())},
			{"edit-one", patch(`{"spec": {"first": %q}}`, w.word())},
			{"edit-all", patch(`{"spec": {"text": %q}}`, w.word())},
			{"protect", patch(protected, `"true"`)},
			{"unprotect", patch(protected, "null")},
			{"delete", func() error { return w.remove(ctx, "Part") }},
		} {
			if err := errors.Join(w.calm(ctx), w.timeOnce(w.sampleOf(step.name, children), step.do)); err != nil {
				return err
			}
		}
	}
	return nil
}

// commands times those that read a server, and the writes of blueprints. It leaves the teams that it creates.
func (w *widths) commands(ctx context.Context, factor int) (failures error) {
	instances, resources := usualInstances*factor, usualResources*factor
	err := errors.Join(
		w.save("teams.yaml", w.teams(instances)), w.save("edited.yaml", w.teams(instances)), w.save("blueprint.yaml", blueprintWith("Team", team("2"), stages)),
		w.save("large.yaml", blueprintWith("Large", w.independent(resources))),
	)
	if err != nil {
		return err
	}
	const consumer, provider = testbed.Consumer, testbed.Provider
	last := stockName(instances - 1)
	err = w.timeOnce(w.sampleOf("kubectl-apply", instances), func() error {
		_, err := w.run(ctx, command{program: "kubectl", args: []string{"apply", "-f", "teams.yaml"}, as: consumer, says: last})
		return err
	})
	if err = errors.Join(err, w.calm(ctx)); err != nil {
		return err
	}
	export := provider.Workspace() + ":" + resourceOf("Team").GroupResource().String()
	for _, row := range []struct {
		name string
		command
	}{
		{"tree", krop(consumer, "serviceaccount/"+last, "tree", "teams")},
		{"why", krop(consumer, last, "why", "teams")},
		{"plan-instances", krop(consumer, last, "plan", "-f", "edited.yaml").exitingWith(1)},
		{"create-command", krop(consumer, "team", "create", "team", "another", "--dry-run=server")},
		{"bind", krop(consumer, "APIBinding", "bind", export, "--dry-run=client", "-o", "yaml")},
		{"catalog", krop(provider, "teams", "catalog", provider.Workspace())},
		{"instances", krop(provider, last, "instances")},
		{"consumers", krop(provider, fmt.Sprint(instances), "consumers", "rgd/teams")},
		{"orphans", krop(provider, "", "orphans")},
		{"plan-blueprint", krop(provider, "production", "plan", "-f", "blueprint.yaml").exitingWith(1)},
		{"rollout-status", krop(provider, "rolled out", "rollout", "status", "rgd/teams")},
	} {
		failures = errors.Join(failures, w.timeCommand(ctx, w.sampleOf(row.name, instances), row.command))
	}
	failures = errors.Join(failures, w.timeCommand(ctx, w.sampleOf("validate-server", resources), krop(provider, "is valid", "validate", "--server", "-f", "large.yaml")))
	for range w.much.rounds {
		failures = errors.Join(failures,
			w.timeOnce(w.sampleOf("check", instances), func() error { _, err := w.bed.Settled(ctx); return err }),
			w.timeOnce(w.sampleOf("backup", instances), func() error {
				_, err := w.bed.RunKrop(ctx, "backup", filepath.Join(w.bed.Dir(), "backup.db"))
				return err
			}),
			w.timeOnce(w.sampleOf("rollout", instances), func() error { return w.edit(ctx, "teams", 1) }), w.calm(ctx))
	}
	return failures
}
