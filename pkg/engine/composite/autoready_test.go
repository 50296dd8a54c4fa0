package composite

import "testing"

func TestAutoReadyKnowsConditionsAndKubernetesKinds(t *testing.T) {
	is := func(condition string) string { return `conditions: [{status: "True", type: ` + condition + `}]` }
	const scheduled = `lastScheduleTime: "2026-01-02T00:00:00Z", lastSuccessfulTime: `
	for kind, status := range map[string]struct{ ready, unready string }{
		"example.org/v1, kind: Secret":                    {is("Ready"), is("Synced")},
		"v1, kind: PersistentVolumeClaim":                 {"phase: Bound", "phase: Lost"},
		"v1, kind: Pod":                                   {"phase: Succeeded", "phase: []"},
		"v1, kind: Service, spec: {type: LoadBalancer}":   {"loadBalancer: {ingress: [{}]}", ""},
		"networking.k8s.io/v1, kind: Ingress":             {"loadBalancer: {ingress: [{}]}", ""},
		"apps/v1, kind: Deployment":                       {"updatedReplicas: 1, availableReplicas: 1, " + is("Available"), "availableReplicas: 1, " + is("Available")},
		"apps/v1, kind: StatefulSet, spec: {replicas: 0}": {"currentRevision: a, updateRevision: a", "currentRevision: a, updateRevision: b"},
		"apps/v1, kind: DaemonSet":                        {"desiredNumberScheduled: 1, updatedNumberScheduled: 1, numberReady: 1, numberAvailable: 1", ""},
		"apps/v1, kind: ReplicaSet":                       {"availableReplicas: 1", "availableReplicas: 1, " + is("ReplicaFailure")},
		"autoscaling/v2, kind: HorizontalPodAutoscaler":   {is("ScalingActive"), is("AbleToScale")},
		"batch/v1, kind: Job":                             {is("Complete"), is("Failed")},
		"batch/v1, kind: CronJob":                         {scheduled + `"2026-01-03T00:00:00Z"`, scheduled + `"2026-01-01T00:00:00Z"`},
	} {
		for text, want := range map[string]bool{status.ready: true, status.unready: false} {
			if got := IsAutoReady(fromYAML(t, "apiVersion: "+kind+", status: {"+text+"}")); got != want {
				t.Errorf("%s with {%s}: got %t", kind, text, got)
			}
		}
	}
}

func TestAStatusIsAwaitedUntilItIsReady(t *testing.T) {
	for text, want := range map[string]bool{
		"data: {}":                false,
		"spec: {forProvider: {}}": true,
		`status: {conditions: [{type: Ready, status: "True"}]}`:  false,
		`status: {conditions: [{type: Ready, status: "False"}]}`: true,
	} {
		if got := AwaitsController(fromYAML(t, text)); got != want {
			t.Errorf("%s: got %t", text, got)
		}
	}
}
