package kro

import "testing"

const exposedObject = "{apiVersion: v1, kind: ConfigMap, metadata: {namespace: a, name: a}}}"

func TestAResourceExposesOnlyWhatItNames(t *testing.T) {
	for expose, want := range map[string][2]bool{"[]": {}, "[messages]": {true, false}, "[logs]": {false, true}, "[logs, messages]": {true, true}} {
		node := programOfResources(t, "  - {id: a, target: host, expose: "+expose+", template: "+exposedObject).Nodes[0]
		if got := [2]bool{node.ExposesMessages, node.ExposesLogs}; got != want {
			t.Errorf("%s exposes messages and logs: %v", expose, got)
		}
	}
}

func TestAnExposureWithoutEffectIsRejected(t *testing.T) {
	for _, resource := range []string{
		"target: host, expose: [events], template: ",
		"target: host, expose: [messages], externalRef: ",
		"target: provider, expose: [logs], template: ",
	} {
		if _, errs := compileResources(t, "  - {id: a, "+resource+exposedObject); len(errs) != 1 || errs[0].Field != "spec.resources[0].expose[0]" {
			t.Errorf("%s: got %v", resource, errs)
		}
	}
}
