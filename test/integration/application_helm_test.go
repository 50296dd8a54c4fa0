package integration

import (
	"testing"

	"helm.sh/helm/v4/pkg/chart/v2/loader"

	"go.opendefense.cloud/krop/test/integration/internal/helm"
	"go.opendefense.cloud/krop/test/testbed"
)

// TestHelmInstallsUpgradesAndRemovesTheApplication does not wait for what Helm has to wait for.
func TestHelmInstallsUpgradesAndRemovesTheApplication(t *testing.T) {
	t.Parallel()
	consumer := newApplicationConsumer(t, "helmedapps")
	helmManagesApplication(t, consumer.user, consumer.application("helmed-blog"))
}

func helmManagesApplication(t *testing.T, user testbed.User, app hostedApplication) {
	chart, err := loader.Load(applicationFile("chart"))
	must(t, err)
	release, err := helm.Open(bed.Kubeconfig(user), namespace, app.name)
	must(t, err)
	release.Values = map[string]any{"keepMigrationSeconds": 3600}

	must(t, release.Install(t.Context(), chart))
	must(t, app.isReady(2))
	must(t, app.runs("example.org/blog:1"))
	app.hasMigrated(1)

	release.Values["minReplicas"] = 3
	must(t, release.Upgrade(t.Context(), chart))
	app.awaitReady(3) // by the autoscaler
	app.hasMigrated(1)

	release.Values["image"] = "example.org/blog:2"
	must(t, release.Upgrade(t.Context(), chart))
	must(t, app.isReady(3))
	must(t, app.runs("example.org/blog:2"))
	app.hasMigrated(2)
	must(t, fieldIs(app.child(appJobs, "migration"), int64(1), "status", "succeeded"))
	for _, resource := range appKinds {
		if app.hasNone(resource) == nil {
			t.Errorf("the application has no %s", resource.Resource)
		}
	}

	must(t, release.Uninstall())
	must(t, app.consumer.missing(exampleApplications, app.name))
	must(t, app.hasNone(secrets, appJobs, appDeployments))
	eventually(t, "the host's garbage collector deletes the rest", func() error { return app.hasNone(appKinds...) })
}
