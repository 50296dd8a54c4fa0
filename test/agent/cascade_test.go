package agent

import (
	"context"
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

func (s side) deleteWith(name string, policy metav1.DeletionPropagation) {
	s.t.Helper()
	must(s.t, s.of(s.stores).Delete(s.t.Context(), name, metav1.DeleteOptions{PropagationPolicy: &policy}))
}

func TestDeletingMeansTheSameOnBothSides(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, key, value string
		// Without a cascade, the namespace is deleted.
		cascade               metav1.DeletionPropagation
		keepsData, keepsOther bool
	}{
		{name: "background", cascade: metav1.DeletePropagationBackground},
		{name: "foreground", cascade: metav1.DeletePropagationForeground},
		{name: "orphan", cascade: metav1.DeletePropagationOrphan, keepsData: true, keepsOther: true},
		{name: "retain", key: krop.AnnotationDataPolicy, value: "Retain", cascade: metav1.DeletePropagationBackground, keepsData: true},
		{name: "paused", key: krop.AnnotationPaused, value: `"true"`},
	} {
		for _, where := range []string{"cluster", "workspace"} {
			t.Run(c.name+" in the "+where, func(t *testing.T) {
				s := shared(t, "rule-"+c.name+"-"+where)
				user := map[string]side{"cluster": s.local, "workspace": s.remote}[where]
				user.addNamespace()
				must(t, user.create("a", ""))
				user.awaitStore("a", isReady)
				data, other := s.remote.has(api.Secrets, "a-login"), s.remote.has(api.ConfigMaps, "a-settings")
				if c.key != "" {
					user.annotate("a", c.key, c.value)
				}
				if c.cascade == "" {
					must(t, user.delete(api.Namespaces, user.namespace))
				} else {
					user.deleteWith("a", c.cascade)
				}
				user.awaitGone(user.stores, "a")
				s.remote.lacks(s.remote.stores, "a")
				if c.keepsData {
					s.remote.has(api.Secrets, "a-login", alive(data))
				} else {
					s.remote.awaitGone(api.Secrets, "a-login")
				}
				if c.keepsOther {
					s.remote.has(api.ConfigMaps, "a-settings", alive(other))
					user.has(api.ConfigMaps, "a-settings")
				} else {
					s.remote.awaitGone(api.ConfigMaps, "a-settings")
				}
			})
		}
	}
}

func TestDeletingAClustersInstanceInTheWorkspaceWarns(t *testing.T) {
	s := shared(t, "deleted-directly")
	s.ready("a", "")
	output, err := s.remote.kubectl("delete", s.api()+"/a", "--dry-run=server")
	must(t, err)
	contains(t, output.Stderr, "Warning: a belongs to a connected cluster")
	output, err = s.local.kubectl("delete", s.api()+"/a", "--dry-run=server")
	must(t, err)
	if strings.Contains(output.Stderr, "connected cluster") {
		t.Errorf("the cluster's user is warned: %s", output.Stderr)
	}
}

// TestLongProtectionAndCascadeHoldWithoutTheAgent runs alone, since it stops the agent.
func TestLongProtectionAndCascadeHoldWithoutTheAgent(t *testing.T) {
	s := newScene(t, sharedAPI, "agent-down")
	for _, name := range []string{"protected", "left", "orphan", "refused", "refused-orphan"} {
		s.ready(name, "")
	}
	data := s.remote.has(api.Secrets, "orphan-login")
	func() {
		must(t, cluster.Agents[0].Stop())
		defer func() { must(t, cluster.Agents[0].Start(context.Background())) }()
		for _, name := range []string{"protected", "left"} {
			s.local.annotate(name, krop.AnnotationProtected, `"true"`)
			contains(t, s.local.delete(s.local.stores, name), "failed calling webhook", "/deletion-protection")
		}
		s.local.annotate("left", api.AnnotationDeletionPolicy, "Orphan")
		must(t, s.local.delete(s.local.stores, "left"))
		must(t, s.local.add(api.Connections, "{apiVersion: krop.opendefense.cloud/v1alpha1, kind: Connection, spec: {kubeconfigSecretRef: {name: none}}, "+
			"metadata: {name: no-instance, annotations: {"+krop.AnnotationProtected+`: "true"}}}`))
		must(t, s.local.delete(api.Connections, "no-instance"))

		// No copy is left to tell of this policy.
		must(t, s.local.delete(api.Secrets, "orphan-login"))
		must(t, s.local.delete(api.ConfigMaps, "orphan-settings"))
		s.local.deleteWith("orphan", metav1.DeletePropagationOrphan)
		contains(t, s.local.patch(s.local.stores, "orphan", "metadata: {finalizers: ["+api.Finalizer+"]}"), "krop-agent-cascade")

		s.remote.annotate("refused", krop.AnnotationProtected, `"true"`)
		s.local.deleteWith("refused", metav1.DeletePropagationForeground)
		s.local.awaitGone(api.Secrets, "refused-login")

		// Only the copies tell of this one: a second deletion removes the finalizer.
		s.remote.annotate("refused-orphan", krop.AnnotationProtected, `"true"`)
		s.local.deleteWith("refused-orphan", metav1.DeletePropagationOrphan)
		s.local.await(api.ConfigMaps, "refused-orphan-settings", field(nil, "metadata", "ownerReferences"))
		s.local.deleteWith("refused-orphan", metav1.DeletePropagationBackground)
	}()
	s.local.awaitStore("protected", isReady, field(nil, "metadata", "deletionTimestamp"))
	s.local.awaitGone(s.local.stores, "orphan")
	s.remote.has(api.Secrets, "orphan-login", alive(data))
	s.local.await(api.Secrets, "refused-login")
	must(t, s.remote.patch(api.ConfigMaps, "refused-settings", "metadata: {finalizers: [example.org/hold]}"))
	for _, name := range []string{"refused", "refused-orphan"} {
		s.local.awaitStore(name, condition("Ready", "False/DeletionRejected"))
		must(t, s.remote.patch(api.ConfigMaps, name+"-settings", "data: {added: later}"))
		s.local.await(api.ConfigMaps, name+"-settings", field("later", "data", "added"))
		s.remote.annotate(name, krop.AnnotationProtected, "null")
	}
	s.remote.awaitStore("refused", annotation(krop.AnnotationForegroundDeletion, "true"))
	must(t, s.remote.patch(api.ConfigMaps, "refused-settings", "metadata: {finalizers: null}"))
	s.local.awaitGone(s.local.stores, "refused")
	s.local.awaitGone(s.local.stores, "refused-orphan")
	s.remote.has(api.Secrets, "refused-orphan-login")
	s.local.has(api.ConfigMaps, "refused-orphan-settings", field(nil, "metadata", "ownerReferences"))
}

