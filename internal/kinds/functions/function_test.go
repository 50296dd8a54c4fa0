package functions

import (
	"encoding/base64"
	"errors"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/client-go/util/cert"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

const (
	plaintext = "address: ADDRESS, plaintext: true"
	withTLS   = "address: ADDRESS, tlsSecretRef: {namespace: default, name: client}"
	image     = "image: example.org/function"
	callable  = "calls: <nil>"
	gone      = "not found, runs: false, calls: the provider's workspace has no such Function"
	pipeline  = "schema: {apiVersion: v1, kind: App}, pipeline: {steps: [{name: render, function: used}]}"
)

func TestAnInvalidFunctionIsRejectedWithItsField(t *testing.T) {
	s := start(t, func(c *Config) { c.Images, c.AllowedPlaintext = nil, dialer.AllowList{} })
	for spec, says := range map[string]string{
		"":                            "spec.address: Required",
		"address: ADDRESS":            "spec.tlsSecretRef: Required",
		withTLS + ", plaintext: true": "spec.plaintext: Forbidden",
		withTLS + ", host: eu":        "spec.host: Forbidden",
		image + ", address: ADDRESS":  "spec.address: Forbidden",
		withTLS + ", runtime: {}":     "spec.runtime: Forbidden",
		image + ", runtime: {mirror: 'a.test/b:v1'}":               "spec.runtime.mirror: Invalid",
		image + ", runtime: {env: [{name: TLS_SERVER_CERTS_DIR}]}": "spec.runtime.env[0].name: Forbidden",
		image + ", runtime: {resources: {requests: {cpu: 3}}}":     "spec.runtime.resources.requests.cpu: Forbidden",
		image + ", plaintext: true":                                "spec.plaintext: Forbidden",
		image:                                                      "spec.image: Forbidden",
		plaintext:                                                  "has not allowed this address (--allowed-plaintext-addresses)",
	} {
		s.rejects(s.create("wrong", spec), apierrors.IsInvalid, says)
	}
}

func TestAnAddressIsHostAndPort(t *testing.T) {
	for address, want := range map[string]bool{
		"templating.functions.svc:9443": true, "Example.org.:1": true, "192.0.2.1:9443": true, "[2001:db8::1]:9443": true,
		"example.org": false, "example.org:0": false, "example.org:https": false, ":9443": false, "a/b:1": false,
		"unix:/function.sock": false, "dns:///example.org:9443": false, "[2001:db8::1%zone]:1": false,
	} {
		if got := len(validate(v1alpha1.FunctionSpec{Address: address, Plaintext: true})) == 0; got != want {
			t.Errorf("%s is valid: %t", address, got)
		}
	}
}

func TestNoAddressIsAllowedByDefault(t *testing.T) {
	s := start(t, func(c *Config) { c.Allowed, c.AllowedPlaintext = dialer.AllowList{}, dialer.AllowList{} })
	s.rejects(s.create("new", withTLS), apierrors.IsInvalid, "spec.address", "(--allowed-addresses)")
	s.must(s.controller.objects.Records.Create(s.ctx, s.object("Function", "earlier", plaintext)))
	s.await("earlier", v1alpha1.ReasonAddressNotAllowed)
}

func TestAFunctionIsReadyWhileItAnswers(t *testing.T) {
	s := start(t, func(c *Config) { c.Limits[budget.Functions] = 2 })
	s.must(s.create("first", plaintext))
	s.must(lacks(s.describe("first"), "Ready True", callable))
	s.rejects(s.update("first", func(f *unstructured.Unstructured) {
		f.Object["spec"] = s.object("Function", "first", image).Object["spec"]
	}), apierrors.IsInvalid, "spec.address", "spec.image", "immutable", "create another Function")

	s.server.Stop()
	s.await("first", "Ready False", v1alpha1.ReasonFunctionUnreachable)
	s.must(s.create("second", plaintext))
	s.must(lacks(s.warnings, "the Function is not ready"))
	s.rejects(s.create("third", plaintext), apierrors.IsInvalid, "--max-functions")
}

func (s *setup) certificate() *unstructured.Unstructured {
	certificate, key, err := cert.GenerateSelfSignedCertKey("client", nil, nil)
	s.must(err)
	encode := base64.StdEncoding.EncodeToString
	return &unstructured.Unstructured{Object: map[string]any{
		"data": map[string]any{"ca.crt": encode(certificate), "tls.crt": encode(certificate), "tls.key": encode(key)},
	}}
}

func TestTheAuthorHasToBeAbleToReadTheSecret(t *testing.T) {
	s := start(t, nil)
	s.setSecret(&unstructured.Unstructured{})
	s.ctx = registry.WithAuthor(s.ctx, &user.DefaultInfo{Name: "intern"})
	s.rejects(s.create("new", withTLS), apierrors.IsForbidden, `"intern" may not get the Secret default/client`)
	s.rejects(s.create("new", image+", runtime: {pullSecretRef: {namespace: default, name: client}}"), apierrors.IsForbidden, "default/client")
	s.must(s.create("plain", plaintext))
	s.rejects(s.update("plain", func(f *unstructured.Unstructured) {
		f.Object["spec"] = s.object("Function", "plain", withTLS).Object["spec"]
	}), apierrors.IsForbidden, "default/client")
	s.ctx = registry.WithAuthor(s.ctx, &user.DefaultInfo{Name: "admin"})
	s.rejects(s.create("new", withTLS), apierrors.IsInvalid, "spec.tlsSecretRef", "ca.crt")
}

func TestTheConnectionFollowsTheSecret(t *testing.T) {
	s := start(t, nil)
	missing := *s.secret.Load()
	s.must(s.create("secure", withTLS))
	s.must(lacks(s.warnings, "default/client does not exist"))
	s.await("secure", "calls: the Function is not ready (SecretUnavailable)")

	s.setSecret(s.certificate())
	s.await("secure", callable, v1alpha1.ReasonFunctionUnreachable) // the server has no TLS
	first, _ := s.controller.Connection(s.ctx, keyNamed("secure"))
	s.setSecret(errors.New("kcp is down"))
	s.await("secure", "can't be read now")
	if kept, _ := s.controller.Connection(s.ctx, keyNamed("secure")); kept != first {
		t.Error("an outage of kcp has ended the connection")
	}
	s.setSecret(s.certificate())
	s.await("secure", v1alpha1.ReasonFunctionUnreachable)
	if renewed, _ := s.controller.Connection(s.ctx, keyNamed("secure")); renewed == first || renewed == nil {
		t.Error("the renewed certificate is not used")
	}
	s.setSecret(missing)
	s.await("secure", "calls: the Function is not ready (SecretUnavailable)")
}

func (s *setup) addRevision() v1alpha1.InstanceKey {
	s.must(s.controller.users.Revisions.Create(s.ctx, s.object("GraphRevision", "apps-r1", "blueprint: apps, revision: 1, specHash: x, graph: {"+pipeline+"}")))
	return v1alpha1.InstanceKey{Cluster: provider, Name: "apps-r1"}
}

func TestAFunctionStaysWhileABlueprintOrARevisionNamesIt(t *testing.T) {
	s := start(t, nil)
	s.must(errors.Join(s.create("used", plaintext), s.create("unused", plaintext)))
	s.must(s.controller.users.Blueprints.Create(s.ctx, s.object("ResourceGraphDefinition", "apps", pipeline)))
	s.addRevision()
	s.rejects(s.remove("used"), apierrors.IsConflict, `blueprint "apps", revision "apps-r1"`)
	s.must(s.controller.users.Blueprints.Delete(s.ctx, v1alpha1.InstanceKey{Cluster: provider, Name: "apps"}))
	s.rejects(s.remove("used"), apierrors.IsConflict, `needed by revision "apps-r1"`)
	s.must(s.remove("unused"))
	s.await("unused", gone)

	s.must(errors.Join(s.update("used", force), s.remove("used")))
	s.must(lacks(s.warnings, `revision "apps-r1"`))
	s.await("used", gone)
	s.must(s.create("used", plaintext))
	s.await("used", callable)
}

func TestAFunctionStaysWhileAnOperationNamesIt(t *testing.T) {
	s := start(t, nil)
	s.must(errors.Join(s.create("used", plaintext), s.create("unused", plaintext)))
	s.must(s.controller.users.Operations.Create(s.ctx, s.object("Operation", "backup", "steps: [{name: dump, function: used}]")))
	s.rejects(s.remove("used"), apierrors.IsConflict, `needed by operation "backup"`)
	s.must(s.remove("unused"))
	s.must(s.controller.users.Operations.Delete(s.ctx, v1alpha1.InstanceKey{Cluster: provider, Name: "backup"}))
	s.must(s.remove("used"))
}

func TestAnImageIsRemovedBeforeItsFunction(t *testing.T) {
	s := start(t, nil)
	s.hostDown.Store(true)
	for _, name := range []string{"patient", "forced"} {
		s.must(s.create(name, image))
		s.await(name, "Ready True", "runs: true", callable)
		s.must(s.remove(name))
		s.await(name, "the host is down", "runs: true")
		if exists, err := s.controller.Exists(s.ctx, keyNamed(name)); exists || err != nil {
			t.Errorf("a new blueprint could name it: %v", err)
		}
	}
	s.must(s.update("forced", force))
	s.await("forced", "not found")
	s.hostDown.Store(false)
	s.await("patient", gone)
}

func TestAForcedDeletionLeavesNothingOnAHostThatAnswers(t *testing.T) {
	s := start(t, nil)
	s.addRevision()
	s.podsEnding.Store(true)
	s.must(s.create("used", image))
	s.await("used", "runs: true")
	s.must(errors.Join(s.update("used", force), s.remove("used")))
	s.await("used", "its pods are ending")
	s.podsEnding.Store(false)
	s.await("used", gone)
}

func TestFunctionsGoWithTheirWorkspaceOnceUnused(t *testing.T) {
	s := start(t, nil)
	revision := s.addRevision()
	s.ending.Store(true)
	s.must(s.create("used", image))
	s.await("used", "lost: true", "runs: true")
	s.must(s.controller.users.Revisions.Delete(s.ctx, revision))
	s.await("used", gone)
}

func TestTheFunctionsOfAnAbsentProviderStayForTheGracePeriod(t *testing.T) {
	t.Run("within", func(t *testing.T) {
		s := start(t, nil)
		s.left.Store(true)
		s.must(s.create("unused", image))
		s.await("unused", "lost: true", "runs: true")
	})
	t.Run("after", func(t *testing.T) {
		s := start(t, func(c *Config) { c.GracePeriod = 0 })
		s.left.Store(true)
		s.must(s.create("unused", image))
		s.await("unused", gone)
	})
}

func TestAnAssumedFunctionIsOnlyThereForItsContextAndWorkspace(t *testing.T) {
	s := start(t, func(*Config) {})
	f, err := v1alpha1.Decode[v1alpha1.Function](s.object("Function", "new", plaintext))
	s.must(err)
	ctx := s.controller.Assume(s.controller.Assume(s.ctx, keyNamed("new"), &f.Spec), keyNamed("stopped"), nil)
	connection, err := s.controller.Connection(ctx, keyNamed("new"))
	s.must(err)
	s.must(connection.Probe(ctx))
	if _, err := s.controller.Connection(ctx, keyNamed("stopped")); !errors.Is(err, errNotInstalled) {
		t.Errorf("without a spec: %v", err)
	}
	for key, want := range map[v1alpha1.FunctionKey]bool{keyNamed("new"): true, keyNamed("stopped"): true, {Cluster: "other", Name: "new"}: false} {
		inside, err := s.controller.Exists(ctx, key)
		s.must(err)
		outside, err := s.controller.Exists(s.ctx, key)
		if s.must(err); inside != want || outside {
			t.Errorf("%v exists with the context: %t, and without: %t", key, inside, outside)
		}
	}
}
