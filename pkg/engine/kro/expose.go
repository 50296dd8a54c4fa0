package kro

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

var exposures = []v1alpha1.Exposure{
	v1alpha1.ExposeMessages, v1alpha1.ExposeLogs, v1alpha1.ExposePortForward, v1alpha1.ExposeExec, v1alpha1.ExposeRun,
}

// checkExpose rejects what would have no effect.
func (c *compilation) checkExpose(r *resource) {
	for i, exposure := range r.Expose {
		path := r.path.Child("expose").Index(i)
		if !slices.Contains(exposures, exposure) {
			c.reject(field.NotSupported(path, exposure, exposures))
		} else if problem := r.whyNotExposed(exposure); problem != "" {
			c.reject(field.Forbidden(path, problem))
		}
	}
	c.checkPorts(r)
}

// whyNotExposed is empty if the exposure can have an effect.
func (r *resource) whyNotExposed(exposure v1alpha1.Exposure) string {
	kind := r.gvk().GroupKind()
	isCustom := fate.IsCustom(kind.Group)
	switch {
	case r.ExternalRef != nil:
		return "an externalRef may belong to somebody else: copy what consumers need into the status"
	case exposure == v1alpha1.ExposeMessages:
		return ""
	case r.Target != v1alpha1.TargetHost && isCustom: // it may be an instance of a blueprint that is yet to be published
		return ""
	case r.Target != v1alpha1.TargetHost:
		return "only resources with target host have Pods, or nested instances"
	case exposure == v1alpha1.ExposeLogs:
		return ""
	case r.timeout() > 0:
		return "a resource with beforeDeletion only runs while its instance is being deleted, and can only expose messages and logs"
	case exposure == v1alpha1.ExposeRun:
		return r.whyNotRun()
	case !isCustom && !workloads.Is(kind):
		return "this kind has no Pods: expose the workload that runs them"
	default:
		return ""
	}
}

func (r *resource) whyNotRun() string {
	switch kind := r.gvk().GroupKind(); {
	case kind == workloads.CronJob:
		return ""
	case kind != workloads.Job:
		return "only a CronJob, a Job or a nested instance can expose run"
	case r.UpdatePolicy != v1alpha1.UpdateRunOnce:
		return "krop has to replace a Job to repeat it: set updatePolicy: RunOnce"
	default:
		return ""
	}
}

func (c *compilation) checkPorts(r *resource) {
	path, forwards := r.path.Child("ports"), slices.Contains(r.Expose, v1alpha1.ExposePortForward)
	if forwards && len(r.Ports) == 0 {
		c.reject(field.Required(path, "list the ports that portforward may reach, such as ports: [5432]"))
	}
	if !forwards && len(r.Ports) > 0 {
		c.reject(field.Forbidden(path, "ports have no effect unless expose has portforward"))
	}
	for i, port := range r.Ports {
		for _, problem := range validation.IsValidPortNum(int(port)) {
			c.reject(field.Invalid(path.Index(i), port, problem))
		}
	}
}

func (r *resource) access() engine.Access {
	access := engine.Access{Exec: slices.Contains(r.Expose, v1alpha1.ExposeExec), Run: slices.Contains(r.Expose, v1alpha1.ExposeRun)}
	if slices.Contains(r.Expose, v1alpha1.ExposePortForward) {
		access.Ports = slices.Clone(r.Ports)
	}
	return access
}
