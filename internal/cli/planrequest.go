package cli

import (
	"encoding/json"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/jsonmergepatch"
	"k8s.io/cli-runtime/pkg/resource"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// The field managers of kubectl apply, with and without --server-side.
const (
	kubectlManager    = "kubectl"
	clientSideManager = "kubectl-client-side-apply"
)

// applier is the field manager of the server-side apply to plan; empty for a client-side one. Only the manager that has set a field
// removes it by leaving it out, so any other mode would miss what a missing line deletes.
func (o planOptions) applier(live *unstructured.Unstructured) string {
	switch {
	case o.serverSide:
		return kubectlManager
	case o.hasMode, live == nil:
		return ""
	}
	var last metav1.ManagedFieldsEntry
	for _, entry := range live.GetManagedFields() {
		if isApplyOfFile(entry) && (last.Manager == "" || !entry.Time.Before(last.Time)) {
			last = entry
		}
	}
	if last.Manager == clientSideManager {
		return ""
	}
	return last.Manager
}

// isApplyOfFile leaves out the managers that set only a few fields, or that apply what krop has made.
func isApplyOfFile(entry metav1.ManagedFieldsEntry) bool {
	var fields map[string]json.RawMessage
	if entry.Subresource != "" || entry.FieldsV1 == nil {
		return false
	}
	setsSpec := json.Unmarshal(entry.FieldsV1.GetRawBytes(), &fields) == nil && fields["f:spec"] != nil
	isApply := entry.Operation == metav1.ManagedFieldsOperationApply || entry.Manager == clientSideManager
	return setsSpec && isApply && !strings.HasPrefix(entry.Manager, "krop")
}

// request is the write that kubectl apply would make.
func (o planOptions) request(info *resource.Info, live *unstructured.Unstructured) (*rest.Request, error) {
	applied, original := info.Object.DeepCopyObject().(*unstructured.Unstructured), ""
	manager := o.applier(live)
	if live != nil && manager == "" {
		// kubectl apply writes this annotation. Without any, the patch would remove those of others.
		original = live.GetAnnotations()[corev1.LastAppliedConfigAnnotation]
		v1alpha1.Annotate(applied, corev1.LastAppliedConfigAnnotation, original)
	}
	modified, err := runtime.Encode(unstructured.UnstructuredJSONScheme, applied)
	if err != nil {
		return nil, err
	}
	force := o.force || manager != kubectlManager // as Flux and Argo CD do
	switch {
	case manager != "":
		return info.Client.Patch(types.ApplyYAMLPatchType).Name(info.Name).
			Param("fieldManager", manager).Param("force", strconv.FormatBool(force)).Body(modified), nil
	case live == nil:
		return info.Client.Post().Body(modified), nil
	}
	current, err := live.MarshalJSON()
	if err != nil {
		return nil, err
	}
	patch, err := jsonmergepatch.CreateThreeWayJSONMergePatch([]byte(original), modified, current)
	if err != nil {
		return nil, err
	}
	return info.Client.Patch(types.MergePatchType).Name(info.Name).Body(patch), nil
}
