package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/internal/agent/instance"
	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

// mostForgotten keeps a binding small after a cluster has lost thousands of instances.
const mostForgotten = 50

const howToTakeBack = "These instances run in the workspace, but have no object in this cluster. To take one back, apply it here with the annotation " +
	api.AnnotationInstance + " set to its uid."

// reportForgotten makes no write twice, since the definitions of an older chart drop the field.
func (c *controller) reportForgotten(ctx context.Context, bindings []api.Binding) error {
	var errs []error
	written := map[types.UID]string{}
	for _, binding := range bindings {
		wanted := c.forgottenOf(binding)
		if equality.Semantic.DeepEqual(wanted, binding.Status.Forgotten) {
			continue
		}
		write := binding.ResourceVersion + "/" + instance.Hash(wanted)
		if c.forgottenWrites[binding.UID] != write {
			if err := c.writeForgotten(ctx, binding, wanted); err != nil {
				errs = append(errs, err)
				continue
			}
		}
		written[binding.UID] = write
	}
	c.forgottenWrites = written
	return errors.Join(errs...)
}

// forgottenOf keeps what the status says of an API that can't be read now.
func (c *controller) forgottenOf(binding api.Binding) *api.Forgotten {
	var all []api.ForgottenInstance
	for _, listed := range binding.Spec.APIs {
		var found []api.ForgottenInstance
		var isKnown bool
		if s := c.sessions.connected(listed.Name); s != nil && c.states.get(listed.Name).connection == binding.Spec.ConnectionRef.Name {
			found, isKnown = s.forgotten.list(listed.Name, binding.Namespace)
		}
		if before := binding.Status.Forgotten; !isKnown && before != nil {
			if before.Count > len(before.Instances) {
				return before
			}
			found = slices.DeleteFunc(slices.Clone(before.Instances), func(one api.ForgottenInstance) bool { return one.API != listed.Name })
		}
		all = append(all, found...)
	}
	if len(all) == 0 {
		return nil
	}
	slices.SortFunc(all, func(a, b api.ForgottenInstance) int {
		return cmp.Or(cmp.Compare(a.API, b.API), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	return &api.Forgotten{Count: len(all), Instances: all[:min(len(all), mostForgotten)], Message: howToTakeBack}
}

func (c *controller) writeForgotten(ctx context.Context, binding api.Binding, wanted *api.Forgotten) error {
	body, err := json.Marshal(map[string]map[string]*api.Forgotten{"status": {"forgotten": wanted}})
	if err != nil {
		return err
	}
	_, err = c.local.objects.Resource(resourceOf(binding)).Namespace(binding.Namespace).
		Patch(ctx, binding.Name, types.MergePatchType, body, metav1.PatchOptions{FieldManager: api.Name}, "status")
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}
