package workloads

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
)

// Input is an object in the namespace of a Pod that its spec names.
type Input struct {
	Resource schema.GroupResource
	Name     string
}

var (
	configMaps      = corev1.Resource("configmaps")
	secrets         = corev1.Resource("secrets")
	serviceAccounts = corev1.Resource("serviceaccounts")
	volumeClaims    = corev1.Resource("persistentvolumeclaims")
)

// IsPassiveInput is true for the resources that Pods name, and that hold on to nothing which another object could need.
func IsPassiveInput(resource schema.GroupResource) bool {
	return resource == configMaps || resource == secrets || resource == serviceAccounts
}

// Inputs are the ConfigMaps, Secrets, volume claims and the ServiceAccount that the workload's next Pod would need.
func (w Workload) Inputs() sets.Set[Input] {
	spec := w.podSpec()
	found := inputs{Input{serviceAccounts, spec.ServiceAccountName}: {}}
	for _, secret := range spec.ImagePullSecrets {
		found.add(secrets, secret.Name)
	}
	for _, volume := range spec.Volumes {
		found.addVolume(volume)
	}
	for _, container := range slices.Concat(spec.InitContainers, spec.Containers) {
		found.addEnvironment(container)
	}
	return sets.Set[Input](found)
}

type inputs sets.Set[Input]

func (in inputs) add(resource schema.GroupResource, name string) {
	in[Input{resource, name}] = sets.Empty{}
}

func (in inputs) addVolume(volume corev1.Volume) {
	switch {
	case volume.ConfigMap != nil:
		in.add(configMaps, volume.ConfigMap.Name)
	case volume.Secret != nil:
		in.add(secrets, volume.Secret.SecretName)
	case volume.PersistentVolumeClaim != nil:
		in.add(volumeClaims, volume.PersistentVolumeClaim.ClaimName)
	case volume.CSI != nil && volume.CSI.NodePublishSecretRef != nil:
		in.add(secrets, volume.CSI.NodePublishSecretRef.Name)
	case volume.Projected != nil:
		for _, source := range volume.Projected.Sources {
			if source.ConfigMap != nil {
				in.add(configMaps, source.ConfigMap.Name)
			}
			if source.Secret != nil {
				in.add(secrets, source.Secret.Name)
			}
		}
	}
}

func (in inputs) addEnvironment(container corev1.Container) {
	for _, source := range container.EnvFrom {
		if source.ConfigMapRef != nil {
			in.add(configMaps, source.ConfigMapRef.Name)
		}
		if source.SecretRef != nil {
			in.add(secrets, source.SecretRef.Name)
		}
	}
	for _, variable := range container.Env {
		switch from := variable.ValueFrom; {
		case from == nil:
		case from.ConfigMapKeyRef != nil:
			in.add(configMaps, from.ConfigMapKeyRef.Name)
		case from.SecretKeyRef != nil:
			in.add(secrets, from.SecretKeyRef.Name)
		}
	}
}
