package engine

import (
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
)

// maxListedWorkloads bounds what one release adds to its instance. The others count for readiness all the same.
const maxListedWorkloads = 16

var workloadStates = map[readiness.Level]v1alpha1.State{
	readiness.NotReady: v1alpha1.StateApplied, readiness.Failed: v1alpha1.StateUnhealthy,
	readiness.Unchecked: v1alpha1.StateReady, readiness.Ready: v1alpha1.StateReady,
}

// listedWorkloads are for the row of a child. installed is nil unless that is a release.
func listedWorkloads(installed *readiness.Installed) (listed []v1alpha1.InstalledWorkload) {
	if installed == nil {
		return nil
	}
	for _, workload := range installed.Workloads {
		state := workloadStates[readiness.Of(readiness.Input{Object: workload}).Level]
		listed = append(listed, v1alpha1.InstalledWorkload{Kind: workload.GetKind(), Name: workload.GetName(), State: state})
	}
	for i := len(listed) - 1; i >= 0 && len(listed) > maxListedWorkloads; i-- { // ready ones are left out first
		if listed[i].State == v1alpha1.StateReady {
			listed = slices.Delete(listed, i, i+1)
		}
	}
	return listed[:min(len(listed), maxListedWorkloads)]
}
