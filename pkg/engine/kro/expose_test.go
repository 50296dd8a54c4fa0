package kro

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/engine"
)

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

const (
	exposedPods = "template: {spec: {restartPolicy: Never, containers: [{image: a, name: a}]}}"
	exposedJob  = "template: {apiVersion: batch/v1, kind: Job, metadata: {name: a}, spec: {" + exposedPods + "}}}"
)

func TestAResourceGivesOnlyTheAccessThatItNames(t *testing.T) {
	for expose, want := range map[string]engine.Access{
		"[logs, messages]":                {},
		"[exec]":                          {Exec: true},
		"[run]":                           {Run: true},
		"[portforward], ports: [1, 5432]": {Ports: []int32{1, 5432}},
	} {
		node := programOfResources(t, "  - {id: a, updatePolicy: RunOnce, expose: "+expose+", "+exposedJob).Nodes[0]
		if !reflect.DeepEqual(node.Access, want) {
			t.Errorf("%s gives %+v", expose, node.Access)
		}
	}
}

func TestAccessWithoutEffectIsRejected(t *testing.T) {
	for resource, want := range map[string]string{
		"expose: [portforward], " + exposedJob:                         "ports: Required",
		"expose: [exec], ports: [80], " + exposedJob:                   "ports: Forbidden",
		"expose: [portforward], ports: [65536], " + exposedJob:         "ports[0]: Invalid",
		"expose: [run], " + exposedJob:                                 "set updatePolicy: RunOnce",
		"expose: [exec], beforeDeletion: {}, " + exposedJob:            "can only expose messages and logs",
		"expose: [run], template: " + exposedObject:                    "only a CronJob, a Job or a nested instance",
		"expose: [exec], template: " + exposedObject:                   "this kind has no Pods",
		"expose: [exec], externalRef: " + exposedObject:                "may belong to somebody else",
		"expose: [exec], target: consumer, template: " + exposedObject: "only resources with target host",
	} {
		if _, errs := compileResources(t, "  - {id: a, "+resource); !strings.Contains(fmt.Sprint(errs), want) {
			t.Errorf("%s: got %v", resource, errs)
		}
	}
}
