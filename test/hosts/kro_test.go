package hosts

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// kro's examples are read from its module. Only defaults is left out, which has no resources.
func TestKrosExamplesServeTwoConsumersAfterAnImport(t *testing.T) {
	t.Parallel()
	module, err := exec.CommandContext(t.Context(), "go", "list", "-m", "-f", "{{.Dir}}", "github.com/kubernetes-sigs/kro").Output()
	must(t, err)
	// core-dns has a ClusterRole, and saas-multi-tenant a ResourceQuota.
	eu.apply(t, `
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: kro-examples}
rules:
- {apiGroups: [""], resources: [resourcequotas], verbs: ["*"]}
- {apiGroups: [rbac.authorization.k8s.io], resources: [clusterroles, clusterrolebindings], verbs: ["*"]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: kro-examples}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: kro-examples}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: krop}]`)
	// Two instances need other values than in their files. One has the name of webapp's. The other defaults to a fixed address, and to
	// an annotation that the controller of Deployments writes.
	values := map[string]string{
		"additionalPrinterColumns": `s/test-app/columns/`,
		"core-dns":                 `s/service: {}/service: {clusterIP: 10.0.0.1$n, clusterIPs: [10.0.0.1$n]}/; s/deployment: {}/deployment: {annotations: {team: dns}}/`,
	}
	for _, example := range []struct{ folder, blueprint, instance, export string }{
		{"webapp", "rg.yaml", "instance.yaml", "webapps"},
		{"job-example", "rgd.yaml", "instance.yaml", "jobdeployments"},
		{"core-dns", "core-dns.yaml", "coredns-instance.yaml", "corednsdeployments"},
		{"cel-functions", "rg.yaml", "instance.yaml", "somethings"},
		{"additionalPrinterColumns", "rg.yaml", "instance.yaml", "applications"},
		{"dogsvscats/worker-app", "rg.yaml", "instance.yaml", "workerapps"},
		{"dogsvscats/vote-app", "rg.yaml", "instance.yaml", "voteapps"},
		{"dogsvscats/result-app", "rg.yaml", "instance.yaml", "resultapps"},
	} {
		t.Run(example.folder, func(t *testing.T) {
			t.Parallel()
			at := filepath.Join(strings.TrimSpace(string(module)), "examples", "kubernetes", example.folder)
			provider.run(t, "krop import --target host -f %s/%s | kubectl apply -f -", at, example.blueprint)
			for n, who := range []actor{consumer, consumer2} {
				who.run(t, `krop bind root:provider:%s.kro.run --timeout=2m; n=%d; sed "%s" %s/%s | kubectl apply -f -`,
					example.export, n, values[example.folder], at, example.instance)
			}
			for _, who := range []actor{consumer, consumer2} {
				who.run(t, "kubectl wait --for=condition=Ready --timeout=2m --all %[1]s.kro.run || { krop tree %[1]s; false; }", example.export)
			}
		})
	}
	t.Run("saas-multi-tenant", func(t *testing.T) {
		t.Parallel()
		at := filepath.Join(strings.TrimSpace(string(module)), "examples", "kubernetes", "saas-multi-tenant")
		const parts = "for kind in tenantenvironments tenantapplications; do krop bind root:provider:$kind.kro.run --timeout=2m; done"
		// The third blueprint nests the two others.
		const imported = "for file in %s/*-rgd.yaml; do cat $file; printf '\\n---\\n'; done | krop import --target host -f -"
		provider.run(t, imported+" | kubectl apply -f - || true; "+parts, at)
		provider.run(t, imported+" | kubectl apply -f -", at)
		for _, who := range []actor{consumer, consumer2} {
			who.run(t, parts+"; krop bind root:provider:tenants.kro.run --timeout=2m; kubectl apply -f %s/tenant-instance.yaml", at)
			who.run(t, "kubectl wait --for=condition=Ready --timeout=2m tenants/tenant001 || { krop tree tenants; false; }")
		}
	})
}
