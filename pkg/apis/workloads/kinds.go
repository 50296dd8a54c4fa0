// Package workloads knows Kubernetes' own kinds that run Pods, and reads their objects. No other package names such a kind, or knows
// where it has its Pods' template and its counts.
package workloads

import (
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// The kinds.
var (
	Pod                   = schema.GroupKind{Kind: "Pod"}
	ReplicationController = schema.GroupKind{Kind: "ReplicationController"}
	DaemonSet             = schema.GroupKind{Group: appsv1.GroupName, Kind: "DaemonSet"}
	Deployment            = schema.GroupKind{Group: appsv1.GroupName, Kind: "Deployment"}
	ReplicaSet            = schema.GroupKind{Group: appsv1.GroupName, Kind: "ReplicaSet"}
	StatefulSet           = schema.GroupKind{Group: appsv1.GroupName, Kind: "StatefulSet"}
	CronJob               = schema.GroupKind{Group: batchv1.GroupName, Kind: "CronJob"}
	Job                   = schema.GroupKind{Group: batchv1.GroupName, Kind: "Job"}
)

// The resources that krop reads by itself.
var (
	Pods         = corev1.SchemeGroupVersion.WithResource("pods")
	DaemonSets   = appsv1.SchemeGroupVersion.WithResource("daemonsets")
	Deployments  = appsv1.SchemeGroupVersion.WithResource("deployments")
	StatefulSets = appsv1.SchemeGroupVersion.WithResource("statefulsets")
)

// ReplicasPath is the same in all kinds that have a number of replicas.
var ReplicasPath = []string{"spec", "replicas"}

type traits struct {
	// template leads to the metadata and the spec of Pods.
	template []string
	// hasSelector says that all its Pods and ReplicaSets match a label selector.
	hasSelector bool
	// runsAlways says that its Pods are to run all the time.
	runsAlways bool
}

var (
	inSpec = []string{"spec", "template"}
	kinds  = map[schema.GroupKind]traits{
		Pod:                   {},
		ReplicationController: {template: inSpec},
		DaemonSet:             {template: inSpec, hasSelector: true, runsAlways: true},
		Deployment:            {template: inSpec, hasSelector: true, runsAlways: true},
		ReplicaSet:            {template: inSpec, hasSelector: true, runsAlways: true},
		StatefulSet:           {template: inSpec, hasSelector: true, runsAlways: true},
		CronJob:               {template: []string{"spec", "jobTemplate", "spec", "template"}},
		Job:                   {template: inSpec, hasSelector: true},
	}
)

// Is says whether a kind is one of these.
func Is(kind schema.GroupKind) bool {
	_, is := kinds[kind]
	return is
}

// RunsAlways is true for a Deployment, a StatefulSet, a DaemonSet and a ReplicaSet.
func RunsAlways(kind schema.GroupKind) bool { return kinds[kind].runsAlways }
