package packages

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/poll"
)

// takesEffect waits for the API server to load a definition, a webhook or a policy.
var takesEffect = poll.Within(time.Minute)

// addInstance creates a Connection, which stands for an instance: the chart recognises one by its finalizer alone.
func (c cluster) addInstance(t *testing.T, name, metadata string) {
	t.Helper()
	objects, err := objectsIn(fmt.Sprintf("{apiVersion: %s, kind: Connection, metadata: {name: %s, %s}, spec: {kubeconfigSecretRef: {name: none}}}",
		api.Connections.GroupVersion(), name, metadata))
	must(t, err)
	takesEffect.Succeeds(t, func() error {
		_, err := c.client.Resource(api.Connections).Create(t.Context(), objects[0], metav1.CreateOptions{})
		return err
	})
}

func (c cluster) checkProtectionFailsClosed(t *testing.T) {
	// The API server does not trust its certificate, so each call fails.
	down := httptest.NewTLSServer(http.NotFoundHandler())
	defer down.Close()
	asTheAgentDoes := fmt.Sprintf(`[{"op": "replace", "path": "/webhooks/0/clientConfig", "value": {"url": %q}},
		{"op": "add", "path": "/webhooks/0/rules", "value": [{"operations": ["DELETE"], "apiGroups": [%q], "apiVersions": ["*"], "resources": ["*"]}]}]`,
		down.URL, api.Connections.Group)
	webhooks := c.client.Resource(admissionregistrationv1.SchemeGroupVersion.WithResource("validatingwebhookconfigurations"))
	_, err := webhooks.Patch(t.Context(), "krop-agent-protection", types.JSONPatchType, []byte(asTheAgentDoes), metav1.PatchOptions{})
	must(t, err)

	synced, protected := "finalizers: ["+api.Finalizer+"], ", "annotations: {"+v1alpha1.AnnotationProtected+`: "true", `
	tryDelete := func(name string) error {
		return c.client.Resource(api.Connections).Delete(t.Context(), name, metav1.DeleteOptions{DryRun: []string{metav1.DryRunAll}})
	}
	c.addInstance(t, "protected", synced+protected+"}")
	takesEffect.Contains(t, "failed calling webhook", func() string { return fmt.Sprint(tryDelete("protected")) })
	for name, metadata := range map[string]string{
		"unprotected": synced,
		"no-instance": protected + "}",
		"left":        synced + protected + api.AnnotationDeletionPolicy + ": Orphan}",
	} {
		c.addInstance(t, name, metadata)
		if err := tryDelete(name); err != nil {
			t.Errorf("%s needs no agent to be deleted: %v", name, err)
		}
	}
}

func (c cluster) checkCascadeStays(t *testing.T) {
	instances := c.client.Resource(api.Connections)
	c.addInstance(t, "orphan", "finalizers: ["+api.Finalizer+"]")
	must(t, instances.Delete(t.Context(), "orphan", metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationOrphan)}))
	tryCollect := func(annotations string) error {
		patch := fmt.Appendf(nil, `{"metadata": {"finalizers": [%q], "annotations": {%s}}}`, api.Finalizer, annotations)
		_, err := instances.Patch(t.Context(), "orphan", types.MergePatchType, patch, metav1.PatchOptions{DryRun: []string{metav1.DryRunAll}})
		return err
	}
	takesEffect.Contains(t, "krop-agent-cascade", func() string { return fmt.Sprint(tryCollect("")) })
	must(t, tryCollect(fmt.Sprintf("%q: %q", api.AnnotationCascade, metav1.FinalizerOrphanDependents)))
}
