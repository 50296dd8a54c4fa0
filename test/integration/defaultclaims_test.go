package integration

import (
	"fmt"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/testbed"
)

const (
	loginWorkspaceType = `apiVersion: tenancy.kcp.io/v1alpha1
kind: WorkspaceType
metadata: {name: %s}
spec:
  defaultAPIBindingLifecycle: Maintain
  defaultAPIBindings: [{path: %q, export: logins.narrow.example.org}]
`
	loginWorkspace = `apiVersion: tenancy.kcp.io/v1alpha1
kind: Workspace
metadata: {name: %s}
spec: {type: {name: %[1]s, path: root}}
`
	loginBindingV1alpha1 = `apiVersion: apis.kcp.io/v1alpha1
kind: APIBinding
metadata: {name: logins}
spec:
  reference: {export: {path: %q, name: logins.narrow.example.org}}
  permissionClaims:
  - {resource: configmaps, all: true, state: Accepted}
  - {resource: secrets, all: true, state: Accepted}
  - {resource: namespaces, all: true, state: Accepted}
  - {resource: resourcequotas, all: true, state: Accepted}
  - {resource: events, all: true, state: Rejected}
`
)

func TestBindingsWidenOnlyOnRequest(t *testing.T) {
	t.Parallel()
	s, admin := newLoginScene(t, "by-default"), as(t, testbed.Admin)
	s.consumer.appliesBinding(fmt.Sprintf(loginBindingV1alpha1, s.provider.user.Workspace()))

	// The binding of v1alpha1 works, although it differs from the default.
	s.awaitOutput(s.consumer, "selector differs", "get", "apibinding/logins", "-o=jsonpath={.status.conditions}")
	answer := `with the verb "*"`
	hasWildcards, err := bed.IsAfterV032(t.Context())
	must(t, err)
	if hasWildcards {
		answer = "created"
	}
	s.awaitOutput(s.consumer, answer, "krop", "create", "login", "old", "--set=note=a")
	s.awaitReady("old")
	wide := `"logins" in ` + s.consumer.user.Workspace() + " grants all configmaps and secrets"
	s.provider.runsKrop(true, wide, "consumers", "rgd/logins")
	report, err := bed.Check(t.Context(), "--wait=0")
	must(t, err)
	wantTexts(t, report.String(), wide)

	const onEvents = `-o=jsonpath={.spec.permissionClaims[?(@.resource=="events")].state}`
	wantTexts(t, s.consumer.kubectl(s.bindCommand("--claims=own", onEvents)...), "Rejected")
	wantTexts(t, s.consumer.kubectl(s.bindCommand("--accept=events", onEvents)...), "Accepted")
	s.consumer.kubectl("wait", "--for=condition=PermissionClaimsValid", "apibinding/logins", "--timeout=1m")
	s.consumer.kubectl("delete", "login/old", "--timeout=1m")

	team := bed.NewName("by-type")
	admin.applies(fmt.Sprintf(loginWorkspaceType, team, s.provider.user.Workspace()))
	eventually(t, "the type can be used", func() error { return admin.tryApply(fmt.Sprintf(loginWorkspace, team)) })
	admin.kubectl("wait", "--for=jsonpath={.status.phase}=Ready", "workspace/"+string(team), "--timeout=2m")
	config, err := bed.Config(testbed.Admin)
	must(t, err)
	inTeam := "--server=" + config.Host + ":" + string(team)
	s.awaitOutput(admin, "created", "create", "namespace", "work", inTeam)
	admin.kubectl("create", "secret", "generic", "private", "-n=work", inTeam)
	s.awaitOutput(admin, "created", "krop", "create", "login", "app", "--set=note=a", "-n=work", inTeam)
	s.providerSees("app")

	// kcp widens a maintained binding as soon as the default selector goes.
	reads := loginBlueprint + "  - {id: given, externalRef: {apiVersion: v1, kind: Secret, metadata: {name: private}}}\n"
	s.provider.submits(reads, true, "needs all secrets")
	s.awaitOutput(admin, "needs permission claims: accept secrets", "get", "login/app", "-o=json", "-n=work", inTeam)
	s.providerSees("app")
	s.provider.submits(strings.Replace(reads, "spec:\n", "spec:\n  defaultClaims: All\n", 1), true, "will grant all secrets")
	s.providerSees("app", "private")
}
