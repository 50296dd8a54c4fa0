package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

const isolated = "hosts: {namespaces: Isolated}"

// offline times the commands that need no server. The larger sizes of resources and blueprints are krop's limits.
func (w *widths) offline(ctx context.Context, factor int) (failures error) {
	const header = "{apiVersion: krop.opendefense.cloud/v1alpha1, kind: PackageHeader, metadata: {name: shop}, spec: {version: 1.0.0}}\n"
	validate, render := krop("", "is valid", "validate", "-f", "in.yaml"), krop("", "kind: ConfigMap", "render", "-f", "in.yaml")
	teams := blueprintWith("Team", team("1"))
	for _, row := range []struct {
		name  string
		usual int
		input func(n int) string
		command
	}{
		{"validate-resources", 30, func(n int) string { return blueprintWith("Shop", w.deployments(n), isolated) }, validate},
		{"validate-instances", 100, func(n int) string { return teams + w.teams(n) }, validate},
		{"reject-megabytes", 4, func(n int) string {
			return teams + instanceOf("Team", "a", "words: ["+strings.Repeat("abc,", n*mebi/4)+"]")
		}, krop("", "over budget", "validate", "-f", "in.yaml").exitingWith(1)},
		{"render-resources", 30, func(n int) string { return blueprintWith("Flat", w.independent(n)) + instanceOf("Flat", "a", "") }, render},
		{"render-chain", 30, func(n int) string { return blueprintWith("Chain", w.chain(n)) + instanceOf("Chain", "a", "") }, render},
		{"render-collection", 100, func(n int) string {
			return blueprintWith("Part", collection) + instanceOf("Part", "a", fmt.Sprint("count: ", n))
		}, render},
		{"render-instances", 100, func(n int) string { return teams + w.teams(n) }, render},
		{"import-kro", 30, func(n int) string {
			return strings.Replace(blueprintWith("Flat", w.independent(n)), "krop.opendefense.cloud/", "kro.run/", 1)
		}, krop("", "kind: ResourceGraphDefinition", "import", "-f", "in.yaml")},
		{"import-crd", 100, w.crd, krop("", "kind: ResourceGraphDefinition", "import", "-f", "in.yaml")},
		{"package-build", 19, func(n int) string {
			return "---\n" + header + lines(n, func(i int) string { return blueprintWith(fmt.Sprintf("Shop%dThing", i), w.deployments(1), isolated) })
		}, krop("", "shop", "package", "build", "-f", "in.yaml", "-o", "shop.oci")},
	} {
		size := row.usual * factor
		if err := errors.Join(w.save("in.yaml", row.input(size)), os.RemoveAll(filepath.Join(w.dir, "shop.oci"))); err != nil {
			return err
		}
		failures = errors.Join(failures, w.timeCommand(ctx, w.sampleOf(row.name, size), row.command))
	}

	cases := 10 * factor
	failures = errors.Join(failures, w.save("tests/blueprint.yaml", teams))
	for i := range cases {
		text := w.word()
		failures = errors.Join(failures, w.save(fmt.Sprintf("tests/%d.yaml", i), instanceOf("Team", "a", "text: "+text)), w.save(fmt.Sprintf("tests/%d.case.yaml", i),
			fmt.Sprintf("{blueprint: blueprint.yaml, instance: %d.yaml, expect: {children: {settings: {data: {text: %s-1}}}}}\n", i, text)))
	}
	return errors.Join(failures, w.timeCommand(ctx, w.sampleOf("test", cases), krop("", fmt.Sprint(cases), "test", "tests")))
}