func TestLongANamespaceEndsThoughItsInstancesAreUsed(t *testing.T) {
	_, err := bed.Kubectl(testbed.Consumer).Run(t.Context(), "krop", "bind", "root:krop:usages.krop.opendefense.cloud", "--timeout="+patience.String())
	must(t, err)
	s := shared(t, "used")
	reference := func(name string) string {
		return fmt.Sprintf("{apiVersion: %s, kind: Store, resourceRef: {namespace: used, name: %s}}", s.remote.stores.GroupVersion(), name)
	}
	s.ready("neighbour", "")
	must(t, s.remote.create("outsider", ""))
	for name, use := range map[string]string{
		"audited": "reason: audit", "inside": "by: " + reference("neighbour"),
		"outside": "by: " + reference("outsider"), "waiting": "by: " + reference("outsider"),
	} {
		s.ready(name, "")
		must(t, s.remote.in("").add(krop.GroupVersion.WithResource("usages"),
			fmt.Sprintf("{apiVersion: %s, kind: Usage, metadata: {name: %s}, spec: {of: %s, %s}}", krop.GroupVersion, name, reference(name), use)))
		eventually(t, func() error {
			if err := s.local.of(s.local.stores).Delete(t.Context(), name, metav1.DeleteOptions{DryRun: []string{metav1.DryRunAll}}); !apierrors.IsConflict(err) {
				return fmt.Errorf("%s is not in use: %w", name, err)
			}
			return nil
		})
	}
	s.local.annotate("waiting", krop.AnnotationWaitForOthers, `"true"`)
	must(t, s.local.delete(api.Namespaces, "used"))
	s.remote.awaitStore("waiting", field(krop.SummaryDeleting, "status", "state"))
	s.local.annotate("waiting", api.AnnotationDeletionPolicy, "Orphan")
	s.local.awaitGone(api.Namespaces, "used")
	s.remote.lacks(s.remote.stores, "neighbour")
	s.remote.lacks(s.remote.stores, "inside")
	for _, name := range []string{"audited", "outside"} {
		s.remote.hasStore(name, field(nil, "metadata", "deletionTimestamp"), annotation(api.AnnotationClusterUID, nil))
	}
}

// The cluster's garbage collector takes up to half a minute to learn of a kind.
func TestLongAnInstanceGoesWithItsOwnerInTheCluster(t *testing.T) {
	s := shared(t, "owned-in-cluster")
	must(t, s.local.add(api.ConfigMaps, "{apiVersion: v1, kind: ConfigMap, metadata: {name: owner}}"))
	owned := fmt.Sprintf("metadata: {ownerReferences: [{apiVersion: v1, kind: ConfigMap, name: owner, uid: %s}]}", s.local.has(api.ConfigMaps, "owner").GetUID())
	for _, name := range []string{"protected", "a"} {
		s.ready(name, "")
		must(t, s.local.patch(s.local.stores, name, owned))
	}
	s.local.annotate("protected", krop.AnnotationProtected, `"true"`)
	must(t, s.local.delete(api.ConfigMaps, "owner"))
	s.local.awaitGone(s.local.stores, "a")
	s.remote.lacks(api.Secrets, "a-login")
	s.local.hasStore("protected", field(nil, "metadata", "deletionTimestamp"))
}
